"""Merging K components to foreground and background without ground truth, per video or frame.

Both groupings start from an affinity of components and end with the frame's border: what moves on
its own seldom touches it for the length of a video, so that the foreground's share of the border
over its share of the area should be low.
"""

from collections.abc import Callable

import numpy as np
import torch
from torch import Tensor

from lrtl.masks.affinity import ALIKE
from lrtl.settings.stages import CLUSTERED

BORDER = 2  # px, the width of the frame's border
DECISIONS = ("video", "frame")
NEARLY_AS_SALIENT = 0.8  # relative to the most salient component
PRIOR_AREA = 0.001  # of the frame, added to each component so that a speck cannot win


def extents(masks: Tensor) -> tuple[Tensor, Tensor]:
    """The shares (F, K) that masks (F, K, h, w) have of every frame's border, and of its area."""
    border = torch.ones(masks.shape[-2:], dtype=torch.bool)
    border[BORDER:-BORDER, BORDER:-BORDER] = False
    return masks[:, :, border].mean(2), masks.mean((2, 3))


def merge_components(
    affinity: Tensor,
    share: Tensor,
    area: Tensor,
    grouping: str,
    decision: str,
    weights: Tensor | None = None,
) -> np.ndarray:
    """Choose the foreground components of a video, once or in every frame.

    Args:
        affinity: (F, K, K) affinity of components in its frames, K >= 2.
        share: (F, K) what they have of a frame's border, see `extents`.
        area: (F, K) and of its area.
        grouping: a key of `GROUPINGS`.
        decision: one of `DECISIONS`; `video` averages these three over frames.
        weights: (F,) of the frames in these averages, above 0; all alike by default.

    Returns:
        (1, K) or (F, K) bool, true for the components of the foreground; never all and never none.
    """
    said = [affinity, share, area]
    if decision == "video":
        relative = torch.ones(len(area)) if weights is None else weights / weights.mean()
        said = [torch.einsum("f...,f->...", v, relative.to(v))[None] / len(v) for v in said]
    group = GROUPINGS[grouping]
    return np.stack([group(*unit) for unit in zip(*(v.numpy() for v in said), strict=True)])


def overlaps(masks: Tensor, proposed: Tensor) -> tuple[Tensor, Tensor, Tensor]:
    """What components have in common with a foreground that something proposes.

    Args:
        masks: (F, K, h, w) soft masks.
        proposed: (F, h, w) a soft foreground of these frames.

    Returns:
        (F, K) the area of each that lies in it, (F, K) all of its area, (F,) the foreground's.
    """
    return (masks * proposed[:, None]).sum((2, 3)), masks.sum((2, 3)), proposed.sum((1, 2))


def like_proposals(shared: Tensor, areas: Tensor, total: Tensor, decision: str) -> np.ndarray:
    """Choose the components that together are most like a proposed foreground.

    For every k below K, the k components of which the largest shares lie in it are compared by
    their intersection over union with it, of soft masks. No choice of all 2^K has a larger one, but
    all components together, which are never chosen, and what then comes next.

    Args:
        shared, areas, total: what `overlaps` returns.
        decision: one of `DECISIONS`.

    Returns:
        (1, K) or (F, K) bool; none where nothing is proposed.
    """
    if decision == "video":
        shared, areas, total = (values.sum(0, keepdim=True) for values in (shared, areas, total))
    order = (shared / areas.clamp(min=1e-6)).argsort(1, descending=True)
    inside, sizes = (values.gather(1, order).cumsum(1) for values in (shared, areas))
    overlap = inside / (sizes + total[:, None] - inside).clamp(min=1e-6)  # (n, K), of the first k
    count = torch.where(total > 0, overlap[:, :-1].argmax(1) + 1, 0)
    return (order.argsort(1) < count[:, None]).numpy()


def most_salient(salient: Tensor, areas: Tensor, decision: str) -> np.ndarray:
    """Choose the components whose salient fraction is close to the largest.

    Args:
        salient: (F, K) the salient area of each component.
        areas: (F, K) its whole area.
        decision: one of `DECISIONS`.

    Returns:
        (1, K) or (F, K) bool; never all, and none where nothing is salient.
    """
    if decision == "video":
        salient, areas = salient.sum(0, keepdim=True), areas.sum(0, keepdim=True)
    fractions = salient / (areas + PRIOR_AREA * areas.sum(1, keepdim=True))
    least, most = fractions.aminmax(dim=1, keepdim=True)
    return (fractions > torch.maximum(least, NEARLY_AS_SALIENT * most)).numpy()


def correlation_clustering(affinity: np.ndarray, share: np.ndarray, area: np.ndarray) -> np.ndarray:
    """Foreground (K,) of the lowest cost, a price for each of its components added.

    Background components should be alike and unlike the foreground's; foreground components need
    not be alike, so that several objects can move on their own. All 2^K - 2 groupings are compared.
    What counts as alike was set for motion; DINO's keys have not been tried.

    Args:
        affinity: (K, K), symmetric, 0 to 1; 2 <= K <= `CLUSTERED`.
        share: (K,) each component's share of the frame's border.
        area: (K,) and of its area.
    """
    count = len(area)
    if not 2 <= count <= CLUSTERED:
        expected = f"only of 2 to {CLUSTERED}"
        raise ValueError(f"cannot compare all groupings of {count} components, {expected}")
    # One where border and area are shared alike, and for a component that is nowhere.
    price = np.where(area > 0, share / area.clip(1e-3), 1)
    codes = np.arange(1, 2**count - 1)
    groupings = (codes[:, None] >> np.arange(count)) % 2 == 1  # (groupings, K)
    return groupings[np.argmin(grouping_costs(affinity, groupings) + groupings @ price)]


def grouping_costs(affinity: np.ndarray, groupings: np.ndarray) -> np.ndarray:
    """Cost of foregrounds: correlation clustering (Bansal et al. 2004) of the background alone.

    A pair of components costs A - ALIKE if it is parted by the grouping, ALIKE - A if both are
    background, and nothing if both are foreground.

    Args:
        affinity: (K, K), symmetric, 0 to 1.
        groupings: (n, K) bool, the foreground components.
    """
    attraction = affinity - ALIKE
    np.fill_diagonal(attraction, 0)
    parted = np.einsum("ni,ij,nj->n", groupings, attraction, ~groupings)
    return parted - np.einsum("ni,ij,nj->n", ~groupings, attraction, ~groupings) / 2


def normalised_cut(affinity: np.ndarray, share: np.ndarray, area: np.ndarray) -> np.ndarray:
    """Foreground (K,): of the two sides of a normalised cut, the one with less of the border.

    Both sides should be alike within themselves, so that one of two objects that move apart is
    lost. The cut is the papers' spectral clustering; they let ground truth choose the side.
    Components without area have no part in the cut; if only one has any, they are the foreground.

    Args:
        affinity: (K, K), symmetric, above 0.
        share: (K,) each component's share of the frame's border.
        area: (K,) and of its area.
    """
    from sklearn.cluster import SpectralClustering  # a second, that others need not wait

    present = np.flatnonzero(area)
    labels = np.arange(len(present)) == 0
    if len(present) > 2:
        cut = SpectralClustering(n_clusters=2, affinity="precomputed", random_state=0)
        labels = cut.fit_predict(affinity[np.ix_(present, present)])
    side = np.zeros(len(area), bool)
    side[present] = labels
    prices = [share[s].sum() / area[s].sum().clip(1e-12) for s in (side, ~side)]
    return side if prices[0] < prices[1] else ~side


GROUPINGS: dict[str, Callable[[np.ndarray, np.ndarray, np.ndarray], np.ndarray]] = {
    "correlation_clustering": correlation_clustering,
    "normalised_cut": normalised_cut,
}
