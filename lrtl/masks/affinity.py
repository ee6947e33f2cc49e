"""Affinity of components: how well two of them go together in a frame, from 0 to 1.

That of a component to itself means nothing and is not used.
"""

import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.losses.flow import normal_equations, quadratic_basis

ALIKE = 0.2  # affinity of two motions that are two standard deviations of the noise apart
SEEN = 0.01  # share of a frame from which on a component has its full say
SALIENT_ATTENTION = 2.0  # times the mean of a frame
KEY_LENGTH = 0.5  # beside the salience, which has unit length
# The same for `with_contrast`, chosen on the training videos of DAVIS and FBMS-59.
STRONG_ATTENTION = 3.0  # times the mean of a frame
MIN_CONTRAST = 0.25  # in standard deviations of a frame's similarities to its border
CONTRAST_KEY_LENGTH, CONTRAST_LENGTH = 0.15, 0.25


def motion_affinity(masks: Tensor, flow: Tensor) -> Tensor:
    """Affinity (F, K, K) from how little the flow residual grows when two components are joined.

    Per frame, quadratic motion models are fitted to each component and to each pair; the growth of
    the squared residual over the pair's harmonic area is a squared motion distance d2 in px^2, the
    residual of single components the noise s2. The affinity is 1 / (1 + d2/s2).

    Args:
        masks: (F, K, h, w) soft masks.
        flow: (F, 2, h, w) flow to a later frame, in pixels.
    """
    height, width = flow.shape[-2:]
    basis = quadratic_basis(height, width, masks.device)  # (6, hw)
    weights, target = masks.double().flatten(2), flow.double().flatten(2)
    normal, moments = normal_equations(weights, target, basis)  # (F, K, 6, 6), (F, K, 6, 2)
    energy = (weights * target.square().sum(1, keepdim=True)).sum(-1)  # (F, K)
    area = weights.sum(-1).clamp(min=1e-6)  # (F, K)

    single = _residual(normal, moments, energy)  # (F, K)
    joined = _residual(_pairs(normal), _pairs(moments), _pairs(energy))  # (F, K, K)
    growth = (joined - _pairs(single)).clamp(min=0)
    harmonic = area[:, :, None] * area[:, None] / _pairs(area)
    noise = (single.sum(1) / area.sum(1)).clamp(min=1e-4)  # (F,)
    return 1 / (1 + growth / harmonic / noise[:, None, None])


def appearance_affinity(masks: Tensor, features: Tensor, floor: float) -> Tensor:
    """Affinity (F, K, K): cosine between the mean features of two components (GWM, Eq. 6).

    Args:
        masks: (F, K, h, w) soft masks, weights of the mean.
        features: (F, C, h', w') of `features_of`; enlarged to the masks' size.
        floor: epsilon, the smallest affinity; also that of a component without any mass.
    """
    if features.shape[-2:] != masks.shape[-2:]:
        features = F.interpolate(features, masks.shape[-2:], mode="bilinear")  # (F, C, h, w)
    masks = masks / masks.amax((2, 3), keepdim=True).clamp(min=1e-36)  # a faint one would underflow
    sums = torch.einsum("fkhw,fchw->fkc", masks, features)  # as good as means for a cosine
    directions = F.normalize(sums, dim=2)
    return (directions @ directions.mT).clamp(min=floor)


def with_salience(keys: Tensor, attention: Tensor) -> Tensor:
    """Extend DINOv2's keys (F, C, h, w) by whether its class token attends (F, 1, h, w) to them.

    By keys alone, sky and ground often differ more than an object and its surroundings, so a cut
    separates those. The result is (F, C + 2, h, w).
    """
    is_salient = attention > SALIENT_ATTENTION
    return torch.cat([KEY_LENGTH * F.normalize(keys.float(), dim=1), is_salient, ~is_salient], 1)


def with_contrast(keys: Tensor, attention: Tensor) -> Tensor:
    """Extend keys (F, C, h, w) by strong attention (F, 1, h, w), and by contrast with the border.

    DINOv2 attends to few parts of a large or plain object, such as a face but not the coat. Such
    parts still differ from the mean key of the frame's border. The result is (F, C + 4, h, w).
    """
    keys, is_salient = F.normalize(keys.float(), dim=1), attention > STRONG_ATTENTION
    border = keys.sum((2, 3)) - keys[..., 1:-1, 1:-1].sum((2, 3))  # (F, C)
    similarity = torch.einsum("fchw,fc->fhw", keys, border)[:, None]
    deviation, mean = torch.std_mean(similarity, (2, 3), keepdim=True)
    stands_out = similarity < mean - MIN_CONTRAST * deviation
    contrast = CONTRAST_LENGTH * torch.cat([stands_out, ~stands_out], 1)
    return torch.cat([CONTRAST_KEY_LENGTH * keys, is_salient, ~is_salient, contrast], 1)


def heard(affinity: Tensor, area: Tensor) -> Tensor:
    """Affinity (F, K, K) by motion in which a component that is hardly there says little.

    Any motion fits next to no pixels: such a component would seem to move with all others, and draw
    them together. It is neither alike nor unlike.

    Args:
        affinity: (F, K, K).
        area: (F, K) shares of the frame.
    """
    return ALIKE + _say(area) * (affinity - ALIKE)


def evidence(affinity: Tensor, area: Tensor) -> Tensor:
    """What each frame says about which components move alike: weights (F,), at most 1.

    The largest squared motion distance of two components over the squared noise, relative to that
    from which on they are unlike; where nothing moves, two components are alike and say nothing.

    Args:
        affinity: (F, K, K), of motion.
        area: (F, K) shares of the frame.
    """
    distance = _say(area) * (1 / affinity - 1)  # squared, in standard deviations of the noise
    return (distance.amax((1, 2)) / (1 / ALIKE - 1)).clamp(1e-6, 1)


def _say(area: Tensor) -> Tensor:
    """How much pairs (F, K, K) of components count by the area (F, K) of the smaller one."""
    return (torch.minimum(area[:, :, None], area[:, None]) / SEEN).clamp(max=1)


def _residual(normal: Tensor, moments: Tensor, energy: Tensor) -> Tensor:
    """Squared residual left by the least-squares models of weighted normal equations."""
    ridge = 1e-6 * torch.eye(6, dtype=normal.dtype, device=normal.device)
    theta = torch.linalg.solve(normal + ridge, moments)  # (..., 6, 2)
    return (energy - (moments * theta).sum((-1, -2))).clamp(min=0)


def _pairs(values: Tensor) -> Tensor:
    """Sums over pairs of components: (F, K, ...) to (F, K, K, ...)."""
    return values[:, :, None] + values[:, None]
