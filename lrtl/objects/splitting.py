"""Cut the regions of a block of frames into objects, by the groups of their long tracks.

1. Points on the foreground are tracked through overlapping blocks of 128 frames, and clustered into
   48 small bundles.
2. Bundles are merged unless their shear, their colours, their time apart or the components of a
   segmenter say that they are two objects. Shear is measured against each group's own deformation,
   so two cars separate while a leg stays with its walker. Samples of the tracks vote on this.
3. The groups cut the regions of the whole block, so objects are also separate before they part.
4. A group continues the object on which most of its tracks lay, or one that was hidden on its
   course.
"""

from collections.abc import Sequence

import numpy as np

from lrtl.masks.regions import bounding_box, look_up
from lrtl.motion.points import values_at
from lrtl.objects.bundles import Trajectories
from lrtl.objects.grouping import group_tracks, tally
from lrtl.objects.long_tracks import Tracks, cell_side, nearest_track, on_grid
from lrtl.objects.voting import sample_tracks, vote
from lrtl.settings.stages import ObjectsConfig


def label_tracks(
    frames: Sequence[Tracks],
    regions: Sequence[np.ndarray],
    known: dict[int, int],
    config: ObjectsConfig,
    components: Sequence[np.ndarray] = (),
) -> list[np.ndarray]:
    """Give the tracks of each frame their groups (N,), from 1. A region has at least one above 0.

    Args:
        frames: the tracks of each frame.
        regions: (h, w) of each frame, at the cells.
        known: the objects of some tracks by their names, which stay separate.
        config: what counts as an object.
        components: (K, N) at the tracks of each frame, if a segmenter has predicted any.
    """
    names, lives = np.unique(np.concatenate([one.names for one in frames]), return_counts=True)
    samples, groups = sample_tracks(lives), np.zeros(len(names), int)
    tracks = Trajectories.of(frames, regions, components, names[used := samples.any(0)])
    objects = np.array([known.get(name, 0) for name in tracks.names.tolist()], int)

    def group(sample: np.ndarray) -> np.ndarray:
        return group_tracks(tracks.only(sample), objects[sample], regions, config)

    groups[used] = vote(samples[:, used], lives[used], group)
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
    painted, side = look_up(single, regions), cell_side(regions.shape)
    for region in np.unique(at[single[at] != groups]):
        box = bounding_box(inside := regions == region)
        corner, (height, width) = [[box[1].start], [box[0].start]], inside[box].shape
        own = positions[:, at == region] - np.divide(corner, side)
        nearest = nearest_track(own, (-(-height // side), -(-width // side)))[1]
        small = groups[at == region].astype(np.int32).take(nearest)
        large = small.repeat(side, 1).repeat(side, 0)[:height, :width]
        np.copyto(painted[box], large, where=inside[box])
    return painted
