"""Images of logarithmic brightness, in which a difference is a fraction of the light.

A fly beside a dark wall then has as much contrast as one on the bright floor.
"""

from collections.abc import Sequence

import cv2
import numpy as np

from lrtl.masks.pixels import disc, quantile, resize_by_halving

DARK, PALE = -1, 1  # the sign of an animal's contrast with the scene
BLACK_OFFSET = 24  # grey levels that are added first, because the darkest ones are mostly noise
UNITS = 100  # in a factor of e, so that one unit is 1 % of the light
LOGARITHM = np.round(UNITS * np.log(1 + np.arange(256) / BLACK_OFFSET)).astype(np.uint8)
SMOOTHING = 0.7  # pixels
HALO = 0.35  # a pixel with less of the largest change of light nearby is outside a body
LIGHT_CELLS = 36  # along each side of the grid on which the lighting is measured
LIGHT_WINDOW = 13  # cells; a change in less than half of this square is an object, and no light
MAX_SHIFT = 35  # units; a larger change of the whole frame scales its grey levels
MIN_RELIGHTING = 2  # units; a smaller change is left alone
NO_CHANGE = 128  # the offset at which a signed change fits into uint8


def to_grey(frame: np.ndarray) -> np.ndarray:
    """Convert an RGB frame (H, W, 3) uint8 to grey levels (H, W)."""
    return cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY)


def log_light(grey: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """Convert grey levels (H, W) uint8 to a smoothed logarithmic brightness (h, w) uint8."""
    grey = resize_by_halving(grey, (size[0], size[1]))
    return cv2.LUT(cv2.GaussianBlur(grey, (3, 3), SMOOTHING), LOGARITHM)


def median_of(images: np.ndarray) -> np.ndarray:
    """Take the median (h, w, ...) of images (n, h, w, ...) uint8."""
    return quantile(images, np.zeros((len(images), *[1] * (images.ndim - 1)), bool), 0.5)


def in_one_light(images: Sequence[np.ndarray]) -> np.ndarray:
    """Give images (h, w) the lighting of their median, and stack them."""
    median = median_of(np.stack(images))
    return np.stack([relight(one, median) for one in images])


def relight(image: np.ndarray, scene: np.ndarray) -> np.ndarray:
    """Give an image (h, w) the lighting of a scene, which may differ smoothly across it."""
    change = _change_of_light(image, scene)
    overall = int(np.median(change)) - NO_CHANGE
    # A dimmed lamp scales the grey levels. A mere shift would leave dark animals less contrast.
    if abs(overall) > MAX_SHIFT:
        image = cv2.LUT(image, _scaling(overall))
        change = _change_of_light(image, scene)
    # Mirrored borders keep an animal in a corner from outvoting the floor.
    margin = LIGHT_WINDOW // 2
    change = cv2.copyMakeBorder(change, margin, margin, margin, margin, cv2.BORDER_REFLECT)
    change = cv2.medianBlur(change, LIGHT_WINDOW)[margin:-margin, margin:-margin]
    if max(int(change.max()) - NO_CHANGE, NO_CHANGE - int(change.min())) < MIN_RELIGHTING:
        return image
    return cv2.addWeighted(image, 1, cv2.resize(change, image.shape[::-1]), 1, -NO_CHANGE)


def _change_of_light(image: np.ndarray, scene: np.ndarray) -> np.ndarray:
    """Measure on a coarse grid by how much a scene is paler than an image, plus `NO_CHANGE`."""
    grid = LIGHT_CELLS, LIGHT_CELLS
    seen = cv2.resize(image, grid, interpolation=cv2.INTER_NEAREST)
    wanted = cv2.resize(scene, grid, interpolation=cv2.INTER_NEAREST)
    return cv2.addWeighted(wanted, 1, seen, -1, NO_CHANGE)


def _scaling(units: int) -> np.ndarray:
    """List each brightness (256,) uint8 after its grey level has grown by some units."""
    greys = np.expm1(np.arange(256) / UNITS) * np.exp(units / UNITS)
    return np.round(UNITS * np.log1p(greys)).clip(max=255).astype(np.uint8)


def contrast(image: np.ndarray, scene: np.ndarray, sign: int) -> np.ndarray:
    """Measure (h, w) uint8 by how much an image is darker or paler than a scene."""
    return cv2.subtract(scene, image) if sign == DARK else cv2.subtract(image, scene)


def is_halo(values: np.ndarray, sign: int) -> np.ndarray:
    """Find the pixels of a contrast (h, w) that only the blur of a stronger one nearby reaches.

    Blur mixes the light itself, so a pale body's halo looks much stronger in logarithms.
    """
    factors = np.exp(sign * np.arange(256) / UNITS)
    halos = sign * UNITS * np.log(1 + HALO * (factors - 1))
    return values < cv2.LUT(cv2.dilate(values, disc(2)), halos.astype(np.uint8))
