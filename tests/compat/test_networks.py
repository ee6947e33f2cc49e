"""Networks that were registered as the tutorial of version 0.3.0 says."""

from dataclasses import replace

import numpy as np
import pytest

from lrtl.commands.components import write_components
from lrtl.models.components import ComponentStore
from lrtl.settings import methods
from lrtl.train import synthetic
from tests.conftest import write_exact_flow
from tests.small import NETWORK, TRAINING

MINE = "unet"  # the settings accept only the names that were registered at their import


def register(monkeypatch, like, kind):
    monkeypatch.setitem(methods.NETWORKS, MINE, methods.Method(methods.NETWORKS[like].code))
    monkeypatch.setattr(methods, kind, (*getattr(methods, kind), MINE))


@pytest.mark.long
def test_a_network_in_see_flow_is_trained_and_predicts_from_flow(short, tmp_path, monkeypatch):
    register(monkeypatch, "flow_unet", "SEE_FLOW")
    task = synthetic.Task(synthetic.draw_fields, synthetic.foreground_objective, 2)
    monkeypatch.setitem(synthetic.TASKS, MINE, task)
    write_exact_flow("comet", flow := tmp_path / "flow.zarr", 6)
    found = []
    for name in (MINE, "flow_unet"):
        network = replace(NETWORK, network=name, components=2, input_size=(32, 48))
        synthetic.train_synthetic(run := tmp_path / name, 0, network, replace(TRAINING, steps=1))
        write_components(run / "weights.safetensors", short.folder, run / "a.zarr", flow=flow)
        found.append(ComponentStore.open(run / "a.zarr").read_frames(range(6)))
    np.testing.assert_array_equal(*found)


def test_a_network_in_refine_is_a_refiner(monkeypatch):
    register(monkeypatch, like := "refiner_descriptors", "REFINE")
    entry, network = methods.network_entry(MINE), replace(NETWORK, network=like, width=16)
    assert entry._replace(predict=None) == methods.NETWORKS[like]._replace(predict=None)
    task = synthetic.Task(synthetic.draw_refinement, synthetic.refinement_objective)
    assert task == synthetic.TASKS[like]
    monkeypatch.setattr("lrtl.refinement.adaptation.predict", lambda *_: "refined")
    assert methods.Method(entry.predict)(entry(network), network, None, []) == "refined"
