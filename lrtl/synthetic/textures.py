"""Textures for synthetic scenes: noise, stripes, checks, cells and dead leaves."""

from functools import cache

import cv2
import numpy as np

from lrtl.synthetic.render import noise_texture
from lrtl.synthetic.shapes import log_uniform, smooth_noise

CELLS = (3, 6, 12, 24, 48, 96)  # grid rows of each octave of cloud noise
LEAVES = 512  # cached dead-leaves textures; generating one takes longer than using it


def draw_texture(rng: np.random.Generator, size: int) -> np.ndarray:
    """Sample a texture (size, size, 3) float32 in 0..255 of a random kind."""
    colours = rng.uniform(10, 245, (rng.integers(3, 6), 3))
    colours = colours.mean(0) + rng.uniform(0.3, 1) * (colours - colours.mean(0))
    texture = noise_texture(rng, size, colours)
    kind = rng.integers(4)
    if kind == 0:
        return texture
    y, x = np.mgrid[:size, :size] * 2 * np.pi / rng.uniform(6, 40)
    angle = rng.uniform(0, np.pi)
    along, across = np.cos(angle) * x + np.sin(angle) * y, np.cos(angle) * y - np.sin(angle) * x
    bumps = cv2.resize(rng.standard_normal((8, 8)), (size, size), interpolation=cv2.INTER_CUBIC)
    pattern = np.sin(along + bumps * rng.uniform(0, 2))
    if kind == 2:
        pattern = pattern * np.sin(across + bumps)
    if kind == 3:
        pattern = _cells(rng, size)
    share = 1 / (1 + np.exp(-rng.uniform(1, 8) * pattern))
    other = rng.uniform(10, 245, 3)
    return (texture + rng.uniform(0.3, 0.9) * share[..., None] * (other - texture)).astype(
        np.float32
    )


def _cells(rng: np.random.Generator, size: int) -> np.ndarray:
    """Sample Voronoi cells (size, size), each with a constant value from -1 to 1."""
    seeds = np.ones((size, size), np.uint8)
    count = max(4, int((size / rng.uniform(8, 40)) ** 2))
    seeds[tuple(rng.integers(0, size, (2, count)))] = 0
    _, cell = cv2.distanceTransformWithLabels(seeds, cv2.DIST_L2, 5)
    return rng.uniform(-1, 1, int(cell.max()) + 1)[cell.astype(np.intp)]


def draw_leaves(rng: np.random.Generator, size: tuple[int, int]) -> np.ndarray:
    """Sample a texture (h, w) of about unit variance: dead leaves of all sizes, plus cloud noise.

    Overlapping leaves have the statistics of natural images (Lee, Mumford and Huang 2001).
    """
    smooth = rng.uniform(0.3, 1.1)
    clouds = sum(n**-smooth * smooth_noise(rng, size, n) for n in CELLS)
    texture = clouds / np.std(clouds)
    if rng.random() < 0.8:
        count, smallest = int(log_uniform(rng, 60, 1200)), log_uniform(rng, 1.5, 8)
        radii = -np.sort(-smallest * rng.uniform(1e-3, 1, count) ** -0.5).clip(-size[0] / 2)
        centres = rng.integers(size[::-1], size=(count, 2))
        axes = 1 + np.stack([radii, radii * rng.uniform(0.1, 1, count)], 1).astype(int)
        tilts = rng.choice([0, 90]) + rng.normal(0, log_uniform(rng, 5, 200), count)
        leaves = np.zeros(size, np.float32)
        for leaf in zip(centres.tolist(), axes.tolist(), tilts.tolist(), strict=True):
            cv2.ellipse(leaves, *leaf, 0, 360, rng.normal(), -1)
        texture = rng.uniform(0, 0.8) * texture + leaves
    texture = (texture - texture.mean()) / texture.std()
    return texture + log_uniform(rng, 0.05, 0.6) * smooth_noise(rng, size, size[0] // 2)


@cache
def _leaves(number: int, size: tuple[int, int]) -> np.ndarray:
    """Generate the dead-leaves texture (h, w) int8 of a seed, with a standard deviation of 32."""
    return (32 * draw_leaves(np.random.default_rng(number), size)).clip(-128, 127).astype(np.int8)


def draw_surface(rng: np.random.Generator, size: tuple[int, int], light: np.ndarray) -> np.ndarray:
    """Sample a coloured dead-leaves texture (h, w, 3) float32 in 0..255.

    Part or all of the texture may be blank.

    Args:
        rng: the random generator.
        size: (h, w) of the texture.
        light: (3,) the scene's base colour, with which the texture's own colour is blended.
    """
    leaves = np.roll(_leaves(rng.integers(LEAVES), size), rng.integers(size), (0, 1))
    leaves = leaves * np.float32(rng.choice([-1, 1]))
    if rng.random() < 0.3:
        leaves /= 1 + np.exp(-4 * smooth_noise(rng, size, 3) - 2)
    contrast = log_uniform(rng, 10, 55) if rng.random() < 0.88 else log_uniform(rng, 1.5, 10)
    own = rng.uniform(20, 225) + rng.normal(0, log_uniform(rng, 5, 45), 3)
    levels = np.linspace(-4, 4, 256)[:, None]
    hues = np.sin(rng.uniform(0.3, 3, 3) * levels + rng.uniform(0, 7, 3)) * rng.uniform() ** 2
    palette = light + rng.uniform(0, 1) ** 0.5 * (own - light) + contrast * (levels + hues)
    indices = (leaves + 128).clip(0, 255).astype(np.uint8)
    return palette.clip(0, 255).astype(np.float32).take(indices, 0)
