"""The targets `DATASET_network` and `DATASET_predicted`, for long videos and for many."""

import re
import shutil

import numpy as np
import pandas as pd
import pytest
import yaml

from lrtl.commands.init import init
from lrtl.files.images import write_mask
from lrtl.settings.layers import ROOT, layered
from lrtl.settings.resolve import resolve
from tests.conftest import snakemake
from tests.dry_runs import dry_run
from tests.recordings import DARK, WALKER, record, write_h264
from tests.workflow.helpers import save_random_dinov2

TINY = {"network": {"input_size": [48, 80]}, "training": {"steps": 30, "decay_steps": 30}}


def pace(count):
    return record(count, lambda t: [(50 + 4 * abs(t % 100 - 50), 130, WALKER, DARK)])


def lay_out(project, videos, own=(), **config):
    """Make a project whose dataset `mine` has videos of some lengths."""
    init(project)
    datasets = {"mine": {"folder": "videos", **dict(own)}} | config.pop("datasets", {})
    config = {"preset": "laptop", "datasets": datasets} | config
    (project / "config.yaml").write_text(yaml.safe_dump(config))
    (project / "videos").mkdir()
    for count in {*videos.values()}:
        write_h264(project / "one.mp4", pace(count)[0])
        for name in (name for name in videos if videos[name] == count):
            shutil.copy(project / "one.mp4", project / f"videos/{name}.mp4")
    return project


def plan(project, *targets):
    return dry_run(project, *targets, "-p", snakefile=project / "Snakefile")


@pytest.mark.parametrize("preset", ["paper", "gpu"])
def test_the_teacher_on_a_gpu_is_that_of_the_laptop(preset):
    config = layered(ROOT, overrides={"preset": preset})
    own = resolve(config, "davis", config["experiments"]["lrtl_self_trained"]["teachers"][1])
    coarse = layered(ROOT, [ROOT / "examples/coarse.yaml"])  # as on a user's videos
    usual = resolve(coarse, "davis", "lrtl_rescaled")
    for settings in (own, usual):  # its tracker reads neither
        del settings["tracks"]["coverage"], settings["tracks"]["precision"]
    assert own == usual


@pytest.mark.long
@pytest.mark.parametrize("preset", ["laptop", "gpu"])
def test_only_short_videos_are_prepared_whole(tmp_path, preset):
    own = {"self_training": {"clips": 1}}
    project = lay_out(tmp_path / "p", {"short": 74, "long": 75}, own, preset=preset)
    (project / "videos/torn.mp4").write_bytes(b"no video")
    write_mask(project / "videos/Corrections/torn/00001.png", np.zeros((180, 320), np.uint8))
    planned = plan(project, "mine_network")
    assert planned.jobs["prepare"] == planned.jobs["condense"] == 1
    assert "mine/long" not in planned.text and "cotracker" not in planned.text
    assert planned.text.count("torn.mp4 cannot be read") == 1 and "mine/torn" not in planned.text
    if preset == "gpu":  # where `lrtl` itself has no excerpts
        assert "excerpts/@condensed1/long/3x0-1-5-6.png" in plan(project, "mine_excerpts").text


@pytest.mark.long
@pytest.mark.parametrize(
    ("own", "config"), [({"max_videos": 0}, {}), ({}, {"tables": {"mine": ["lrtl_rescaled"]}})]
)
def test_unbounded_students_and_rows_of_the_table_train_on_whole_videos(tmp_path, own, config):
    config = config | {"experiments": {"lrtl_self_trained": {"self_training": own}}}
    project = lay_out(tmp_path / "p", {"long": 80}, {"self_training": {"clips": 1}}, **config)
    assert re.search(
        r"lrtl train\s+\\\s+--sequences results/datasets/mine/long ",
        plan(project, "mine_network").text,
    )


@pytest.mark.long
def test_many_videos_are_sampled_evenly_and_get_more_steps(tmp_path):
    names = [f"v{number:03}" for number in range(180)]
    own = {"lrtl_self_trained": {"self_training": {"max_videos": 60}}}
    project = lay_out(tmp_path / "p", dict.fromkeys(names, 4), experiments=own)
    write_mask(project / "videos/Corrections/v000/00001.png", np.zeros((180, 320), np.uint8))
    text = plan(project, "mine_network").text
    teacher, student = (
        re.search(rf"lrtl {n} .*?2>&1", text, re.S)[0] for n in ("train", "self-train")
    )
    assert sorted({*re.findall(r"v\d{3}", teacher)}) == names[1::3]
    assert sorted({*re.findall(r"v\d{3}", student)}) == ["v000", *names[1::3]]
    assert "--steps=720 " in teacher and "--decay-steps=732 " in student


@pytest.mark.long
def test_names_stay_text_and_the_settings_of_objects_reach_prediction(tmp_path):
    project = lay_out(tmp_path / "p", {"{wildcard}": 4, "<cam>": 4}, objects={"gap": 3})
    planned = plan(project, "mine_predicted")
    assert planned.jobs["predict"] == planned.text.count('--settings={"objects": {"gap": 3}}') == 2
    read = {(project / one).resolve() for one in re.findall(r"--recording (\S+)", planned.text)}
    assert read == {*(project / "videos").resolve().iterdir()}


@pytest.mark.long
@pytest.mark.usefixtures("small_networks")
def test_from_a_long_video_to_the_table_of_another_collection(tmp_path):
    def run(target):
        done = snakemake(project, target, config=["preset=laptop"])
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stderr

    small = {"flow": {"estimator": "dis_fast", "size": [90, 160]}, "tracks": {"size": [90, 160]}}
    student = {"trained_on": "mine", "self_training": {"fixed_camera_steps": 150}}
    project = lay_out(
        tmp_path / "project",
        {"long": 200},
        TINY | small | {"self_training": {"clips": 1}},
        datasets={"new": {"folder": "new"}},
        experiments={"lrtl_self_trained": student},
        pretrained_lrtl=False,
    )
    save_random_dinov2(project)
    frames, truth = pace(200)
    write_mask(project / "videos/Corrections/long/00190.png", truth[190])
    (project / "new").mkdir()
    write_h264(project / "new/later.mp4", frames[10:40])
    (project / "new/torn.mp4").write_bytes(b"no video")
    for _ in range(2):  # the second call has nothing to do
        said = run("new_predicted")
        assert "torn.mp4" in said and "results/predicted/new/index.html" in said
    assert len([*project.glob("results/datasets/**/*.jpg")]) < 130
    assert not (project / "results/datasets/new").exists()
    table = pd.read_csv(project / "results/predicted/new/objects.csv")
    assert {*table["clip"]} == {"later"} and table["frame"].nunique() == 30
    assert np.median(np.abs(table["x"] - (210 - 4 * table["frame"]))) < 4

    project = project.rename(tmp_path / "moved")
    assert not plan(project, "new_predicted").jobs
    write_h264(project / "new/torn.mp4", frames[:5])
    assert plan(project, "new_predicted").jobs == {"predict": 1, "predicted": 1, "new_predicted": 1}
    shutil.rmtree(project / "results/predicted/new/videos/later")
    assert plan(project, "new_predicted").jobs["predict"] == 2
