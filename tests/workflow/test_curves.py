"""Snapshots, learning curves and converted runs in the workflow."""

import shutil

import numpy as np
import pandas as pd
import pytest
from PIL import Image

from lrtl.files.runs import CHECKPOINTS, CONFIG, WEIGHTS, read_settings
from lrtl.files.whole import sha256_of, whole_file
from lrtl.train.runs import settings_text
from lrtl.workflow.cache.records import read_record, record_path
from tests.dry_runs import dry_run
from tests.workflow.projects import add_sequence

pytestmark = pytest.mark.long

RUN, CURVE = "results/runs/mine/flow_only/seed0", "results/learning/mine/flow_only/seed0.csv"
SNAPSHOT = "snapshots/step000050.safetensors"
SETTINGS = """
preset: short
paper_merge: {affinity: colour}
datasets:
  mine:
    folder: bob's $HOME
    flow: {size: [32, 48]}
    samples: {quads: 1, flow_size: [32, 48]}
    network: {width: 2, input_size: [32, 48]}
    training: {steps: 51}
"""


def annotate(project, width):
    (folder := project / "bob's $HOME/Annotations/walk").mkdir(parents=True, exist_ok=True)
    mask = np.zeros((64, 96), np.uint8)
    mask[20:40, 20 : 20 + width] = 255
    Image.fromarray(mask).save(folder / "00003.png")


@pytest.fixture(scope="module")
def scored(tmp_path_factory):
    (folder := tmp_path_factory.mktemp("curve")).joinpath("config.yaml").write_text(SETTINGS)
    add_sequence(folder, "walk")
    annotate(folder, 20)
    assert dry_run(folder, CURVE, really=True).jobs["train"] == 1
    return folder


@pytest.fixture
def project(scored, tmp_path):
    return shutil.copytree(scored, tmp_path / "project")


def test_the_record_and_the_rule_have_the_snapshots(project):
    assert read_record(project / RUN).outputs[SNAPSHOT] == sha256_of(project / RUN / SNAPSHOT)
    assert f"{RUN}/snapshots" in dry_run(project, CURVE, "--forcerun", "train").text


def test_deleted_snapshots_cost_neither_a_training_run_nor_the_curve(project, scored):
    shutil.rmtree(project / RUN / "snapshots")
    assert not dry_run(project, CURVE).jobs
    annotate(project, 30)
    assert "earlier curve is kept" in dry_run(project, CURVE).text
    assert "train" not in dry_run(project, CURVE, really=True).jobs
    kept = project / CURVE.replace("results", "results/replaced")
    assert kept.read_text() == (scored / CURVE).read_text() and kept.with_suffix(".png").exists()
    assert pd.read_csv(project / CURVE)["step"].tolist() == [51]
    assert not dry_run(project, CURVE).jobs
    shutil.copytree(scored / RUN / "snapshots", project / RUN / "snapshots")
    assert dry_run(project, CURVE).jobs == {"score_snapshots": 1}


def test_a_run_without_snapshots_stays_if_its_flow_comes_out_the_same(project):
    shutil.rmtree(project / RUN / "snapshots")
    assert dry_run(project, CURVE, "--forcerun", "flow", really=True).jobs == {"flow": 1}


def test_a_converted_run_is_used_and_never_trained_over(project):
    settings = read_settings(run := project / RUN)
    converted = {key: settings[key] for key in ("network", "format")}
    with whole_file(run / CONFIG) as path:
        path.write_text(settings_text(converted | {CHECKPOINTS: [{"name": "theirs.pth"}]}))
    for path in (record_path(run), *run.glob("metrics.csv*")):
        path.unlink()
    shutil.rmtree(project / "results/flow")
    before, call = (run / WEIGHTS).read_bytes(), dry_run(project, CURVE, really=True)
    assert call.jobs == {"score_snapshots": 1} and "converted" in call.text
    assert not dry_run(project, CURVE).jobs
    for arguments in ([CURVE, "--forceall"], [f"{RUN}/metrics.csv"]):
        refused = dry_run(project, *arguments, really=True)
        assert refused.status and f"{RUN} is a converted" in refused.text
    assert (run / WEIGHTS).read_bytes() == before


@pytest.mark.parametrize(
    ("experiment", "setting", "status", "named"),
    [
        ("lrtl_second_look", "preset=laptop", 0, "--second-look"),
        ("lrtl_second_look_as_paper", "preset=laptop", 0, "--second-look"),
        ("with_proposals", "preset=laptop", 1, "`merge`"),
        ("gwm_unseen_20", "preset=laptop", 1, "`adapt`"),
        ("lrtl", "paper_merge=", 1, "paper_merge.affinity"),
    ],
)
def test_a_curve_is_of_its_experiment_or_refused(tmp_path, experiment, setting, status, named):
    target = f"results/learning/davis/{experiment}/seed0.csv"
    run = dry_run(tmp_path, target, "--printshellcmds", "--config", setting, "sequences=dog,bear")
    assert run.status == status and named in run.text and "Traceback" not in run.text
