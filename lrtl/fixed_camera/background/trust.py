"""How far the frames support a background model, at each place and time."""

from collections.abc import Sequence

import cv2
import numpy as np

from lrtl.fixed_camera.background.estimation import MARGIN, MIN_TOLERANCE, Background, pixels_of
from lrtl.masks.pixels import boxes_around, difference, disc, edge_strength, label, mean_by

SURROUNDINGS = 1 / 12  # errors count within this fraction of the longer side around a blob
ERROR_WEIGHT = 2.0  # a blob needs this many pixels for each pixel of error nearby
MIN_MOVING = 0.05  # fraction of a blob under a motion mask, from which it needs no trust
MIN_CHANGED = 0.05  # fraction of a blob that differs from the background, unless it never moved
PATCH, MIN_UNCHANGED = 0.05, 0.85  # a patch's relative side; it rests if 85 % is unchanged
MIN_MARKED = 0.35  # a resting place is an object if motion marks it in this fraction of samples
MAX_NOISE = 12  # grey levels; a larger tolerance comes from edges or from motion
MIN_OVERLOOKED = 0.001  # area of a change that the proposer should see, as a fraction of the frame


def drop_untrusted(objects: np.ndarray, moving: np.ndarray, changed: np.ndarray) -> np.ndarray:
    """Remove the blobs (h, w) without motion that are no larger than the model's errors nearby.

    An error is a change outside all masks, as from glitter, snow or a misaligned frame.
    """
    around, reach = (pixels_of(part, objects.shape) for part in (MARGIN, SURROUNDINGS))
    errors = changed & ~cv2.dilate((objects | moving).view(np.uint8), disc(around)).view(bool)
    if not (errors.any() and objects.any()):
        return objects
    near = cv2.boxFilter(errors.view(np.uint8), cv2.CV_32F, (2 * reach + 1,) * 2, normalize=False)
    count, blobs = label(objects)
    kept = np.bincount(blobs[objects]) > ERROR_WEIGHT * mean_by(blobs, count, near)
    kept |= mean_by(blobs, count, moving) > MIN_MOVING
    return objects if kept[1:].all() else kept[blobs]


def find_bare(frame: np.ndarray, background: Background) -> np.ndarray:
    """Find where (h, w) a frame equals the scene up to noise, as camouflage hardly does."""
    distance = cv2.blur(difference(frame, background.image), (3, 3))
    same = cv2.add(distance, distance) < np.minimum(background.tolerance, MAX_NOISE)
    same &= ~background.unknown
    return cv2.morphologyEx(same.view(np.uint8), cv2.MORPH_OPEN, disc(1)).view(bool)


def find_resting(
    samples: Sequence[np.ndarray], masks: Sequence[np.ndarray], background: Background
) -> np.ndarray:
    """Find where (h, w) a background image shows an object, because motion often marks it."""
    still = np.stack([at_rest(one, background, background.unknown) for one in samples])
    return (still & np.stack(masks)).sum(0) > MIN_MARKED * (still.sum(0) + 2)


def at_rest(frame: np.ndarray, background: Background, places: np.ndarray) -> np.ndarray:
    """Keep those places (h, w) bool around which a frame looks like the background image."""
    still, side = np.zeros_like(places), pixels_of(PATCH, places.shape) | 1
    for box in boxes_around(places, places, side):
        image = background.image[box]  # motion raises the tolerance of such a place
        limit = np.minimum(background.tolerance[box], 2 * MIN_TOLERANCE + edge_strength(image))
        unchanged = (difference(frame[box], image) <= limit).astype(np.float32)
        still[box] = cv2.blur(unchanged, (side, side)) > MIN_UNCHANGED
    return still & places


def keep_changed(mask: np.ndarray, changed: np.ndarray) -> np.ndarray:
    """Remove the blobs of a mask (h, w) in which hardly any pixel has changed."""
    count, blobs = label(mask)
    return mask & (mean_by(blobs, count, changed) > MIN_CHANGED)[blobs]


def find_vacated(
    samples: Sequence[np.ndarray], masks: Sequence[np.ndarray], background: Background
) -> np.ndarray:
    """Find where (h, w) an object in a background image has left, so that no mask covers it."""
    changed = [difference(one, background.image) > 2 * MIN_TOLERANCE for one in samples]
    return (np.stack(changed) & ~np.stack(masks)).any(0) & background.unknown


def unmoved_fraction(
    frame: np.ndarray, background: Background, vacated: np.ndarray, objects: np.ndarray
) -> float:
    """Measure the fraction of a mask (h, w) in blobs that are unchanged, and never leave."""
    if not (objects & background.unknown).any():
        return 0.0
    changed = difference(frame, background.image) > background.tolerance
    return float(1 - keep_changed(objects, changed | vacated)[objects].mean())


def is_overlooked(changed: np.ndarray, earlier: np.ndarray, found: np.ndarray) -> bool:
    """Tell whether a solid blob of changed pixels (h, w) is mostly new, and mostly not found."""
    if np.count_nonzero(changed & ~earlier & ~found) < MIN_OVERLOOKED * changed.size / 2:
        return False
    count, blobs = label(cv2.morphologyEx(changed.view(np.uint8), cv2.MORPH_OPEN, disc(2)))
    is_large = np.bincount(blobs[blobs > 0], minlength=count) > MIN_OVERLOOKED * changed.size
    return bool((is_large & (mean_by(blobs, count, earlier | found) < 0.5)).any())
