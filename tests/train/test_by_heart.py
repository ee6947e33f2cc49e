"""Each network of the refinement paper learns one clip of sprites by heart."""

from dataclasses import replace

import numpy as np
import pytest
import torch
from torch import Tensor, nn

from lrtl.evaluate.selection import average_precision
from lrtl.models.interface import Batch, Objective
from lrtl.refinement.layered import build_layered
from lrtl.refinement.refiner import build_descriptor_refiner, judge
from lrtl.refinement.tasks import (
    draw_clips,
    draw_refinement,
    layers_objective,
    refinement_objective,
)
from tests.small import NETWORK

pytestmark = pytest.mark.full_training

SMALL = replace(NETWORK, components=4, width=8, input_size=(32, 48), window=3, exemplars=3)
STEPS = 100
CLIP = 3  # the first with three objects, and one whose masks need mending


def learn(model: nn.Module, objective: Objective, drawn: Batch) -> dict[str, Tensor]:
    """Train on one batch, which is returned; the model is left in evaluation mode."""
    batch = {name: torch.from_numpy(np.ascontiguousarray(part)) for name, part in drawn.items()}
    optimizer = torch.optim.Adam(model.parameters(), 3e-3)
    for step in range(STEPS):
        optimizer.zero_grad()
        objective(model, batch, step)["loss"].backward()
        optimizer.step()
    model.eval().requires_grad_(False)
    return batch


def overlap(found: Tensor, truth: Tensor, over: tuple[int, ...]) -> Tensor:
    return (found & truth).sum(over) / (found | truth).sum(over).clamp(min=1)


def test_layered_finds_the_whole_objects_of_a_clip():
    torch.manual_seed(0)
    model = build_layered(SMALL)
    batch = learn(model, layers_objective, draw_clips(0, CLIP, SMALL))
    found, truth = model(batch["flow"])[0][0] > 0, batch["masks"][0] > 0
    there = truth.any((0, 2, 3))
    best = overlap(found[:, :, None], truth[:, None, there], (0, 3, 4)).max(0)
    assert len(set(best.indices.tolist())) == there.sum() > 1
    assert best.values.min() > 0.8


def test_the_selector_ranks_the_masks_of_a_clip_and_the_corrector_mends_them():
    torch.manual_seed(0)
    model = build_descriptor_refiner(SMALL)
    batch = learn(model, refinement_objective, draw_refinement(0, CLIP, SMALL))
    frames, masks, window = batch["frames"], batch["masks"], batch["window"]
    errors, correction, _ = model(frames, masks, window, batch["exemplars"], batch["scores"])
    truth, scores = batch["truth"] > 0, judge(errors, masks[None, :, 0])[0]
    before = overlap(masks[:, 0] > 0, truth[:, 0], (1, 2))
    assert average_precision(scores.numpy(), before.numpy()) == 1
    assert overlap(masks[window] > 0, truth[window], (0, 1, 2, 3)) < 0.7
    assert overlap(correction.logits > 0, truth[window], (0, 1, 2, 3)) > 0.9
