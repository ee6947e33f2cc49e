"""Describe the appearance of blobs, and learn without labels which differences tell them apart."""

from typing import NamedTuple, Self

import numpy as np

from lrtl.objects.counting.bodies import SAMPLES, Blobs, Bodies

# The features are 3 of size, the mean colours of `PARTS` along the body, and these ranks of grey.
PARTS = 4
GREY_RANKS = [SAMPLES // 16, SAMPLES // 4, SAMPLES // 2, 3 * SAMPLES // 4]
COLOURS = slice(3, 3 + 3 * PARTS)
FEATURES = COLOURS.stop + len(GREY_RANKS)
COLOUR_UNIT = 20  # grey levels that count as much as a factor of e in size
PIXEL_VARIANCE = 0.3  # added to an ellipse, so that a line of pixels has a width
# One individual's colour differs by less than these grey levels, and its area by less than this
# factor. Raising them gives more ids back, and more of them to newcomers.
MAX_TINT, MAX_GROWTH = 40, 2.5
MAX_LIKELY_TINT = 80

# Ticks over which an individual's appearance is averaged. Raising it follows changes of light more
# slowly, and reaches across more contacts.
MAX_SEEN = 400
# Ticks that make an independent view. Raising it trusts a short tracklet's appearance less.
VIEW_TICKS = 12
# The views that a single frame gives, and the most that a long tracklet adds.
# Raising them lets smaller differences tell individuals apart.
MIN_VIEWS, MAX_VIEWS = 0.3, 6
# Added to each feature's variance, as a share and outright. Raising them mutes steady features.
SHRINKAGE, MIN_VARIANCE = 0.03, 1e-3
# Of Student's t distribution. Raising it lets one odd feature decide.
DEGREES_OF_FREEDOM = 6


class Ellipses(NamedTuple):
    """The second moments of B blobs."""

    variances: np.ndarray  # (B, 2) along and across
    axes: np.ndarray  # (B,) of length 1

    @classmethod
    def of(cls, points: np.ndarray) -> Self:
        """Measure sets of points (B, n)."""
        offsets = points - points.mean(1, keepdims=True)
        total = np.square(np.abs(offsets)).mean(1)
        moment = np.square(offsets).mean(1)
        variances = (total[:, None] + np.abs(moment)[:, None] * [1, -1]) / 2
        return cls(variances + PIXEL_VARIANCE, np.exp(0.5j * np.angle(moment)))


def describe(blobs: Blobs, ellipses: Ellipses, bodies: Bodies) -> np.ndarray:
    """List the size, the colours from head to tail, and the brightness of blobs (B, FEATURES)."""
    if bodies.is_upright:
        along = blobs.points.imag
    else:
        offsets = blobs.points - blobs.points.mean(1, keepdims=True)
        along = (offsets / ellipses.axes[:, None]).real
        along = along * np.sign((along**3).sum(1))[:, None]  # the thick end comes first
    colours = np.take_along_axis(blobs.colours, along.argsort(1)[..., None], 1) / COLOUR_UNIT
    parts = colours.reshape(-1, PARTS, SAMPLES // PARTS, 3).mean(2)
    greys = np.sort(colours.mean(2))[:, GREY_RANKS]
    sizes = np.column_stack([blobs.areas, ellipses.variances])
    sizes = sizes / bodies.expected(blobs.points)[:, None]
    return np.hstack([np.log(sizes), parts.reshape(-1, 3 * PARTS), greys])


def colour_of(features: np.ndarray) -> np.ndarray:
    """Read the mean colour (..., 3) in grey levels from a result of `describe`."""
    parts = features[..., COLOURS].reshape(*features.shape[:-1], PARTS, 3)
    return COLOUR_UNIT * parts.mean(-2)


def are_alike(features: np.ndarray, known: np.ndarray, is_likely: bool = False) -> np.ndarray:
    """Tell whether results (..., FEATURES) of `describe` may show a known individual.

    If that `is_likely` anyway, it may be half hidden, and lie in other light.
    """
    change = features - known
    growth = change[..., 0] if is_likely else np.abs(change[..., 0])
    tint = np.abs(colour_of(change)).max(-1)
    return (tint < (MAX_LIKELY_TINT if is_likely else MAX_TINT)) & (growth < np.log(MAX_GROWTH))


class Metric(NamedTuple):
    """Probabilistic linear discriminant analysis (Ioffe 2006), with tracklets as labels."""

    axes: np.ndarray  # (FEATURES, D), along which one individual varies by 1
    between: np.ndarray  # (D,) the variance of different individuals along them

    @classmethod
    def fit(cls, within: np.ndarray, means: np.ndarray, ticks: np.ndarray) -> Self:
        """Take the covariance within tracklets, their means (n, FEATURES) and their ticks (n,)."""
        from scipy.linalg import eigh  # a slow import, which a moving camera does not need

        within = within + np.diag(SHRINKAGE * np.diag(within) + MIN_VARIANCE)
        views = _views_in(ticks)
        weights = views - MIN_VIEWS + 1e-9
        offsets = means - np.average(means, 0, weights)
        variances, axes = eigh((weights * offsets.T) @ offsets / weights.sum(), within)
        by_chance = 0.5 * np.average(1 / views, 0, weights)
        return cls(axes, (variances - by_chance).clip(0))

    def cost(self, difference: np.ndarray, *ticks: float) -> float:
        """Give the log odds against one individual, from the difference of two means of ticks."""
        same = (1 / _views_in(np.array(ticks))).sum()
        other = same + 2 * self.between
        squares = np.square(difference @ self.axes)
        tails = np.log1p(squares / (DEGREES_OF_FREEDOM * same))
        tails -= np.log1p(squares / (DEGREES_OF_FREEDOM * other))
        return float(((DEGREES_OF_FREEDOM + 1) / 2 * tails - 0.5 * np.log(other / same)).sum())


def _views_in(ticks: np.ndarray) -> np.ndarray:
    """Estimate how many independent views of an individual some ticks give."""
    return MIN_VIEWS + MAX_VIEWS * ticks / (ticks + VIEW_TICKS * MAX_VIEWS)
