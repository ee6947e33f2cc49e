"""Cut the regions of a block of frames into objects, by the groups of their long tracks."""

from collections.abc import Sequence

import cv2
import numpy as np

from lrtl.postprocess.bundles import Trajectories
from lrtl.postprocess.grouping import group_tracks, tally
from lrtl.postprocess.long_tracks import Tracks, cell_side, nearest_track, on_grid
from lrtl.postprocess.points import values_at
from lrtl.settings.stages import ObjectsConfig


def label_tracks(
    frames: Sequence[Tracks],
    regions: Sequence[np.ndarray],
    known: dict[int, int],
    config: ObjectsConfig,
) -> list[np.ndarray]:
    """Give the tracks of each frame their groups (N,), from 1. A region has at least one above 0.

    Args:
        frames: the tracks of each frame.
        regions: (h, w) of each frame, at the cells.
        known: the objects of some tracks by their names, which stay separate.
        config: what counts as an object.
    """
    sample = Trajectories.of(frames, regions)
    names = np.unique(np.concatenate([one.names for one in frames]))
    groups, objects = (
        np.zeros(len(names), int),
        [known.get(name, 0) for name in sample.names.tolist()],
    )
    groups[names.searchsorted(sample.names)] = 1 + group_tracks(
        sample, np.array(objects, int), regions, config
    )
    rows = [names.searchsorted(one.names) for one in frames]
    places = [values_at(cells, one.positions) for one, cells in zip(frames, regions, strict=True)]
    # The other tracks join the only group of their region, and carry it to frames without any.
    steps = [*zip(rows, places, strict=True)]
    for index, (own, at) in enumerate(steps + steps[::-1] + steps):
        present = tally(at, groups[own]) > 0
        present[:, 0] = False
        counts = present.sum(1)
        only = present.argmax(1) * (counts == 1)
        if index >= 2 * len(steps):  # no group reaches these regions, so each starts one
            empty = np.unique(at[counts[at] == 0])
            only[empty] = groups.max(initial=0) + 1 + np.arange(len(empty))
        groups[own] = np.where(groups[own], groups[own], only[at])
    return [groups[own] for own in rows]


def paint(regions: np.ndarray, tracks: Tracks, groups: np.ndarray) -> np.ndarray:
    """Give each pixel of some regions (H, W) the group of the nearest track in its region, or 0."""
    if not groups.any():
        return np.zeros_like(regions)
    cells, positions = on_grid(regions), tracks.positions[:, groups > 0]
    at, groups = values_at(cells, positions), groups[groups > 0]
    single = np.zeros(regions.max() + 1, np.int32)
    single[at] = groups
    painted, side = single.take(regions), cell_side(regions.shape)
    for region in np.unique(at[single[at] != groups]):
        inside = regions == region
        left, top, width, height = cv2.boundingRect(inside.view(np.uint8))
        box = np.s_[top : top + height, left : left + width]
        own = side * positions[:, at == region] - [[left], [top]]
        nearest = groups[at == region].take(nearest_track(own, (height, width))[1])
        np.copyto(painted[box], nearest, where=inside[box])
    return painted


def cut(regions: np.ndarray, groups: np.ndarray) -> np.ndarray:
    """Number the pieces (H, W) into which groups (H, W) cut regions (H, W), from 1."""
    if not groups.any():
        return regions
    inside, pieces = regions > 0, np.zeros_like(regions)
    pairs = regions[inside].astype(np.int64) << 32 | groups[inside]
    pieces[inside] = 1 + np.unique(pairs).searchsorted(pairs)
    return pieces
