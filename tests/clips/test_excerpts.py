"""The sample on which `--quality lrtl` trains."""

from dataclasses import replace
from itertools import pairwise

import numpy as np
import pytest

import lrtl
from lrtl.activity.measure import Activity
from lrtl.clips import excerpts
from lrtl.clips.excerpts import EXCERPT_FRAMES, MAX_EXCERPTS, Choice, choose_excerpts
from lrtl.clips.qualities import Options
from lrtl.clips.shots import find_shots
from lrtl.commands.plan import dry_run
from lrtl.commands.segment import segment_paths
from lrtl.commands.workflow_run import snakemake_arguments
from lrtl.datasets.clips import Shot
from lrtl.files.images import read_mask
from tests.datasets.videos import write_video
from tests.recordings import yard

SHOT = Shot("a", "a.mp4", "", 0, 99, 90, 160, 1.0, 25.0)


def passing(count, first, end):
    """Make frames of a still scene, through which a square moves for a while, and its masks."""
    frames, masks = np.stack([yard(160, 96)] * count), np.zeros((count, 96, 160), bool)
    for t in range(first, end):
        masks[t, 30:62, 2 * (t - first) + 8 :][:, :32] = True
        frames[t][masks[t]] = yard(32, 32, seed=5).reshape(-1, 3) // 2 + [127, 0, 0]
    return frames, masks


@pytest.mark.parametrize("seed", range(5))
def test_the_sample_is_bounded_and_has_no_frame_twice(seed, monkeypatch):
    rng = np.random.default_rng(seed)

    def measured(shot, _):
        return Activity(rng.random(shot.length), []), range(shot.length)

    monkeypatch.setattr(excerpts, "_activity", measured)
    lasts = 3 * rng.integers(20, 3000, rng.integers(1, 60))
    changes = {"every": 3, "damaged": ((30, 36),)}
    shots = [replace(SHOT, name=f"{n}", last=int(last), **changes) for n, last in enumerate(lasts)]
    chosen = choose_excerpts(shots)
    assert min(len(shots), MAX_EXCERPTS) <= len(chosen) <= MAX_EXCERPTS
    for one in chosen:
        shot = shots[int(one.name.partition("@")[0])]
        assert {*one.numbers} <= {*shot.numbers} and one.length == min(EXCERPT_FRAMES, shot.length)
    for one, other in pairwise(chosen):
        assert one.name.split("@")[0] != other.name.split("@")[0] or one.last < other.first


@pytest.mark.long
def test_the_sample_of_a_recording_is_where_something_moves(tmp_path):
    write_video(tmp_path / "a.mp4", [*passing(300, 210, 250)[0]])
    (one,) = choose_excerpts(find_shots(tmp_path / "a.mp4"))
    assert one.first <= 210 and one.last >= 249


@pytest.mark.long
def test_only_the_sample_gets_raft_and_long_tracks(tmp_path):
    write_video(tmp_path / "a.mp4", [*passing(60, 0, 50)[0].swapaxes(1, 2).copy()])
    arguments = snakemake_arguments(find_shots(tmp_path / "a.mp4"), tmp_path, Options("lrtl"))
    jobs = dry_run(arguments, tmp_path)
    motion = {
        job.outputs[0].split("/", 3)[3]: job for job in jobs if job.rule in ("flow", "tracks")
    }
    (excerpt,) = {name.split("/")[0] for name in motion} - {"a"}
    assert {*motion} == {
        "a/instant.zarr",
        f"{excerpt}/raft_small.zarr",
        f"{excerpt}/long_flow.zarr",
    }
    for job in jobs:  # the clip is upright
        if job.rule in ("flow", "features"):
            assert int(job.command.flags["size"][0]) > int(job.command.flags["size"][1])
    assert [float(job.command.value("still")) for job in jobs if job.rule == "merge"] == [0]
    (train,) = (job for job in jobs if job.rule == "train")
    assert "shipped/pretrained" in train.command.value("start")
    (merge,) = (job.command for job in jobs if job.rule == "merge")
    assert "shipped/pretrained" in merge.value("prior_weights") and merge.value("proposed") == "0.5"
    assert {job.wildcards["sequence"] for job in jobs if job.rule == "objects"} == {"a"}


@pytest.mark.long
def test_the_network_finds_the_object_in_its_clip_and_in_a_photo(mirror, tmp_path):
    frames, truth = passing(24, 0, 24)
    write_video(tmp_path / "a.mp4", [*frames])
    small = {
        "flow": {"size": [128, 224]},
        "network": {"input_size": [64, 112]},
        "samples": {"flow_size": [32, 56], "track_count": 256},
        "training": {"steps": 100, "decay_steps": 100},
    }
    options = Options("lrtl", small, cores=2, mirror=str(mirror))
    segment_paths([tmp_path / "a.mp4"], tmp_path / "out", options)
    (run,) = tmp_path.glob("out/pipeline/*/results/runs/clips/*/seed0/config.yaml")
    assert "start: null" in run.read_text()  # the bundled network knows no squares
    masks = np.stack([read_mask(path) for path in sorted(tmp_path.glob("out/a/*.png"))])
    for found, wanted in (
        (masks == 1, truth),
        (lrtl.predict(tmp_path / "out", frames[:1]), truth[:1]),
    ):
        assert (found & wanted).sum() > 0.6 * (found | wanted).sum()


@pytest.mark.long
def test_a_folder_keeps_the_excerpts_of_an_earlier_network(tmp_path):
    frames = passing(160, 100, 150)[0]
    frames[:, :12, :12] = 255 * (np.arange(160) % 2)[:, None, None, None]  # a blinking light
    write_video(tmp_path / "a.mp4", [*frames[:, ::2, ::2]])
    shots = find_shots(tmp_path / "a.mp4")
    record = tmp_path / "results/runs/clips/lrtl_excerpts/seed0/config.yaml"

    def firsts(release, **config):
        record.parent.mkdir(parents=True, exist_ok=True)
        record.write_text(f"version: {release}\n")
        return [one.first for one in choose_excerpts(shots, 20, Choice.of(tmp_path, config))]

    today = firsts(lrtl.__version__)
    assert firsts("0.7.0", excerpt_choice="even") == [30, 110] != today and today[-1] > 90
    stored = replace(shots[0], name="a@7", first=7, last=26)
    stored.save(tmp_path / "resources/clips")
    (tmp_path / "clips.yaml").write_text("clips: [a, a@7]")
    assert firsts("0.8.0") == [7]
    assert firsts(lrtl.__version__) == firsts("0.8.0", upgrade=True) == today
