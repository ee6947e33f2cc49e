"""The steps of a series of numbers or times, such as those in the names of frames."""

from collections.abc import Sequence
from itertools import pairwise
from statistics import fmean, median_low

MAX_JITTER = 1.5  # ratio of two steps between frame numbers that rounding or a clock may cause


def steps_of(numbers: Sequence[int]) -> list[int]:
    """Subtract each number from the next."""
    return [after - before for before, after in pairwise(numbers)]


def usual_step(numbers: Sequence[int]) -> int:
    """Return the median step, or 0 for a single number."""
    return median_low(steps_of(numbers) or [0])


def uneven_steps(numbers: Sequence[int]) -> list[int]:
    """Find the indices of the numbers that no usual step follows."""
    usual, steps = usual_step(numbers), steps_of(numbers)
    return [n for n, step in enumerate(steps) if max(step, usual) > MAX_JITTER * min(step, usual)]


def mean_step(numbers: Sequence[int]) -> float:
    """Average the usual steps, which rounding makes unequal."""
    uneven = {*uneven_steps(numbers)}
    return fmean(step for n, step in enumerate(steps_of(numbers)) if n not in uneven)


def is_rising(numbers: Sequence[int]) -> bool:
    """Tell whether each number is higher than the one before."""
    return all(before < after for before, after in pairwise(numbers))
