"""An option that concerns ids gives the same table through every entry point that takes it."""

import json
import subprocess
import sys

import numpy as np
import pandas as pd
import pytest
import yaml
from PIL import Image

import lrtl
from lrtl.clips.collection import collect
from lrtl.commands import collection
from lrtl.commands.export import export
from lrtl.commands.init import init
from lrtl.files.images import read_mask
from lrtl.objects.centres import body_centre
from lrtl.settings.layers import ROOT, layered
from lrtl.settings.resolve import SELF_TRAINED
from lrtl.workflow.cache.collected_video import prediction_settings
from tests.commands.helpers import RedNetwork
from tests.conftest import snakemake
from tests.fixed_camera.arena.helpers import floor
from tests.objects.arenas import to_and_fro
from tests.recordings import record, write_h264, yard

pytestmark = pytest.mark.long
COAT = 150, 10, 10  # dark for the arena's detector, and red for the collection's network
BODY = 10, 6  # half axes
ROWS = 30, 65, 100  # on which the things move
FLOOR = floor(190, 2, (128, 224)).astype(np.uint8)


def with_a_ball():
    """Two animals run to and fro, and a ball rolls past them."""

    def things(t):
        animals = [(to_and_fro(t + 30 * n, 30, 190, 3), ROWS[n], BODY, COAT) for n in (0, 1)]
        return animals + [(4 * (t - 14), ROWS[2], (5, 5), COAT)] * (15 < t < 68)

    return record(80, things, FLOOR)[0]


def behind_a_wall():
    """One animal stays in view, and another passes behind a wall in 15 frames."""

    def things(t):
        places = to_and_fro(t, 30, 190, 2), 2 * t - 10
        return [(x, y, BODY, COAT) for x, y in zip(places, ROWS, strict=False)]

    frames = record(125, things, FLOOR)[0]
    frames[:, 50:80, 85:135] = 170
    return frames


def ids_by_row(table):
    """List the ids that are seen on each of the `ROWS`, in the order of their appearance."""
    rows = np.abs(table["y"].to_numpy()[:, None] - ROWS).argmin(1)
    return [table["id"][rows == row].unique().tolist() for row in range(len(ROWS))]


def table_of(objects):
    rows = [
        (frame, number, *body_centre((ids == number).view(np.uint8)))
        for frame, ids in enumerate(objects)
        for number in np.unique(ids[ids > 0]).tolist()
    ]
    return pd.DataFrame(rows, columns=["frame", "id", "x", "y"])


def by_command(clip, options):
    out = clip.with_name("out")
    flags = [f"--{key.replace('_', '-')}={value}" for key, value in options.items()]
    command = [sys.executable, "-m", "lrtl", "segment", clip, "-o", out, "--no-masks", *flags]
    subprocess.run(command, cwd=clip.parent, check=True)
    export(out, to="csv", out=out.with_suffix(".csv"))
    return pd.read_csv(out.with_suffix(".csv"))[["frame", "id", "x", "y"]]


def by_python(clip, options):
    return table_of(lrtl.segment(clip, cores=1, **options).objects)


def by_project(project):
    target = "results/objects/mine/segment/seed0/clip"
    done = snakemake(project, target, config=["preset=laptop"])
    assert done.returncode == 0, done.stdout + done.stderr
    return table_of(map(read_mask, sorted((project / target).glob("*.png"))))


def by_collection(project, monkeypatch):
    """Run the two jobs of a collection, with a network that marks whatever is red."""
    monkeypatch.setattr(collection, "Predictor", RedNetwork)
    stated = prediction_settings(layered(ROOT, [project / "config.yaml"]), "mine", SELF_TRAINED)
    video, out = project / "videos/clip.mp4", project / "collected"
    collection.predict_video(project, video, out / "videos/clip", settings=json.dumps(stated))
    collect(out, ["clip"])
    return pd.read_csv(out / "objects.csv")


def folder_of(frames, folder):
    folder.mkdir()
    for number, frame in enumerate(frames):
        Image.fromarray(frame).save(folder / f"{number:05}.png")
    return folder


def assert_same(table, other, pixels):
    """Nearly all rows are in both tables, at the same place."""
    both = table.merge(other, on=["frame", "id"])
    is_near = np.hypot(both["x_x"] - both["x_y"], both["y_x"] - both["y_y"]) < pixels
    assert ids_by_row(table) == ids_by_row(other)
    assert is_near.sum() > 0.95 * max(len(table), len(other))


@pytest.mark.parametrize(
    ("film", "options"), [(with_a_ball, {"count": 2}), (behind_a_wall, {"fps": 100})]
)
def test_all_four_entry_points_agree(film, options, tmp_path, monkeypatch):
    """A project reads the rate from its video, and the count from its config."""
    frames = film()
    clip, project = folder_of(frames, tmp_path / "clip"), tmp_path / "project"
    init(project)
    mine = {"folder": "videos", "objects": {"count": options.get("count", 0)}}
    (project / "config.yaml").write_text(yaml.safe_dump({"datasets": {"mine": mine}}))
    (project / "videos").mkdir()
    milliseconds = [1000 * t // options.get("fps", 25) for t in range(len(frames))]
    write_h264(project / "videos/clip.mp4", frames, milliseconds)

    table = by_command(clip, options)
    assert ids_by_row(table) == [[1], [2], []] != ids_by_row(by_python(clip, {}))
    pd.testing.assert_frame_equal(by_python(clip, options), table, check_dtype=False, atol=0.06)
    assert_same(by_project(project), table, pixels=1)
    assert_same(by_collection(project, monkeypatch), table, pixels=2)


@pytest.mark.parametrize(
    "options",
    [{"every": 2}, {"frames": "0:15"}, {"times": "0-0.6", "fps": 25}, {"no_cuts": True}],
    ids=lambda options: next(iter(options)),
)
def test_the_options_that_a_project_lacks_agree_in_python(options, tmp_path):
    frames = with_a_ball()[:40]
    if "no_cuts" in options:
        frames[20:] = record(20, lambda t: [(30 + 3 * t, ROWS[0], BODY, COAT)], yard(224, 128))[0]
    clip = folder_of(frames, tmp_path / "clip")
    table = by_command(clip, options)
    table["frame"] //= options.get("every", 1)
    in_python = by_python(clip, options)
    pd.testing.assert_frame_equal(in_python, table, check_dtype=False, atol=0.06)
    assert not in_python.equals(by_python(clip, {}))
