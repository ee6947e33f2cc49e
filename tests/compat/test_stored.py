"""What every release stored opens, and its unfinished work continues."""

import json
import os
import re
import shlex
import shutil
from pathlib import Path
from unittest import mock

import numpy as np
import pandas as pd
import pytest
import yaml
from safetensors.torch import load_file

from lrtl import load_network
from lrtl.commands.command_line import app
from lrtl.datasets.layout import Sequence
from lrtl.files.formats import LaterFormatError, check_format, store_attributes
from lrtl.files.images import read_mask
from lrtl.files.runs import FIXED_CAMERA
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
    dry_run_keeping,
    releases_with,
    unpack,
    with_out,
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


def command_of(work, rule, out):
    """The arguments of `lrtl` with which today's workflow would run a rule on a stored demo."""
    text = dry_run(work, *TARGETS, "--forceall", "--printshellcmds").text
    words = shlex.split(re.search(rf"lrtl {rule} [^|]*(?=2>&1)", text)[0].replace("\\\n", ""))
    return with_out(words[1:], out)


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


@pytest.mark.long
def test_a_stored_landscape_is_shown(work):
    for path in work.glob("results/landscape/demo/*.csv"):  # up to 0.12.0
        lrtl("show", path, "--out", "landscape.png")
    assert Path("landscape.png").exists() == (work / "results/landscape").exists()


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
@pytest.mark.parametrize("release", COMMITS[::7])
def test_a_checkpoint_of_other_settings_does_not(work, capsys):
    lrtl(*[re.sub(r"\b60$", "1", word) for word in command_of(work, "train", "extra/run")])
    assert "resuming" not in capsys.readouterr().out


@pytest.mark.long
def test_a_stored_run_gives_the_same_masks_scores_and_table(work):
    masks, scores = masks_of(MASKS), pd.read_csv(SCORES)
    table = pd.read_csv("results/demo_table.csv")
    columns = {path: {*pd.read_csv(path)} for path in Path("results").rglob("*.csv")}
    shutil.rmtree(MASKS)
    again = "components", "objects", "score", "table"
    assert not dry_run(work, *TARGETS, "--forcerun", *again, really=True).expensive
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
    run = dry_run_keeping(work, FOLDER_TARGET)
    assert not run.jobs
    (work / "resources/weights").mkdir(parents=True, exist_ok=True)
    shutil.copy(dinov2_weights, work / "resources/weights")
    words = json.loads(Path("extra/commands.json").read_text())["components"]
    lrtl(*with_out(words, "again.zarr"))
    stored, again = (ComponentStore.open(work / name) for name in (FOLDER_TARGET, "again.zarr"))
    for name in Sequence.open(work / "results/datasets/mine/square").frames:
        shares = stored.enlarged(name, (16, 24))
        assert shares.std((1, 2)).max() > 0.01
        np.testing.assert_allclose(again.enlarged(name, (16, 24)), shares, atol=0.005)
    change_config(work, {"datasets": {"mine": {"training": {"steps": 2}}}})
    run = dry_run(work, FOLDER_TARGET)
    assert run.expensive <= {"prepare"} and "would restore" in run.text  # it looks for repeats


@pytest.mark.long
@pytest.mark.parametrize("release", releases_with("project"))
def test_a_self_trained_project_plans_nothing(release, tmp_path, monkeypatch):
    monkeypatch.setattr("lrtl.__version__", "9.0")
    work = unpack(release, tmp_path, "project")
    run = dry_run_keeping(work, PROJECT_TARGET, snakefile=work / "Snakefile")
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
    every = 1 if any(work.glob(f"results/runs/**/{FIXED_CAMERA}")) else 4  # that reads all frames
    out = tmp_path / "out"
    lrtl("predict", work, work / "videos/JPEGImages/square", "-o", out, f"--every={every}")
    was, now = masks_of(work / "extra/predicted")[::every] > 0, masks_of(out / "square") > 0
    assert 0.02 < was.mean() < 0.2 and (was & now).sum() > 0.97 * (was | now).sum()


@first_only
def test_old_components_and_scores_are_read(work):
    old = pd.read_csv(SCORES)
    tables = [f"--{name}={name}.csv" for name in ("table", "sequences", "differences")]
    lrtl("table", "--dataset=demo", "--scores", SCORES, *tables)
    row = pd.read_csv("table.csv").iloc[0]
    assert (row["experiment"], row["network"], row["seeds"]) == ("lrtl", "unet", 1)
    components = MASKS.replace("masks", "components")
    folders = Path(MASKS).parent, "--components", Path(components).parent
    lrtl("score", *folders, "--dataset=demo", "--names=comet", "-o", SCORES)
    assert pd.read_csv(SCORES)["J_oracle"].tolist() == old["J_oracle"].tolist()
    lrtl("foreground", "--masks", MASKS, "--components", components, "--out", "shares.csv")
    assert pd.read_csv("shares.csv")["share"].max() > 0.9
    lrtl("show", components, "-o", "shown.png")
