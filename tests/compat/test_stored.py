"""What every release stored opens, and the commands that they ran still do."""

import json
import os
import re
import shutil
from importlib import import_module
from pathlib import Path
from unittest import mock

import numpy as np
import pandas as pd
import pytest
import yaml
from safetensors.torch import load_file

from lrtl import load_network
from lrtl.__main__ import app, parse
from lrtl.compat.commands import upgrade_command
from lrtl.compat.modules import RENAMED
from lrtl.datasets.layout import Sequence
from lrtl.files.formats import LaterFormatError, check_format, store_attributes
from lrtl.files.images import read_mask
from lrtl.files.whole import whole_file, write_sums
from lrtl.inference.runs import load_run
from lrtl.models.components import ComponentStore
from lrtl.motion.store import FlowStore, TrackStore
from tests.compat.fixtures import (
    COMMITS,
    FIRST,
    FOLDER_TARGET,
    PROJECT_TARGET,
    RUN,
    SEQUENCE,
    TARGETS,
    change_config,
    command_of,
    releases_with,
    unpack,
)
from tests.dry_runs import dry_run

MASKS = "results/masks/demo/lrtl/seed0/comet"
SCORES = "results/scores/demo/lrtl/seed0.csv"


@pytest.fixture(params=COMMITS)
def release(request):
    return request.param


@pytest.fixture
def work(release, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("signal.signal", lambda *_: None)  # training would keep SIGTERM
    return unpack(release, tmp_path)


first_only = pytest.mark.parametrize("release", [FIRST])


def lrtl(*words):
    with mock.patch.dict(os.environ):  # --device would hold for later tests
        assert app.meta([*map(str, words)], result_action="return_value") == 0


def store(work, kind):
    (path,) = (work / "results" / kind).glob("demo/comet/*.zarr")
    return path


def masks_of(folder):
    return np.stack([read_mask(path) for path in sorted(Path(folder).glob("*.png"))])


def test_the_format_is_recognised_and_the_data_opens(work, release):
    records = [json.loads((work / SEQUENCE / "sequence.json").read_text())]
    records += [store_attributes(store(work, kind)) for kind in ("flow", "tracks")]
    records += [yaml.safe_load((work / RUN / "config.yaml").read_text())]
    assert [check_format(record, work) for record in records] == [1 if release == FIRST else 2] * 4
    sequence = Sequence.open(work / SEQUENCE)
    assert sequence.frame(13).shape == (180, 320, 3) and sequence.aspect == 1
    assert np.abs(FlowStore.open(store(work, "flow")).read(3, 1)).max() > 0.5
    assert TrackStore.open(store(work, "tracks")).read(3)[1].any()
    model, network = load_run(work / RUN / "weights.safetensors")
    stored = load_file(work / RUN / "weights.safetensors")
    assert all(value.equal(stored[name]) for name, value in model.state_dict().items())
    assert network.resize == "area"


def test_a_later_format_is_refused_by_every_reader(work):
    about = work / SEQUENCE / "sequence.json"
    about.write_text(json.dumps(json.loads(about.read_text()) | {"format": 3}))
    metadata = store(work, "flow") / "zarr.json"
    stored = json.loads(metadata.read_text())
    metadata.write_text(json.dumps(stored | {"attributes": stored["attributes"] | {"format": 3}}))
    write_sums(metadata.parent)
    settings = yaml.safe_load((work / RUN / "config.yaml").read_text())
    with whole_file(work / RUN / "config.yaml") as path:
        path.write_text(yaml.safe_dump(settings | {"format": 3}))
    for read, path in (
        (Sequence.open, work / SEQUENCE),
        (FlowStore.open, metadata.parent),
        (lambda run: load_run(run / "weights.safetensors"), work / RUN),
    ):
        with pytest.raises(LaterFormatError, match=f"{path.name} has format version 3"):
            read(path)


@pytest.mark.long
def test_a_working_folder_is_adopted_with_its_own_config(work, release, monkeypatch):
    monkeypatch.setattr("lrtl.__version__", "9.0")  # within a release, other code is an edit
    run = dry_run(work, *TARGETS)
    assert not run.expensive and ("were migrated" in run.text) == (release == FIRST)
    assert release == FIRST or not run.jobs
    assert "--forcerun" not in run.text
    change_config(work, {"datasets": {"demo": {"training": {"steps": 5}}}})
    assert dry_run(work, *TARGETS).expensive == {"train"}


@pytest.mark.long
def test_an_unfinished_store_goes_on(work, monkeypatch):
    written, write = [], FlowStore.write
    monkeypatch.setattr(FlowStore, "write", lambda *a: (written.append(a[2]), write(*a)))
    lrtl(*command_of(work, "flow", "extra/flow.zarr"))
    assert set(written) == set(range(7, 14))
    finished, stored = FlowStore.open(work / "extra/flow.zarr"), FlowStore.open(store(work, "flow"))
    assert np.array_equal(finished.read(2, 1), stored.read(2, 1)) and finished.is_done(0, 13)


@pytest.mark.long
def test_a_checkpoint_goes_on(work, release, capsys, monkeypatch):
    monkeypatch.setattr("lrtl.__version__", "9.0")
    lrtl(*command_of(work, "train", "extra/run"))
    assert "resuming from step 58" in capsys.readouterr().out
    new, old = (pd.read_csv(work / run / "metrics.csv") for run in ("extra/run", RUN))
    assert new["loss"][:58].tolist() == old["loss"][:58].tolist() and len(new) == 60
    if release != FIRST:  # it sampled its batches otherwise
        assert new["loss"].tolist() == pytest.approx(old["loss"].tolist(), rel=1e-3)


@pytest.mark.long
def test_a_checkpoint_of_other_settings_does_not(work, capsys):
    lrtl(*[re.sub(r"\b60$", "1", word) for word in command_of(work, "train", "extra/run")])
    assert "resuming" not in capsys.readouterr().out


@pytest.mark.long
def test_every_command_of_the_release_runs_again(work):
    """In the order of the workflow, from the stored run to the same masks, scores and table."""
    masks, scores = masks_of(MASKS), pd.read_csv(SCORES)
    table = pd.read_csv("results/demo_table.csv")
    commands = json.loads((work / "extra/commands.json").read_text())
    order = ("tracks", "components", "merge", "segment", "objects", "landscape", "score", "table")
    columns = {path: {*pd.read_csv(path)} for path in Path("results").rglob("*.csv")}
    shutil.rmtree(MASKS)
    for rule in (rule for rule in order if rule in commands):
        lrtl(*commands[rule])
    assert masks.any() and (masks_of(MASKS) != masks).mean() < 0.002
    assert pd.read_csv(SCORES)["J"].tolist() == pytest.approx(scores["J"].tolist(), abs=0.01)
    assert pd.read_csv("results/demo_table.csv")["J"][0] == pytest.approx(table["J"][0], abs=0.5)
    assert not {path: gone for path in columns if (gone := columns[path] - {*pd.read_csv(path)})}


@pytest.mark.long
@pytest.mark.parametrize("release", releases_with("folder"))
def test_a_folder_dataset_stays_current_and_its_features_are_read(
    release, dinov2_weights, tmp_path, monkeypatch
):
    monkeypatch.chdir(work := unpack(release, tmp_path, "folder"))
    run = dry_run(work, FOLDER_TARGET)
    assert not run.jobs
    (work / "resources/weights").mkdir(parents=True, exist_ok=True)
    shutil.copy(dinov2_weights, work / "resources/weights")
    lrtl(*command_of(work, "components", "again.zarr"))
    stored, again = (ComponentStore.open(work / name) for name in (FOLDER_TARGET, "again.zarr"))
    for name in Sequence.open(work / "results/datasets/mine/square").frames:
        shares = stored.enlarged(name, (16, 24))
        assert shares.std((1, 2)).max() > 0.01
        np.testing.assert_allclose(again.enlarged(name, (16, 24)), shares, atol=0.005)
    change_config(work, {"datasets": {"mine": {"training": {"steps": 2}}}})
    run = dry_run(work, FOLDER_TARGET)
    assert not run.expensive and "would restore" in run.text


@pytest.mark.long
@pytest.mark.parametrize("release", releases_with("project"))
def test_a_self_trained_project_plans_nothing(release, tmp_path, monkeypatch):
    monkeypatch.setattr("lrtl.__version__", "9.0")
    work = unpack(release, tmp_path, "project")
    run = dry_run(work, PROJECT_TARGET, snakefile=work / "Snakefile")
    assert not run.jobs and "--forcerun" not in run.text
    change_config(work, {"datasets": {"mine": {"training": {"steps": 5}}}})
    assert "train" in dry_run(work, PROJECT_TARGET, snakefile=work / "Snakefile").expensive


@pytest.mark.long
@pytest.mark.parametrize("release", releases_with("project"))
def test_a_self_trained_project_opens_and_predicts(release, dinov2_weights, tmp_path):
    work = unpack(release, tmp_path / "project", "project")
    (work / "resources/weights").mkdir(parents=True)
    shutil.copy(dinov2_weights, work / "resources/weights")
    stored = load_file(work / "results/runs/mine/lrtl_self_trained/seed0/weights.safetensors")
    loaded = load_network(work).state_dict()
    assert stored and all(value.equal(loaded[name]) for name, value in stored.items())
    lrtl("predict", work, work / "videos/JPEGImages/square", "-o", tmp_path / "out", "--every=4")
    was, now = masks_of(work / "extra/predicted")[::4] > 0, masks_of(tmp_path / "out/square") > 0
    assert 0.02 < was.mean() < 0.2 and (was & now).sum() > 0.97 * (was | now).sum()


@first_only
def test_old_components_and_scores_are_read(work):
    old = pd.read_csv(SCORES)
    lrtl(*command_of(work, "table"))
    row = pd.read_csv("results/demo_table.csv").iloc[0]
    assert (row["experiment"], row["network"], row["seeds"]) == ("lrtl", "unet", 1)
    lrtl(*command_of(work, "score"))
    assert pd.read_csv(SCORES)["J_oracle"].tolist() == old["J_oracle"].tolist()
    components = MASKS.replace("masks", "components")
    lrtl("foreground", "--masks", MASKS, "--components", components, "--out", "shares.csv")
    assert pd.read_csv("shares.csv")["share"].max() > 0.9
    lrtl("show", components, "-o", "shown.png")


@first_only
def test_the_crf_column_is_scored_and_tabled(work, monkeypatch):
    monkeypatch.setattr("lrtl.evaluate.crf.dense_crf", lambda _, shares: shares.argmin(0))
    lrtl(*[word.replace("none", "gwm") for word in command_of(work, "score")])
    rows = pd.read_csv(SCORES)
    assert rows[["J", "J_crf"]].max(axis=1).tolist() == rows["J_gt_choice"].tolist()
    lrtl(*command_of(work, "table"))
    table = pd.read_csv("results/demo_table.csv")
    assert table["J_crf"][0] == pytest.approx(100 * rows["J_crf"][1:-1].mean(), abs=0.01)


@pytest.mark.long
@first_only
def test_old_targets_and_rule_names_are_planned(work):
    run = dry_run(
        work,
        "results/masks/demo/lrtl.frame/seed0/comet",
        "results/components/demo/lrtl.frame/seed0/comet",
        "results/figures/demo/lrtl/seed0_curves.png",
        "results/figures/movi_mini_landscape.png",
        "results/tracks/demo/comet/chained_flow-31.zarr",
        f"{RUN}/foreground.csv",
        "--printshellcmds",
    )
    assert {"old_components", "old_figure", "old_foreground", "feasibility"} <= run.jobs.keys()
    assert "--decision=frame" in run.text and "--radius=31" in run.text
    assert run.expensive == {"tracks"}
    assert dry_run(work, f"{RUN}/config.yaml", "--forcerun", "fetch_weights", "segment").status == 0


def test_the_old_movi_subcommands_take_their_old_flags():
    flags = "--every 4 --components 25 --width 8 --steps 9 --batch 1 --tracks 64 --rank 5 "
    flags += "--learning-rate 0.1 --weight-decay 0 --clusters 2 3 --stride 4 --ssc-alpha 50 "
    flags += "--ssc-subspaces linear --lrr-penalty 0.2 --lrr-growth 1.1 --lrr-iterations 9"
    (call,) = upgrade_command(f"movi-segment --video v --method ssc --out o {flags}".split())
    function, given = parse(call)
    assert function.__name__ == "segment_video" and given.arguments["config"].ssc_alpha == 50
    for old in (
        "movi-video --dataset movi_mini --index 0 --out o",
        "movi-table --videos v --labels l --scores s --table t",
        "speed --weights runs/demo/lrtl/seed0/weights.safetensors --sequence s --out o",
        "paper-table --name n --rows r --experiments e --as-paper e --scores s --runs a b --out o",
    ):
        parse(*upgrade_command(old.split()))


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("lrtl.config:NetworkConfig", "lrtl.settings.stages:NetworkConfig"),
        ("lrtl.config:TracksConfig", "lrtl.settings.stages:TracksConfig"),
        ("lrtl.methods:NETWORKS", "lrtl.settings.methods:NETWORKS"),
        ("lrtl.datasets:DATASETS", "lrtl.datasets.registry:DATASETS"),
        ("lrtl.datasets.archive:Archive", "lrtl.files.archive:Archive"),
        ("lrtl.datasets.fetch:recorded", "lrtl.files.sources:recorded"),
        ("lrtl.datasets.fetch:Published", "lrtl.files.sources:Source"),
        ("lrtl.motion.flow:resize_frame", "lrtl.files.images:resize_frame"),
        ("lrtl.motion.learned:both_ways", "lrtl.motion.trackers.learned:both_ways"),
    ],
)
def test_the_imports_of_the_first_tutorials(old, new):
    was, now = (getattr(import_module(n.split(":")[0]), n.split(":")[1]) for n in (old, new))
    assert was is now


@pytest.mark.parametrize(("old", "new"), RENAMED.items())
def test_a_moved_module_keeps_its_earlier_name(old, new):
    assert import_module(f"lrtl.{old}") is import_module(f"lrtl.{new}")
