"""Split foreground masks into objects whose ids are stable over a clip, using point tracks.

Each connected region of a frame is matched one to one with a tracklet. A point in the region votes
for the tracklet in which it last lay, at most `gap` frames earlier. Components are not used, since
those of a trained network split one object as often as they separate two. Before a fixed
camera, the points vote for the tracklet whose predicted shape is nearest.

A tracklet that has its own region in `shortest` frames is an object. A shorter one belongs to the
object that it split from or merged into, or else is dropped. Where objects share a region, each
pixel goes to the object of its nearest points. Objects that touch from the start count as one until
they separate, unless the network predicts identities itself.
"""

import json
import logging
from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

from lrtl.files.images import write_mask
from lrtl.files.packed import Packed
from lrtl.postprocess.fixed_camera.prediction import Predictor
from lrtl.postprocess.points import Points, nearest_owners
from lrtl.postprocess.regions import bounding_box, find_regions, min_area
from lrtl.postprocess.stability import Stability
from lrtl.settings.stages import ObjectsConfig

OBJECTS_FILE = "objects.json"  # beside the PNGs
MAX_OBJECTS = 255  # ids that an indexed PNG holds
MAX_TRACKLETS = 65535  # numbers that 16 bits hold
FIXED_CAMERA_SMALLEST = 0.1  # factor on `objects.smallest`; a background model has fewer specks

logger = logging.getLogger(__name__)


@dataclass
class Tracklet:
    """A region tracked under one number: an object or a part of one."""

    area: int  # pixels in the last frame that showed it
    alone: int = 0  # frames in which it had a region of its own
    joins: int = 0  # the tracklet that it split from or merged into, or 0


class ObjectLinker:
    """Take the foreground masks of a clip in order, and number the objects in them."""

    def __init__(self, config: ObjectsConfig) -> None:
        self.config, self.stability = config, Stability(config.gap)
        self.tracklets: dict[int, Tracklet] = {}
        self.earlier: deque[np.ndarray] = deque(maxlen=config.gap)  # the latest frame first
        self.labels = Packed()  # the tracklet of each pixel, for all frames
        self.predictor = Predictor(config.gap)
        self.tracked: dict[int, int] = {}  # the tracklet of each object that a tracker follows

    def add(
        self,
        foreground: np.ndarray,
        points: Points,
        identities: np.ndarray | None = None,
        *,
        tracked: np.ndarray | None = None,
        fixed_camera: bool = False,
    ) -> None:
        """Add the next mask (H, W) bool, with its frame's points.

        Args:
            foreground, points: the mask and the points.
            identities: (H, W) from 1 upwards, for every frame, if a network predicts objects.
            tracked: (H, W) numbers of the objects that a tracker follows; 0 on other foreground.
            fixed_camera: link by position and velocity, and keep the smallest regions.
        """
        self.stability.add(foreground, points)
        if identities is not None:
            self.labels.append(identities * foreground)
            for number in np.unique(identities[foreground]).tolist():
                self.tracklets.setdefault(number, Tracklet(0)).alone += 1
            return
        rest = foreground if tracked is None else foreground & (tracked == 0)
        labels = self._link(rest, points, fixed_camera)
        for number in [] if tracked is None else np.unique(tracked[tracked > 0]).tolist():
            own = self.tracked.setdefault(number, min(len(self.tracklets) + 1, MAX_TRACKLETS))
            labels[inside := tracked == number] = own
            self.tracklets[own] = Tracklet(int(np.sum(inside)), alone=self.config.shortest)
        self.earlier.appendleft(labels)
        self.labels.append(labels.astype(np.uint8) if len(self.tracklets) < 256 else labels)

    def _link(self, foreground: np.ndarray, points: Points, fixed_camera: bool) -> np.ndarray:
        """Assign the regions of a mask to tracklets (H, W) uint16."""
        config = self.config
        if fixed_camera:
            config = replace(config, smallest=config.smallest * FIXED_CAMERA_SMALLEST)
        regions, areas = find_regions(foreground, config.smallest)
        labels = np.zeros(foreground.shape, np.uint16)
        if len(areas):
            if fixed_camera and (self.predictor.bodies or not self.earlier):
                inside, owners = self.predictor.owners(regions)
            else:
                chosen = regions[points[0][0, 1], points[0][0, 0]] > 0
                pixels, visible = (part[..., chosen] for part in points)
                inside, owners = pixels[0], find_owners(self.earlier, pixels[1:], visible[1:])
            labels = continue_tracklets(regions, areas, inside, owners, self.tracklets, config)
        if fixed_camera:
            self.predictor.update(labels, regions)
        else:
            self.predictor.bodies.clear()
        return labels

    def objects(self) -> Packed:
        """Return the ids (H, W) uint8 of all frames. Objects lie within the foreground."""
        ids = number_objects(self.tracklets, min(self.config.shortest, len(self.labels)))
        return self.labels.through(ids.take)

    def save(self, folder: Path, names: Iterable[str], scene: dict | None = None) -> dict:
        """Write a PNG for each frame and `objects.json`, and return the latter's content.

        Its keys are the number of `objects`, `stability` and `found`. For each id, `found` has its
        number of frames, the first and last of them, the frames missed between, and its mean
        fraction of the frame. The key `scene` holds that argument, unless it is empty.
        """
        names, seen = list(names), {}
        for index, (name, objects) in enumerate(zip(names, self.objects(), strict=True)):
            write_mask(folder / f"{name}.png", objects)
            shares = np.bincount(objects[objects > 0]) / objects.size
            for number in np.flatnonzero(shares[1:]) + 1:
                seen.setdefault(int(number), []).append((index, shares[number]))
        found = {}
        for number, frames in sorted(seen.items()):
            (first, _), (last, _), count = frames[0], frames[-1], len(frames)
            found[number] = {
                "frames": count,
                "first": names[first],
                "last": names[last],
                "missed": last - first + 1 - count,
                "share": round(float(np.mean([share for _, share in frames])), 6),
            }
        summary = {
            "objects": max(found, default=0),
            "stability": self.stability.value,
            "found": found,
        } | ({"scene": scene} if scene else {})
        (folder / OBJECTS_FILE).write_text(json.dumps(summary, indent=1) + "\n")
        return summary


def find_owners(
    earlier: Iterable[np.ndarray], pixels: np.ndarray, visible: np.ndarray
) -> np.ndarray:
    """Find the tracklet (N,) in which each point last lay, or 0."""
    owners = np.zeros(pixels.shape[-1], int)
    for labels, (x, y), seen in zip(earlier, pixels, visible, strict=True):
        asked = seen & (owners == 0)
        owners[asked] = labels[y[asked], x[asked]]
    return owners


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
        owners: (N,) from `find_owners`.
        tracklets: by their numbers, which start at 1.

    Returns:
        (H, W) uint16, the tracklet of each pixel of a region.
    """
    at, known = regions[points[1], points[0]] - 1, np.unique(owners[owners > 0])
    shared = shared_areas(at, owners, areas, known)  # (R, n)
    smaller = np.minimum(areas[:, None], [tracklets[number].area for number in known])
    shared[shared < config.overlap * smaller] = 0
    min_shared = min_area(config.smallest, areas, regions.size)
    assigned = assign_regions(shared, known, tracklets, min_shared, config.shortest)
    labels = np.zeros(regions.shape, np.uint16)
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
        number = min(len(tracklets) + 1, MAX_TRACKLETS)  # later ones share the last number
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


def shared_areas(
    at: np.ndarray, owners: np.ndarray, areas: np.ndarray, known: np.ndarray
) -> np.ndarray:
    """Estimate from points how many pixels (R, n) of each region come from each tracklet."""
    counts = np.zeros((len(areas), len(known)))
    old = owners > 0
    np.add.at(counts, (at[old], np.searchsorted(known, owners[old])), 1)
    points = np.bincount(at, minlength=len(areas))
    return counts * (areas / points.clip(1))[:, None]


def number_objects(tracklets: dict[int, Tracklet], shortest: int) -> np.ndarray:
    """Map tracklet numbers to object ids, which count from 1 in order of appearance.

    Of more than 255 objects, those with their own region in the most frames are kept.
    """
    ids = np.zeros(max(tracklets, default=0) + 1, int)
    objects = sorted(n for n, tracklet in tracklets.items() if tracklet.alone >= shortest)
    if len(objects) > MAX_OBJECTS:
        logger.warning("found %d objects; keeping the %d longest", len(objects), MAX_OBJECTS)
        longest = sorted(objects, key=lambda number: -tracklets[number].alone)
        objects = sorted(longest[:MAX_OBJECTS])
    ids[objects] = np.arange(len(objects)) + 1
    for number in tracklets:
        goal, passed = number, set()
        while goal and not ids[goal] and goal not in passed:
            passed.add(goal)
            goal = tracklets[goal].joins
        ids[number] = ids[goal]
    return ids.astype(np.uint8)
