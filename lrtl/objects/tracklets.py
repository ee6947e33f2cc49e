"""Continue tracklets from frame to frame, and number those that are objects."""

import logging
from collections.abc import Container, Sequence
from dataclasses import dataclass

import numpy as np

from lrtl.masks.regions import look_up
from lrtl.objects.grouping import tally
from lrtl.objects.long_tracks import cell_side, on_grid

MAX_OBJECTS = 65535  # ids that a PNG of 16 bits holds
MIN_JUDGED = 1 / 3  # fraction of its frames with a verdict, from which a tracklet can be still
MIN_MOVING = 0.2  # fraction of the frames with a verdict in which a small object must move
MAX_STILL_AREA = 0.25  # of a frame's largest tracklet; a larger one may be a boat on rough water
MIN_LUMPED = 0.1  # fraction of a counted individual from which a tracklet may be another object

logger = logging.getLogger(__name__)


@dataclass(slots=True)
class Tracklet:
    """A region tracked under one number: an object or a part of one."""

    area: int  # pixels in the last frame that showed it
    alone: int = 0  # frames in which it had a region of its own
    joins: int = 0  # the tracklet that it is the same as, across a stop of the camera, or 0
    parted: int = 0  # frames with a moving camera in which it touched no other
    moving: int = 0  # frames in which its region moved independently
    still: int = 0  # and those in which it did not, beside a much larger tracklet
    first: int = 2**31  # the frame in which it appeared


def continue_groups(
    regions: np.ndarray, groups: np.ndarray, numbers: dict[int, int], tracklets: dict[int, Tracklet]
) -> np.ndarray:
    """Label the groups (H, W) in some regions (H, W) with their tracklets (H, W) int32.

    `numbers` has the tracklet of each group. It and `tracklets` are updated.
    """
    side = cell_side(regions.shape)
    pairs = on_grid(regions).astype(np.int64) << 32 | on_grid(groups)
    pairs, areas = np.unique(pairs[on_grid(groups) > 0], return_counts=True)
    at, present = pairs >> 32, pairs & 0xFFFFFFFF
    touches, table = np.bincount(at)[at] > 1, np.zeros(groups.max() + 1, np.int32)
    for group in dict.fromkeys(present.tolist()):
        table[group] = number = numbers.setdefault(group, len(tracklets) + 1)
        tracklet = tracklets.setdefault(number, Tracklet(0))
        tracklet.area = side**2 * int(areas[present == group].sum())
        tracklet.alone += 1
        tracklet.parted += not touches[present == group].any()
    return look_up(table, groups)


def note_motion(
    labels: np.ndarray,
    regions: np.ndarray,
    motion: np.ndarray,
    tracklets: dict[int, Tracklet],
) -> None:
    """Count the verdicts (R + 1,) on a frame's regions (H, W) for its tracklets (H, W)."""
    cells = on_grid(labels)
    numbers, index, areas = np.unique(cells[cells > 0], return_inverse=True, return_counts=True)
    verdicts = np.bincount(index, motion[on_grid(regions)[cells > 0]])
    for number, area, verdict in zip(numbers.tolist(), areas, verdicts, strict=True):
        tracklets[number].moving += bool(verdict > 0)
        tracklets[number].still += bool(verdict < 0 and area < MAX_STILL_AREA * areas.max())


def inherit(groups: Sequence[np.ndarray], owners: Sequence[np.ndarray]) -> dict[int, int]:
    """Match groups with tracklets one to one, given both (N,) for some points of some frames."""
    rows, columns = (np.concatenate([[0], *values]).astype(int) for values in (groups, owners))
    numbers, columns = np.unique(columns, return_inverse=True)
    votes = tally(rows, columns, (rows > 0) & (columns > 0))
    return {int(group): int(numbers[column]) for group, column in best_matching(votes)}


def count_lumped(individuals: np.ndarray, numbers: np.ndarray, parted: Sequence[int]) -> int:
    """Count by how many the tracklets (N,) of some points outnumber their individuals.

    Within an individual, those that have never `parted` from the others count as one.
    """
    own = numbers > 0
    # An individual's negated number names its unparted rest, and no tracklet.
    objects = np.where(np.isin(numbers, parted), numbers, -individuals.astype(int))
    shares = tally(individuals[own], np.unique(objects[own], return_inverse=True)[1])
    is_large = shares > MIN_LUMPED * shares.sum(1, keepdims=True)
    return int(is_large.any(0).sum() - is_large.any(1).sum())


def best_matching(weights: np.ndarray) -> list[tuple[int, int]]:
    """Match rows and columns one to one for the largest total of weights >= 0; omit zero weights.

    Importing SciPy's solver takes half a second, so it is used only if both rows and columns
    compete for their best partners.
    """
    if not weights.any():
        return []
    rows, columns = np.flatnonzero(weights.any(1)), np.flatnonzero(weights.any(0))
    if len(set(best := weights[rows].argmax(1))) == len(rows):
        columns = best
    elif len(set(best := weights[:, columns].argmax(0))) == len(columns):
        rows = best
    else:
        from scipy.optimize import linear_sum_assignment

        rows, columns = linear_sum_assignment(weights, maximize=True)
    pairs = zip(rows.tolist(), columns.tolist(), strict=True)
    return sorted(pair for pair in pairs if weights[pair])


def _is_still(one: Tracklet, shortest: int) -> bool:
    """Tell whether a tracklet has verdicts in enough of its frames, and moved in few."""
    judged = one.moving + one.still
    return judged >= MIN_JUDGED * one.alone and one.moving < min(MIN_MOVING * judged, shortest)


def root_of(number: int, tracklets: dict[int, Tracklet]) -> int:
    """Find the tracklet that stands for one and for all that it is the same as."""
    while tracklets[number].joins:
        number = tracklets[number].joins
    return number


def join(one: int, other: int, tracklets: dict[int, Tracklet]) -> None:
    """Make two tracklets one object."""
    kept, joined = sorted(root_of(number, tracklets) for number in (one, other))
    if kept != joined:
        root, part = tracklets[kept], tracklets[joined]
        root.alone, root.first = root.alone + part.alone, min(root.first, part.first)
        root.moving, part.joins = root.moving + part.moving, kept


def number_objects(
    tracklets: dict[int, Tracklet],
    shortest: int,
    at_ends: Container[int] = (),
    keep_all: bool = False,
    most: int = 0,
) -> np.ndarray:
    """Map tracklet numbers to object ids, which count from 1 in order of appearance.

    An object lasts `shortest` frames, or half as many if it is `at_ends` of the clip, because it
    may last beyond them. With `keep_all`, a tracklet that is brief or never moves is an object too.

    The ids are uint8 for up to 255 objects, and else uint16. Of more than `most` or `MAX_OBJECTS`,
    the longest are kept.
    """
    ids = np.zeros(max(tracklets, default=0) + 1, int)
    objects = [
        number
        for number, one in tracklets.items()
        if one.alone and not one.joins
        if keep_all
        or (one.alone * (1 + (number in at_ends)) >= shortest and not _is_still(one, shortest))
    ]
    if len(objects) > (most := min(most or MAX_OBJECTS, MAX_OBJECTS)):
        logger.warning("found %d objects; keeping the %d longest", len(objects), most)
        objects = sorted(objects, key=lambda number: -tracklets[number].alone)[:most]
    ids[sorted(objects, key=lambda n: (tracklets[n].first, n))] = np.arange(len(objects)) + 1
    for number in tracklets:
        ids[number] = ids[root_of(number, tracklets)]
    return ids.astype(np.uint8 if len(objects) < 256 else np.uint16)
