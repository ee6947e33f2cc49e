"""Networks that have learnt from what is drawn go on learning from the masks of real videos.

Appearance-based refinement (Xie et al. 2024, Sec. 3.4.2), over all videos of a data set. Its
corrector learns from its own masks of good frames, the network that sees flow from refined masks,
at another gap than the one that it is used at. No ground truth is read.
"""

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import numpy as np
from pydantic import PositiveInt
from torch import Tensor

import lrtl
from lrtl.datasets.layout import Sequence
from lrtl.files.whole import sha256_of, sha256_of_folder
from lrtl.losses.layers import seen_loss
from lrtl.machine.device import device
from lrtl.masks.layers import CLIP
from lrtl.masks.refine import (
    draw_good,
    exemplar_objective,
    find_good,
    only_corrector,
    parts,
    read_objects,
)
from lrtl.models.flow_unet import input_size
from lrtl.models.layered import Layered
from lrtl.models.refiner import Refiner
from lrtl.motion.reading import flow_around
from lrtl.motion.store import FlowStore
from lrtl.settings.stages import NetworkConfig, TrainConfig
from lrtl.train.loop import Batch, Forward, fit, stop_at_sigterm
from lrtl.train.runs import load_run, network_settings, settings_text, training_settings

Draw = Callable[[int, int], Batch]  # by seed and step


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
    """Let a network that refines masks, or finds layers, learn from videos; see `fit`.

    Args:
        start: weights of the run that it begins with, in its folder.
        sequences: the prepared sequences.
        masks: a folder of objects for each: what is refined, or what a network that sees flow is to
            find.
        out: the run's folder, `results/runs/{dataset}/{experiment}/seed{seed}`.
        seed: of what is drawn.
        training: how.
        flow: a store for each, if the network sees flow.
        gap: frames between those whose flow it sees.
        composes: whether a corrector goes on learning to make up features of objects, Eq. 7.
        backbone_weights: the file of weights that the network was built on, if it was.

    Raises:
        ValueError: the network learns nothing so, or no video has an object to learn from.
    """
    model, network = load_run(start, backbone_weights)
    network = replace(network, composes=composes)
    model = model.to(device())  # here, as what inference moves learns no more
    videos, stores = [*map(Sequence.open, sequences)], [*map(FlowStore.open, flow or [])]
    settings = {
        "network": network_settings(network),
        "training": training_settings(training),
        "seed": seed,
        "start": sha256_of(start),
        "version": lrtl.__version__,
        "sequences": {video.name: video.content for video in videos},
        "masks": [sha256_of_folder(folder) for folder in masks],
        "flow": [gap, stores[0].attributes] if stores else None,
    }
    if isinstance(model, Refiner):
        draw, objective = good_frames(model, videos, masks, network), exemplar_objective
        model = only_corrector(model)
        model.corrector.composes = composes
    elif isinstance(model, Layered) and stores:
        draw = clips_of(model, videos, masks, network, stores, gap)
        objective = seen_objective
    else:
        expected = "one that refines masks, or that finds layers and is given --flow"
        raise ValueError(f"{start} is of {network.network}; to go on learning takes {expected}")
    stop = stop_at_sigterm()
    fit(model, draw, objective, training, seed, settings_text(settings), out, stop)


def good_frames(
    model: Refiner, videos: list[Sequence], masks: list[Path], network: NetworkConfig
) -> Draw:
    """What a corrector learns from: the masks of videos as it refines them, in good frames."""
    pairs = zip(videos, masks, strict=True)
    each = (parts(video, folder, network, model.objects) for video, folder in pairs)
    found = [find_good(model, frames, some.round()) for video in each for frames, some in video]
    known = _some([good for good in found if good.known.any()])

    def draw(seed: int, step: int) -> Batch:
        rng = np.random.default_rng([seed, step])
        return draw_good(rng, known[rng.integers(len(known))])

    return draw


def clips_of(
    model: Layered,
    videos: list[Sequence],
    masks: list[Path],
    network: NetworkConfig,
    flow: list[FlowStore],
    gap: int,
) -> Draw:
    """What a network for layers learns from: the flow of clips, and their objects."""
    sizes = [input_size(network, video.size) for video in videos]
    folders = zip(videos, masks, sizes, strict=True)
    objects = [read_objects(*video, model.objects) > 0.5 for video in folders]
    known = _some([index for index, each in enumerate(objects) if each.any()])

    def draw(seed: int, step: int) -> Batch:
        rng = np.random.default_rng([seed, step])
        index = known[rng.integers(len(known))]
        there = np.flatnonzero(objects[index].any((1, 2, 3)))
        last = max(len(objects[index]) - CLIP, 0)
        first = min(max(rng.choice(there) - rng.integers(CLIP), 0), last)
        clip = objects[index][first : first + CLIP]
        frames = range(first, first + len(clip))
        seen = [model.see(flow_around(flow[index], t, gap, sizes[index])) for t in frames]
        return {"flow": np.stack(seen)[None], "masks": clip[None].astype(np.float32)}

    return draw


def seen_objective(forward: Forward, batch: dict[str, Tensor], _step: int) -> dict[str, Tensor]:
    """Of layers of which no more is known than what is in sight."""
    logits, order = forward(batch["flow"])
    return seen_loss(logits.float(), order.float(), batch["masks"])


def _some(known: list) -> list:
    """The same, unless there is nothing."""
    if not known:
        raise ValueError("no video has an object in its masks; there is nothing to learn from")
    return known
