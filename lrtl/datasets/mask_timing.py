"""Find masks that are named after the frame beside their own, as when they count from 1.

Their names need not show it, since any mask may be missing. Their boundaries do.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import islice
from math import ceil, log, sqrt

import cv2
import numpy as np

from lrtl.datasets.annotations import Annotations
from lrtl.datasets.folder_rules import LayoutError
from lrtl.datasets.layout import VOID
from lrtl.datasets.listing import numbers_in
from lrtl.media.decoding import Frame

MAX_COMPARED = 16  # masks of a sequence
BLUR = 1.0  # px, of frames and masks before their gradients are taken
MARGINS = (-4.5, -2.5, 0, 2.5)  # px by which a mask is widened
PAD = 12  # px around a mask that these and the blur reach
MAX_GAIN = 0.7  # logarithm of the ratio of two fits, beyond which one mask proves no more
MIN_GAIN = 0.2  # on average
MIN_EVIDENCE = 0.5  # the sum of such gains, divided by the root of their number


def check_timing(
    truth: Annotations, names: Sequence[str], read: Callable[[Iterable[int]], Iterator[Frame]]
) -> None:
    """Refuse masks that count from 1 where the frames count from 0, or the other way round.

    Args:
        truth: the masks, each of which has the name of a frame.
        names: those of all frames.
        read: yields in order the intact frames of some indices.

    Raises:
        LayoutError: the masks clearly fit the neighbours of their frames better.
    """
    shift = {(0,): -1, (1,): 1}.get(numbers_in(names[0])[-1:])
    if not (shift and truth.paths):
        return
    end = names[0 if shift < 0 else -1]  # which such masks leave out
    if end in {path.stem for path in truth.paths}:
        return
    indices = {name: index for index, name in enumerate(names)}
    sample = islice(truth.read(), 0, None, ceil(len(truth.paths) / MAX_COMPARED))
    masks = {indices[stem]: ids for stem, ids in sample}
    fits: dict[tuple[int, int], float] = defaultdict(float)  # by a mask's frame and an offset
    for frame in read(own + offset for own in masks for offset in (-1, 0, 1)):
        for own in masks.keys() & range(frame.number - 1, frame.number + 2):
            fits[own, frame.number - own] = boundary_fit(masks[own], frame.picture)
    # A rough mask may fit both neighbours better than its own frame.
    pairs = [(fits[own, shift], max(fits[own, 0], fits[own, -shift])) for own in masks]
    gains = np.clip([log(a / b) for a, b in pairs if a and b], -MAX_GAIN, MAX_GAIN)
    if gains.sum() > max(MIN_GAIN * len(gains), MIN_EVIDENCE * sqrt(len(gains))):
        first = truth.paths[0]
        meant = first.with_stem(names[indices[first.stem] + shift])
        side, start = ("before", 1) if shift < 0 else ("after", 0)
        raise LayoutError(
            f"The masks in {first.parent} fit the frames {side} their own, so they seem to count "
            f"from {start}, and the frames count from {names[0]}. Rename every mask by one, such "
            f"as {first.name} to {meant.name}. If the names are right, add a mask of {end}."
        )


def boundary_fit(ids: np.ndarray, picture: np.ndarray) -> float:
    """Measure the contrast of a picture (H, W, 3) across the boundary of a mask (H, W).

    The mask may be drawn too wide or too narrow, which would otherwise favour a moved object.
    """
    objects = np.uint8((ids > 0) & (ids != VOID))
    if not objects.any():
        return 0.0
    x, y, width, height = cv2.boundingRect(objects)
    box = np.s_[max(y - PAD, 0) : y + height + PAD, max(x - PAD, 0) : x + width + PAD]
    inside, outside = (
        cv2.distanceTransform(one, cv2.DIST_L2, 5) for one in (objects[box], 1 - objects[box])
    )
    picture_x, picture_y = _gradients(np.float32(picture[box]))
    fits = []
    for margin in MARGINS:
        mask_x, mask_y = _gradients(np.float32(outside - inside < margin))
        near = (mask_x != 0) | (mask_y != 0)
        across = mask_x[near, None] * picture_x[near] + mask_y[near, None] * picture_y[near]
        fits.append(np.linalg.norm(across, axis=-1).sum())
    return float(max(fits))


def _gradients(image: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    smooth = cv2.GaussianBlur(image, (0, 0), BLUR)
    return cv2.Sobel(smooth, -1, 1, 0), cv2.Sobel(smooth, -1, 0, 1)
