"""Test-time adaptation of networks pretrained on synthetic scenes (Xie et al. 2024, Sec. 3.4.2).

The corrector is fine-tuned on its own output for exemplar frames, of one video or of a dataset. The
layered network is fine-tuned on refined masks, at another flow gap than it is used at. No ground
truth is read.
"""

from collections import abc
from collections.abc import Callable, Iterator
from copy import deepcopy
from dataclasses import replace
from itertools import chain
from pathlib import Path
from typing import NamedTuple

import numpy as np
import torch
from pydantic import PositiveInt
from torch import Tensor

import lrtl
from lrtl.datasets.layout import Sequence
from lrtl.files.formats import FORMAT, data_digest
from lrtl.files.whole import sha256_of, sha256_of_folder
from lrtl.inference.runs import load_run
from lrtl.losses.layers import modal_loss
from lrtl.machine.device import device
from lrtl.models.inputs import input_size
from lrtl.models.interface import Batch, Forward, Inputs, only
from lrtl.motion.reading import flow_around
from lrtl.motion.store import FlowStore
from lrtl.refinement.inference import correct, has_enough_frames, read_objects, read_parts, refine
from lrtl.refinement.layered import Layered
from lrtl.refinement.layered_inference import CLIP_FRAMES
from lrtl.refinement.refiner import Refiner
from lrtl.refinement.tasks import correction_terms
from lrtl.settings.stages import NetworkConfig, TrainConfig
from lrtl.train.loop import fit, stop_at_sigterm
from lrtl.train.runs import network_settings, settings_text, training_settings
from lrtl.train.task import TrainingTask

LEARNING_RATE, COARSE_LEARNING_RATE = 2e-5, 1e-4  # of a corrector on one video
Sampler = Callable[[int, int], Batch]  # of a seed and a step


def adapt_network(
    start: Path,
    sequences: list[Path],
    masks: list[Path],
    out: Path,
    seed: int,
    training: TrainConfig,
    flow: list[Path] | None = None,
    gap: PositiveInt = 1,
    composes: bool = True,
    backbone_weights: Path | None = None,
) -> None:
    """Fine-tune a refiner or a layered network on the masks of real videos.

    Args:
        start: the weights file of the pretrained network, in its run's folder.
        sequences: the prepared sequences to train on.
        masks: one folder of object masks per sequence. They are a refiner's input, or a layered
            network's pseudo-labels.
        out: the run's folder, `results/runs/{dataset}/{experiment}/seed{seed}`.
        seed: the random seed for sampling.
        training: the optimisation settings.
        flow: one flow store per sequence, for a layered network.
        gap: the frame gap of that flow.
        composes: whether the corrector keeps its feature reconstruction loss, Eq. 7.
        backbone_weights: the pretrained weights of the backbone, if the network has one.

    Raises:
        ValueError: the network is of another kind, or no video has an object.
    """
    model, network = load_run(start, backbone_weights)
    network = replace(network, composes=composes)
    model = model.to(device())  # now, since tensors moved in inference mode cannot be trained
    videos, stores = [*map(Sequence.distinct, sequences)], [*map(FlowStore.open, flow or [])]
    settings = {
        "network": network_settings(network),
        "training": training_settings(training),
        "seed": seed,
        "start": sha256_of(start),
        "version": lrtl.__version__,
        "format": FORMAT,
        "sequences": {video.name: video.content for video in videos},
        "masks": [sha256_of_folder(folder) for folder in masks],
        "flow": [gap, stores[0].attributes] if stores else None,
        "data": data_digest([*(flow or []), *masks]),
    }
    if isinstance(model, Refiner):
        sample, objective = exemplar_sampler(model, videos, masks, network), exemplar_objective
        model = freeze_all_but_corrector(model)
        model.corrector.composes = composes
    elif isinstance(model, Layered) and stores:
        sample = clip_sampler(model, videos, masks, network, stores, gap)
        objective = modal_objective
    else:
        remedy = "pass a refiner checkpoint, or a layered checkpoint with --flow"
        raise ValueError(f"cannot adapt {start}: its network is {network.network!r}; {remedy}")
    stop = stop_at_sigterm()
    task = TrainingTask(sample, objective)
    fit(model, task, training, seed, settings_text(settings), out, stop)


def predict(
    model: Refiner, network: NetworkConfig, inputs: Inputs, frames: abc.Sequence[int]
) -> Iterator[Tensor]:
    """Yield the refined components (1 + K, h, w) of some frames.

    A copy of the model adapts to each part of the sequence, for `inputs.adapt` steps.
    """
    assert inputs.masks
    parts = read_parts(inputs.sequence, inputs.masks, network, model.objects)
    refined = (refine(adapt_to_video(model, *part, inputs.adapt), *part) for part in parts)
    return only(chain.from_iterable(refined), frames)


def adapt_to_video(model: Refiner, frames: Tensor, covered: Tensor, steps: int) -> Refiner:
    """Adapt a copy of a model to the arguments of `refine`; with 0 steps, return the model."""
    if not steps:
        return model
    return adapt_corrector(model, find_exemplars(model, frames, covered.round()), steps)


def exemplar_sampler(
    model: Refiner, videos: list[Sequence], masks: list[Path], network: NetworkConfig
) -> Sampler:
    """Refine the masks of all videos, and return a sampler of their exemplar frames."""
    pairs = zip(videos, masks, strict=True)
    each = (read_parts(video, folder, network, model.objects) for video, folder in pairs)
    found = [
        find_exemplars(model, frames, some.round()) for video in each for frames, some in video
    ]
    known = _nonempty([labelled for labelled in found if labelled.known.any()])

    def sample(seed: int, step: int) -> Batch:
        rng = np.random.default_rng([seed, step])
        return sample_exemplars(rng, known[rng.integers(len(known))])

    return sample


def clip_sampler(
    model: Layered,
    videos: list[Sequence],
    masks: list[Path],
    network: NetworkConfig,
    flow: list[FlowStore],
    gap: int,
) -> Sampler:
    """Return a sampler of clips with their flow and objects, for a layered network."""
    sizes = [input_size(network, video.size) for video in videos]
    folders = zip(videos, masks, sizes, strict=True)
    objects = [read_objects(*video, model.objects) > 0.5 for video in folders]
    known = _nonempty([index for index, each in enumerate(objects) if each.any()])

    def sample(seed: int, step: int) -> Batch:
        rng = np.random.default_rng([seed, step])
        index = known[rng.integers(len(known))]
        present = np.flatnonzero(objects[index].any((1, 2, 3)))
        last = max(len(objects[index]) - CLIP_FRAMES, 0)
        first = min(max(rng.choice(present) - rng.integers(CLIP_FRAMES), 0), last)
        clip = objects[index][first : first + CLIP_FRAMES]
        frames = range(first, first + len(clip))
        seen = [model.see(flow_around(flow[index], t, gap, sizes[index])) for t in frames]
        return {"flow": np.stack(seen)[None], "masks": clip[None].astype(np.float32)}

    return sample


class ExemplarSet(NamedTuple):
    """A part of a video, with the refined masks and the exemplar frames of K objects."""

    frames: np.ndarray  # (T, 3, h, w) uint8
    masks: np.ndarray  # (T, K, h, w) bool, as proposed
    truth: np.ndarray  # (T, K, h, w) bool, refined
    exemplars: np.ndarray  # (K, E) the best frames of each object
    scores: np.ndarray  # (K, E)
    known: np.ndarray  # (K,) bool, see `has_enough_frames`
    window: int  # frames that are corrected together


def find_exemplars(model: Refiner, frames: Tensor, masks: Tensor) -> ExemplarSet:
    """Refine masks to get pseudo-labels; the arguments are as in `correct`."""
    logits, exemplars, scores = correct(model, frames, masks)
    images = frames.round().byte().numpy()
    truth = (
        (logits > 0) & (logits == logits.amax(1, keepdim=True))
    ).numpy()  # one object per pixel
    known = has_enough_frames(masks).numpy()
    return ExemplarSet(
        images, masks.bool().numpy(), truth, exemplars.numpy(), scores.numpy(), known, model.window
    )


def sample_exemplars(rng: np.random.Generator, labelled: ExemplarSet) -> Batch:
    """Sample consecutive frames around an exemplar, together with all exemplars."""
    middle = rng.choice(labelled.exemplars[rng.choice(np.flatnonzero(labelled.known))])
    count = len(labelled.frames)
    first = max(min(middle - labelled.window // 2, count - labelled.window), 0)
    window = np.arange(first, min(first + labelled.window, count))
    seen = np.union1d(window, labelled.exemplars)
    best = (window[:, None, None] == labelled.exemplars).any(2)  # (W, K)
    present = labelled.masks[window].any((2, 3))  # an exemplar may lack the object if it is rare
    return {
        "frames": labelled.frames[seen],
        "masks": labelled.masks[seen].astype(np.float32),
        "truth": labelled.truth[window].astype(np.float32),
        "window": np.searchsorted(seen, window),
        "exemplars": np.searchsorted(seen, labelled.exemplars),
        "scores": labelled.scores,
        "counted": (best & present & labelled.known).astype(np.float32),
    }


def exemplar_objective(forward: Forward, batch: dict[str, Tensor], _step: int) -> dict[str, Tensor]:
    """Train the corrector to reproduce exemplars' refined masks without input masks."""
    given = (batch[name] for name in ("frames", "masks", "window", "exemplars", "scores"))
    _, correction, features = forward(*given, False)
    return correction_terms(correction, features, batch["truth"], batch["counted"], outlines=0.0)


def adapt_corrector(model: Refiner, labelled: ExemplarSet, steps: int) -> Refiner:
    """Return a copy of a model whose corrector is fine-tuned on a video's exemplars."""
    if not labelled.known.any():
        return model
    model = freeze_all_but_corrector(deepcopy(model))
    rate = COARSE_LEARNING_RATE if model.drafted else LEARNING_RATE
    optimizer = torch.optim.Adam(model.corrector.parameters(), rate)
    for step in range(steps):
        batch = sample_exemplars(np.random.default_rng(step), labelled)
        tensors = {name: torch.from_numpy(part).to(device()) for name, part in batch.items()}
        optimizer.zero_grad()
        exemplar_objective(model, tensors, step)["loss"].backward()
        optimizer.step()
    return model


def freeze_all_but_corrector(model: Refiner) -> Refiner:
    """Freeze all parameters except the corrector's, and return the model."""
    model.requires_grad_(False).corrector.requires_grad_(True)
    return model


def modal_objective(forward: Forward, batch: dict[str, Tensor], _step: int) -> dict[str, Tensor]:
    """Compute the loss of a layered network on modal masks only."""
    logits, order = forward(batch["flow"])
    return modal_loss(logits.float(), order.float(), batch["masks"])


def _nonempty(known: list) -> list:
    """Return a list of videos with objects, or raise ValueError if it is empty."""
    if not known:
        raise ValueError("no video has an object in its masks; there is nothing to train on")
    return known
