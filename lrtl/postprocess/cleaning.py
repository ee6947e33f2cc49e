"""Fill the pinholes of each object, and remove the specks beside it."""

from dataclasses import replace

import cv2
import numpy as np

from lrtl.postprocess.step import Step
from lrtl.postprocess.window import Mask, Runner, Window

MAX_FLAW = 0.003  # area of a pinhole or a speck, as a fraction of its object's
REACH = 0.1  # distance of a speck from its object, in square roots of the object's area


class CleanMasks(Step):
    """The step that applies `clean`."""

    needs_flow = False

    def __call__(self, window: Window, runner: Runner) -> Window:
        """Replace the window's masks."""

        def cleaned(mask: Mask) -> Mask:
            return mask._replace(soft=clean(mask.soft))

        return replace(window, masks=map(runner.timed("outlines", cleaned), window.masks))


def clean(soft: np.ndarray) -> np.ndarray:
    """Remove the flaws of a soft mask (H, W) float32. A small object on its own stays."""
    mask = (soft > 0.5).view(np.uint8)
    outlines, tree = cv2.findContours(mask, cv2.RETR_CCOMP, cv2.CHAIN_APPROX_NONE)
    if len(outlines) < 2:
        return soft
    is_hole = (parents := tree[0, :, 3]) >= 0
    # Pick's theorem counts the pixels. All outlines run through pixels of the foreground.
    rims = np.where(is_hole, -0.5, 0.5) * [*map(len, outlines)]
    areas = rims + [*map(cv2.contourArea, outlines)] + 1

    def is_speck(index: int) -> bool:
        point = outlines[index][0, 0].tolist()
        return any(
            -cv2.pointPolygonTest(outlines[other], point, True) < REACH * areas[other] ** 0.5
            for other in np.flatnonzero(~is_hole & (areas[index] < MAX_FLAW * areas)).tolist()
        )

    specks = filter(is_speck, np.flatnonzero(~is_hole))
    pinholes, soft = np.flatnonzero(is_hole & (areas < MAX_FLAW * areas[parents])), soft.copy()
    for value, flaws in enumerate((specks, pinholes)):
        for index in flaws:
            cv2.fillPoly(soft, [outlines[int(index)]], value)
    return soft
