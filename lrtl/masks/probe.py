"""Refine a video's masks with a linear probe on DINOv2's keys, fitted to those masks.

Motion misses the parts of an object that rest, and includes the reflections and wakes that move
with it. A logistic regression on a few principal components of DINOv2's keys is too simple to copy
most such errors. It is self-trained: the labels of a round combine the masks, the attention
of DINOv2's class token, and the probe of the round before. Frames count by how well their masks
agree with the probe, so that good frames teach bad ones, as in "Appearance-based refinement".

Only key frames go through DINOv2; the flow carries the probe's masks to the frames between.
"""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor
from tqdm import tqdm

from lrtl.datasets import layout
from lrtl.files.images import with_aspect
from lrtl.machine.device import device
from lrtl.masks.appearance import most_near, regions_of
from lrtl.models.dino import load_dino
from lrtl.models.inputs import network_input
from lrtl.motion.following import follow, sample
from lrtl.motion.grids import query_grid
from lrtl.motion.steps import steps_of
from lrtl.motion.store import FlowStore

EVERY = 3  # frames from one key frame to the next
LONGEST = 150  # frames of a sequence that share a probe, which bounds memory
SIZE = (336, 602)  # px: DINOv2 sees frames at this area, in their own aspect
DIMENSIONS = 32  # principal components of the keys
ROUNDS = 10  # of self-training
STEPS = 12  # of Newton's method in each
RIDGE = 1.5e-3  # L2 penalty of the regression, per unit of foreground
POSITIVE = 2.0  # weight of a foreground patch: motion misses more than it invents
FEEDBACK = 2.0  # weight of the probe's logits in the next labels
SURE = 0.05  # masks are never closer than this to 0 or 1, which is a logit of 2.9
ATTENTION = 2.0  # logits per e-fold of attention
TYPICAL = 1.6  # logits of a patch that gets as much attention as its frame's foreground
SALIENT = 2.0  # logits of attention at most: too few to make foreground of what does not move
PRIOR = 3.0  # patches with the video's mean attention, counted into each frame's foreground
MOVING = 1.0  # logits that a frame's own mask adds to the probe's, at most
LOST = 0.1  # weight of a key frame in which the flow loses a pixel


class Patches(NamedTuple):
    """What DINOv2's last block makes of a frame."""

    keys: Tensor  # (h, w, C) float16, of unit length
    attention: Tensor  # (h, w) log of the class token's, averaged over heads


class Encoder:
    """DINOv2's ViT-S/14, from its published file."""

    def __init__(self, weights: Path | None) -> None:
        self.dino = load_dino("dinov2_vits14", weights, stride=14).to(device())

    def __call__(self, frame: np.ndarray) -> Patches:
        """The patches of an RGB frame (H, W, 3) uint8."""
        size = with_aspect(SIZE, frame.shape[:2], self.dino.patch)
        keys, attention = self.dino.attended(network_input([frame], size, "area").to(device()))
        keys = F.normalize(keys, dim=1)[0].permute(1, 2, 0)  # (h, w, C)
        return Patches(keys.half().cpu(), attention[0].log().cpu())


def by_probe(
    soft: Tensor, frames: layout.Sequence, flow: FlowStore, weights: Path | None
) -> Tensor:
    """Refine the foreground (F, h, w) of a prepared sequence; see `probed`.

    Raises:
        ValueError: there is no flow of gaps 1 and -1, or the weights are not DINOv2's.
    """
    count, height, width = soft.shape
    encode, steps, refined = Encoder(weights), steps_of(flow, 0, (height, width)), []
    for part in np.array_split(np.arange(count), -(-count // LONGEST)):
        keys = tqdm(range(0, len(part), EVERY), f"refine {frames.name}", unit="key frame")
        patches = {t: encode(frames.frame(part[t])) for t in keys}
        refined.append(probed(soft[part], patches, *(way[part[0] : part[-1]] for way in steps)))
    return torch.cat(refined)


@torch.inference_mode()
def probed(
    soft: Tensor, patches: Mapping[int, Patches], there: Sequence[Tensor], back: Sequence[Tensor]
) -> Tensor:
    """Refine the soft masks of consecutive frames.

    Args:
        soft: (F, h, w) foreground, 0 to 1.
        patches: of the key frames, by their index in `soft`; one in `EVERY`.
        there: F - 1 flows (1, 2, h, w) in px, from each frame to the next.
        back: F - 1 flows from the next to it.

    Returns:
        (F, h, w), 0 to 1. It is `soft` itself where no patch is mostly foreground, or all are.
    """
    keys, attention = map(torch.stack, zip(*patches.values(), strict=True))
    masks = _resized(soft[[*patches]], attention, "bilinear")
    if not masks.min() < 0.5 < masks.max():
        return soft
    found = _resized(self_train(keys, attention, masks), soft, "bicubic").sigmoid()
    found = carried(dict(zip(patches, found, strict=True)), there, back)
    # Where the probe is unsure, a frame with a good mask decides.
    own = agreement(found, soft) * soft.logit(SURE).clamp(max=MOVING)
    return near_motion((found.logit() + own).sigmoid(), soft)


def self_train(keys: Tensor, attention: Tensor, masks: Tensor) -> Tensor:
    """Fit the probe to noisy masks, and return its logits (n, h, w).

    Args:
        keys: (n, h, w, C) of n frames, see `Patches`.
        attention: (n, h, w), likewise.
        masks: (n, h, w) foreground, 0 to 1.
    """
    features = principal_components(keys.flatten(0, 2).float())  # (nhw, D)
    labels, logits, quality = masks, torch.zeros_like(masks), torch.ones(())
    for _ in range(ROUNDS):
        labels = (masks.logit(SURE) + salience(attention, labels) + FEEDBACK * logits).sigmoid()
        logits = regress(features, labels, quality * (1 + (POSITIVE - 1) * labels))
        quality = agreement(logits.sigmoid(), masks)
    return logits


def salience(attention: Tensor, foreground: Tensor) -> Tensor:
    """Logits (n, h, w) of foreground by log attention, relative to that of a soft foreground.

    Attention sums to one in a frame, so that a patch of a large object gets little of it.
    """
    total, area = _per_frame(attention * foreground), _per_frame(foreground)
    typical = (total + PRIOR * total.sum() / area.sum()) / (area + PRIOR)
    return (TYPICAL + ATTENTION * (attention - typical)).clamp(max=SALIENT)


def agreement(found: Tensor, masks: Tensor) -> Tensor:
    """The squared soft IoU (n, 1, 1) of two masks (n, h, w) in each frame, over the best one's."""
    both = _per_frame(found * masks)
    overlap = both / (_per_frame(found + masks) - both).clamp(min=1)
    return (overlap / overlap.max()).square()


def carried(found: Mapping[int, Tensor], there: Sequence[Tensor], back: Sequence[Tensor]) -> Tensor:
    """Masks (F, h, w) of all frames, interpolated along the flow between those of key frames.

    Args:
        found: masks (h, w) of the key frames, by index.
        there, back: as for `probed`.
    """
    height, width = next(iter(found.values())).shape
    pixels = torch.from_numpy(query_grid((height, width), 1, 0))  # (2, hw)

    def between(t: int) -> Tensor:
        total, weights = torch.zeros(2, height * width)
        for key in (key for key in found if abs(key - t) < EVERY):
            if key > t:
                place, seen = follow(pixels, there[t:key], back[t:key])[-1]
            else:
                place, seen = follow(pixels, back[key:t][::-1], there[key:t][::-1])[-1]
            weight = torch.where(seen, 1, LOST) / abs(key - t)
            total += weight * sample(found[key][None, None], place)[0]
            weights += weight
        return (total / weights).clamp(0, 1).unflatten(0, (height, width))

    return torch.stack([found[t] if t in found else between(t) for t in range(len(there) + 1)])


def near_motion(found: Tensor, soft: Tensor) -> Tensor:
    """Of masks (F, h, w), the regions near which `soft` has motion, or which have moved before.

    A parked car looks like those that pass, also in frames in which none does.
    """
    moves = soft.numpy()
    kept, moved = [], np.zeros_like(moves[0])
    for mask, own, near in zip(found.numpy(), moves, most_near(moves), strict=True):
        kept.append(regions_of(mask, np.maximum(near, moved)))
        moved = regions_of(kept[-1], np.maximum(own, moved))
    return torch.from_numpy(np.stack(kept))


def principal_components(keys: Tensor) -> Tensor:
    """The `DIMENSIONS` largest (N, D) of keys (N, C), over the root of their total variance."""
    keys = keys - keys.mean(0)
    variances, axes = torch.linalg.eigh(keys.T @ keys / len(keys))
    return keys @ axes[:, -DIMENSIONS:] / variances.sum().sqrt()


def regress(features: Tensor, labels: Tensor, weights: Tensor) -> Tensor:
    """Logits of a weighted logistic regression from features (N, D) to N soft labels of any shape.

    scikit-learn gives the same, but its import would add a second to every `lrtl segment`.
    """
    x = F.pad(features, (0, 1), value=1)  # (N, D + 1), with an intercept that has no penalty
    ridge = F.pad(RIDGE * labels.mean().expand(features.shape[1]), (0, 1))
    weights, fit = weights.flatten() / weights.sum(), torch.zeros(len(ridge))
    for _ in range(STEPS):
        p = (x @ fit).sigmoid()
        gradient = x.T @ (weights * (p - labels.flatten())) + ridge * fit
        hessian = (x.T * (weights * p * (1 - p))) @ x + ridge.diag()
        fit -= torch.linalg.solve(hessian, gradient)
    return (x @ fit).view_as(labels)


def _resized(maps: Tensor, like: Tensor, mode: str) -> Tensor:
    return F.interpolate(maps[:, None], like.shape[1:], mode=mode, antialias=True)[:, 0]


def _per_frame(maps: Tensor) -> Tensor:
    return maps.sum((1, 2), keepdim=True)
