"""Real clips whose masks once depended on their length, and the guard that compares scores."""

import os
import shutil
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import yaml

import lrtl
from bench.footage import UNSCORED, clip_score, read_annotated
from bench.guard import DEFAULT, REFINED, below_default, falls, mean_falls, score_clip
from bench.identities import idf1, segmented
from lrtl.commands.init import init
from lrtl.figures.videos import write_video
from lrtl.files.images import read_mask, write_mask
from lrtl.media.decoding import decode
from tests.conftest import snakemake


def find_clip(name):
    folders = filter(None, os.environ.get("LRTL_FOOTAGE", "").split(os.pathsep))
    found = [path for folder in folders if (path := Path(folder, f"{name}.mp4")).exists()]
    return found[0] if found else pytest.skip(f"no folder of LRTL_FOOTAGE has {name}.mp4")


@pytest.mark.long
@pytest.mark.parametrize("name", ["fixed/CaVignal", "handheld/marple6", "handheld/tennis"])
def test_a_trimmed_hard_clip_keeps_the_score_of_the_whole(name):
    assert not falls([score_clip(find_clip(name), variant="trim", cores=1)])


@pytest.mark.long
def test_refining_keeps_a_shopper_who_stops(dinov2_weights):
    clip, mirror = find_clip("fixed/CAVIAR2"), str(dinov2_weights.parent)
    rows = [score_clip(clip, refine=True, cores=1, mirror=mirror)]
    assert not falls(rows) + below_default(rows)


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "count"), [("fish-fourteen", 14), ("mice-two", 2), ("chamber-cable", 1)]
)
def test_real_animals_keep_their_ids(name, count, tmp_path):
    found = segmented(clip := find_clip(name), tmp_path)
    assert found["id"].nunique() == count
    assert idf1(found, pd.read_csv(clip.with_suffix(".csv"))) > 88


def test_idf1_of_a_swap_by_hand():
    """Two individuals swap their ids for the last of four frames."""
    truth = pd.DataFrame([(t, n, 9 * n, 0) for t in range(4) for n in (1, 2)])
    truth = truth.set_axis(["frame", "id", "x", "y"], axis=1).assign(radius=1, scored=1)
    assert idf1(truth.assign(id=[1, 2, 1, 2, 1, 2, 2, 1]), truth) == 75


def test_the_guard_lists_falls_and_unknown_clips(tmp_path):
    (table := tmp_path / "scores.csv").write_text(
        "method,group,clip,J,J per object\nm,g,a,80.0,\nm,g,b,80.0,60.0\nother,g,c,10.0,\n"
    )
    rows = [
        {"method": "m", "group": "g", "clip": clip, "J": whole, "J per object": each}
        for clip, whole, each in [("a", 74.0, np.nan), ("b", 76.0, 50.0), ("c", 99.0, np.nan)]
    ]
    assert falls(rows, table) == [
        "c: no earlier score",
        "a: J fell from 80.0 to 74.0",
        "b: J per object fell from 60.0 to 50.0",
    ]


def test_the_guard_lists_small_falls_of_many_clips_and_harm_by_refining(tmp_path):
    lines = [f"{method},g,{clip},80.0,60.0\n" for method in (DEFAULT, REFINED) for clip in "ab"]
    (table := tmp_path / "scores.csv").write_text(
        "method,group,clip,J,J per object\n" + "".join(lines)
    )
    rows = [
        {"method": REFINED, "group": "g", "clip": clip, "J": whole, "J per object": 57.0}
        for clip, whole in [("a", 76.5), ("b", 84.0)]
    ]
    assert not falls(rows, table)
    assert mean_falls(rows, table) == ["the mean J per object fell by 3.0"]
    assert below_default(rows, table) == ["a: J is 76.5 with --refine, and 80.0 without"]


@pytest.mark.full_training
def test_self_training_finds_both_men(mirror, dinov2_weights, tmp_path):
    """`lrtl` misses one of them. The network's own masks are scored, after a shorter training."""
    clip, run = find_clip("fixed/HallAndMonitor"), "results/runs/hall/lrtl_self_trained/seed0"
    init(tmp_path := tmp_path / "project")
    (tmp_path / "data").mkdir()
    shutil.copy(clip, tmp_path / "data")
    (tmp_path / "resources/weights").mkdir(parents=True)
    shutil.copy(dinov2_weights, tmp_path / "resources/weights")
    hall = {"folder": "data", "training": {"steps": 100, "decay_steps": 100}}
    config = {"mirror": str(mirror.resolve()), "datasets": {"hall": hall}}
    config["experiments"] = {"lrtl_self_trained": {"self_training": {"fixed_camera_steps": 0}}}
    (tmp_path / "config.yaml").write_text(yaml.safe_dump(config))
    done = snakemake(tmp_path, f"{run}/weights.safetensors", config=["preset=laptop"])
    assert done.returncode == 0, done.stdout + done.stderr
    with np.load(clip.with_suffix(".npz")) as stored:
        shown = np.flatnonzero(stored["ids"].any((1, 2)))[::10]
        frames, truth = np.stack([*decode(clip)])[stored["frames"][shown]], stored["ids"][shown]
    found, truth = lrtl.predict(tmp_path / run, frames) & (truth != 255), truth == 1
    print(score := 100 * np.mean((found & truth).sum((1, 2)) / (found | truth).sum((1, 2))))
    assert score > 78


@pytest.mark.full_training
def test_two_corrected_frames_improve_the_others(mirror, dinov2_weights, tmp_path):
    """The network's own masks are scored, after a shorter training."""
    clip, project = find_clip("handheld/cars10"), tmp_path / "project"
    init(project)
    (project / "data").mkdir()
    shutil.copy(clip, project / "data")
    (project / "resources/weights").mkdir(parents=True)
    shutil.copy(dinov2_weights, project / "resources/weights")
    cars = {"folder": "data", "training": {"steps": 240, "decay_steps": 240}}
    config = {"mirror": str(mirror.resolve()), "datasets": {"cars": cars}}
    config["experiments"] = {"lrtl_self_trained": {"teachers": ["segment_refined"]}}
    (project / "config.yaml").write_text(yaml.safe_dump(config))
    with np.load(clip.with_suffix(".npz")) as stored:
        numbers, ids = stored["frames"], np.uint8(stored["ids"])

    def score():
        done = snakemake(project, "cars_network", config=["preset=laptop"])
        assert done.returncode == 0, done.stdout + done.stderr
        found, truth = (
            lrtl.predict(project, np.stack([*decode(clip)])[numbers[1:-1]]),
            ids[1:-1] > 0,
        )
        return 100 * np.mean((found & truth).sum((1, 2)) / (found | truth).sum((1, 2)))

    before = score()
    for index in (0, -1):
        write_mask(project / f"data/Corrections/cars10/{numbers[index]:05d}.png", ids[index])
    print(before, after := score())
    assert after > before + 15


@pytest.mark.full_training
def test_the_network_for_fixed_cameras_beats_its_teacher(mirror, dinov2_weights, tmp_path):
    """The teacher marks the cars' shadows in some frames."""
    frames, _, truth = (one[:72] for one in read_annotated(find_clip("fixed/HighwayI")))
    init(project := tmp_path / "project")
    (project / "data").mkdir()
    write_video(frames, project / "data/road.mp4", 25)
    (project / "resources/weights").mkdir(parents=True)
    shutil.copy(dinov2_weights, project / "resources/weights")
    road = {"folder": "data", "training": {"steps": 60, "decay_steps": 60}}
    brief = {"teachers": ["segment_refined"], "self_training": {"fixed_camera_steps": 400}}
    config = {"mirror": str(mirror.resolve()), "datasets": {"road": road}}
    config["experiments"] = {"lrtl_self_trained": brief}
    (project / "config.yaml").write_text(yaml.safe_dump(config))
    done = snakemake(project, "road_network", config=["preset=laptop"])
    assert done.returncode == 0, done.stdout + done.stderr
    taught = sorted(project.glob("results/masks/road/segment_refined/seed0/@clips8/road/*.png"))
    teacher, student = (
        clip_score(np.asarray(masks) & (truth != UNSCORED), truth == 1)
        for masks in (
            [read_mask(path) > 0 for path in taught],
            lrtl.predict(project, project / "data/road.mp4"),
        )
    )
    print(teacher, student)
    assert student > teacher + 5
