"""An output in float32 answers a setting that allows half precision, but not the reverse."""

import json
import shutil

import pytest
import torch
import yaml

from lrtl.files.whole import RECORD, write_sums
from lrtl.motion.estimators.raft import Raft
from lrtl.settings.layers import ROOT, layered
from lrtl.settings.resolve import resolve
from tests.dry_runs import dry_run

FLOW = "results/flow/demo/comet/raft_small.zarr"
TRACKS = "results/tracks/demo/comet/chained_flow.zarr"

pytestmark = pytest.mark.long


def configure(work, precision):
    flow = {"estimator": "raft_small", "size": [64, 64], "updates": 1, "precision": precision}
    tracks = {"tracker": "chained_flow", "radius": 25, "stride": 16}
    config = {"preset": "cpu", "datasets": {"demo": {"flow": flow, "tracks": tracks}}}
    (work / "config.yaml").write_text(yaml.safe_dump(config))


@pytest.fixture(scope="module")
def made(tmp_path_factory):
    work = tmp_path_factory.mktemp("made")
    (work / "resources/weights").mkdir(parents=True)
    torch.manual_seed(0)
    torch.save(Raft(small=True).state_dict(), work / "resources/weights/raft-small.pth")
    configure(work, "float16")
    assert dry_run(work, TRACKS, really=True).jobs["flow"] == 1
    return work


@pytest.fixture
def work(made, tmp_path):
    return shutil.copytree(made, tmp_path / "work")


@pytest.mark.parametrize("precision", ["float32", "float16", "auto"])
def test_flow_that_fell_back_to_float32_and_its_readers_stay_current(work, precision):
    assert json.loads((work / FLOW / RECORD).read_text())["settings"]["precision"] == "float32"
    configure(work, precision)
    assert not dry_run(work, FLOW, TRACKS).jobs
    (work / FLOW / RECORD).unlink()
    assert not dry_run(work, FLOW, TRACKS).jobs
    shutil.rmtree(work / FLOW)
    assert not dry_run(work, TRACKS).jobs


def test_flow_in_float16_is_computed_again_for_float32(work):
    (work / FLOW / RECORD).unlink()
    about = json.loads((work / FLOW / "zarr.json").read_text())
    about["attributes"]["precision"] = "float16"
    (work / FLOW / "zarr.json").write_text(json.dumps(about))
    write_sums(work / FLOW)
    assert not dry_run(work, FLOW, really=True).jobs
    configure(work, "float32")
    assert "precision was float16, is now float32" in dry_run(work, FLOW).text


@pytest.mark.parametrize(
    ("network", "precision"),
    [
        ("unet", "float32"),
        ("refiner_dino", "float32"),
        ("mine.py:build", "float32"),
        ("maskformer_dino", "auto"),
        ("maskformer_swin", "auto"),
    ],
)
def test_at_paper_the_network_decides_on_the_precision_of_a_new_row(network, precision):
    rows = {"mine": {"network": {"network": network}}}
    config = layered(ROOT, overrides={"preset": "paper", "experiments": rows})
    assert resolve(config, "davis", "mine")["training"]["precision"] == precision
