"""J on the first frames of some DAVIS training sequences, by the commands that users run.

Each expected J was measured in float32, and is the lower one of two copies of the frames: the
official archive, and one encoded again at JPEG quality 78. `lrtl*` and `sam2` were measured on the
latter alone, and so was `laptop`, in bfloat16. A higher J passes.
"""

import json
import os
import shutil
import subprocess
import sys
from functools import partial
from itertools import islice
from pathlib import Path
from zipfile import ZipFile

import numpy as np
import pandas as pd
import pytest
import yaml
import zarr
from PIL import Image

import lrtl
from bench.cut_outs import Actor, box, cut_out, empty_scene, film
from lrtl.datasets import davis
from tests.conftest import ROOT, environment, fetch_or_skip
from tests.records import metrics_of

EXPECTED = {
    "segment": {"dance-jump": 87.2, "horsejump-low": 77.1, "stroller": 85.6},
    "refine": {"horsejump-low": 85.6, "swing": 86.2},
    "laptop": {"bus": 95.0, "horsejump-low": 84.8},
    "lrtl_as_paper": {"bus": 93.8, "horsejump-low": 76.7},
    "lrtl_second_look_as_paper": {"bus": 93.8, "horsejump-low": 78.5},
    "sam2": {"horsejump-low": 90.7},
}
CLIP_MARGIN, MEAN_MARGIN = 5.0, 3.0  # points of J that one clip, and the mean of all, may lose
FRAMES = {"segment": 16, "refine": 16, "laptop": 30, "sam2": 10}
SECOND_LOOK_GAIN = 0.5  # points of J on the smaller object
LAPTOP_STEPS = 80  # in place of the preset's, which are meant for 50 videos
BRIEF_FRAMES = 8
BRIEF = {
    "flow": {"precision": "float32"},
    "training": {"steps": 10, "warmup_steps": 2, "decay_steps": 10, "precision": "float32"},
}
# Other tracks are drawn on another processor, and from another copy of the frames.
REAL_VIDEO_TOLERANCE = 0.15
# The published recipe on a twenty-fifth of its schedule, with half its batch.
RECIPE = {
    "training": {"steps": 200, "warmup_steps": 60, "ema_warmup": 60},
    "samples": {"quads": 1},
}
LEARNED = 60  # J; the recipe scores 92 and 70, and a mask of the whole frame under 25
# tracks_only scores 91 and 62, at a contrast of 0.48. With 1,024 tracks, the contrast is 0.19.
LEARNED_FROM_TRACKS, MIN_CONTRAST = 45, 0.3


@pytest.fixture(scope="module")
def archive(mirror):
    """An archive of DAVIS that has the clips. LRTL_MIRROR may hold only validation sequences."""
    clips = {clip for expected in EXPECTED.values() for clip in expected}
    for folder in filter(None, (os.environ.get("LRTL_MIRROR_TRAIN"), mirror)):
        if (path := Path(folder) / davis.ARCHIVE).is_file():
            with ZipFile(path) as found:
                if {f"{davis.FRAMES}/{clip}/00000.jpg" for clip in clips} <= {*found.namelist()}:
                    return path
    needed = f"a {davis.ARCHIVE} with {', '.join(sorted(clips))}"
    pytest.skip(f"neither LRTL_MIRROR_TRAIN nor LRTL_MIRROR has {needed}")


def unpack(archive, clips, count, folder):
    """Write the first frames of clips to `JPEGImages/`, and their ground truth to `truth/`."""
    with ZipFile(archive) as source:
        for kind, inside, end in (
            ("JPEGImages", davis.FRAMES, "jpg"),
            ("truth", davis.MASKS, "png"),
        ):
            for name in (f"{clip}/{t:05d}.{end}" for clip in clips for t in range(count)):
                (folder / kind / name).parent.mkdir(parents=True, exist_ok=True)
                (folder / kind / name).write_bytes(source.read(f"{inside}/{name}"))
    return folder


@pytest.fixture(scope="module")
def laptop_clips(archive, tmp_path_factory):
    """A folder of clips whose stores several tests share."""
    return unpack(archive, EXPECTED["laptop"], FRAMES["laptop"], tmp_path_factory.mktemp("laptop"))


def run(folder, *words):
    done = subprocess.run(
        [sys.executable, "-m", *map(str, words)],
        cwd=folder,
        env=environment(),
        capture_output=True,
        text=True,
    )
    assert done.returncode == 0, done.stdout[-3000:] + done.stderr[-3000:]


def by_command(folder, *flags):
    """Run `lrtl segment` on the clips of a folder, and return the folder of their masks."""
    clips = sorted((folder / "JPEGImages").iterdir())
    run(folder, "lrtl", "segment", *clips, "-o", "out", "--threads=1", *flags)
    return folder / "out"


def by_workflow(folder, experiment, mirror, *targets, **settings):
    """Run an experiment at `preset=laptop` on those clips, and return the folder of their masks."""
    work, masks = folder / "work", f"results/masks/mine/{experiment}/seed0"
    work.mkdir(exist_ok=True)
    own = {"folder": str(folder), "training": {"steps": LAPTOP_STEPS, "decay_steps": LAPTOP_STEPS}}
    own |= settings
    config = {"preset": "laptop", "mirror": str(mirror.resolve()), "datasets": {"mine": own}}
    config["experiments"] = {"maskformer_dinov2": RECIPE}
    (work / "config.yaml").write_text(yaml.safe_dump(config))
    clips = [f"{masks}/{clip.name}" for clip in sorted((folder / "JPEGImages").iterdir())]
    run(work, "snakemake", *clips, *targets, "--snakefile", ROOT / "Snakefile", "--cores=1")
    return work / masks


def mean_j(masks, truth):
    """Compare two folders of PNGs frame by frame, without lrtl's own readers and metrics."""
    found, true = (
        np.stack([np.atleast_3d(Image.open(p))[..., 0] > 0 for p in sorted(one.glob("*.png"))])
        for one in (masks, truth)
    )
    return float(100 * np.mean((found & true).sum((1, 2)) / (found | true).sum((1, 2))))


def oracle_j(store, truth):
    """Score the components that lie mostly on the object, over a whole clip."""
    labels = zarr.open(store)["components"][:].argmax(1)
    size = labels.shape[:0:-1]
    images = (Image.open(path).resize(size, Image.NEAREST) for path in sorted(truth.glob("*.png")))
    true = np.stack([np.atleast_3d(image)[..., 0] > 0 for image in images])
    found = np.isin(labels, [one for one in np.unique(labels) if true[labels == one].mean() > 0.5])
    return float(100 * np.mean((found & true).sum((1, 2)) / (found | true).sum((1, 2))))


def assert_j_is_held(method, masks, folder):
    expected = EXPECTED[method]
    measured = {clip: round(mean_j(masks / clip, folder / "truth" / clip), 1) for clip in expected}
    print(report := f"J of {method} is {measured}, expected {expected}")
    losses = [expected[clip] - measured[clip] for clip in expected]
    assert max(losses) <= CLIP_MARGIN and np.mean(losses) <= MEAN_MARGIN, report
    return measured


@pytest.fixture(scope="module")
def default_masks(archive, tmp_path_factory):
    """The output folder of `lrtl segment`, beside its clips."""
    folder = tmp_path_factory.mktemp("segment")
    return by_command(unpack(archive, EXPECTED["segment"], FRAMES["segment"], folder))


@pytest.mark.long
def test_lrtl_segment(default_masks):
    assert_j_is_held("segment", default_masks, default_masks.parent)


@pytest.mark.long
@pytest.mark.usefixtures("archive", "dinov2_weights")
def test_the_quality_sam2(archive, tmp_path):
    fetch_or_skip(tmp_path / "sam2.1_hiera_tiny.safetensors")
    unpack(archive, EXPECTED["sam2"], FRAMES["sam2"], tmp_path)
    assert_j_is_held("sam2", out := by_command(tmp_path, "--quality=sam2"), tmp_path)
    (summary,) = out.glob("*_objects/objects.json")
    assert not json.loads(summary.read_text())["scene"].get("fell_back"), "SAM 2.1 lost the object"


@pytest.mark.long
@pytest.mark.usefixtures("archive", "dinov2_weights")
def test_lrtl_segment_with_refinement(archive, tmp_path):
    unpack(archive, EXPECTED["refine"], FRAMES["refine"], tmp_path)
    assert_j_is_held("refine", by_command(tmp_path, "--refine"), tmp_path)


@pytest.mark.long
@pytest.mark.usefixtures("archive", "dinov2_weights")
def test_refinement_keeps_a_moving_box_and_leaves_out_a_still_dancer(archive):
    dancer = Actor(partial(cut_out, archive, "dance-jump"), 0.5, (1, 0.35))
    horse = Actor(partial(cut_out, archive, "horsejump-low"), 0.4, (0.6, 0.45), (0.03, 0))
    crate = Actor(partial(box, archive, "swing"), 0.18, (1.5, 0.86), (-0.018, 0))
    clip = film(empty_scene(archive, "stroller"), 0.01, [dancer, horse, crate], rows=216)
    frames, ids = map(np.stack, zip(*islice(clip, 12), strict=True))
    masks = np.asarray(lrtl.segment(frames, refine=True, cores=1).masks)
    print(added := masks[ids == 0].sum() / np.count_nonzero(ids), kept := masks[ids == 3].mean())
    assert added < 0.2 and kept > 0.85


@pytest.mark.long
@pytest.mark.usefixtures("dinov2_weights")
def test_the_preset_laptop_begins_as_recorded(archive, mirror, tmp_path, assert_as_recorded):
    """RAFT, the tracker and DINOv2 reach the losses, and a copy of the run predicts."""
    unpack(archive, [clip := "horsejump-low"], BRIEF_FRAMES, tmp_path)
    trained = "results/runs/mine/lrtl/seed0"
    masks = by_workflow(tmp_path, "lrtl", mirror, f"{trained}/foreground.csv", **BRIEF)
    metrics = metrics_of(tmp_path / "work" / trained)
    losses = {name: metrics[name].mean() for name in ("flow", "trajectory")}
    score = mean_j(masks / clip, tmp_path / "truth" / clip)
    assert_as_recorded("laptop_on_real_video", losses | {"J": score}, REAL_VIDEO_TOLERANCE)
    shutil.copytree(tmp_path / "work" / trained, tmp_path / "copy")
    frame = np.array(Image.open(tmp_path / f"JPEGImages/{clip}/00000.jpg"))
    original, copy = (
        lrtl.predict(tmp_path / one, frame[None]) for one in (f"work/{trained}", "copy")
    )
    assert original.any() and np.array_equal(original, copy)


@pytest.mark.full_training
@pytest.mark.usefixtures("archive", "dinov2_weights")
def test_the_preset_laptop(laptop_clips, mirror):
    assert_j_is_held("laptop", by_workflow(laptop_clips, "lrtl", mirror), laptop_clips)
    assert (
        "of 60 frames to train on"
        in (laptop_clips / "work/logs/train/mine/lrtl/seed0.log").read_text()
    )


@pytest.mark.full_training
@pytest.mark.usefixtures("dinov2_weights")
def test_a_copy_of_a_run_predicts(laptop_clips, archive, mirror, tmp_path):
    trained = "results/runs/mine/lrtl/seed0"
    by_workflow(laptop_clips, "lrtl", mirror, f"{trained}/foreground.csv")
    shutil.copytree(laptop_clips / "work" / trained, tmp_path / "copy")
    unpack(archive, ["bus"], 1, tmp_path)
    run(tmp_path, "lrtl", "predict", "copy", "JPEGImages/bus", "-o", "new", "--threads=1")
    assert mean_j(tmp_path / "new/bus", tmp_path / "truth/bus") > 60


@pytest.mark.full_training
@pytest.mark.usefixtures("archive", "dinov2_weights")
def test_lrtl_under_the_papers_protocol(laptop_clips, mirror):
    """No proposer repairs these masks. The border chooses their side, not the ground truth."""
    once, twice = (
        assert_j_is_held(name, by_workflow(laptop_clips, name, mirror), laptop_clips)
        for name in ("lrtl_as_paper", "lrtl_second_look_as_paper")
    )
    assert twice["horsejump-low"] - once["horsejump-low"] > SECOND_LOOK_GAIN
    run = laptop_clips / "work/results/runs/mine/lrtl/seed0"
    assert "failure" not in yaml.safe_load((run / "config.yaml").read_text())


@pytest.mark.full_training
@pytest.mark.usefixtures("archive", "dinov2_weights")
def test_tracks_alone_learn_distinct_masks(laptop_clips, mirror):
    masks = by_workflow(laptop_clips, "tracks_only_as_paper", mirror)
    metrics = pd.read_csv(laptop_clips / "work/results/runs/mine/tracks_only/seed0/metrics.csv")
    assert metrics["contrast"].tail(20).mean() > MIN_CONTRAST
    for clip in EXPECTED["laptop"]:
        assert mean_j(masks / clip, laptop_clips / "truth" / clip) > LEARNED_FROM_TRACKS, clip


@pytest.mark.full_training
@pytest.mark.usefixtures("archive", "dinov2_weights")
def test_maskformer_learns_by_the_published_recipe(laptop_clips, mirror):
    """The components are scored. So early, rounding moves J by 30 points after the merging."""
    by_workflow(laptop_clips, "maskformer_dinov2_as_paper", mirror)
    stores = laptop_clips / "work/results/components/mine/maskformer_dinov2/seed0"
    for clip in EXPECTED["laptop"]:
        assert oracle_j(stores / f"{clip}.zarr", laptop_clips / "truth" / clip) > LEARNED, clip


@pytest.mark.long
def test_the_experiment_segment_has_the_masks_of_the_command(
    default_masks, archive, mirror, tmp_path
):
    """The reported scores of `lrtl segment` are those of this experiment."""
    unpack(archive, [clip := "horsejump-low"], FRAMES["segment"], tmp_path)
    command, workflow = default_masks / clip, by_workflow(tmp_path, "segment", mirror) / clip
    scores = [mean_j(masks, tmp_path / "truth" / clip) for masks in (command, workflow)]
    assert mean_j(command, workflow) > 95
    assert scores[0] == pytest.approx(scores[1], abs=1.5)
