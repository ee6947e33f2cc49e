"""The position of an object: the centre of its body, without a tail, legs or a cable."""

import cv2
import numpy as np

# A part that is thinner than this share of the thickest is not the body.
# Raising it leaves out thicker tails, and then heads.
MIN_THICKNESS = 1 / 3


def body_centre(mask: np.ndarray) -> tuple[float, float]:
    """Give the mean x and y of a mask (h, w) uint8 after an opening has removed its thin parts.

    Pixel centres are at integers. The mask must not be empty.

    >>> mouse = np.zeros((15, 60), np.uint8)
    >>> mouse[:, :21] = mouse[7] = 1
    >>> [round(value) for value in body_centre(mouse)]
    [10, 7]
    """
    padded = cv2.copyMakeBorder(mask, 1, 1, 1, 1, cv2.BORDER_CONSTANT, value=0)
    depths = cv2.distanceTransform(padded, cv2.DIST_L2, cv2.DIST_MASK_3)[1:-1, 1:-1]
    radius = MIN_THICKNESS * float(depths.max())
    if radius >= 1:
        outside_core = (depths <= radius).view(np.uint8)
        from_core = cv2.distanceTransform(outside_core, cv2.DIST_L2, cv2.DIST_MASK_3)
        mask = (from_core <= radius).view(np.uint8)
    moments = cv2.moments(mask, binaryImage=True)
    return moments["m10"] / moments["m00"], moments["m01"] / moments["m00"]
