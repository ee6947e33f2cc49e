"""Estimate flow again in an enlarged crop, where forward and backward flow disagree most.

RAFT matches at an eighth of its input's size, and so loses the legs of a running animal.
"""

from collections.abc import Callable, Sequence

import cv2
import numpy as np

from lrtl.files.images import resize_frame
from lrtl.tracker.fields import is_inside

CROP = (152, 204)  # px of the tracker's frames
ZOOMED, ZOOM_UPDATES = (192, 256), 8  # RAFT's size and updates for such a crop
MIN_VARIANCE = 2.0  # a step with a higher variance counts as inconsistent
MIN_INCONSISTENT = 0.04  # fraction of a crop's pixels, weighted towards its centre
RIM = 7  # px of a crop, in which its flow is not used

Box = tuple[slice, slice]


def worst_box(variances: np.ndarray) -> Box | None:
    """Choose a crop by the variances (2, H, W) of the flow there and back, if any needs it."""
    density = np.asarray((variances > MIN_VARIANCE).mean(0), np.float32)
    for _ in range(2):
        density = cv2.blur(density, (CROP[1] // 2, CROP[0] // 2), borderType=cv2.BORDER_CONSTANT)
    room = np.subtract(density.shape, CROP)
    if density.max() < MIN_INCONSISTENT or room.min() < 0:
        return None
    centre = np.unravel_index(density.argmax(), density.shape)
    top, left = np.clip(np.subtract(centre, np.floor_divide(CROP, 2)), 0, room)
    return slice(top, top + CROP[0]), slice(left, left + CROP[1])


def zoom_in(
    flows: Sequence[np.ndarray],
    pictures: Sequence[np.ndarray],
    box: Box,
    estimate: Callable[[list[np.ndarray]], list[np.ndarray]],
) -> None:
    """Replace the flows (H, W, 2) between two pictures, in place, where they stay within a box.

    `estimate` maps two pictures of the size `ZOOMED` to the flows there and back at `CROP`.
    """
    crops = [np.ascontiguousarray(resize_frame(one[box], ZOOMED)) for one in pictures]
    (y, x), inner = np.indices(CROP) - RIM, (CROP[0] - 2 * RIM, CROP[1] - 2 * RIM)
    for flow, finer in zip((one[box] for one in flows), estimate(crops), strict=True):
        stays = is_inside(x, y, inner) & is_inside(x + flow[..., 0], y + flow[..., 1], inner)
        flow[stays] = finer[stays]
