"""Training on what is drawn: it learns in seconds, and seeds say what it sees."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
import torch
from scipy.ndimage import center_of_mass
from sklearn.metrics import roc_auc_score

from lrtl.inference.runs import load_run
from lrtl.losses.sampling import sample_masks
from lrtl.proposer.flow_unet import FRAME
from lrtl.proposer.flow_unet_task import FLOW, LOOKS, MASK, seen_field, varied
from lrtl.proposer.inference import propose
from lrtl.refinement.refiner import build_correspondence_refiner
from lrtl.refinement.tasks import draw_refinement, refinement_objective
from lrtl.settings.stages import NetworkConfig, TrainConfig
from lrtl.synthetic.fields import draw_things
from lrtl.synthetic.images import draw_field
from lrtl.train.synthetic import train_synthetic
from tests.small import NETWORK, TRAINING

pytestmark = pytest.mark.long

FORTH_BACK_OR_ONE_WAY = ((1, 2), (-2, -1), (2, 2), (-1, -1))
FLOW_NETWORK = NetworkConfig(
    **vars(NETWORK) | {"network": "flow_unet", "components": 2, "width": 8, "input_size": (32, 64)}
)
SHORT = TrainConfig(
    **vars(TRAINING)
    | {
        "steps": 60,
        "optimizer": "muon",
        "learning_rate": 5e-3,
        "decay_steps": 60,
        "decay_power": 1.0,
        "ema_warmup": 10,
    }
)


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    folder = tmp_path_factory.mktemp("runs") / "seed0"
    train_synthetic(folder, 0, FLOW_NETWORK, SHORT)
    return folder


@pytest.mark.full_training
def test_a_short_training_tells_what_moves_from_what_does_not(run):
    model, network = load_run(run / "weights.safetensors")
    assert network == FLOW_NETWORK
    rngs = (np.random.default_rng([9, i]) for i in range(64))
    frames, flows, masks, _ = zip(
        *(draw_field(rng, (32, 64), (96, 192)) for rng in rngs), strict=True
    )
    found, truth = propose(model, flows, frames)[:, 1], np.stack(masks) > 0.5
    assert roc_auc_score(truth.ravel(), found.ravel()) > 0.78  # 0.5 by chance
    metrics = pd.read_csv(run / "metrics.csv")
    assert metrics["loss"][-20:].mean() < 0.8 * metrics["loss"][:20].mean()


def test_a_network_has_a_component_for_each_object_that_is_drawn(tmp_path):
    for name, count in (("flow_unet", 3), ("refiner_correspondence", 6)):
        network = replace(FLOW_NETWORK, network=name, components=count)
        with pytest.raises(ValueError, match=rf"network.components is {count}, expected \d, as"):
            train_synthetic(tmp_path / "run", 0, network, SHORT)


def test_an_estimator_finds_the_flow_of_drawn_frames_in_both_steps():
    errors = []
    for index in range(12):
        flow = seen_field(0, index, (64, 112))[FLOW].reshape(2, 2, 64, 112)
        scene = draw_things(np.random.default_rng([0, index, 1]), FRAME)  # as it was drawn there
        background = scene[0][0].flow[:, :, 2::4, 2::4][..., :60, :106] * 112
        seen = flow[:, :, :60, :106].astype(np.float32)
        sizes = np.median(np.hypot(*background.transpose(1, 0, 2, 3)), (1, 2))
        away = np.median(np.hypot(*(seen - background).transpose(1, 0, 2, 3)), (1, 2))
        errors.append(away / (sizes + 0.05))
    assert (np.median(errors, 0) < 0.3).all()


def test_flow_and_truth_of_a_varied_field_are_those_of_what_it_shows():
    """A spot goes 8 px right and 4 down, and came twice as far; its end is drawn bright."""
    field, ways = np.zeros((10, 80, 140), np.float16), set()
    field[FLOW] = np.array([8, 4, 16, 8])[:, None, None]
    y, x = np.mgrid[:80, :140]
    field[MASK] = np.exp(-((x - 66) ** 2 + (y - 38) ** 2) / 20)
    field[LOOKS] = 100 * np.roll(field[MASK], (4, 8), (0, 1))
    for seed in range(40):
        one = varied(np.random.default_rng(seed), field, (64, 112))
        ahead, before = one[FLOW, 0, 0].reshape(2, 2)
        for looks in one[LOOKS]:
            way = np.subtract(center_of_mass(looks), center_of_mass(one[MASK]))[::-1]
            steps = np.array([ahead, before]) / way
            np.testing.assert_allclose(steps, steps.round(), atol=0.05)
        assert steps.round().tolist() in ([[a, a], [b, b]] for a, b in FORTH_BACK_OR_ONE_WAY)
        ways.add((way[0] > 0, ahead[1] > 0))
    assert len(ways) == 4  # mirrored or not, forwards or backwards


@pytest.mark.full_training
def test_masks_of_a_clip_are_refined_after_a_few_steps():
    torch.manual_seed(0)
    config = vars(NETWORK) | {"components": 4, "width": 8, "input_size": (32, 48)}
    network = NetworkConfig(**config | {"network": "refiner_correspondence", "exemplars": 4})
    model, drawn = build_correspondence_refiner(network), draw_refinement(0, 1, network)
    assert drawn["exemplars"].shape == drawn["scores"].shape
    assert drawn["masks"][:, 0].any() and drawn["truth"][:, 0].any()  # those there come first
    batch = {name: torch.from_numpy(np.ascontiguousarray(part)) for name, part in drawn.items()}
    optimizer, losses = torch.optim.Adam(model.parameters(), 3e-3), []
    for step in range(30):
        terms = refinement_objective(model, batch, step)
        optimizer.zero_grad()
        terms["loss"].backward()
        optimizer.step()
        losses.append({name: float(term.detach()) for name, term in terms.items()})
    assert all(losses[-1][name] < 0.8 * losses[0][name] for name in ("selection", "correction"))


def test_the_tracks_of_a_clip_stay_on_their_objects():
    network = NetworkConfig(**vars(NETWORK) | {"exemplars": 3})
    drawn = {name: torch.from_numpy(part) for name, part in draw_refinement(0, 1, network).items()}
    inside = sample_masks(drawn["truth"][drawn["window"]], drawn["tracks"]).sum(1)
    first, last = inside[[0, -1]][:, drawn["visible"][[0, -1]].all(0)]
    assert (first > 0.99).any() and (last[first > 0.99] > 0.5).all()


@pytest.mark.full_training
@pytest.mark.parametrize("name", ["gaps_net", "boundary_net"])
def test_the_networks_of_lrtl_segment_learn_from_their_videos(name, tmp_path):
    train_synthetic(tmp_path / "run", 0, replace(FLOW_NETWORK, network=name), SHORT)
    losses = pd.read_csv(tmp_path / "run/metrics.csv")["loss"]
    assert losses[-15:].mean() < 0.85 * losses[:15].mean()
