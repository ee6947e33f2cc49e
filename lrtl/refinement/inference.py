"""Run the networks of appearance-based refinement (Xie et al. 2024) on the objects of a video.

The selector finds exemplar frames with good masks, and the corrector redraws all masks from them.
The input masks may come from any method. No ground truth is read.
"""

from collections.abc import Iterator
from pathlib import Path

import cv2
import numpy as np
import torch
from torch import Tensor
from tqdm import tqdm

from lrtl.datasets.layout import Sequence, checked_masks
from lrtl.files.images import read_mask
from lrtl.machine.device import device
from lrtl.models.inputs import network_input
from lrtl.refinement.refiner import JUDGED, Refiner, judge
from lrtl.settings.stages import NetworkConfig

MAX_FRAMES = 100  # that are scored together
MIN_FRAMES = 3  # that must show an object for it to be refined
MIN_AREA = 0.001  # fraction of those frames that it must cover
UNCHANGED_LOGIT = 20.0  # of a mask that is kept; large enough for a store to round to 0 and 1
MIN_COVERAGE = 0.01  # a pixel that is covered by more than this, but not fully, is on a boundary
MARGIN = 1.0  # logits that a coarse corrector needs to change a mask, as it was trained on sprites
BATCH = 8


def read_parts(
    frames: Sequence, masks: Path, network: NetworkConfig, most: int
) -> Iterator[tuple[Tensor, Tensor]]:
    """Yield frames (T, 3, h, w) and objects (T, most, h, w) in parts of up to `MAX_FRAMES`.

    Args:
        frames: the sequence.
        masks: the folder of its objects, or of its foreground.
        network: the settings of the model.
        most: the number of objects; see `read_objects`.
    """
    count, size = len(frames.frames), network.input_size
    objects = torch.from_numpy(read_objects(frames, masks, size, most))
    each = np.array_split(np.arange(count), -(-count // MAX_FRAMES))
    for part in tqdm(each, f"refine {frames.name}", unit="part"):
        images = [frames.frame(int(t)) for t in part]
        yield network_input(images, size, network.resize), objects[part]


def read_objects(frames: Sequence, masks: Path, size: tuple[int, int], most: int) -> np.ndarray:
    """Read the fraction (F, most, h, w) float32 of each pixel that each object covers.

    Objects are sorted by area. The smallest ones are merged if there are more than `most`.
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


def refine(model: Refiner, frames: Tensor, covered: Tensor) -> Tensor:
    """Refine the masks of up to `MAX_FRAMES` frames.

    Args:
        model: in evaluation mode.
        frames: (T, 3, h, w) in 0..255.
        covered: (T, K, h, w) the fraction of each pixel that each object covers.

    Returns:
        Components (T, 1 + K, h, w). An object in fewer than three frames is unchanged. A boundary
        that the corrector confirms keeps its sub-pixel position.
    """
    masks = covered.round()
    logits, *_ = correct(model, frames, masks)
    logits = torch.where(
        has_enough_frames(masks)[:, None, None], logits, UNCHANGED_LOGIT * (2 * masks - 1)
    )
    confirmed = ((covered - masks).abs() > MIN_COVERAGE) & ((logits > 0) == (masks > 0))
    logits = torch.where(confirmed, covered.logit(MIN_COVERAGE), logits)
    return as_components(logits)


def as_components(logits: Tensor) -> Tensor:
    """Convert the logits of objects (T, K, h, w) to components (T, 1 + K, h, w)."""
    top = logits.amax(1, keepdim=True)  # a pixel is foreground by its most confident object
    return torch.cat([(-top).sigmoid(), top.sigmoid() * logits.softmax(1)], 1)


def has_enough_frames(masks: Tensor) -> Tensor:
    """Tell which objects (K,) of masks (T, K, h, w) are large enough in enough frames."""
    return (masks.mean((2, 3)) > MIN_AREA).sum(0) >= MIN_FRAMES


@torch.inference_mode()
def correct(model: Refiner, frames: Tensor, masks: Tensor) -> tuple[Tensor, Tensor, Tensor]:
    """Score and correct binary masks (T, K, h, w) of frames as in `refine`.

    Returns:
        Logits (T, K, h, w), each object's exemplars (K, E) in order of time, and their scores.
    """
    features, scores = score_masks(model, frames, masks)
    where, count = features.device, len(frames)
    frames, masks = model.normalise(frames.to(where)), masks.to(where)
    stretch = JUDGED * model.exemplars if model.drafted else count
    best = choose_exemplars(scores, model.exemplars, stretch)  # (K, E)
    known, logits = (best, scores.gather(1, best).exp()), []
    for start in range(0, count, model.window):  # the last window may overlap
        first = max(min(start, count - model.window), 0)
        window = torch.arange(first, min(first + model.window, count), device=where)
        correction, _ = model.correct(frames, masks, features, window, *known)
        logits.append(correction.logits[start - first :])
    margin = MARGIN * (2 * masks - 1) if model.drafted else 0
    return (torch.cat(logits) + margin).cpu(), best.cpu(), known[1].cpu()


def choose_exemplars(scores: Tensor, count: int, stretch: int) -> Tensor:
    """Choose about `count` exemplars (K, E) by their scores (K, T), in order of time.

    Each stretch of up to `stretch` frames contributes equally. The best frames of a whole video
    tend to be neighbours, which would show only part of the background.
    """
    length = scores.shape[1]
    each = torch.arange(length, device=scores.device).tensor_split(-(-length // stretch))
    share = -(-count // len(each))
    best = [times[scores[:, times].topk(min(share, len(times))).indices] for times in each]
    return torch.cat(best, 1).sort().values


@torch.inference_mode()
def score_masks(model: Refiner, frames: Tensor, masks: Tensor) -> tuple[Tensor, Tensor]:
    """Compute the frames' features (T, C, h', w') and the selector's scores (K, T)."""
    where = device()
    model, frames, masks = model.to(where), frames.to(where), masks.to(where)
    seen = [model.look(some) for some in frames.split(BATCH)]
    features, coarse = map(torch.cat, zip(*seen, strict=True))
    frames, each = model.normalise(frames), masks.split(1, 1)
    scores = [judge(model.judge(frames, one, coarse), one.transpose(0, 1)) for one in each]
    return features, torch.cat(scores)
