"""Track a point together with support points around it, and take their consensus.

A single point slips off a thin or fast object, or is lost where the flow is briefly wrong. Most of
its neighbours are not.
"""

import numpy as np

RADII, PER_RING = (3, 7), 8  # px, and the number of points on each ring
SIGMA = 4.0  # px of the Gaussian that weighs support points by their first distance
OUTLIER = 4.0  # px from the consensus at which a point has a quarter of its weight
RIDGE = 4.0  # px^2 added to the spread of the points, which damps rotation and scale
MAX_VARIANCE = 100.0  # lost points all have the same small weight
ROUNDS = 3  # of the robust fit

# Places are complex numbers x + iy, so that one factor rotates and scales them.
_TURNS = (np.arange(PER_RING) + np.arange(len(RADII))[:, None] / 2) / PER_RING
OFFSETS = np.append(0, np.c_[list(RADII)] * np.exp(2j * np.pi * _TURNS)).astype(np.complex64)


def with_support(points: np.ndarray) -> np.ndarray:
    """Surround points (2, N) with their support: (3, N, K) of x, y and a variance of zero."""
    x, y = points.astype(np.float32)[..., None]
    return np.stack([x + OFFSETS.real, y + OFFSETS.imag, 0 * (x + OFFSETS.real)])


def consensus(supported: np.ndarray) -> np.ndarray:
    """Fit a similarity robustly to each point's support (3, N, K), and return its centre (3, N)."""
    x, y, variance = supported
    votes = x + 1j * y - OFFSETS
    prior = np.exp(-(abs(OFFSETS / SIGMA) ** 2) / 2) / (1 + np.minimum(variance, MAX_VARIANCE))
    spread = np.stack([(prior * abs(votes - vote[:, None])).sum(1) for vote in votes.T], 1)
    residuals = abs(votes - np.take_along_axis(votes, spread.argmin(1)[:, None], 1))

    def mean(values: np.ndarray) -> np.ndarray:
        return (weights * values).sum(1, keepdims=True) / weights.sum(1, keepdims=True)

    for _ in range(ROUNDS):
        weights = prior / (1 + (residuals / OUTLIER) ** 2) ** 2
        offsets, moves = OFFSETS - mean(OFFSETS), votes - mean(votes)
        slope = mean(offsets.conj() * moves) / (mean(abs(offsets) ** 2) + RIDGE)
        residuals = abs(moves - slope * offsets)
    centre = mean(votes) - slope * mean(OFFSETS)
    return np.stack([centre.real, centre.imag, mean(variance)])[..., 0]
