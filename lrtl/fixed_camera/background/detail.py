"""Give a stretch with small animals the resolution that they need."""

from collections.abc import Callable, Iterable, Sequence

import cv2
import numpy as np

from lrtl.activity.camera import align
from lrtl.masks.pixels import difference, disc, edge_strength, reduce
from lrtl.media.spans import spread_over
from lrtl.postprocess.window import WORKING_AREA, Pair, Stretch

MAX_AREA = 6 * WORKING_AREA  # pixels of a background model
OBJECT_PIXELS = 80  # that a usual object should have in it
MIN_CHANGE, NOISE_FACTOR = 15, 8  # grey levels, and multiples of the median change
MIN_PIXELS = 3  # of a change at `WORKING_AREA`
FRAMES = 9  # in which the objects are measured


def in_detail(
    stretch: Stretch,
    area: int,
    numbers: np.ndarray,
    read: Callable[[list[int]], Iterable[np.ndarray]],
) -> Stretch:
    """Enlarge the model of a stretch if its objects are small.

    Args:
        stretch: with samples at `WORKING_AREA`.
        area: pixels of its frames.
        numbers: the rising indices of those that may be samples.
        read: yields frames (H, W, 3) uint8, given rising indices.
    """
    if area <= WORKING_AREA:
        return stretch
    pairs = stretch.samples()
    size = _usual_size([pairs[n][0] for n in spread_over(len(pairs), FRAMES)])
    if size >= OBJECT_PIXELS:
        return stretch
    area = min(round(WORKING_AREA * OBJECT_PIXELS / size), MAX_AREA, area)
    starts = spread_over(len(numbers) - 1, len(pairs))

    def samples() -> list[Pair]:
        wanted = sorted({int(numbers[n + step]) for n in starts for step in (0, 1)})
        frames = {t: reduce(one, area) for t, one in zip(wanted, read(wanted), strict=False)}
        return [[frames[numbers[n]], frames[numbers[n + 1]]] for n in starts]

    return stretch._replace(samples=samples, area=area)


def _usual_size(frames: Sequence[np.ndarray]) -> float:
    """Measure the area of the blob that holds the median changed pixel, if most frames have any.

    Changes near an edge of the scene do not count, so neither leaves nor shaking do.
    """
    samples = align(frames).samples
    scene = np.sort(samples, 0)[len(samples) // 2]
    edges, found = 3 * cv2.dilate(edge_strength(scene), disc(2)).astype(np.int16), []
    for change in (difference(one, scene) for one in samples):
        changed = change > edges + max(MIN_CHANGE, NOISE_FACTOR * np.median(change[::4, ::4]))
        areas = cv2.connectedComponentsWithStats(changed.view(np.uint8))[2][1:, cv2.CC_STAT_AREA]
        found.append(areas[areas >= MIN_PIXELS])
    if not np.median([*map(len, found)]) or np.mean(edges < MIN_CHANGE) < 0.5:
        return np.inf
    areas = np.concatenate(found)
    return float(np.quantile(areas, 0.5, weights=areas, method="inverted_cdf"))
