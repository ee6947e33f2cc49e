"""Shapes and noise that synthetic scenes are made of.

Lengths are in frame widths. The origin is the frame's centre; x points right and y down.
"""

import cv2
import numpy as np

PIXEL = 1 / 854  # one pixel of the reference frame, in frame widths
SIDES = 24  # vertices of a blob's polygon


def grid_of(size: tuple[int, int]) -> np.ndarray:
    """Return the x and y coordinates (2, h, w) of the pixel centres, in frame widths."""
    height, width = size
    y, x = np.mgrid[:height, :width].astype(np.float32)
    return np.stack([x + 0.5 - width / 2, y + 0.5 - height / 2]) / width


def smooth_noise(rng: np.random.Generator, size: tuple[int, int], cells: int) -> np.ndarray:
    """Sample noise (h, w) of about unit variance, interpolated from a grid with `cells` rows."""
    wide = max(2, round(cells * size[1] / size[0]))
    coarse = rng.standard_normal((cells, wide), np.float32)
    return cv2.resize(coarse, size[::-1], interpolation=cv2.INTER_CUBIC)


def warps(rng: np.random.Generator, size: tuple[int, int], cells: int) -> np.ndarray:
    """Sample smooth displacements (1, 2, h, w) of about unit length, shared by both time steps."""
    return np.stack([smooth_noise(rng, size, cells) for _ in range(2)])[None]


def swirls(rng: np.random.Generator, size: tuple[int, int], cells: int) -> np.ndarray:
    """Sample smooth displacements (2, 2, h, w) of about unit length, one field per time step."""
    return np.concatenate([warps(rng, size, cells) for _ in range(2)])


def beyond(rng: np.random.Generator, grid: np.ndarray) -> np.ndarray:
    """Sample a binary mask (h, w) of the area below, or sometimes above, a ragged line."""
    size, cells = grid.shape[1:], int(rng.integers(3, 10))
    ragged, fine = (smooth_noise(rng, size, n)[size[0] // 2] for n in (cells, 3 * cells))
    line = rng.uniform(-0.25, 0.25) + rng.normal(0, 0.3) * grid[0]
    line = line + rng.uniform(0, 0.06) * ragged + rng.uniform(0, 0.025) * fine
    below = grid[1] > line
    return (below if rng.random() < 0.8 else ~below).astype(np.float32)


def blob(rng: np.random.Generator, centre: np.ndarray, radius: float) -> np.ndarray:
    """Sample a star-convex polygon (n, 2)."""
    angle = np.linspace(0, 2 * np.pi, SIDES, endpoint=False)
    order = np.arange(2, 6)[:, None]
    waves = rng.normal(0, 0.25, (4, 1)) / order * np.sin(order * angle + rng.uniform(0, 6, (4, 1)))
    distance = radius * (1 + waves.sum(0)).clip(0.2)
    long = np.exp(rng.normal(0, 0.35))
    turn = rng.uniform(0, np.pi)
    x, y = distance * np.cos(angle) * long, distance * np.sin(angle) / long
    turned = np.cos(turn) * x - np.sin(turn) * y, np.sin(turn) * x + np.cos(turn) * y
    return centre + np.stack(turned, -1)


def capsule(start: np.ndarray, end: np.ndarray, radius: float) -> np.ndarray:
    """Return the polygon (n, 2) of a limb with round ends between two points."""
    along = np.arctan2(*(end - start)[::-1])
    angle = np.linspace(-np.pi / 2, np.pi / 2, 6)
    caps = [(end, along + angle), (start, along + np.pi + angle)]
    return np.concatenate(
        [point + radius * np.stack([np.cos(a), np.sin(a)], -1) for point, a in caps]
    )


def filled(outline: np.ndarray, grid: np.ndarray) -> np.ndarray:
    """Rasterise a polygon (n, 2) into the covered fraction (h, w) of each pixel."""
    height, width = grid.shape[1:]
    points = outline * width + (width / 2 - 0.5, height / 2 - 0.5)
    inside = np.zeros((height, width), np.uint8)
    fixed = np.rint(points * 16).astype(np.int32)
    cv2.fillPoly(inside, [fixed], 255, cv2.LINE_AA, 4)
    return inside / np.float32(255)


def log_triangular(rng: np.random.Generator, low: float, mode: float, high: float) -> np.float64:
    """Sample a number whose logarithm has a triangular distribution."""
    return np.exp(rng.triangular(np.log(low), np.log(mode), np.log(high)))


def log_uniform(rng: np.random.Generator, low: float, high: float) -> float:
    """Sample a number whose logarithm is uniformly distributed."""
    return float(np.exp(rng.uniform(np.log(low), np.log(high))))
