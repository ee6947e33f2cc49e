"""Training networks on videos that are drawn as they go: no real one goes in."""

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
from lrtl.train.loop import Batch, Forward, Objective, fit, stop_at_sigterm
from lrtl.train.runs import network_settings, settings_text, training_settings

FIELDS = 16  # of a step
IMITATED = 4  # of so many one has imitated flow; in the others an estimator finds it
CROP = 0.8  # of a field's sides, about the least that a step sees
FLOW, LOOKS, MASK, CERTAIN = slice(4), slice(4, 8), 8, 9  # its channels
CHANCE = 0.2  # of an exemplar to be any frame


def train_synthetic(out: Path, seed: int, network: NetworkConfig, training: TrainConfig) -> None:
    """Train a network to see in flow what moves on its own, or to refine what was found so.

    It learns from drawn videos alone. SIGTERM saves a checkpoint and ends it.

    Args:
        out: the run's folder, `results/runs/synthetic/{experiment}/seed{seed}`.
        seed: of weights and of what is drawn.
        network: one that sees flow, or masks.
        training: how.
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
    """What a network learns from."""

    draw: Callable[[int, int, NetworkConfig], Batch]  # by seed and step
    objective: Objective
    components: int = OBJECTS + 1


def draw_fields(seed: int, step: int, network: NetworkConfig) -> Batch:
    """Single frames with their flow, and what moves in them.

    To draw one takes as long as to learn from ten, so that they come again, varied. A new one joins
    them in every step, and the newer are the likelier.
    """
    rng, size = np.random.default_rng([seed, step]), network.input_size
    drawn = (round(size[0] / CROP), round(size[1] / CROP))
    indices = ((FIELDS + step) * rng.power(2, FIELDS)).astype(int)
    fields = np.stack([varied(rng, seen_field(seed, i, drawn), size) for i in indices])
    inputs = [proposer_input(one[FLOW].reshape(2, 2, *size), one[LOOKS]) for one in fields]
    return {"seen": np.stack(inputs), "mask": fields[:, MASK], "certain": fields[:, CERTAIN]}


@cache
def seen_field(seed: int, index: int, size: tuple[int, int]) -> np.ndarray:
    """`FLOW`, `LOOKS`, `MASK` and `CERTAIN` of a drawn frame, (10, h, w) float16."""
    estimator = ESTIMATORS["dis_fast"](FlowConfig("dis_fast", FRAME, (-1, 1), 1, "float32"))

    def see(frames: list[np.ndarray]) -> np.ndarray:
        before, frame, after = map(estimator.encode, frames)
        ahead, back = estimator.flow([frame, frame], [after, before])
        return np.stack([smaller_flow(flow, size) for flow in (ahead, -back)])

    rng = np.random.default_rng([seed, index, 1])
    frame, flow, *truth = draw_field(rng, size, FRAME, see if index % IMITATED else None)
    return np.concatenate([*flow, appearance_channels(frame, size), truth], dtype=np.float16)


def varied(rng: np.random.Generator, field: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """A crop (10, h, w) of a `seen_field` in other colours, at times mirrored or backwards."""
    whole = np.array(field.shape[1:])
    height, width = sides = np.rint(whole * rng.uniform(CROP, 1) * rng.uniform(0.92, 1, 2))
    top, left = rng.integers(whole - sides + 1)
    crop = field[:, top : top + int(height), left : left + int(width)].astype(np.float32)
    field = np.stack([cv2.resize(plane, size[::-1]) for plane in crop])
    flow, colours = field[FLOW].reshape(2, 2, *size), field[LOOKS][:3]  # views
    flow *= np.array([size[1] / width, size[0] / height], np.float32)[:, None, None]
    if rng.random() < 0.5:
        flow[:] = -flow[::-1]
    if rng.random() < 0.05:  # at a video's ends there is flow in one direction alone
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
    """Of components (B, 2, h, w)."""
    logits = forward(batch["seen"]).float()
    return {"loss": foreground_loss(logits, batch["mask"], batch["certain"])}


def draw_clips(seed: int, step: int, network: NetworkConfig) -> Batch:
    """The flow of a clip, and its objects."""
    clip = draw_clip(np.random.default_rng([seed, step]), network.window, network.input_size)
    flow = np.stack([flow_input(flow) for flow in clip.flow])
    return {"flow": flow[None], "masks": clip.masks[None]}


def layers_objective(forward: Forward, batch: dict[str, Tensor], _step: int) -> dict[str, Tensor]:
    """Of whole objects and their order."""
    logits, order = forward(batch["flow"])
    return layers_loss(logits.float(), order.float(), batch["masks"])


def draw_refinement(seed: int, step: int, network: NetworkConfig) -> Batch:
    """A clip with masks to refine, a window of it, and the best frames of every object.

    Those are the best by the truth, but for some: the corrector is to bear a selector's slips.
    """
    rng = np.random.default_rng([seed, step])
    clip = lifelike(rng, proposed_clip(rng, network))
    length, window = len(clip.frames), network.window
    there = clip.truth.any((0, 2, 3))
    order = np.argsort(rng.random(there.shape) - there)  # those that are there first
    truth, masks = (part[:, order].astype(np.float32) for part in (clip.truth, clip.masks))
    wrong = np.abs(truth - masks).sum((2, 3)) / (masks.sum((2, 3)) + 1)  # (T, K)
    wrong = np.where(masks.any((2, 3)), wrong, wrong.max(0) + 1)  # nothing is learnt from no mask
    wrong = wrong * np.exp(rng.normal(0, 0.3, wrong.shape))
    scores = np.exp(wrong.min(0) - wrong)  # never all 0, as where nothing was proposed at all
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
    """A clip for a refiner, whose masks the network of `proposals` has found or are damaged."""
    proposer, about = _shipped()

    def find(flow: np.ndarray, frame: np.ndarray) -> np.ndarray:
        seen = proposer_input(flow, appearance_channels(frame, about.input_size))
        with torch.inference_mode():
            return proposer(torch.from_numpy(seen)[None]).softmax(1)[0, 1].numpy()

    length = JUDGED * network.exemplars
    return draw_proposed(rng, length, network.input_size, find, about.input_size)


@cache
def _shipped() -> tuple[nn.Module, NetworkConfig]:
    """The network of `proposals`."""
    return load_run(SHIPPED / "proposals/seed0" / WEIGHTS)


def refinement_objective(
    forward: Forward, batch: dict[str, Tensor], _step: int
) -> dict[str, Tensor]:
    """Of a selector and a corrector, which have no weights in common but those of features."""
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
    """Of a corrector alone, `loss` and what is in it; see `lrtl.losses.refinement`."""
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
    "layered": Task(draw_clips, layers_objective),
    **dict.fromkeys(REFINERS, Task(draw_refinement, refinement_objective)),
}
