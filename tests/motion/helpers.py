"""Helpers for the tests of flow and tracks."""

import numpy as np


def reduced_like_the_authors(flow, size):
    """Reduce flow (2, H, W) without OpenCV, by the rule of `read_flow` in karazijal/lrtl.

    Its nearest neighbour lies at the floor of the scaled index. Then x and y are scaled separately.
    """
    (height, width), (rows, columns) = flow.shape[1:], size
    y, x = np.arange(rows) * height // rows, np.arange(columns) * width // columns
    return flow[:, y[:, None], x] * np.array([columns / width, rows / height])[:, None, None]
