"""Training samples and the objectives of OCLR and of the refiners, from synthetic sprites."""

from functools import cache

import numpy as np
import torch
from torch import Tensor, nn

from lrtl.inference.runs import WEIGHTS, load_run
from lrtl.losses import layers_loss
from lrtl.models.interface import Batch, Forward, Task
from lrtl.proposer.flow_unet import appearance_channels, proposer_input
from lrtl.refinement.corrector import Correction
from lrtl.refinement.layered import flow_input
from lrtl.refinement.losses import (
    BOUNDARY_WEIGHT,
    CORRESPONDENCE_WEIGHT,
    composition_loss,
    correction_loss,
    correspondence_loss,
    overlap_loss,
    selection_loss,
)
from lrtl.refinement.proposed import Proposed, draw_proposed, lifelike
from lrtl.refinement.refiner import JUDGED
from lrtl.settings.methods import SHIPPED
from lrtl.settings.stages import NetworkConfig
from lrtl.synthetic.sprites import OBJECTS, draw_clip

CHANCE = 0.2  # probability that a frame gets a random rank when exemplars are chosen


def draw_clips(seed: int, step: int, network: NetworkConfig) -> Batch:
    """Generate a batch of one clip, with its flow and amodal masks."""
    clip = draw_clip(np.random.default_rng([seed, step]), network.window, network.input_size)
    flow = np.stack([flow_input(flow) for flow in clip.flow])
    return {"flow": flow[None], "masks": clip.masks[None]}


def layers_objective(forward: Forward, batch: dict[str, Tensor], _step: int) -> dict[str, Tensor]:
    """Compute the losses of the predicted amodal masks and their depth order."""
    logits, order = forward(batch["flow"])
    return layers_loss(logits.float(), order.float(), batch["masks"])


def draw_refinement(seed: int, step: int, network: NetworkConfig) -> Batch:
    """Generate a clip with masks to refine, a window of its frames, and each object's exemplars.

    Exemplars are the best frames according to the ground truth. Some are random instead, so that
    the corrector learns to tolerate the selector's mistakes.
    """
    rng = np.random.default_rng([seed, step])
    clip = lifelike(rng, proposed_clip(rng, network))
    length, window = len(clip.frames), network.window
    there = clip.truth.any((0, 2, 3))
    order = np.argsort(rng.random(there.shape) - there)  # objects that are present come first
    truth, masks = (part[:, order].astype(np.float32) for part in (clip.truth, clip.masks))
    wrong = np.abs(truth - masks).sum((2, 3)) / (masks.sum((2, 3)) + 1)  # (T, K)
    wrong = np.where(masks.any((2, 3)), wrong, wrong.max(0) + 1)  # empty masks rank last
    wrong = wrong * np.exp(rng.normal(0, 0.3, wrong.shape))
    scores = np.exp(wrong.min(0) - wrong)  # never all 0, even if nothing was proposed
    scores /= scores.sum(0)
    by_chance = rng.uniform(0, wrong.max(0), wrong.shape)
    chosen = np.where(rng.random(wrong.shape) < CHANCE, by_chance, wrong)
    exemplars = np.sort(chosen.argsort(0)[: rng.integers(3, network.exemplars + 1)].T)  # (K, E)
    start = rng.integers(length - window + 1)
    return {
        "frames": clip.frames,
        "truth": truth,
        "masks": masks,
        "window": np.arange(start, start + window),
        "tracks": clip.tracks[start : start + window],
        "visible": np.ascontiguousarray(clip.visible[start : start + window]),
        "exemplars": exemplars,
        "scores": np.take_along_axis(scores.T, exemplars, 1).astype(np.float32),
    }


def proposed_clip(rng: np.random.Generator, network: NetworkConfig) -> Proposed:
    """Generate a refiner's clip, with the proposer's masks or with corrupted ground truth."""
    proposer, about = _shipped()

    def find(flow: np.ndarray, frame: np.ndarray) -> np.ndarray:
        seen = proposer_input(flow, appearance_channels(frame, about.input_size))
        with torch.inference_mode():
            return proposer(torch.from_numpy(seen)[None]).softmax(1)[0, 1].numpy()

    length = JUDGED * network.exemplars
    return draw_proposed(rng, length, network.input_size, find, about.input_size)


@cache
def _shipped() -> tuple[nn.Module, NetworkConfig]:
    """Load the bundled proposer and its settings."""
    return load_run(SHIPPED / "proposals/seed0" / WEIGHTS)


def refinement_objective(
    forward: Forward, batch: dict[str, Tensor], _step: int
) -> dict[str, Tensor]:
    """Compute the losses of the selector and the corrector, which share only feature weights."""
    given = (batch[name] for name in ("frames", "masks", "window", "exemplars", "scores"))
    errors, correction, features = forward(*given)
    truth, masks, window = batch["truth"], batch["masks"], batch["window"]
    judged = (part[:, :1].transpose(0, 1) for part in (masks, truth))
    selection = (overlap_loss if errors.ndim == 2 else selection_loss)(errors.float(), *judged)
    counted = torch.ones_like(correction.logits[..., 0, 0])
    terms = correction_terms(correction, features, truth[window], counted)
    if features.requires_grad:
        loss = correspondence_loss(features.float(), batch["tracks"], batch["visible"])
        terms |= {"loss": terms["loss"] + CORRESPONDENCE_WEIGHT * loss, "correspondence": loss}
    return terms | {"loss": terms["loss"] + selection, "selection": selection}


def correction_terms(
    correction: Correction,
    features: Tensor,
    truth: Tensor,
    counted: Tensor,
    outlines: float = BOUNDARY_WEIGHT,
) -> dict[str, Tensor]:
    """Compute the corrector's total `loss` and its terms; see `lrtl.refinement.losses`."""
    loss = correction_loss(correction.logits.float(), truth, counted, outlines)
    terms = {"loss": loss, "correction": loss}
    if correction.composed:
        made, shares = (part.float() for part in correction.composed)
        loss = composition_loss(made, features.float(), shares, truth, counted)
        terms |= {"loss": terms["loss"] + loss, "composition": loss}
    return terms


LAYERED_TASK = Task(draw_clips, layers_objective, OBJECTS + 1)
REFINER_TASK = Task(draw_refinement, refinement_objective, OBJECTS + 1)
