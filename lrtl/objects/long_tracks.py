"""Chain the short point tracks of successive frames into long tracks on the foreground."""

import math
from collections import deque
from collections.abc import Iterable
from typing import Any, NamedTuple

import cv2
import numpy as np

from lrtl.masks.regions import bounding_box
from lrtl.motion.points import Points, values_at
from lrtl.objects.labels import Labels

GRID_AREA = 160 * 288  # cells to which a frame is reduced, roughly
TRACKS = 250  # on the foreground of a frame, if that is one region
MIN_SPACING = 2  # cells between new tracks, unless their region is tiny
MAX_COLOUR_CHANGE = 16  # from the running mean of a track, in the units of `Tracks.colours`
COLOUR_SMOOTHING = 0.2  # weight of the latest frame in that mean
LAB_WEIGHTS = np.array([0.5, 1, 1], np.float32)  # shading changes lightness more than hue
REACH = 1.25  # distance to the point that moves a track, in spacings of the points
MAX_DISAGREEMENT = 2.0  # cells a frame between the points within that reach
AROUND = np.mgrid[-1:2, -1:2].reshape(2, 9, 1)


class Tracks(NamedTuple):
    """The N tracks that a frame shows."""

    names: np.ndarray  # (N,) rising numbers, which stay with a track
    positions: np.ndarray  # (2, N) float32, (x, y) in cells
    steps: np.ndarray  # (2, N) float32, from the previous frame; NaN if that did not show it
    colours: np.ndarray  # (3, N) float32, weighted CIELAB of 8 bits

    def only(self, chosen: np.ndarray) -> Tracks:
        """Select tracks by their indices or by a mask (N,)."""
        return Tracks(*(values[..., chosen] for values in self))

    def joined(self, other: Tracks) -> Tracks:
        """Append other tracks."""
        return Tracks(*(np.concatenate(pair, -1) for pair in zip(self, other, strict=True)))


NO_TRACKS = Tracks(np.zeros(0, int), *(np.zeros((rows, 0), np.float32) for rows in (2, 2, 3)))


class Tracker:
    """Keep the regions of a clip covered with tracks. A track survives `gap` - 1 missed frames."""

    def __init__(self, gap: int) -> None:
        self.gap, self.started = gap, 0
        self.tracks, self.missed = NO_TRACKS, np.zeros(0, int)  # as they were last seen
        self.earlier: deque[np.ndarray] = deque(maxlen=gap)  # regions at the cells, latest first

    def follow(
        self, regions: np.ndarray, points: Points, frame: np.ndarray | None, overlap: float = 0.0
    ) -> Tracks:
        """Continue the tracks into the regions (H, W) of a frame, and start new ones in the gaps.

        Args:
            regions: labels from 1, and 0 on the background.
            points: of the frame. Without any, tracks stay in place.
            frame: (H, W, 3) uint8. A track ends if its colour changes.
            overlap: tracks enter a region only if it overlaps this much with where they were.
        """
        cells, old = on_grid(regions), self.tracks
        lab = np.zeros((1, 1, 3), np.uint8)
        if frame is not None:
            lab = cv2.cvtColor(cv2.blur(on_grid(frame), (3, 3)), cv2.COLOR_RGB2Lab)
        moved, found = old.positions.copy(), np.zeros(len(old.names), bool)
        change, empty = np.zeros_like(old.colours), np.bincount(cells[cells > 0], minlength=1) > 0
        side, earlier = cell_side(regions.shape), [*self.earlier]
        self.earlier.appendleft(cells)
        # Beside an occluder a lost track may land on it, so it returns only in an empty region.
        for some, sources in ((self.missed == 0, earlier[:1]), (self.missed > 0, earlier)):
            if some.any() and empty.any():
                ends, found[some] = _move(old.only(some), self.missed[some] + 1, points, regions)
                moved[:, some], at = ends, values_at(cells, ends)
                change[:, some] = (values_at(lab, ends) * LAB_WEIGHTS).T - old.colours[:, some]
                found[some] &= empty[at] & (
                    np.square(change[:, some]).sum(0) < MAX_COLOUR_CHANGE**2
                )
                if overlap and found[some].any():
                    found[some] &= _overlaps(cells, side, points, sources)[at] >= overlap
                empty[at[found[some]]] = False
        steps = np.where(self.missed == 0, moved - old.positions, np.nan)
        seen = Tracks(old.names, moved, steps, old.colours + COLOUR_SMOOTHING * change).only(found)
        seen, seeds = _thin_and_fill(seen, cells)
        names = self.started + np.arange(seeds.shape[1])
        colours = (values_at(lab, seeds) * LAB_WEIGHTS).T
        seen = seen.joined(Tracks(names, seeds, np.full_like(seeds, np.nan), colours))
        waiting = ~found & (self.missed + 1 < self.gap)
        missed = np.concatenate([self.missed[waiting] + 1, np.zeros_like(seen.names)])
        tracks = old.only(waiting).joined(seen)
        order = tracks.names.argsort()
        self.tracks, self.missed = tracks.only(order), missed[order]
        self.started += len(names)
        return seen

    def state(self) -> list[Any]:
        """Return what the next frame needs."""
        earlier = [Labels.pack(cells, cells > 0) for cells in self.earlier]
        return [self.started, self.tracks, self.missed, earlier]

    def restore(self, state: list[Any]) -> None:
        """Continue from a result of `state`."""
        self.started, self.tracks, self.missed = state[0], Tracks(*state[1]), state[2]
        self.earlier = deque((Labels(*packed).unpack() for packed in state[3]), self.gap)


def cell_side(size: tuple[int, ...]) -> int:
    """Return the pixels between two cells in a frame (H, W)."""
    return max(1, round(math.sqrt(size[0] * size[1] / GRID_AREA)))


def on_grid(image: np.ndarray) -> np.ndarray:
    """Sample an image (H, W, ...) at the cells; the first cell is the first pixel."""
    side = cell_side(image.shape)
    size = tuple(-(-length // side) for length in image.shape[1::-1])
    if image.ndim == 3:  # NumPy copies the channels one by one
        flags = cv2.INTER_NEAREST | cv2.WARP_INVERSE_MAP
        return cv2.warpAffine(image, side * np.eye(2, 3), size, flags=flags)
    return np.ascontiguousarray(image[::side, ::side])


def nearest_track(positions: np.ndarray, size: tuple[int, ...]) -> tuple[np.ndarray, np.ndarray]:
    """Find each cell's distance (h, w) to the nearest of some positions (2, N), and its index."""
    indices = np.full(size, -1, np.int32)
    x, y = np.rint(positions).astype(np.intp)
    indices[y.clip(0, size[0] - 1), x.clip(0, size[1] - 1)] = np.arange(len(x))
    distances, nearest = cv2.distanceTransformWithLabels(
        (indices < 0).view(np.uint8), cv2.DIST_L2, 3, labelType=cv2.DIST_LABEL_PIXEL
    )
    return distances, np.insert(indices[indices >= 0], 0, -1).take(np.asarray(nearest, int))


def _overlaps(
    cells: np.ndarray, side: int, points: Points, earlier: Iterable[np.ndarray]
) -> np.ndarray:
    """Measure how much of each region (h, w) comes from earlier ones, by its label.

    The overlap is a fraction of the smaller of the two. It is 1 for a region without points.
    """
    (pixels, visible), areas = points, np.bincount(cells[cells > 0])
    inside = np.flatnonzero(at := values_at(cells, pixels[0] / side))
    at, pixels, visible = at[inside], pixels[1:].take(inside, 2), visible[1:].take(inside, 1)
    sources = np.zeros(len(at))  # the area of the region in which each point last lay
    for before, positions, seen in zip(earlier, pixels, visible, strict=False):
        labels = values_at(before, positions / side) * (seen & (sources == 0))
        if labels.any():
            sources += np.bincount(before[before > 0])[labels]
    count, shared, total = (np.bincount(at, w, len(areas)) for w in (None, sources > 0, sources))
    smaller = np.minimum(areas, total / shared.clip(1))
    return np.where(count, shared / count.clip(1) * areas / smaller.clip(1), 1)


def _move(
    tracks: Tracks, ages: np.ndarray, points: Points, regions: np.ndarray
) -> tuple[np.ndarray, np.ndarray]:
    """Move tracks from `ages` (N,) frames ago like the nearest point that is in a region.

    Return their positions (2, N), and whether each was found (N,). An occluded track has no point
    nearby. One at a motion boundary must not pass to the other object, so it is not found either.
    """
    (pixels, visible), positions = points, tracks.positions
    if len(pixels) < 2:
        return positions, np.ones(len(ages), bool)
    side, spacing = cell_side(regions.shape), math.sqrt(regions.size / max(pixels.shape[2], 1))
    inside = np.flatnonzero(values_at(regions, pixels[0]))
    if not len(inside):
        return positions, np.zeros(len(ages), bool)
    needed, before = slice(max(ages.max(), 2) + 1), positions * side
    pixels, visible = pixels[needed].take(inside, 2), visible[needed].take(inside, 1)
    # A table of the point in each square of each frame is many times faster than a k-d tree.
    table = np.full((len(pixels), *(int(length / spacing) + 4 for length in regions.shape)), -1)
    rows, columns = np.nonzero(visible)
    x, y = (pixels[rows, :, columns].T / spacing + 1.5).astype(np.intp)
    table[rows, y, x] = columns
    rows = ages.clip(max=len(pixels) - 1)
    x, y = (before / spacing + 1.5).astype(np.intp)[:, None] + AROUND
    near = table[rows, y.clip(0, table.shape[1] - 1), x.clip(0, table.shape[2] - 1)]  # (9, N)
    starts = pixels[rows, :, near]  # (9, N, 2)
    steps, squares = pixels[0].T[near] - starts, np.square(starts - before.T).sum(2)
    is_near = (near >= 0) & (squares < (REACH * spacing) ** 2)
    step = steps[np.where(is_near, squares, np.inf).argmin(0), np.arange(len(ages))]
    disagrees = is_near & (np.square(steps - step).sum(2) > (MAX_DISAGREEMENT * side * ages) ** 2)
    if len(pixels) > 2:  # the points must also have come the same way as the track
        earlier = (pixels[1] - pixels[2]).T[near] / side - tracks.steps.T
        differs = np.square(earlier).sum(2) > MAX_DISAGREEMENT**2
        disagrees |= is_near & differs & visible[2, near] & (ages == 1)
    found = is_near.any(0) & ~disagrees.any(0) & (rows == ages)
    return ((before + step.T) / side).astype(np.float32), found


def _thin_and_fill(tracks: Tracks, cells: np.ndarray) -> tuple[Tracks, np.ndarray]:
    """End the younger of tracks that have converged, and list seeds (2, n) where none is near."""
    areas = np.bincount(cells[cells > 0], minlength=1)
    spacings = np.sqrt(np.sqrt(areas * areas.sum()) / TRACKS).round().astype(int)
    spacings = np.maximum(spacings, np.where(areas < (3 * MIN_SPACING) ** 2, 1, MIN_SPACING))
    own = spacings[values_at(cells, tracks.positions)]
    x, y = (2 * tracks.positions // own).astype(int)
    tracks = tracks.only(np.sort(np.unique((own << 40) + (y << 20) + x, return_index=True)[1]))
    box = bounding_box(cells > 0)
    corner, cells = np.array([[box[1].start], [box[0].start]]), cells[box]
    y, x = np.nonzero(cells)
    own, seeds = spacings[cells[y, x]], np.stack([x, y]) + corner
    free = (seeds % own == own // 2).all(0)
    if len(tracks.names):
        free &= nearest_track(tracks.positions - corner, cells.shape)[0][y, x] > 0.9 * own
    return tracks, seeds[:, free].astype(np.float32)
