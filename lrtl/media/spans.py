"""Join frame numbers to spans, and choose frames evenly."""

from collections.abc import Iterable

import numpy as np


def spans(frames: Iterable[int], earlier: Iterable[list[int]] = ()) -> list[list[int]]:
    """Join rising frame numbers to spans [first, last], which continue earlier ones.

    >>> spans([0, 1, 2, 7])
    [[0, 2], [7, 7]]
    """
    joined = [*earlier]
    for frame in frames:
        if joined and joined[-1][1] == frame - 1:
            joined[-1][1] = frame
        else:
            joined.append([frame, frame])
    return joined


def spread_over(count: int, most: int) -> list[int]:
    """Choose at most `most` evenly spaced frames of `count`, with the first and the last."""
    return np.unique(np.linspace(0, count - 1, most).round().astype(int)).tolist()
