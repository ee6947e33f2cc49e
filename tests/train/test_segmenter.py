"""A network that learns a little from a video before it segments that."""

from dataclasses import replace

import pytest
import torch
from safetensors.torch import load_file

from lrtl.commands.components import write_components
from lrtl.files.whole import sha256_of
from lrtl.inference.runs import WEIGHTS, load_run
from lrtl.losses import flow_loss
from lrtl.models.components import ComponentStore
from lrtl.train.samples import Quads
from lrtl.train.segmenter import adapted, train
from tests.small import LOSSES, NETWORK, SAMPLES, TRAINING

FLOW_ALONE = replace(LOSSES, trajectory_weight=0.0, smoothness_weight=0.0)


@pytest.fixture(scope="module")
def weights(motions, tmp_path_factory):
    """Of a training too short to have learnt much."""
    run = tmp_path_factory.mktemp("runs") / "seed0"
    quick = replace(TRAINING, steps=3, learning_rate=1e-2)
    train(motions, SAMPLES, NETWORK, FLOW_ALONE, quick, 0, run)
    return run / WEIGHTS


@pytest.mark.long
def test_some_steps_on_a_video_explain_its_flow_better(motions, comet, weights):
    before = sha256_of(weights)
    model = adapted(weights, NETWORK, comet.folder, motions[0].flow.path, 20)
    batch = Quads(motions, replace(SAMPLES, quads=4), FLOW_ALONE).batch(5, 0)
    frames, flow = (torch.from_numpy(batch[key]) for key in ("frames", "flow"))

    def loss(network):
        with torch.no_grad():
            return flow_loss(network(frames.float()).softmax(1), flow).item()

    assert loss(model) < 0.95 * loss(load_run(weights)[0])
    assert sha256_of(weights) == before


def test_a_training_begins_with_the_weights_it_is_given(motions, weights, tmp_path):
    none = replace(TRAINING, steps=0)
    train(motions, SAMPLES, NETWORK, FLOW_ALONE, none, 1, tmp_path / "run", start=weights)
    begun, given = load_file(tmp_path / "run" / WEIGHTS), load_file(weights)
    assert all(torch.equal(begun[name], value) for name, value in given.items())


@pytest.mark.long
def test_components_are_those_of_the_adapted_network(motions, comet, weights, tmp_path):
    flow = motions[0].flow.path
    for steps in (0, 2):
        write_components(weights, comet.folder, tmp_path / f"{steps}.zarr", flow=flow, adapt=steps)
    first, second = (ComponentStore.open(tmp_path / f"{steps}.zarr").read(5) for steps in (0, 2))
    assert 0 < abs(first - second).max() < 0.5
    with pytest.raises(ValueError, match="--flow"):
        write_components(weights, comet.folder, tmp_path / "none.zarr", adapt=2)
