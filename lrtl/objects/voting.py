"""Group several samples of the tracks, and let the results vote.

Grouping is greedy, and too slow for all tracks. Where objects overlap, a single sample can give one
of them a part of another.
"""

from collections.abc import Callable

import numpy as np

from lrtl.objects.grouping import tally

SAMPLES, SAMPLE_TRACKS = 5, 900  # time and memory grow with the square of the second
MIN_LIFE = 3  # frames of a sampled track
GOLDEN_RATIO = (1 + 5**0.5) / 2  # the fractions of its multiples are evenly spread
MIN_AGREEMENT = 0.96  # IoU of each group of the first two samples, from which no more are grouped
STRAY_CHANCE = 0.02  # that a sample puts a track in any group
MIN_LEAD = 1.0  # log-odds of a track's object against the next


def sample_tracks(lives: np.ndarray) -> np.ndarray:
    """Choose samples (S, N) bool that differ much, given the frames (N,) that show each track."""
    is_long = lives >= MIN_LIFE
    if is_long.sum() <= SAMPLE_TRACKS:
        return is_long[None]
    turns = (GOLDEN_RATIO * is_long.cumsum() + np.arange(SAMPLES)[:, None] / SAMPLES) % 1
    return np.argsort(-lives * is_long * turns**2).argsort() < SAMPLE_TRACKS


def vote(
    samples: np.ndarray, weights: np.ndarray, group: Callable[[np.ndarray], np.ndarray]
) -> np.ndarray:
    """Return the object (N,) of each track, from 1, or 0 where the votes are undecided.

    The objects are those of the most typical result. A result that joins two of them has no say
    between those two.

    Args:
        samples: (S, N) bool.
        weights: (N,) of the tracks.
        group: finds the groups (n,), from 0, of a sample's tracks.
    """
    results: list[np.ndarray] = []

    def overlap(one: np.ndarray, other: np.ndarray) -> np.ndarray:
        return tally(one, other, weights * (one > 0) * (other > 0))

    def agreement(one: np.ndarray, other: np.ndarray) -> np.ndarray:
        """Give each group of either result its best IoU, so that a small group counts in full."""
        table = overlap(one, other)
        rows, columns = table.sum(1), table.sum(0)
        ious = table / (rows[:, None] + columns - table).clip(1e-9)
        return (
            np.r_[ious.max(1)[rows > 0], ious.max(0)[columns > 0]] if table.any() else np.zeros(1)
        )

    for sample in samples:
        results.append(np.zeros(len(sample), int))
        results[-1][sample] = 1 + group(sample)
        if len(results) == 2 and agreement(*results).min() >= MIN_AGREEMENT:
            break
    if len(results) == 1:
        return results[0]
    typical = max(results, key=lambda one: sum(agreement(one, other).mean() for other in results))
    scores = np.zeros((len(typical), typical.max() + 1))
    for result in results:
        table = overlap(result, typical)
        scores += np.log(STRAY_CHANCE + table / table.sum(0).clip(1))[result]
    second, best = np.sort(scores)[:, -2:].T
    return np.where(best - second > MIN_LEAD, scores.argmax(1), typical)
