"""Components as format version 1 stored them: a folder with an indexed PNG per frame."""

from pathlib import Path

import numpy as np
from PIL import Image

from lrtl.files.images import read_mask
from lrtl.files.whole import checked


class LabelFolder:
    """Reads such a folder as a `ComponentStore` whose components are 0 or 1."""

    def __init__(self, path: Path) -> None:
        self.path, files = checked(path), sorted(path.glob("*.png"))
        with Image.open(files[0]) as image:
            self._size = image.height, image.width
        names = [file.stem for file in files]
        self.attributes = {"names": names, "size": list(self._size), "resize": "area"}
        self._count = 1 + max(int(self.labels(name, self._size).max()) for name in names)

    def labels(self, name: str, size: tuple[int, int]) -> np.ndarray:
        """Read the component (H, W) uint8 of every pixel of a frame."""
        return read_mask(self.path / f"{name}.png", size)

    def enlarged(self, name: str, size: tuple[int, int]) -> np.ndarray:
        """Read the components (K, H, W) float32 of a frame by its name."""
        return (self.labels(name, size) == np.arange(self._count)[:, None, None]).astype(np.float32)

    def read(self, frame: int) -> np.ndarray:
        """Read the components (K, H, W) float32 of a frame by its number."""
        return self.enlarged(str(self.attributes["names"][frame]), self._size)

    def read_frames(self, frames: range) -> np.ndarray:
        """Read the components (F, K, H, W) float32 of some frames."""
        return np.stack([self.read(frame) for frame in frames])
