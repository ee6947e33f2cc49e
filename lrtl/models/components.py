"""The components of a sequence's frames as a Zarr store: what all ways of merging begin with."""

from collections.abc import Sequence
from pathlib import Path
from typing import Self, cast

import cv2
import numpy as np

from lrtl.files.store import Store, quantise
from lrtl.models.label_folder import LabelFolder

SCALE = 1 / 32767
FAINT_BITS = 6  # significant bits of a value that is too small to have as many as an integer


class ComponentStore(Store):
    """Soft components of a sequence, array `components` (frame, component, y, x), 0 to 1.

    They sum to one in every pixel, but for the rounding of fixed point. Whoever proposes segments
    writes them: a trained network, or anything else. The attribute `names` says what frames are
    called, `resize` how they were brought to the size of the components.
    """

    @classmethod
    def open(cls, path: Path) -> Self:
        """Open a finished store, or a folder of indexed PNGs of format version 1."""
        path = Path(path)
        if not (path / "zarr.json").exists() and any(path.glob("*.png")):
            return cast(Self, LabelFolder(path))
        return super().open(path)

    @classmethod
    def build(
        cls, path: Path, names: Sequence[str], count: int, size: tuple[int, int], attributes: dict
    ) -> Self:
        """Begin or continue a store of `count` = K components; `attributes` has what made it."""
        array = {
            "shape": (len(names), count, *size),
            "dtype": "float32",
            "dimensions": ["frame", "component", "y", "x"],
            "attributes": {"scale_factor": SCALE, "units": "1"},
        }
        attributes = attributes | {"names": list(names), "size": size}
        return cls._build(path, {"components": array}, {"frame": len(names)}, attributes)

    def write(self, frame: int, components: np.ndarray) -> None:
        """Store the components (K, h, w) of a frame.

        Values are rounded so that they compress well, but not to zero. The normalised cut averages
        features over each component, however faint it is.
        """
        where = f"components of frame {frame} for {self.path}"
        rounded = quantise(components, SCALE, where)
        mantissa, exponent = np.frexp(np.asarray(components, np.float32) / np.float32(SCALE))
        faint = np.ldexp(np.rint(mantissa * 2**FAINT_BITS), exponent - FAINT_BITS)
        self._put((frame,), components=np.where(exponent < FAINT_BITS, faint, rounded))

    def read(self, frame: int) -> np.ndarray:
        """Read the components (K, h, w) float32 of a frame."""
        return self._read("components", (frame,)) * np.float32(SCALE)

    def read_frames(self, frames: range) -> np.ndarray:
        """Read the components (F, K, h, w) float32 of one frame or more."""
        return np.stack([self.read(frame) for frame in frames])

    def index(self, name: str) -> int:
        """Find a frame by its name. A repeated frame has the components of its original.

        Raises:
            ValueError: the store has no frame of that name.
        """
        names, name = self.attributes["names"], self.attributes.get("originals", {}).get(name, name)
        if name not in names:
            raise ValueError(f"{self.path} has no frame {name}; delete it and run its rule again")
        return names.index(name)

    def labels(self, name: str, size: tuple[int, int]) -> np.ndarray:
        """The largest component (H, W) uint8 of every pixel of a frame, at the frame's size."""
        return largest_component(self.enlarged(name, size))

    def enlarged(self, name: str, size: tuple[int, int]) -> np.ndarray:
        """The components (K, H, W) of a frame, at the frame's size.

        Raises:
            ValueError: the store has no frame of that name.
        """
        components = self.read(self.index(name))  # (K, h, w)
        large = np.empty((len(components), *size), components.dtype)
        for soft, plane in zip(components, large, strict=True):
            cv2.resize(soft, size[::-1], plane)
        return large


def largest_component(components: np.ndarray) -> np.ndarray:
    """Label each pixel (H, W) uint8 with the largest of its components (K, H, W)."""
    best, labels = components[0].copy(), np.zeros(components.shape[1:], np.uint8)
    for index, soft in enumerate(components[1:], 1):  # much faster than argmax over the first axis
        np.maximum(labels, (soft > best).view(np.uint8) * np.uint8(index), out=labels)
        np.maximum(best, soft, out=best)
    return labels
