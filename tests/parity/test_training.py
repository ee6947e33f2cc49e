"""The losses, their gradients and the schedule, against the authors' trainer."""

from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pytest
import torch

from lrtl.motion.importing import import_flow, import_tracks
from lrtl.motion.parts import Part
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.settings.stages import FlowConfig, LossConfig, SamplesConfig, TracksConfig, TrainConfig
from lrtl.train.learner import ema_decay, learning_rate
from lrtl.train.objective import loss_terms
from lrtl.train.samples import Motion, Quads
from tests.parity import inputs
from tests.parity.inputs import FLOW_SIZE, FRAMES, GRID, STEPS, error, settings

START, MIDDLE = 1, 22  # the first frames of two quads
TERMS = ("flow", "trajectory", "smoothness")
TRACKS = 3 * GRID[0] * GRID[1]  # those of a frame and its neighbours, so all are sampled
TOLERANCE = {"released": 1e-3, "lrtl": 1e-2}  # the default samples masks exactly at the tracks


@pytest.fixture(scope="module")
def imported(tmp_path_factory):
    """The motion of each experiment, with the radius and the windows of its own store."""
    inputs.write_motion(root := tmp_path_factory.mktemp("motion"))
    names = [f"{t:05d}" for t in range(FRAMES)]
    video = SimpleNamespace(name="clip", frames=names, size=(480, 854), content="none")
    flow = FlowConfig("imported_flow", FLOW_SIZE, (1, -1), 1, "float32")
    import_flow(video, root, root / "flow.zarr", flow, Part(1, 1))
    motions = {}
    for name in TOLERANCE:
        tracks = TracksConfig(**settings(name)["tracks"] | {"tracker": "imported_tracks"})
        import_tracks(video, root, root / f"{name}.zarr", tracks, Part(1, 1))
        stores = FlowStore.open(root / "flow.zarr"), TrackStore.open(root / f"{name}.zarr")
        motions[name] = Motion("clip", np.zeros((FRAMES, 3, 1, 1), np.uint8), *stores)
    return motions


def assert_agrees(imported, experiment, term, frame, samples=None, losses=None, shift=0):
    stated = settings(experiment)
    small = {"quads": 1, "quad_gaps": [1], "flip": 0, "flow_size": FLOW_SIZE, "track_count": TRACKS}
    samples = SamplesConfig(**stated["samples"] | small | (samples or {}))
    losses = LossConfig(**stated["losses"] | (losses or {}))
    quads = Quads([imported[experiment]], samples, losses)
    quads.items = [(0, frame, 1)]
    batch = {name: torch.from_numpy(array) for name, array in quads.batch(0, 0).items()}
    alone = replace(losses, **{f"{other}_weight": 0.0 for other in TERMS if other != term})
    logits = inputs.quad_logits().requires_grad_()
    loss = loss_terms(logits.roll(shift, 3).softmax(1), batch, alone, STEPS)["loss"]
    if term == "trajectory":  # ours is scaled to the authors' usual number of tracks
        loss = loss * (TRACKS / 70_000) ** 0.5
    loss.backward()
    assert error(f"{term}_{frame}", loss.item()) < TOLERANCE[experiment]
    assert error(f"{term}_{frame}_gradient", logits.grad) < 5 * TOLERANCE[experiment]


@pytest.mark.parametrize("frame", [START, MIDDLE])
@pytest.mark.parametrize("term", TERMS)
def test_released_has_their_losses_and_gradients(imported, term, frame):
    assert_agrees(imported, "released", term, frame)


@pytest.mark.parametrize("frame", [START, MIDDLE])
@pytest.mark.parametrize("term", ["flow", "trajectory"])
def test_the_default_has_their_motion_losses_and_gradients(imported, term, frame):
    assert_agrees(imported, "lrtl", term, frame)


@pytest.mark.parametrize(
    ("experiment", "term", "mistake"),
    [
        ("lrtl", "trajectory", {"losses": {"rank": 4}}),
        ("lrtl", "trajectory", {"losses": {"rank": 6}}),
        ("lrtl", "trajectory", {"losses": {"trajectory_weight": 5.2e-5}}),
        ("lrtl", "flow", {"losses": {"flow_weight": 0.031}}),
        ("released", "smoothness", {"losses": {"smoothness_weight": 0.101}}),
        ("lrtl", "trajectory", {"samples": {"boundary": "paper"}}),
        *(("released", term, {"shift": 1}) for term in TERMS),
    ],
    ids=str,
)
def test_the_tolerances_catch_a_mistake(imported, experiment, term, mistake):
    with pytest.raises(AssertionError):
        assert_agrees(imported, experiment, term, START, **mistake)


@pytest.mark.parametrize("preset", ["paper", "gpu"])
def test_the_learning_rate_and_the_average_follow_their_schedule(preset):
    training = TrainConfig(**settings("lrtl", preset)["training"])
    average, averages = 0.0, {}
    for step in range(0, STEPS, training.ema_every):
        decay = ema_decay(step, training)
        average = averages[step] = decay * average + (1 - decay) * step
    steps = range(0, STEPS, 50)
    assert error("rates", [learning_rate(step, training) for step in steps]) < 1e-6
    assert error("averages", [averages[step] for step in steps]) < 1e-4
