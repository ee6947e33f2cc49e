"""Frames in memory that trackers are tried on, and points in them."""

import cv2
import numpy as np

SIZE = (120, 160)
POINTS = np.array([[0, 30.5, 159], [0, 70.25, 119]], np.float32)


class Frames:
    """A sequence of arrays (H, W, 3)."""

    content = "of arrays"

    def __init__(self, images):
        self.images, self.frames = images, tuple(map(str, range(len(images))))

    def frame(self, index):
        return self.images[index]


def counted(frames: int) -> Frames:
    """A sequence of grey frames whose brightness is their number."""
    return Frames([np.full((*SIZE, 3), t, np.uint8) for t in range(frames)])


def moving_texture(frames: int) -> list[np.ndarray]:
    """Frames of a texture that moves two px left and one px up from each to the next."""
    generator = np.random.default_rng(0)
    texture = generator.integers(0, 256, (40, 60, 3), dtype=np.uint8)
    texture = cv2.resize(texture, (400, 300), interpolation=cv2.INTER_CUBIC)
    height, width = SIZE
    crops = [texture[t : t + height, 2 * t : 2 * t + width] for t in range(frames)]
    return [np.ascontiguousarray(crop) for crop in crops]
