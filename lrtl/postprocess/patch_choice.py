"""Choose the patches of a frame that DINOv2 encodes for the probe.

A mask needs fine features only near its boundary. Elsewhere one patch stands for a cell of four.
"""

import cv2
import numpy as np

FINE_FRACTION = 0.3  # of the cells, in which all four patches are encoded
PEAK = 0.575  # probability of the cells that are chosen first; the inside precedes the outside


def stand_ins(soft: np.ndarray, grid: tuple[int, int]) -> np.ndarray:
    """Return for each patch of a grid (m, n) the flat index of the patch that is encoded for it.

    Args:
        soft: (h, w) the frame's foreground probabilities.
        grid: rows and columns of patches.
    """
    (rows, columns), (y, x) = grid, np.indices(grid)
    patches = cv2.resize(soft, (columns, rows), interpolation=cv2.INTER_AREA)
    patches = np.pad(patches, ((0, rows % 2), (0, columns % 2)), "edge")
    cells = cv2.GaussianBlur(patches.reshape(len(patches) // 2, 2, -1, 2).max((1, 3)), (0, 0), 1)
    order = np.argsort(cells * (cells - 2 * PEAK), None, "stable")  # precise near 0 too
    is_fine = np.zeros(cells.shape, bool)
    is_fine.flat[order[: round(FINE_FRACTION * cells.size)]] = True
    return np.where(is_fine[y // 2, x // 2], y * columns + x, (y - y % 2) * columns + x - x % 2)
