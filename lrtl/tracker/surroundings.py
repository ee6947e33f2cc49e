"""Check a chain against the pixels that were around its point when the point was last visible.

A chain of flow can be consistent and wrong: it stays on the background that a small ball leaves,
and it sticks to the edge of a wall. The pixels at its place then change at once, in a way that
neither light nor focus explains.
"""

import math

import cv2
import numpy as np

from lrtl.tracker.looks import DARK, colour_at, colour_axis, cut_square

RADIUS = 6  # px of the compared squares, at least
SLACK = 1.5  # px of the first pass by which a chain may be off
BLUR = 2.5  # px by which the focus may change
BLUR_CHANGE = 0.1  # counts as the change of a texture that needs this explanation
MARGIN = 4  # px around a square that its blur takes in
NOISE = 5.0  # grey levels; squares with less contrast are alike
ADAPTATION = 0.1  # weight of a frame in the colour
# The certainty that a chain loses for its colour:
HUE_WEIGHT = 12.0  # per deviation among the logarithms of the three colours' gains
BRIGHTNESS_WEIGHT = 4.0  # per squared mean of those logarithms
THIRDS = np.full((3, 1), 1 / 3)  # averages colours, faster than `mean`


class Surroundings:
    """The colour and the texture at a point.

    Args:
        frame: (H, W, 3) uint8, the point's own frame.
        point: (2,) x and y.
        scale: pixels of that frame per pixel of the first pass.
        radius: px around the point that the texture must cover.
    """

    def __init__(self, frame: np.ndarray, point: np.ndarray, scale: float, radius: float) -> None:
        self.slack, self.radius = round(SLACK * scale), max(round(radius), RADIUS)
        self.axis = colour_axis(cut_square(frame, point, self.radius))
        self.colour, self.texture = colour_at(frame, point), self._square(frame, point)

    def relight(self, gain: np.ndarray) -> None:
        """Expect light that has changed by a factor (3,) per colour."""
        self.colour = self.colour * gain

    def doubt(self, frame: np.ndarray, place: np.ndarray, usual: float, rigidity: float) -> float:
        """Return the certainty that a chain loses, because its place (2,) looks different.

        For a point of `rigidity` 1, a change of the texture by `usual`, as 1 - correlation, costs a
        certainty of one. Fur and limbs change much in plain view, so 0 costs only the logarithm.
        """
        colours = cv2.blur(cut_square(frame, place, self.slack), (3, 3))[1:-1, 1:-1].reshape(-1, 3)
        gains = np.log((colours + DARK) / (np.minimum(self.colour, 255) + DARK))
        brightness = gains @ THIRDS
        hue = np.sqrt(np.square(gains - brightness) @ THIRDS)
        of_colour = HUE_WEIGHT * hue + BRIGHTNESS_WEIGHT * brightness**2
        window, texture = self._square(frame, place, self.slack), self.texture
        if (change := _difference(window, texture)) > max(BLUR_CHANGE, usual / 2):
            soft = [cv2.GaussianBlur(one, (0, 0), BLUR) for one in (window, texture)]
            blurred = min(_difference(soft[0], texture), _difference(window, soft[1]))
            change = min(change, BLUR_CHANGE + blurred)
        ratio = max(change, 0) / usual
        return float(of_colour.min()) + rigidity * ratio + (1 - rigidity) * math.log1p(ratio)

    def update(self, frame: np.ndarray, place: np.ndarray, weight: float) -> None:
        """Adapt to a place at which the point is visible, with a weight from 0 to 1."""
        self.colour += weight * ADAPTATION * (colour_at(frame, place) - self.colour)
        self.texture += weight * (self._square(frame, place) - self.texture)

    def _square(self, frame: np.ndarray, place: np.ndarray, slack: int = 0) -> np.ndarray:
        return cv2.transform(cut_square(frame, place, self.radius + MARGIN + slack), self.axis)


def _difference(window: np.ndarray, square: np.ndarray) -> float:
    """Return 1 - correlation of a square with its best place in a window, without their margins."""
    window, square = (one[MARGIN:-MARGIN, MARGIN:-MARGIN] for one in (window, square))
    _, correlation, _, (x, y) = cv2.minMaxLoc(
        cv2.matchTemplate(window, square, cv2.TM_CCOEFF_NORMED)
    )
    found = window[y : y + len(square), x : x + len(square)]
    one, other = (cv2.meanStdDev(pixels)[1].item() for pixels in (found, square))
    return 1 - (correlation * one * other + NOISE**2) / math.hypot(one, NOISE) / math.hypot(
        other, NOISE
    )
