"""Training on what is drawn: it learns in seconds, and seeds say what it sees."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
import torch
from sklearn.metrics import roc_auc_score

from lrtl.losses.sampling import sample_masks
from lrtl.masks.components import proposals
from lrtl.models.refiner import build_correspondence_refiner
from lrtl.settings.stages import NetworkConfig, TrainConfig
from lrtl.synthetic.fields import draw_field, draw_things
from lrtl.train.runs import load_run
from lrtl.train.synthetic import (
    FRAME,
    draw_refinement,
    refinement_objective,
    seen_field,
    train_synthetic,
    turned,
)
from tests.small import NETWORK, TRAINING

pytestmark = pytest.mark.long

FLOW_NETWORK = NetworkConfig(
    **vars(NETWORK) | {"network": "flow_unet", "components": 2, "width": 8, "input_size": (32, 64)}
)
SHORT = TrainConfig(
    **vars(TRAINING)
    | {
        "steps": 60,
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


def test_a_short_training_tells_what_moves_from_what_does_not(run):
    model, network = load_run(run / "weights.safetensors")
    assert network == FLOW_NETWORK
    fields = [draw_field(np.random.default_rng([9, i]), network.input_size) for i in range(64)]
    found = proposals(model, [field.flow for field in fields])[:, 1]
    truth = np.stack([field.mask for field in fields]) > 0.5
    assert roc_auc_score(truth.ravel(), found.ravel()) > 0.78  # 0.5 by chance; two seeds have 0.82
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
        flow, mask, _ = seen_field(0, index, (64, 112))
        assert flow.shape == (2, 2, 64, 112) and mask.shape == (64, 112)
        scene = draw_things(np.random.default_rng([0, index, 1]), FRAME)  # as it was drawn there
        background = scene[0][0].flow[:, :, 2::4, 2::4][..., :60, :106] * 112
        seen = flow[:, :, :60, :106].astype(np.float32)
        sizes = np.median(np.hypot(*background.transpose(1, 0, 2, 3)), (1, 2))
        away = np.median(np.hypot(*(seen - background).transpose(1, 0, 2, 3)), (1, 2))
        errors.append(away / (sizes + 0.05))
    assert (np.median(errors, 0) < 0.3).all()


def test_a_field_is_seen_from_the_other_side_and_backwards():
    flow = np.zeros((2, 2, 4, 6), np.float16)
    flow[0], flow[1] = np.array([1, 2])[:, None, None], np.array([3, 4])[:, None, None]
    mask = np.arange(24, dtype=np.float16).reshape(4, 6)
    found = set()
    for seed in range(20):
        field = turned(np.random.default_rng(seed), flow, mask, mask)
        mirrored = field.mask[0, 0] == 5
        assert (field.certain == field.mask).all() and mirrored == (field.mask[0, 5] == 0)
        found.add((bool(mirrored), tuple(field.flow[:, :, 0, 0].ravel())))
    forth, back = (1, 2, 3, 4), (-3, -4, -1, -2)
    there, again = (-1, 2, -3, 4), (3, -4, 1, -2)
    assert found == {(False, forth), (False, back), (True, there), (True, again)}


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
