"""Masks of a video made anew from those of its good frames, and from what frames look like.

Appearance-based refinement (Xie et al. 2024) by the networks of `lrtl.models.refiner`. The objects
of a video may come from anywhere. What has more objects than the networks see at once has its
smallest together as one. No ground truth is read.
"""

from collections.abc import Iterator
from copy import deepcopy
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
import torch
from torch import Tensor
from tqdm import tqdm

from lrtl.datasets.layout import Sequence, checked_masks
from lrtl.files.images import read_mask
from lrtl.machine.device import device
from lrtl.models.inputs import network_input
from lrtl.models.refiner import JUDGED, Refiner, judge
from lrtl.settings.stages import NetworkConfig
from lrtl.train.loop import Batch, Forward
from lrtl.train.synthetic import correction_terms

LONGEST = 100  # frames that are judged together
FEWEST = 3  # frames with an object, of fewer nothing is learnt about it
LEAST = 0.001  # of a frame, that it has to cover there
SURE = 20.0  # logits of a mask that stays as it is: where there is none a store has 0
PARTLY = 0.01  # of a pixel, from which on an outline runs through it
MARGIN = 1.0  # logits by which a drafted corrector must be against a mask: videos are no sprites
RATE, QUICK = 2e-5, 1e-4  # of learning from a video's own masks, and of small networks
BATCH = 8


def refined(
    model: Refiner, frames: Sequence, masks: Path, network: NetworkConfig, adapt: int
) -> Iterator[Tensor]:
    """Components (1 + K, h, w) of all frames of a sequence, the background first.

    Args:
        model: in evaluation mode.
        frames: the sequence.
        masks: the folder of its objects, or of its foreground.
        network: the settings of the model.
        adapt: steps that the corrector learns from the video's own masks first.
    """
    for images, objects in parts(frames, masks, network, model.objects):
        yield from refine(model, images, objects, adapt)


def parts(
    frames: Sequence, masks: Path, network: NetworkConfig, most: int
) -> Iterator[tuple[Tensor, Tensor]]:
    """Frames (T, 3, h, w) of a sequence, up to `LONGEST`, and their objects (T, most, h, w).

    The arguments are as in `refined`; of `most` objects, see `read_objects`.
    """
    count, size = len(frames.frames), network.input_size
    objects = torch.from_numpy(read_objects(frames, masks, size, most))
    each = np.array_split(np.arange(count), -(-count // LONGEST))
    for part in tqdm(each, f"refine {frames.name}", unit="part"):
        images = [frames.frame(int(t)) for t in part]
        yield network_input(images, size, network.resize), objects[part]


def read_objects(frames: Sequence, masks: Path, size: tuple[int, int], most: int) -> np.ndarray:
    """The share (F, most, h, w) float32 of each pixel that the largest objects cover.

    `masks` is as in `refined`.
    """
    folder = checked_masks(masks, frames)

    def read() -> Iterator[np.ndarray]:
        for name in frames.frames:
            yield read_mask(folder / f"{name}.png", frames.size).astype(np.uint8)

    def covered(mask: np.ndarray) -> np.ndarray:
        return cv2.resize(mask.astype(np.float32), size[::-1], interpolation=cv2.INTER_AREA)

    areas = np.sum([np.bincount(ids.ravel(), minlength=256)[1:] for ids in read()], 0)
    place = np.zeros(256, np.uint8)  # 0: none
    largest = np.argsort(-areas, kind="stable")[: np.count_nonzero(areas)]
    place[largest + 1] = np.minimum(np.arange(len(largest)) + 1, most)
    return np.array([[covered(place[ids] == k + 1) for k in range(most)] for ids in read()])


def refine(model: Refiner, frames: Tensor, covered: Tensor, adapt: int = 0) -> Tensor:
    """Refine the masks of up to `LONGEST` frames.

    Args:
        model: in evaluation mode.
        frames: (T, 3, h, w) in 0..255.
        covered: (T, K, h, w) the share of each pixel that is an object's.
        adapt: as in `refined`.

    Returns:
        Components (T, 1 + K, h, w). An object seen in fewer than three frames stays as it is.
        An outline that the corrector confirms keeps its place within a pixel.
    """
    masks = covered.round()
    if adapt:
        model = taught_by_itself(model, find_good(model, frames, masks), adapt)
    logits, *_ = correct(model, frames, masks)
    logits = torch.where(often(masks)[:, None, None], logits, SURE * (2 * masks - 1))
    confirmed = ((covered - masks).abs() > PARTLY) & ((logits > 0) == (masks > 0))
    logits = torch.where(confirmed, covered.logit(PARTLY), logits)
    top = logits.amax(1, keepdim=True)  # a pixel is foreground by the surest object alone
    return torch.cat([(-top).sigmoid(), top.sigmoid() * logits.softmax(1)], 1)


def often(masks: Tensor) -> Tensor:
    """Which objects (K,) of masks (T, K, h, w) are there often enough, and large, to learn from."""
    return (masks.mean((2, 3)) > LEAST).sum(0) >= FEWEST


@torch.inference_mode()
def correct(model: Refiner, frames: Tensor, masks: Tensor) -> tuple[Tensor, Tensor, Tensor]:
    """Judge and correct masks (T, K, h, w), 0 or 1, of frames as in `refine`.

    Returns:
        Logits (T, K, h, w), the exemplars (K, E) of each object in their order, their scores.
    """
    features, scores = judged(model, frames, masks)
    where, count = features.device, len(frames)
    frames, masks = model.normalise(frames.to(where)), masks.to(where)
    stretch = JUDGED * model.exemplars if model.drafted else count
    best = choose_exemplars(scores, model.exemplars, stretch)  # (K, E)
    known, logits = (best, scores.gather(1, best).exp()), []
    for start in range(0, count, model.window):  # the last frames may come twice
        first = max(min(start, count - model.window), 0)
        window = torch.arange(first, min(first + model.window, count), device=where)
        correction, _ = model.correct(frames, masks, features, window, *known)
        logits.append(correction.logits[start - first :])
    margin = MARGIN * (2 * masks - 1) if model.drafted else 0
    return (torch.cat(logits) + margin).cpu(), best.cpu(), known[1].cpu()


def choose_exemplars(scores: Tensor, count: int, stretch: int) -> Tensor:
    """The best frames (K, E) by scores (K, T), in their order: `count` or more, if there are.

    Every stretch of up to so many frames has its share. The best of a whole video tend to be
    neighbours, and their colours say nothing of a background that they do not show.
    """
    length = scores.shape[1]
    each = torch.arange(length, device=scores.device).tensor_split(-(-length // stretch))
    share = -(-count // len(each))
    best = [times[scores[:, times].topk(min(share, len(times))).indices] for times in each]
    return torch.cat(best, 1).sort().values


@torch.inference_mode()
def judged(model: Refiner, frames: Tensor, masks: Tensor) -> tuple[Tensor, Tensor]:
    """Features (T, C, h', w') of frames, and how good (K, T) masks are by `judge`, as `correct`."""
    where = device()
    model, frames, masks = model.to(where), frames.to(where), masks.to(where)
    seen = [model.look(some) for some in frames.split(BATCH)]
    features, coarse = map(torch.cat, zip(*seen, strict=True))
    frames, each = model.normalise(frames), masks.split(1, 1)
    scores = [judge(model.judge(frames, one, coarse), one.transpose(0, 1)) for one in each]
    return features, torch.cat(scores)


class Good(NamedTuple):
    """Up to `LONGEST` frames of a video, and what was said of K objects in their best frames."""

    frames: np.ndarray  # (T, 3, h, w) uint8
    masks: np.ndarray  # (T, K, h, w) bool, as proposed
    truth: np.ndarray  # (T, K, h, w) bool, refined
    exemplars: np.ndarray  # (K, E) the best frames of each object
    scores: np.ndarray  # (K, E)
    known: np.ndarray  # (K,) bool, which objects are there `often`
    window: int  # frames that are corrected together


def find_good(model: Refiner, frames: Tensor, masks: Tensor) -> Good:
    """Refine masks to learn from; the arguments are as in `correct`."""
    logits, *best = correct(model, frames, masks)
    images = frames.round().byte().numpy()
    truth = ((logits > 0) & (logits == logits.amax(1, keepdim=True))).numpy()  # of one object each
    parts = (part.numpy() for part in best)
    known = often(masks).numpy()
    return Good(images, masks.bool().numpy(), truth, *parts, known, model.window)


def draw_good(rng: np.random.Generator, good: Good) -> Batch:
    """Some frames in a row, an exemplar among them, and all exemplars; one object is known."""
    middle = rng.choice(good.exemplars[rng.choice(np.flatnonzero(good.known))])
    count = len(good.frames)
    first = max(min(middle - good.window // 2, count - good.window), 0)
    window = np.arange(first, min(first + good.window, count))
    seen = np.union1d(window, good.exemplars)
    best = (window[:, None, None] == good.exemplars).any(2)  # (W, K)
    there = good.masks[window].any((2, 3))  # of few proposals the best may have none
    return {
        "frames": good.frames[seen],
        "masks": good.masks[seen].astype(np.float32),
        "truth": good.truth[window].astype(np.float32),
        "window": np.searchsorted(seen, window),
        "exemplars": np.searchsorted(seen, good.exemplars),
        "scores": good.scores,
        "counted": (best & there & good.known).astype(np.float32),
    }


def exemplar_objective(forward: Forward, batch: dict[str, Tensor], _step: int) -> dict[str, Tensor]:
    """Of a corrector that is to say the same of good frames without their masks (Sec. 3.4.2).

    When these were refined it had masks to go by; now it goes by what frames look like.
    """
    given = (batch[name] for name in ("frames", "masks", "window", "exemplars", "scores"))
    _, correction, features = forward(*given, False)
    return correction_terms(correction, features, batch["truth"], batch["counted"], outlines=0.0)


def taught_by_itself(model: Refiner, good: Good, steps: int) -> Refiner:
    """A model whose corrector has learnt from a video's exemplars; the one given stays as it is."""
    if not good.known.any():
        return model
    model = only_corrector(deepcopy(model))
    rate = QUICK if model.drafted else RATE
    optimizer = torch.optim.Adam(model.corrector.parameters(), rate)
    for step in range(steps):
        batch = draw_good(np.random.default_rng(step), good)
        tensors = {name: torch.from_numpy(part).to(device()) for name, part in batch.items()}
        optimizer.zero_grad()
        exemplar_objective(model, tensors, step)["loss"].backward()
        optimizer.step()
    return model


def only_corrector(model: Refiner) -> Refiner:
    """The same model, of which nothing but the corrector learns from now on."""
    model.requires_grad_(False).corrector.requires_grad_(True)
    return model
