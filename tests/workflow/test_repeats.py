"""A video whose pictures are stored three times gives the results of the pictures alone."""

import cv2
import numpy as np
import pytest
import yaml
import zarr

import lrtl
from lrtl.files.images import read_ids, write_mask
from lrtl.files.tables import read_csv
from lrtl.motion.store import TrackStore
from tests.conftest import snakemake
from tests.dry_runs import dry_run
from tests.recordings import walk
from tests.workflow.projects import lay_out_project

pytestmark = pytest.mark.long

FRAMES, TRUTH = walk(12)
COPIES = {"once": 1, "thrice": 3}
TRACKER = """
import numpy as np
from lrtl.datasets.layout import Sequence

class Numbers:
    def __init__(self, source, config):
        self.frames, self.size = len(Sequence.open(source).frames), tuple(config.size)

    def track(self, points, frame, first, last):
        times = np.arange(first, last + 1) - frame
        positions = np.float32(points + times[:, None, None])
        return positions, np.isfinite(positions[:, 0])
"""


def project_with_repeats(folder, **config):
    lay_out_project(folder)
    for name, copies in COPIES.items():
        (folder / "data/JPEGImages" / name).mkdir(parents=True)
        for t, frame in enumerate(FRAMES.repeat(copies, 0)):
            cv2.imwrite(folder / f"data/JPEGImages/{name}/{t:02}.png", frame)
        write_mask(folder / f"data/Annotations/{name}/{6 * copies - 1:02}.png", TRUTH[5])
    (folder / "numbers_tracker.py").write_text(TRACKER)
    config |= {
        "preset": "fast",
        "datasets": {"mine": {"folder": "data", "flow": {"size": [90, 160]}}},
    }
    config["experiments"] = {"own": {"tracks": "numbers_tracker:Numbers"}}
    (folder / "config.yaml").write_text(yaml.safe_dump(config))
    return folder


def test_the_workflow_measures_motion_between_pictures_and_masks_every_frame(tmp_path):
    project, run = project_with_repeats(tmp_path), "mine/proposals/seed0"
    own = "results/tracks/mine/thrice/numbers_tracker_numbers.zarr"
    targets = [f"results/pictures/{run}/{name}.png" for name in COPIES]
    targets += [f"results/scores/{run}.csv", "results/pictures/mine/motion/thrice.png", own]
    done = snakemake(project, *targets, config=["preset=fast"])
    assert done.returncode == 0, done.stdout + done.stderr
    assert "24 of 36 frames are repeated" in (project / "logs/prepare/mine/thrice.log").read_text()
    for kind in ("masks", "objects"):
        once, thrice = (
            np.stack([*map(read_ids, sorted(project.glob(f"results/{kind}/{run}/{name}/*.png")))])
            for name in COPIES
        )
        np.testing.assert_array_equal(thrice, once.repeat(3, 0))
    scores = read_csv(project / f"results/scores/{run}.csv")
    assert scores["J"][0] == scores["J"][1] > 0.5
    once, thrice = (
        zarr.open(project / f"results/flow/mine/{n}/dis.zarr", mode="r") for n in COPIES
    )
    np.testing.assert_array_equal(thrice["flow"][:, ::3], once["flow"][:])
    assert not thrice["done"][:, 1::3].any()
    positions, _, window, index = TrackStore.open(project / own).read(4)
    assert (
        window[index + 1] == 5 and zarr.open(project / own, mode="r")["window"][12, index + 1] == 15
    )
    np.testing.assert_allclose(positions[index + 1] - positions[index], 3)


@pytest.mark.parametrize(
    ("dataset", "config", "skips"),
    [
        ("mine/thrice", {}, True),
        ("mine/thrice", {"repeated_frames": "keep"}, False),
        ("davis/dog", {}, False),
    ],
)
def test_benchmarks_keep_their_frame_pairs(tmp_path, dataset, config, skips):
    plan = dry_run(project_with_repeats(tmp_path, **config), f"results/datasets/{dataset}", "-p")
    assert plan.jobs["prepare"] == 1 and ("--skip-repeats" in plan.text) == skips


def test_lrtl_segment_gives_each_copy_the_mask_of_its_picture(caplog):
    caplog.set_level("INFO")
    once, thrice = (lrtl.segment(FRAMES.repeat(copies, 0), cores=1) for copies in (1, 3))
    assert "24 of 36 frames are repeated" in caplog.text
    found, expected = np.asarray(thrice.masks), np.asarray(once.masks).repeat(3, 0)
    assert (found & expected).sum() > 0.9 * (found | expected).sum() > 0
    assert np.asarray(thrice.objects).max() == 1
