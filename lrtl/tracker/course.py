"""Predict the place of a point that is not visible, from the camera's motion and its own.

Flow has nothing to follow outside the frame, so a chain may leap from there to a lookalike. The
camera's motion is still known, and tells whether the point can be in view.
"""

from typing import NamedTuple, Self

import numpy as np

from lrtl.tracker.decision import PRECISION

CAMERA_ERROR = 0.1  # of a prediction, as a fraction of the distance that the camera moves a point


class Courses(NamedTuple):
    """The predictions for n points, in px of the links."""

    places: np.ndarray  # (n, 2)
    spreads: np.ndarray  # (n,) how far those may be off
    speeds: np.ndarray  # (n,) of the points against the camera, per frame

    @classmethod
    def start(cls, places: np.ndarray, speeds: np.ndarray) -> Self:
        """Begin at places (n, 2) at which points are visible."""
        return cls(places, np.full(len(places), PRECISION), speeds)

    def moved(self, camera: np.ndarray) -> Self:
        """Go on by one frame, in which the camera moves by an affine map (2, 3)."""
        places = self.places @ camera[:, :2].T + camera[:, 2]
        error = CAMERA_ERROR * np.linalg.norm(places - self.places, axis=1) + self.speeds
        return self._replace(places=places, spreads=self.spreads + error)

    def where(self, chosen: np.ndarray, other: Self) -> Self:
        """Take the predictions of some points (n,) bool from other courses."""
        return self._make(np.where(chosen, b.T, a.T).T for a, b in zip(self, other, strict=True))
