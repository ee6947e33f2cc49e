"""Scale values of more than 8 bits to 8, with one range for all frames of a clip."""

from functools import lru_cache
from typing import NamedTuple, Self

import numpy as np

FULL = 65535  # white of 16 bits
CUT = (0.01, 99.99)  # percentiles of a frame between which its values are told apart


class Ends(NamedTuple):
    """Percentiles between which most values of some frames lie, and the least and the most."""

    low: float
    high: float
    least: float
    most: float

    @classmethod
    def of(cls, values: np.ndarray) -> Self:
        """Measure the finite values of a frame, without its alpha."""
        return cls(*np.percentile(values, CUT).tolist(), float(values.min()), float(values.max()))

    def joined(self, other: Ends) -> Ends:
        """Span the frames of both."""
        low, high = min(self.low, other.low), max(self.high, other.high)
        return Ends(low, high, min(self.least, other.least), max(self.most, other.most))

    @property
    def levels(self) -> Levels:
        """The range that shows these frames."""
        return Levels(*(self[:2] if self.low < self.high else self[2:]))


class Levels(NamedTuple):
    """The values that are shown as black and as white."""

    black: float = 0
    white: float = FULL

    def is_wide(self, highest: int = FULL) -> bool:
        """Tell whether they take over half of a format's range, which is then left as it is."""
        return self.white - self.black > highest / 2

    def describe(self) -> str:
        """Say how a clip is read."""
        black, white = self
        return f"values of more than 8 bits, {black:g} is read as black, {white:g} as white"

    def apply(self, values: np.ndarray) -> np.ndarray:
        """Convert values (H, W) or (H, W, 3) to RGB (H, W, 3) uint8."""
        shown = _table(self).take(values) if values.dtype == np.uint16 else _scaled(values, self)
        return shown if shown.ndim == 3 else np.repeat(shown[..., None], 3, -1)


@lru_cache(maxsize=4)
def _table(levels: Levels) -> np.ndarray:
    return _scaled(np.arange(FULL + 1, dtype=np.uint16), levels)


def _scaled(values: np.ndarray, levels: Levels) -> np.ndarray:
    if levels == Levels() and values.dtype.kind == "u":
        return (values // 257).astype(np.uint8)
    black, white = levels
    scaled = (values.astype(np.float64) - black) * (255 / (white - black) if white > black else 0)
    return scaled.clip(0, 255).round().astype(np.uint8)
