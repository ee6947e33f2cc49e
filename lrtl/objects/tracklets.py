"""Continue tracklets from frame to frame, and number those that are objects."""

import logging
from collections.abc import Container, Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from lrtl.masks.regions import bounding_box, look_up, min_area
from lrtl.motion.points import nearest_owners
from lrtl.objects.grouping import tally
from lrtl.objects.long_tracks import cell_side, on_grid
from lrtl.settings.stages import ObjectsConfig

MAX_OBJECTS = 65535  # ids that a PNG of 16 bits holds
MAX_PART = 0.1  # area of a part, such as a tail, relative to its object's
PART_REACH = 1.0  # gap between a part and its object, in square roots of the object's area
PIECE_REACH = 0.4  # between two pieces that were one region, in square roots of the smaller area
MIN_ATTACHED = 0.8  # fraction of its frames in which a part is that small and that near
MIN_JUDGED = 1 / 3  # fraction of its frames with a verdict, from which a tracklet can be still
MIN_MOVING = 0.2  # fraction of the frames with a verdict in which a small object must move
MAX_STILL_AREA = 0.25  # of a frame's largest tracklet; a larger one may be a boat on rough water
# Flow misses tiny objects. With a fixed camera, one also moves if it is this far from its start, in
# square roots of its own area and of the frame's.
MIN_TRAVEL, MIN_FRAME_TRAVEL = 2.0, 0.05

logger = logging.getLogger(__name__)


@dataclass(slots=True)
class Tracklet:
    """A region tracked under one number: an object or a part of one."""

    area: int  # pixels in the last frame that showed it
    alone: int = 0  # frames in which it had a region of its own
    joins: int = 0  # the tracklet that it split from or merged into, or 0
    attached: int = 0  # frames in which its own region looked like a part of another tracklet
    host: int = 0  # the latest such tracklet
    stayed: bool = False  # whether it never moved with a fixed camera
    parted: int = 0  # frames with a moving camera in which it touched no other
    moving: int = 0  # frames in which its region moved independently
    still: int = 0  # and those in which it did not, beside a much larger tracklet
    largest: int = 0  # area in pixels, in frames with flow
    x: int = 0  # its centre in the first of them
    y: int = 0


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
        tracklet.area, tracklet.stayed = side**2 * int(areas[present == group].sum()), False
        tracklet.alone += 1
        tracklet.parted += not touches[present == group].any()
    return look_up(table, groups)


def note_motion(
    labels: np.ndarray,
    regions: np.ndarray,
    motion: np.ndarray,
    tracklets: dict[int, Tracklet],
    fixed_camera: bool,
) -> None:
    """Count the verdicts (R + 1,) on a frame's regions (H, W) for its tracklets (H, W)."""
    side, cells = cell_side(labels.shape), on_grid(labels)
    y, x = np.nonzero(cells)
    numbers, index, areas = np.unique(cells[y, x], return_inverse=True, return_counts=True)
    values = side * x, side * y, motion[on_grid(regions)[y, x]]
    means = (np.bincount(index, one) / areas for one in values)
    for number, area, column, row, verdict in zip(numbers.tolist(), areas, *means, strict=True):
        one = tracklets[number]
        if not one.largest:
            one.x, one.y = int(column), int(row)
        one.largest = max(one.largest, side**2 * int(area))
        travel = np.hypot(column - one.x, row - one.y) * fixed_camera
        far = max(MIN_TRAVEL * one.largest**0.5, MIN_FRAME_TRAVEL * labels.size**0.5)
        moves = bool(verdict > 0 or travel > far)
        one.moving += moves
        one.still += bool(verdict < 0 and not moves and area < MAX_STILL_AREA * areas.max())


def inherit(groups: Sequence[np.ndarray], owners: Sequence[np.ndarray]) -> dict[int, int]:
    """Match groups with tracklets one to one, given both (N,) for some points of some frames."""
    rows, columns = (np.concatenate([[0], *values]).astype(int) for values in (groups, owners))
    numbers, columns = np.unique(columns, return_inverse=True)
    votes = tally(rows, columns, (rows > 0) & (columns > 0))
    return {int(group): int(numbers[column]) for group, column in best_matching(votes)}


def continue_tracklets(
    regions: np.ndarray,
    areas: np.ndarray,
    points: np.ndarray,
    owners: np.ndarray,
    tracklets: dict[int, Tracklet],
    config: ObjectsConfig,
) -> np.ndarray:
    """Assign the regions of a frame to old or new tracklets, and update `tracklets`.

    Args:
        regions: (H, W) labels from 1 to R.
        areas: (R,) in pixels.
        points: (2, N) pixels (x, y) inside regions.
        owners: (N,) the tracklet that is expected at each, or 0.
        tracklets: by their numbers, which start at 1.

    Returns:
        (H, W) int32, the tracklet of each pixel of a region.
    """
    at, known = regions[points[1], points[0]] - 1, np.unique(owners[owners > 0])
    shared = np.zeros((len(areas), len(known)))  # pixels of each region from each tracklet
    np.add.at(shared, (at[owners > 0], np.searchsorted(known, owners[owners > 0])), 1)
    shared *= (areas / np.bincount(at, minlength=len(areas)).clip(1))[:, None]
    smaller = np.minimum(areas[:, None], [tracklets[number].area for number in known])
    shared[shared < config.overlap * smaller] = 0
    min_shared = min_area(config.smallest, areas, regions.size)
    assigned = assign_regions(shared, known, tracklets, min_shared, config.shortest)
    labels = np.zeros(regions.shape, np.int32)
    box = bounding_box(regions > 0)
    for region, numbers in assigned.items():
        inside = regions[box] == region + 1
        labels[box][inside] = numbers[0]
        if len(numbers) > 1:
            chosen = (at == region) & np.isin(owners, numbers)
            whole = regions == region + 1
            labels[whole] = nearest_owners(whole, points[:, chosen], owners[chosen])
        tracklets[numbers[0]].alone += len(numbers) == 1
        for number in numbers:
            tracklets[number].area = int(np.count_nonzero(labels[box] == number))
    return labels


def assign_regions(
    shared: np.ndarray,
    known: np.ndarray,
    tracklets: dict[int, Tracklet],
    min_shared: float,
    alone: int,
) -> dict[int, list[int]]:
    """List the tracklets in each of R regions. An unmatched region starts a new tracklet.

    Args:
        shared: (R, n) pixels of each region that come from each of n known tracklets.
        known: (n,) the numbers of those tracklets.
        tracklets: by their numbers; new ones are added.
        min_shared: pixels that an object needs in a region that is matched with another.
        alone: frames with its own region that make a tracklet an object.
    """
    assigned = {region: [known[column]] for region, column in best_matching(shared)}
    for region in sorted(set(range(len(shared))) - assigned.keys()):
        number = len(tracklets) + 1
        joins = known[shared[region].argmax()] if shared[region].any() else 0
        tracklets[number], assigned[region] = Tracklet(0, joins=int(joins)), [number]
    continued = [numbers[0] for numbers in assigned.values()]
    for column in np.flatnonzero(shared.any(0) & ~np.isin(known, continued)):
        region, tracklet = int(shared[:, column].argmax()), tracklets[known[column]]
        if tracklet.alone >= alone and shared[region, column] >= min_shared:
            assigned[region].append(known[column])
        elif not tracklet.joins:
            tracklet.joins = int(assigned[region][0])
    return assigned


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
    return sorted(pair for pair in zip(rows, columns, strict=True) if weights[pair])


def note_parts(labels: np.ndarray, regions: np.ndarray, tracklets: dict[int, Tracklet]) -> None:
    """Count a frame for each tracklet (H, W) that lies close to a much larger one, like a tail."""
    box = bounding_box(regions > 0)
    labels, regions = labels[box], regions[box]
    inside = regions > 0
    pairs = np.unique(regions[inside].astype(np.int64) << 32 | labels[inside])
    alone = np.bincount(pairs >> 32)[pairs >> 32] == 1
    present = (pairs & 0xFFFFFFFF).tolist()
    waiting = {number for number, is_alone in zip(present, alone, strict=True) if is_alone}
    for host in sorted(present, key=lambda number: -tracklets[number].area):
        reaches = {number: _reach(tracklets, number, host) for number in waiting - {host}}
        if not (widest := round(max(reaches.values(), default=0))):
            continue
        around = bounding_box(labels == host)
        near = labels[tuple(slice(max(s.start - widest, 0), s.stop + widest) for s in around)]
        gaps = cv2.distanceTransform((near != host).view(np.uint8), cv2.DIST_L2, 3)
        for number in reaches.keys() & np.unique(near[near > 0]).tolist():
            if gaps[near == number].min() <= reaches[number]:
                tracklets[number].attached += 1
                tracklets[number].host = host
                waiting.remove(number)


def _reach(tracklets: dict[int, Tracklet], number: int, host: int) -> float:
    """Return the gap in pixels within which a tracklet looks like a part of another.

    A large piece must have split off from it.
    """
    part, whole = tracklets[number], tracklets[host]
    if part.area < MAX_PART * whole.area:
        return PART_REACH * whole.area**0.5
    return PIECE_REACH * min(part.area, whole.area) ** 0.5 if part.joins == host else 0


def _is_still(one: Tracklet, shortest: int) -> bool:
    """Tell whether a tracklet has verdicts in enough of its frames, and moved in few."""
    judged = one.moving + one.still
    return judged >= MIN_JUDGED * one.alone and one.moving < min(MIN_MOVING * judged, shortest)


def number_objects(
    tracklets: dict[int, Tracklet],
    shortest: int,
    at_ends: Container[int] = (),
    keep_all: bool = False,
) -> np.ndarray:
    """Map tracklet numbers to object ids, which count from 1 in order of appearance.

    An object lasts `shortest` frames, or half as many if it is `at_ends` of the clip and joins no
    other, because it may last beyond them. With `keep_all`, a tracklet that never moves is an
    object too, and so is a brief one that belongs to no other.

    The ids are uint8 for up to 255 objects, and else uint16. Of more than `MAX_OBJECTS`, those with
    their own region in the most frames are kept.
    """
    ids = np.zeros(max(tracklets, default=0) + 1, int)
    parts = {n for n, one in tracklets.items() if one.attached > MIN_ATTACHED * one.alone}
    lasting = {
        n
        for n, one in tracklets.items()
        if one.alone * (2 if n in at_ends and not one.joins else 1) >= shortest
    }
    if not keep_all:
        lasting -= {n for n in lasting if tracklets[n].stayed or _is_still(tracklets[n], shortest)}
    whole = lasting - parts

    def owner(number: int) -> int:
        passed = set()
        while number and number not in whole and number not in passed:
            passed.add(number)
            number = tracklets[number].host if number in parts else tracklets[number].joins
        return number if number in whole else 0

    # Two may be parts of each other, or of no object.
    for number in sorted(lasting & parts) + sorted(tracklets if keep_all else ()):
        if not owner(number):
            whole.add(number)
    objects = sorted(whole)
    if len(objects) > MAX_OBJECTS:
        logger.warning("found %d objects; keeping the %d longest", len(objects), MAX_OBJECTS)
        longest = sorted(objects, key=lambda number: -tracklets[number].alone)
        objects = sorted(longest[:MAX_OBJECTS])
    ids[objects] = np.arange(len(objects)) + 1
    whole.intersection_update(objects)
    for number in tracklets:
        ids[number] = ids[owner(number)]
    return ids.astype(np.uint8 if len(objects) < 256 else np.uint16)
