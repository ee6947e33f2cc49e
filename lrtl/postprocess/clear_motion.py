"""Let clear motion overrule appearance, in both directions.

A probe adds whatever resembles the moving objects, and drops whatever DINOv2 finds dull. Where
motion leaves no doubt that it is wrong, the motion masks come back.
"""

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.masks.regions import at_border, region_means
from lrtl.media.spans import spread_over

MAX_COMPARED = 60  # key frames in which a patch is looked for
MAX_ASKED = 96  # patches of a key frame that are looked for
FAINT = 0.12  # such a patch has a lower probability by motion, to which appearance adds more
MIN_SOFT, MIN_SPEED = 1e-4, 1e-5  # added before their logarithms are taken
POOLING = 2.0  # patches, the standard deviation of the Gaussian over which matches vote
QUORUM = 0.3  # fraction of the nearby patches that a frame must show to count fully
TRACKS_BONUS = 0.18  # added to the mean probability of a region whose tracks move
# Each verdict rises from 0 to 1 between two values.
RESTING = (7e-8, 1.5e-8)  # `_activity` of the matches, in the median frame
UNMOVED = (0.37, 0.24)  # their mean probability, in the frame in which it is largest
TRACKED = (0.2, 0.7)  # fraction of a region's dropped part that has moving tracks
CONFIDENT = (0.82, 0.9)  # mean probability of a region, plus `TRACKS_BONUS` if it has such tracks
SWIFT = (1e-4, 3e-4)  # a region's mean `Evidence.speed`
NOT_NEAR = (0.3, 0.1)  # fraction of a region at the border whose tracks suggest parallax
DROPPED = (0.9, 0.7)  # fraction of that probability that the probe keeps


def never_moves(
    probed: np.ndarray, soft: np.ndarray, speeds: np.ndarray, keys: Tensor
) -> np.ndarray:
    """Rate (n, h, w) how surely what looks like an object rests in all n key frames that show it.

    Patches are matched by their keys, because tracks end when something passes. The patches of a
    man who stands and then leaves have matches that move.

    Args:
        probed: (n, h, w) probabilities by appearance.
        soft: (n, h, w) those by motion.
        speeds: (n, h, w) see `Evidence.speed`.
        keys: (n, h', w', C) DINOv2's keys.
    """
    grid, others = keys.shape[1:3], spread_over(len(keys), MAX_COMPARED)
    motion = np.exp(_resize(np.log(soft + MIN_SOFT), grid))
    activity = _resize(np.log(_activity(soft, speeds)), grid)
    mean = keys.mean((0, 1, 2), dtype=torch.float32)

    def features(index: int) -> Tensor:
        return F.normalize(keys[index].flatten(0, 1) - mean, dim=1)

    compared, verdicts = [*map(features, others)], np.zeros_like(motion)
    for index, added in enumerate(_resize(probed - soft, grid) * (_resize(soft, grid) < FAINT)):
        if added.max() <= FAINT:
            continue
        own, asked = features(index), _thin_out(added > FAINT)
        weights = added * asked  # the rim of a man is partly background, which stays behind
        votes: np.ndarray = np.zeros((len(others), *grid, 3), np.float32)
        for vote, other, theirs in zip(votes, others, compared, strict=True):
            match, is_found = match_patches(own, theirs, asked)
            shown = np.c_[is_found, motion[other].flat[match], activity[other].flat[match]]
            vote[asked] = shown * (is_found * weights[asked])[:, None]
        found, moved, active = np.stack([*map(_pool, votes)]).transpose(3, 0, 1, 2)
        quorum = QUORUM * _pool(weights) + 1e-4
        most = (moved / (found + quorum)).max(0)
        in_frames = np.ma.masked_where(found < quorum, active / found.clip(1e-6))
        typical = np.exp(np.ma.median(in_frames, 0).filled(0))
        verdicts[index] = _ramp(most, UNMOVED) * _ramp(typical, RESTING)
    return _resize(verdicts, soft.shape[1:]) * (probed > FAINT)


def _activity(soft: np.ndarray, speeds: np.ndarray) -> np.ndarray:
    """Multiply three signs of motion: the probability, the speed, and its ratio to the masks'.

    None suffices. A slow bus has no mask, and the wing of a turning aircraft is as slow as noise.
    """
    of_masks, speeds = np.median(speeds[soft > 0.5]) + 1e-9, speeds + MIN_SPEED
    return (soft + MIN_SOFT) * speeds * (speeds / of_masks)


def match_patches(own: Tensor, other: Tensor, chosen: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Find the most similar patches of another frame.

    Args:
        own, other: (hw, C) features of unit length.
        chosen: (h, w) bool, the N patches to look for.

    Returns:
        (N,) the index of each match, and (N,) bool whether it leads back to within a patch of its
        origin. A hidden parked car thus has no match on the car that hides it.
    """
    match: np.ndarray = (own[torch.from_numpy(chosen.ravel())] @ other.T).numpy().argmax(1)
    back = np.unravel_index((other[match] @ own.T).numpy().argmax(1), chosen.shape)
    return match, np.abs(np.subtract(back, chosen.nonzero())).max(0) <= 1


def plainly_moves(
    probed: np.ndarray, soft: np.ndarray, speed: np.ndarray, moving: np.ndarray, near: np.ndarray
) -> np.ndarray:
    """Rate (h, w) how surely a region of a motion mask is an object that the probe dropped.

    Water and smoke have no lasting tracks, so a part beside a kept object needs tracks of its own.
    A near tree has them, but it reaches the frame's border. A shadow is the lesser part of its
    region, so the probe may still remove it.
    """
    mask = soft > 0.5
    kept, confidence, speed, tracked, near = (
        region_means(mask, one) for one in (probed, soft, speed, moving**2 * (1 - probed), near)
    )
    tracked = _ramp(tracked / (1 - kept).clip(MIN_SOFT), TRACKED)
    is_object = _ramp(confidence + TRACKS_BONUS * tracked, CONFIDENT)
    is_object *= np.maximum(tracked, kept < FAINT)
    is_object *= _ramp(speed, SWIFT) * _ramp(near * at_border(mask), NOT_NEAR)
    return is_object * _ramp(kept / confidence.clip(0.5), DROPPED)


def _thin_out(chosen: np.ndarray) -> np.ndarray:
    places, fewer = np.flatnonzero(chosen), np.zeros_like(chosen)
    fewer.flat[places[spread_over(len(places), MAX_ASKED)]] = True
    return fewer


def _ramp(values: np.ndarray, ends: tuple[float, float]) -> np.ndarray:
    return ((values - ends[0]) / (ends[1] - ends[0])).clip(0, 1)


def _pool(values: np.ndarray) -> np.ndarray:
    return cv2.GaussianBlur(values.astype(np.float32), (0, 0), POOLING)


def _resize(maps: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    given = torch.from_numpy(maps)[:, None]
    return F.interpolate(given, size, mode="bilinear", antialias=True)[:, 0].numpy()
