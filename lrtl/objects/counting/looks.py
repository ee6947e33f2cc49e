"""Describe the appearance of blobs, and learn without labels which differences tell them apart."""

from typing import NamedTuple, Self

import numpy as np

from lrtl.objects.counting.bodies import Blobs, Bodies

PARTS = 4  # along a body, each with its mean colour
FEATURES = 3 + 3 * PARTS + 4
COLOUR_UNIT = 20  # grey levels that count as much as a factor of e in size
SAMPLE_FRAMES, MAX_SAMPLES = 12, 6  # frames that make an independent view, and the most that count


def ellipses(points: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Give the variances (B, 2) along and across sets of points (B, n), and their axes (B,)."""
    offsets = points - points.mean(1, keepdims=True)
    total, moment = np.square(np.abs(offsets)).mean(1), np.square(offsets).mean(1)
    variances = (total[:, None] + np.abs(moment)[:, None] * [1, -1]) / 2
    return variances + 0.3, np.exp(0.5j * np.angle(moment))


def describe(blobs: Blobs, bodies: Bodies) -> np.ndarray:
    """List the size, the colours from head to tail, and the brightness of blobs (B, FEATURES)."""
    (variances, axes), count = ellipses(blobs.points), blobs.points.shape[1]
    along = ((blobs.points - blobs.points.mean(1, keepdims=True)) / axes[:, None]).real
    along = blobs.points.imag if bodies.is_upright else along * np.sign((along**3).sum(1))[:, None]
    colours = np.take_along_axis(blobs.colours, along.argsort(1)[..., None], 1) / COLOUR_UNIT
    parts = colours.reshape(-1, PARTS, count // PARTS, 3).mean(2).reshape(-1, 3 * PARTS)
    greys = np.sort(colours.mean(2))[:, [count // 16, count // 4, count // 2, 3 * count // 4]]
    sizes = np.column_stack([blobs.areas, variances]) / bodies.expected(blobs.points)[:, None]
    return np.hstack([np.log(sizes), parts, greys])


def colour_of(features: np.ndarray) -> np.ndarray:
    """Read the mean colour (3,) in grey levels from a result of `describe`."""
    return COLOUR_UNIT * features[..., 3:-4].reshape(*features.shape[:-1], PARTS, 3).mean(-2)


class Metric(NamedTuple):
    """Probabilistic linear discriminant analysis (Ioffe 2006), with runs in place of labels."""

    axes: np.ndarray  # (FEATURES, D), along which one individual varies by 1
    between: np.ndarray  # (D,) the variance of different individuals along them

    @classmethod
    def fit(cls, within: np.ndarray, means: np.ndarray, frames: np.ndarray) -> Self:
        """Take the covariance within runs, and the means (n, FEATURES) of runs of some frames."""
        from scipy.linalg import eigh  # a slow import, which a moving camera does not need

        within = within + np.diag(0.03 * np.diag(within) + 1e-3)
        weights = _views_in(frames) - _views_in(np.zeros(1)) + 1e-9
        offsets = means - np.average(means, 0, weights)
        variances, axes = eigh((weights * offsets.T) @ offsets / weights.sum(), within)
        return cls(axes, (variances - 0.5 * np.average(1 / _views_in(frames), 0, weights)).clip(0))

    def cost(self, gap: np.ndarray, *frames: float) -> float:
        """Give the log odds against one individual, from the gap between means of some frames."""
        variance = (1 / _views_in(np.array(frames))).sum()
        squares, wider = np.square(gap @ self.axes), variance + 2 * self.between
        tails = np.log1p(squares / (6 * variance)) - np.log1p(squares / (6 * wider))
        return float((3.5 * tails - 0.5 * np.log(wider / variance)).sum())


def _views_in(frames: np.ndarray) -> np.ndarray:
    """Estimate how many independent views of an individual some frames give."""
    return 0.3 + MAX_SAMPLES * frames / (frames + SAMPLE_FRAMES * MAX_SAMPLES)
