"""The paper's cut and J for many snapshots at once, on the device that holds their components."""

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.datasets.layout import VOID, any_object
from lrtl.evaluate.metrics import MAX_ENUMERATED
from lrtl.losses.blocks import blocks
from lrtl.masks.merge import normalised_cut

MAX_BATCHED_CUT = 4  # components; of more, k-means may miss the best cut, as in the authors' code
MIN_GAP = 1e-4  # between two eigenvalues, or relative between two costs, below which rounding cuts


def cut_components(affinity: np.ndarray, share: np.ndarray, area: np.ndarray) -> np.ndarray:
    """Find one of the two sides (n, K) bool of each `normalised_cut` of affinities (n, K, K).

    scikit-learn takes 10 ms for a cut, mostly for k-means on the spectral embedding. Here all cuts
    of an embedding are compared. scikit-learn decides only those that are nearly tied.
    """
    count = affinity.shape[1]
    sides, is_clear = np.zeros(area.shape, bool), np.zeros(len(area), bool)
    if 2 < count <= MAX_BATCHED_CUT:
        edges = affinity.astype(float) * (1 - np.eye(count))
        scale = edges.sum(2, keepdims=True) ** -0.5
        values, vectors = np.linalg.eigh(scale * edges * scale.mT)
        points = vectors[..., -2:] * scale  # (n, K, 2)
        points -= points.mean(1, keepdims=True)
        cuts = (np.arange(1, 2 ** (count - 1))[:, None] >> np.arange(count)) % 2 == 1
        sizes = cuts.sum(1)
        explained = np.square(cuts @ points).sum(2) / (sizes * (count - sizes))  # (n, cuts)
        second, best = np.sort(explained)[:, -2:].T
        is_clear = (values[:, -2] - values[:, -3] > MIN_GAP) & (best - second > MIN_GAP * best)
        sides, is_clear = cuts[explained.argmax(1)], is_clear & area.all(1)
    for index in np.flatnonzero(~is_clear):
        sides[index] = normalised_cut(affinity[index], share[index], area[index])
    return sides


def score_components(components: Tensor, sides: np.ndarray, ids: np.ndarray) -> Tensor:
    """Score the components (S, K, h, w) of S networks in one frame, without waiting for a GPU.

    Args:
        components: soft masks, which are enlarged to the ground truth's size.
        sides: (S, K) bool, one side of each network's cut.
        ids: (H, W) the ground truth.

    Returns:
        (S, 2) float64: J of the cut's better side, and `soft_oracle_jaccard`.
    """
    where, truth, seen = components.device, any_object(ids), ids != VOID
    total, counted = int(np.count_nonzero(truth)), int(np.count_nonzero(seen))
    regions = torch.from_numpy(np.stack([truth, seen])).to(where, non_blocking=where.type == "cuda")
    regions = regions.flatten(1).float()[None]  # (1, 2, HW)
    soft = F.interpolate(components.contiguous(), ids.shape, mode="bilinear").flatten(2)
    unions = _unions(soft, regions[0])
    side = torch.from_numpy(sides).to(where, non_blocking=where.type == "cuda")
    sums = torch.cat([side[:, None], unions], 1).float()  # (S, 1 + unions, K)
    counts = soft.new_zeros(sums[..., 0].numel(), 2, dtype=torch.float64)
    for block, region in blocks(soft, regions, rows=len(counts)):
        masks = (sums @ block).gt_(0.5).flatten(1, 2)
        counts += (masks @ region[:, 0].mT).sum(0, dtype=torch.float64)
    inside, area = counts.view(len(sums), -1, 2).unbind(2)
    own, other = _jaccard(inside, area, total), _jaccard(total - inside, counted - area, total)
    oracle = own[:, 1:].amax(1) if total else torch.ones_like(own[:, 0])
    return torch.stack([torch.maximum(own, other)[:, 0], oracle], 1)


def _unions(soft: Tensor, regions: Tensor) -> Tensor:
    """List the unions (S, n, K) bool of soft masks (S, K, HW) that `soft_oracle_jaccard` tries."""
    count = soft.shape[1]
    places = torch.arange(count, device=soft.device)
    if count <= MAX_ENUMERATED:
        codes = torch.arange(1, 2**count, device=soft.device)
        return ((codes[:, None] >> places) % 2 == 1).expand(len(soft), -1, -1)
    inside, areas = (soft @ regions.T).unbind(2)
    ranks = (-inside / areas.clamp(min=1e-30)).argsort(1).argsort(1)
    return ranks[:, None] <= places[:, None]


def _jaccard(inside: Tensor, area: Tensor, total: int) -> Tensor:
    union = total + area - inside
    return torch.where(union > 0, inside / union, 1.0)
