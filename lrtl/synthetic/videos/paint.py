"""Textured polygons that move by affine maps, and how they are painted.

Points are (x, y) in pixels. A motion is a stack (T, 3, 3) of matrices, one for each frame.
"""

from functools import cache
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.synthetic.shapes import log_uniform, smooth_noise
from lrtl.synthetic.textures import draw_leaves

TILE = 256  # side of a texture
TILES, CLOUDS = 384, 48  # cached textures; the first `CLOUDS` have no edges
LEVELS = np.linspace(-4, 4, 256)[:, None]  # standard deviations that a texture's values stand for
FRACTION_BITS = 4  # of a polygon's vertices


class Surface(NamedTuple):
    """A coloured texture."""

    tile: np.ndarray  # (TILE, TILE) uint8
    palette: np.ndarray  # (256, 1, 3) uint8
    to_tile: np.ndarray  # (3, 3), from pixels


class Part(NamedTuple):
    """A rigid piece of a scene."""

    outline: np.ndarray  # (n, 2)
    surface: Surface
    motion: np.ndarray  # (T, 3, 3), from the outline's coordinates to each frame


@cache
def tile(number: int) -> np.ndarray:
    """Generate the texture (TILE, TILE) uint8 of a number: clouds, stripes or dead leaves."""
    rng, size = np.random.default_rng(number), (TILE, TILE)
    if number < CLOUDS:
        slope = rng.uniform(0.2, 1.1)
        values = sum(cells**-slope * smooth_noise(rng, size, cells) for cells in (6, 14, 30, 70))
    else:
        values = draw_leaves(rng, size)
    if number >= CLOUDS and number % 12 == 0:
        waves = np.mgrid[:TILE, :TILE] * rng.uniform(0.3, 1.2, (2, 1, 1))
        waves = np.tanh(3 * np.sin(waves + rng.uniform(0, 2) * smooth_noise(rng, size, 8)))
        values = 0.4 * values + waves[0] + rng.integers(2) * waves[1]
    return (128 + 32 * (values - np.mean(values)) / np.std(values)).clip(0, 255).astype(np.uint8)


def draw_palette(
    rng: np.random.Generator, light: np.ndarray, contrast: float, kinship: float
) -> np.ndarray:
    """Sample a palette (256, 1, 3) uint8, mixed with `light` (3,) by the fraction `kinship`."""
    own = rng.uniform(5, 240) + rng.normal(0, log_uniform(rng, 3, 55), 3)
    hues = np.sin(rng.uniform(0.3, 3, 3) * LEVELS + rng.uniform(0, 7, 3)) * rng.uniform() ** 2
    colours = own + kinship * (light - own) + contrast * (LEVELS + hues)
    return colours.clip(0, 255).astype(np.uint8)[:, None]


def draw_surface(
    rng: np.random.Generator, light: np.ndarray, kinship: float, plain: float = 0.18
) -> Surface:
    """Sample a surface, which is nearly without texture with the probability `plain`."""
    contrast = log_uniform(rng, 2.5, 14) if rng.random() < plain else log_uniform(rng, 14, 65)
    scales = np.diag([1, min(1, log_uniform(rng, 0.2, 4)), 1]) / log_uniform(rng, 0.4, 1.8)
    angle = rng.choice([0, np.pi / 2, rng.uniform(0, np.pi)])
    scales[2] = 0, 0, 1
    to_tile = shifts(rng.uniform(0, TILE, 2)) @ scales @ turns(np.zeros(2), angle)
    palette = draw_palette(rng, light, contrast, kinship)
    return Surface(tile(int(rng.integers(TILES))), palette, to_tile)


def shifts(offsets: np.ndarray) -> np.ndarray:
    """Return the matrices (..., 3, 3) of translations (..., 2)."""
    matrices = np.tile(np.eye(3), (*offsets.shape[:-1], 1, 1))
    matrices[..., :2, 2] = offsets
    return matrices


def about(pivot: np.ndarray, linear: np.ndarray) -> np.ndarray:
    """Return the matrices (..., 3, 3) of linear maps (..., 2, 2) that keep a point fixed."""
    matrices = shifts(pivot - linear @ pivot)
    matrices[..., :2, :2] = linear
    return matrices


def turns(pivot: np.ndarray, angles: np.ndarray | float) -> np.ndarray:
    """Return the matrices (..., 3, 3) of rotations about a point."""
    cos, sin = np.cos(angles), np.sin(angles)
    return about(pivot, np.stack([cos, -sin, sin, cos], -1).reshape(*np.shape(angles), 2, 2))


def mapped(matrix: np.ndarray, points: np.ndarray) -> np.ndarray:
    """Apply a matrix (3, 3) to points (n, 2)."""
    return points @ matrix[:2, :2].T + matrix[:2, 2]


def fill(plane: np.ndarray, outline: np.ndarray) -> np.ndarray:
    """Draw a polygon (n, 2) with antialiasing on a plane (h, w) uint8, in place."""
    vertices = (outline.clip(-4000, 4000) * 2**FRACTION_BITS).astype(np.int32)
    return cv2.fillPoly(plane, [vertices], 255, cv2.LINE_AA, FRACTION_BITS)


def paint(
    frame: np.ndarray,
    outline: np.ndarray,
    surface: Surface,
    to_tile: np.ndarray,
    smear: tuple[int, int] = (1, 1),
    opacity: float = 1.0,
    renewal: float = 0.0,
) -> tuple[tuple[slice, slice], np.ndarray] | None:
    """Paint a polygon (n, 2) on a frame (h, w, 3) uint8, in place.

    Args:
        frame, outline, surface: what is painted.
        to_tile: (3, 3) from the frame's pixels to the surface's texture.
        smear: the odd width and height of its motion blur.
        opacity: 0 to 1.
        renewal: an angle that mixes in another texture, as folds and reflections change.

    Returns:
        The polygon's box and its opacity in that box, or None if it is outside the frame.
    """
    (left, top), (right, bottom) = outline.min(0) - smear, outline.max(0) + smear
    left, top = max(int(left), 0), max(int(top), 0)
    width = min(int(right) + 2, frame.shape[1]) - left
    height = min(int(bottom) + 2, frame.shape[0]) - top
    if width <= 0 or height <= 0:
        return None
    inside = fill(np.zeros((height, width), np.uint8), outline - (left, top))
    from_box = to_tile[:2].copy()
    from_box[:, 2] += from_box[:, :2] @ (left, top)
    flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    values, *others = (
        cv2.warpAffine(surface.tile, matrix, (width, height), None, flags, cv2.BORDER_REFLECT)
        for matrix in (from_box, from_box[::-1])[: 1 + bool(renewal)]
    )
    for other in others:
        values = mixed(values, other, renewal)
    if smear != (1, 1):
        inside, values = cv2.blur(inside, smear), cv2.blur(values, smear)
    box, weights = (
        np.s_[top : top + height, left : left + width],
        inside * np.float32(opacity / 255),
    )
    frame[box] = cv2.blendLinear(
        coloured(values, surface.palette), frame[box], weights, 1 - weights
    )
    return box, weights


def mixed(one: np.ndarray, other: np.ndarray, angle: float) -> np.ndarray:
    """Mix two textures (h, w) uint8 by an angle, which keeps their contrast."""
    cos, sin = np.cos(angle), np.sin(angle)
    return cv2.addWeighted(one, cos, other, sin, 128 * (1 - cos - sin))


def coloured(values: np.ndarray, palette: np.ndarray) -> np.ndarray:
    """Look up the colours (h, w, 3) of a texture's values (h, w) uint8."""
    return cv2.LUT(cv2.cvtColor(values, cv2.COLOR_GRAY2RGB), palette)
