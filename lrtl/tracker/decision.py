"""The one rule that decides between the sources of a point's place.

A source is a chain of flow or a match of the point's look. It names a place, and its certainty: the
logarithm of the odds that the point is visible there. A point is visible if its certainty is above
zero. Both passes of `lrtl track` use this rule, with distances in pixels of the first pass.
"""

import math
from collections.abc import Callable

import numpy as np
from scipy.spatial import KDTree

SAME_PLACE = 4.0  # px within which two sources agree
PRECISION = 2.0  # px of a good prediction
DISTANCE_WEIGHT = 0.8  # certainty that a match loses per logarithm of the area that it was found in
MIN_LEAD = 6.0  # factor by which the odds of a visible place exceed those of a conflicting one
OUTSIDE_WEIGHT = 3.0  # certainty that a point is out of view, per logarithm of its distance
NO_EVIDENCE = -30.0  # the certainty of a source that has nothing to offer


def decide(places: np.ndarray, certainties: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Choose a place for each point. Sources that agree support each other, and the others oppose.

    Args:
        places: (..., S, 2) of S sources.
        certainties: (..., S) of those.

    Returns:
        Which sources (..., S) agree with the best supported one, and their joint certainty (...).
    """
    agree = np.square(places[..., None, :] - places[..., None, :, :]).sum(-1) < SAME_PLACE**2
    evidence = np.logaddexp(0, np.maximum(certainties, NO_EVIDENCE))
    best = (agree * evidence[..., None, :]).sum(-1).argmax(-1)
    chosen = np.take_along_axis(agree, best[..., None, None], -2)[..., 0, :]
    support, opposition = np.expm1((chosen * evidence).sum(-1)), ~chosen * np.expm1(evidence)
    return chosen, np.log(support) - np.log1p(MIN_LEAD * opposition.sum(-1))


def surprise(distance: np.ndarray | float, spread: float = PRECISION) -> np.ndarray:
    """Return the certainty that a match loses at a distance from a prediction of some spread."""
    return DISTANCE_WEIGHT * np.log((spread**2 + distance**2) / PRECISION**2)


def absence(
    places: np.ndarray, spreads: np.ndarray | float, size: tuple[int, ...], margin: float = 0
) -> np.ndarray:
    """Return the certainty, from zero up, that places (..., 2) lie outside a frame of (H, W).

    A source inside the frame loses that much, unless it is a match without a lookalike in the whole
    frame. A `margin` along the frame's edge counts as outside.
    """
    beyond = np.maximum(-places, places - size[1::-1] + 1).max(-1) + margin
    return OUTSIDE_WEIGHT * np.log(np.maximum(beyond / spreads, 1) ** 2)


def reach(match: float, opponent: float) -> float:
    """Return the distance up to which a match of some certainty beats another source."""
    spare = match - np.logaddexp(0, opponent)
    return PRECISION * float(np.expm1(max(spare, 0) / DISTANCE_WEIGHT)) ** 0.5


class Claims:
    """The places that N points take, which a less certain match of another point must leave alone.

    Args:
        places: (N, 2) the places that they take.
        certainties: (N,) of those.
        earlier: returns earlier places (2, 2) of two points. Points that were together may stay
            together, because users label one marker in several frames.
    """

    def __init__(
        self,
        places: np.ndarray,
        certainties: np.ndarray,
        earlier: Callable[[list[int]], np.ndarray],
    ) -> None:
        self.tree, self.certainties, self.earlier = KDTree(places), certainties, earlier

    def is_taken(self, point: int, place: np.ndarray, certainty: float) -> bool:
        """Tell whether another point has as good a claim to the place (2,) of a point's match."""
        return any(
            math.dist(*self.earlier([point, other])) > SAME_PLACE
            for other in self.tree.query_ball_point(place, PRECISION)
            if other != point and self.certainties[other] >= certainty
        )
