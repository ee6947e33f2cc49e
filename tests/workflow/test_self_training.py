"""The experiment `lrtl_self_trained` in a project of `lrtl init`."""

import re

import cv2
import numpy as np
import pytest
import torch
import yaml

import lrtl
from lrtl.commands.init import init
from lrtl.files.images import read_mask, write_mask
from lrtl.files.tables import read_csv
from tests.conftest import snakemake
from tests.dry_runs import dry_run
from tests.recordings import walk
from tests.workflow.helpers import save_random_dinov2

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("small_networks")]

RUN = "results/runs/mine/lrtl_self_trained/seed0"
SMALL = {
    "folder": "data",
    "flow": {"estimator": "dis_fast", "size": [90, 160]},
    "tracks": {"size": [90, 160]},
    "network": {"input_size": [48, 80]},
    "training": {"steps": 30, "decay_steps": 30},
}


def lay_out(project, count=10, **config):
    init(project)
    (project / "config.yaml").write_text(
        yaml.safe_dump({"preset": "laptop", "datasets": {"mine": SMALL}} | config)
    )
    (project / "data/JPEGImages/walk").mkdir(parents=True)
    frames, truth = walk(count, speed=200 // count)
    for t, frame in enumerate(frames):
        cv2.imwrite(project / f"data/JPEGImages/walk/{t:03}.jpg", frame[..., ::-1])
    write_mask(project / "data/Annotations/walk/004.png", truth[4])
    return frames, truth > 0


def plan(project, *targets):
    return dry_run(project, *targets, "-p", snakefile=project / "Snakefile")


def test_one_target_gives_masks_pictures_and_a_network_that_predicts(tmp_path):
    brief = {"lrtl_self_trained": {"self_training": {"fixed_camera_steps": 150}}}
    frames, truth = lay_out(
        project := tmp_path / "project", pretrained_lrtl=False, experiments=brief
    )
    save_random_dinov2(project)
    other = project / "results/runs/other/lrtl_self_trained/seed0"
    for run in (".", project / RUN):  # the second call has nothing to do, but sees two networks
        done = snakemake(project, "mine_network", config=["preset=laptop"])
        assert done.stderr.endswith(f"lrtl predict {run} VIDEO -o masks\n"), done.stderr
        other.mkdir(parents=True, exist_ok=True)
    other.rmdir()
    assert not (project / "results/masks/mine/lrtl_self_trained").exists()
    done = snakemake(project, "mine_self_trained", config=["preset=laptop"])
    assert done.returncode == 0, done.stdout + done.stderr
    assert yaml.safe_load((project / RUN / "config.yaml").read_text())["start"] is None
    assert (project / "results/pictures/mine/lrtl_self_trained/seed0/walk.mp4").exists()
    assert not [*project.glob("results/runs/mine/lrtl"), *project.glob("results/scores")]
    mask = read_mask(project / "results/masks/mine/lrtl_self_trained/seed0/walk/004.png") > 0
    assert (mask & truth[4]).sum() > 0.6 * (mask | truth[4]).sum()
    teachers = yaml.safe_load((project / RUN / "config.yaml").read_text())["teachers"]
    assert teachers["walk"]["weights"][0] == 1
    assert f"{RUN} may have failed" not in done.stdout + done.stderr

    found = lrtl.predict(project, frames[4:5])  # the project has two runs
    np.testing.assert_array_equal(found, lrtl.predict(project / RUN, frames[4:5]))
    logits = lrtl.load_network(project / "results")(torch.zeros(1, 3, 28, 42))
    assert found.shape == truth[4:5].shape and logits.shape == (1, 4, 8, 12)

    write_mask(project / "data/Annotations/walk/005.png", np.uint8(truth[5]))
    done = snakemake(
        project, "results/scores/mine/lrtl_self_trained/seed0.csv", config=["preset=laptop"]
    )
    assert done.returncode == 0 and "train:" not in done.stdout + done.stderr
    assert len(read_csv(project / "results/scores/mine/lrtl_self_trained/seed0.csv")) == 2
    check_corrections(project, truth)


def check_corrections(project, truth):
    """Add, rename, edit and remove a correction in a finished project."""
    weights, scores = project / RUN / "weights.safetensors", f"{RUN.replace('runs', 'scores')}.csv"
    before, mask = weights.read_bytes(), project / "data/Corrections/walk/004.png"
    write_mask(mask, np.uint8(truth[4]))
    assert plan(project, scores).jobs.keys() == {"self_train", "components", "merge", "score"}
    done = snakemake(project, scores, config=["preset=laptop"])
    assert done.returncode == 0, done.stdout + done.stderr
    assert weights.read_bytes() != before and not plan(project, scores).jobs
    assert read_csv(project / scores)["J"].isna().tolist() == [True, False]
    mask = mask.rename(mask.with_stem("006"))
    misfit = plan(project, "mine_network")
    assert not misfit.expensive and "Training uses 0 of 1 corrections" in misfit.text
    write_mask(mask, np.uint8(truth[6]))
    assert plan(project, "mine_network").expensive == {"self_train"}
    write_mask(mask := mask.rename(mask.with_stem("004")), np.uint8(np.roll(truth[4], 1, 0)))
    assert plan(project, "mine_network").expensive == {"self_train"}
    mask.unlink()
    done = snakemake(project, "mine_network", config=["preset=laptop"])
    log = max(project.glob(".snakemake/log/*.log")).read_text()
    assert done.returncode == 0 and "train:" not in log and weights.read_bytes() == before  # kept


def test_only_runs_that_corrections_reach_are_marked(tmp_path):
    rows = ["lrtl", "self_trained_alone", "pupil"]
    pupil = {"targets": "lrtl_self_trained", "losses": {"target_weight": 1.0}}
    project = tmp_path / "project"
    _, truth = lay_out(project, tables={"mine": rows}, experiments={"pupil": pupil})
    text = plan(project, "results/mine_table.csv").text
    assert text.count("do not help training") == 1 and "not label-free" not in text
    write_mask(project / "data/Corrections/walk/007.png", np.uint8(truth[7]))
    text = plan(project, "results/mine_table.csv").text
    assert re.findall(r"origins=(\w+)=your corrections", text) == rows[1:]
    assert text.count("--corrected=walk/007") == 3 and "do not help training" not in text
    write_mask(project / "data/Corrections/walk/7.png", np.uint8(truth[7]))
    refused = plan(project, "mine_network")
    assert refused.status and "walk/7.png" in refused.text and "Traceback" not in refused.text


def test_no_job_of_training_reads_all_frames(tmp_path):
    lay_out(project := tmp_path / "project")
    text = plan(project, f"{RUN}/weights.safetensors").text
    of_all = {*re.findall(r"results/\w+/mine/(?:\w+/seed0/)?walk[^\s,;]*", text)}
    assert all("3x0-1-5-6" in path or "/datasets/" in path for path in of_all), of_all
    assert "shipped/pretrained" in text and "@frames8/walk" in text


def test_the_pictures_of_the_excerpts_need_no_weights_or_training(tmp_path):
    lay_out(project := tmp_path / "project")
    text = plan(project, "mine_excerpts").text
    assert "results/pictures/mine/excerpts/walk/" in text
    assert "resources/weights" not in text and "results/runs" not in text


def test_the_tables_of_laptop_have_the_row(tmp_path):
    lay_out(project := tmp_path / "project", sequences="walk,dog")
    text = plan(project, "results/mine_table.csv").text
    assert "lrtl_self_trained=our addition" in text and "@frames8" in text
    text = plan(project, "results/tables/additions.csv").text
    assert "results/scores/davis/lrtl_self_trained" in text and "@frames8" in text


def command_of(project, rule="self_train", target=f"{RUN}/weights.safetensors"):
    job = plan(project, target).text.partition(f"rule {rule}:")[2]
    return re.search(r"lrtl [a-z-]+ .*?2>&1", job, re.DOTALL)[0]


def test_self_training_has_its_own_rule_and_the_network_its_own_target(tmp_path):
    lay_out(project := tmp_path / "project")
    planned = plan(project, "mine_network")
    assert planned.jobs["train"] == planned.jobs["self_train"] == 1
    assert "components/mine/lrtl_self_trained" not in planned.text
    assert not planned.jobs.keys() & {"pictures", "score", "objects"}
    assert "lrtl predict" not in planned.text  # a dry run makes no network
    assert "--flow " in command_of(project, "train") and "--flow " not in command_of(project)


def test_a_dataset_sets_the_number_of_clips_without_a_warning(tmp_path):
    own = SMALL | {"self_training": {"clips": 16}, "samples": {"excerpts": 5}}
    lay_out(project := tmp_path / "project", datasets={"mine": own})
    text = plan(project, "mine_network").text
    assert "@frames16/walk" in text and ".5x0-1-5-6" in text
    assert "Your setting datasets.mine.s" not in text


@pytest.mark.parametrize("steps", [0, 5])
def test_a_network_for_fixed_cameras_reads_the_clips_and_masks_depend_on_it(tmp_path, steps):
    own = {"lrtl_self_trained": {"self_training": {"fixed_camera_steps": steps}}}
    lay_out(project := tmp_path / "project", experiments=own)
    command = command_of(project)
    masks = "--footage-masks results/masks/mine/segment_refined/seed0/@clips8/walk "
    assert ("--footage results/datasets/mine/@clips8/walk " in command) == bool(steps)
    assert (masks in command) == bool(steps)
    text = plan(project, "results/masks/mine/self_trained_alone/seed0/walk").text
    assert len(re.findall(f"input: .*{RUN}/fixed_camera.safetensors", text)) == bool(steps)
