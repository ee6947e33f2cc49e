"""Supervised training on synthetic videos that are generated on the fly. No real video is used."""

from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
import torch
from torch import Tensor, nn

import lrtl
from lrtl.files.formats import FORMAT
from lrtl.inference.runs import WEIGHTS, load_run
from lrtl.losses import foreground_loss, layers_loss
from lrtl.losses.refinement import (
    BOUNDARY_WEIGHT,
    CORRESPONDENCE_WEIGHT,
    composition_loss,
    correction_loss,
    correspondence_loss,
    overlap_loss,
    selection_loss,
)
from lrtl.models import cue_refiner
from lrtl.models.corrector import Correction
from lrtl.models.flow_unet import FRAME, appearance_channels, flow_input, proposer_input
from lrtl.models.refiner import JUDGED, PUBLISHED
from lrtl.motion.neighbours import smaller_flow
from lrtl.settings.methods import ESTIMATORS, NETWORKS, SHIPPED
from lrtl.settings.stages import FlowConfig, NetworkConfig, TrainConfig
from lrtl.settings.types import require
from lrtl.synthetic.images import draw_field
from lrtl.synthetic.proposed import Proposed, draw_proposed, lifelike
from lrtl.synthetic.sprites import OBJECTS, draw_clip
from lrtl.train.boundaries import boundary_objective, draw_boundaries
from lrtl.train.cue_refiner import cue_objective, draw_cues
from lrtl.train.loop import Batch, Forward, Objective, fit, stop_at_sigterm
from lrtl.train.runs import network_settings, settings_text, training_settings
from lrtl.train.videos import draw_gaps

FIELDS = 16  # samples per step
IMITATED = 4  # one of this many samples has simulated flow; DIS estimates the flow of the others
CROP = 0.8  # roughly the smallest crop, as a fraction of a sample's sides
FLOW, LOOKS, MASK, CERTAIN = slice(4), slice(4, 8), 8, 9  # the channels of a sample
CHANCE = 0.2  # probability that a frame gets a random rank when exemplars are chosen


def train_synthetic(out: Path, seed: int, network: NetworkConfig, training: TrainConfig) -> None:
    """Train a network to segment independent motion in flow, or to refine such masks.

    Only synthetic videos are used. SIGTERM saves a checkpoint and stops the run.

    Args:
        out: the run's folder, `results/runs/synthetic/{experiment}/seed{seed}`.
        seed: the random seed for initialisation and for the synthetic videos.
        network: the settings of a network that takes flow or masks as input.
        training: the optimisation settings.
    """
    settings = {
        "network": network_settings(network),
        "training": training_settings(training),
        "seed": seed,
        "version": lrtl.__version__,
        "format": FORMAT,
    }
    torch.manual_seed(seed)
    model, stop = NETWORKS[network.network](network), stop_at_sigterm()
    task, count = TASKS[network.network], network.components
    require(
        count == task.components,
        "network.components",
        count,
        f"{task.components}, as synthetic videos have",
    )

    def draw(seed: int, step: int) -> Batch:
        return task.draw(seed, step, network)

    fit(model, draw, task.objective, training, seed, settings_text(settings), out, stop)


class Task(NamedTuple):
    """The training data and the objective of a network."""

    draw: Callable[[int, int, NetworkConfig], Batch]  # generates the batch of a seed and step
    objective: Objective
    components: int = OBJECTS + 1


def draw_fields(seed: int, step: int, network: NetworkConfig) -> Batch:
    """Sample a batch of single frames with their flow and foreground masks.

    Generating a sample takes as long as training on ten, so samples are reused with augmentation.
    Each step adds one new sample to the pool, and newer samples are more likely to be chosen.
    """
    rng, size = np.random.default_rng([seed, step]), network.input_size
    drawn = (round(size[0] / CROP), round(size[1] / CROP))
    indices = ((FIELDS + step) * rng.power(2, FIELDS)).astype(int)
    fields = np.stack([varied(rng, seen_field(seed, i, drawn), size) for i in indices])
    inputs = [proposer_input(one[FLOW].reshape(2, 2, *size), one[LOOKS]) for one in fields]
    return {"seen": np.stack(inputs), "mask": fields[:, MASK], "certain": fields[:, CERTAIN]}


@cache
def seen_field(seed: int, index: int, size: tuple[int, int]) -> np.ndarray:
    """Generate a sample (10, h, w) float16 with the channels `FLOW`, `LOOKS`, `MASK`, `CERTAIN`."""
    estimator = ESTIMATORS["dis_fast"](FlowConfig("dis_fast", FRAME, (-1, 1), 1, "float32"))

    def see(frames: list[np.ndarray]) -> np.ndarray:
        before, frame, after = map(estimator.encode, frames)
        ahead, back = estimator.flow([frame, frame], [after, before])
        return np.stack([smaller_flow(flow, size) for flow in (ahead, -back)])

    rng = np.random.default_rng([seed, index, 1])
    frame, flow, *truth = draw_field(rng, size, FRAME, see if index % IMITATED else None)
    return np.concatenate([*flow, appearance_channels(frame, size), truth], dtype=np.float16)


def varied(rng: np.random.Generator, field: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Augment a `seen_field` (10, h, w) by random crops, recolouring, flips and time reversal."""
    whole = np.array(field.shape[1:])
    height, width = sides = np.rint(whole * rng.uniform(CROP, 1) * rng.uniform(0.92, 1, 2))
    top, left = rng.integers(whole - sides + 1)
    crop = field[:, top : top + int(height), left : left + int(width)].astype(np.float32)
    field = np.stack([cv2.resize(plane, size[::-1]) for plane in crop])
    flow, colours = field[FLOW].reshape(2, 2, *size), field[LOOKS][:3]  # views
    flow *= np.array([size[1] / width, size[0] / height], np.float32)[:, None, None]
    if rng.random() < 0.5:
        flow[:] = -flow[::-1]
    if rng.random() < 0.05:  # the ends of a video have flow in only one direction
        flow[0] = flow[1]
    grey, saturation = colours.mean(0), rng.uniform(-1.3, 1.3) * (rng.random() < 0.9)
    colours[:] = grey + saturation * (rng.permutation(colours) - grey)
    if rng.random() < 0.5:
        flow[:, 0] *= -1
        return field[..., ::-1]
    return field


def foreground_objective(
    forward: Forward, batch: dict[str, Tensor], _step: int
) -> dict[str, Tensor]:
    """Compute the foreground loss of the predicted components (B, 2, h, w)."""
    logits = forward(batch["seen"]).float()
    return {"loss": foreground_loss(logits, batch["mask"], batch["certain"])}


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
    """Compute the corrector's total `loss` and its terms; see `lrtl.losses.refinement`."""
    loss = correction_loss(correction.logits.float(), truth, counted, outlines)
    terms = {"loss": loss, "correction": loss}
    if correction.composed:
        made, shares = (part.float() for part in correction.composed)
        loss = composition_loss(made, features.float(), shares, truth, counted)
        terms |= {"loss": terms["loss"] + loss, "composition": loss}
    return terms


REFINERS = ("refiner_descriptors", "refiner_correspondence", *PUBLISHED)
TASKS = {
    "flow_unet": Task(draw_fields, foreground_objective, 2),
    "gaps_net": Task(draw_gaps, foreground_objective, 2),
    "boundary_net": Task(draw_boundaries, boundary_objective, 2),
    "refiner_cues": Task(draw_cues, cue_objective, cue_refiner.OBJECTS + 1),
    "layered": Task(draw_clips, layers_objective),
    **dict.fromkeys(REFINERS, Task(draw_refinement, refinement_objective)),
}
