"""Images for the benchmarks of stills."""

import io

import numpy as np
from PIL import Image


def encoded(pixels, kind="png"):
    data = io.BytesIO()
    Image.fromarray(pixels).save(data, kind)
    return data.getvalue()


def half(height, width):
    """A mask whose left half is foreground."""
    mask = np.zeros((height, width), np.uint8)
    mask[:, : width // 2] = 255
    return mask
