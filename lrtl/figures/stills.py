"""Draw a contact sheet of a benchmark's still images: a sample of the masks, and the worst."""

from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.datasets.stills import Still
from lrtl.figures.segments import LEGEND, draw_foreground
from lrtl.figures.sheets import SHEET_FRAMES, SHEET_WIDTH, outline_width, spaced, write_sheet


class Shown(NamedTuple):
    """A column of the sheet."""

    overlap: float
    caption: str
    image: np.ndarray  # (h, w, 3) uint8, the same shape in every column
    found: np.ndarray


class StillsSheet:
    """A contact sheet that keeps evenly spaced images, and those with the lowest J."""

    def __init__(self, count: int) -> None:
        self.spaced = set(spaced(count, SHEET_FRAMES).tolist())
        self.some: list[Shown] = []
        self.worst: list[Shown] = []

    def add(self, index: int, still: Still, mask: np.ndarray, overlap: float) -> None:
        """Add the next image with its mask (H, W) bool and that mask's J, if the sheet shows it."""
        bad = len(self.worst) < SHEET_FRAMES or overlap < self.worst[-1].overlap
        if not bad and index not in self.spaced:
            return
        line = outline_width(still.image)
        found = draw_foreground(still.image, mask, still.truth.astype(np.uint8), line)
        caption = f"{still.name}: {100 * overlap:.0f}"
        shown = Shown(overlap, caption, _framed(still.image), _framed(found))
        if index in self.spaced:
            self.some.append(shown)
        if bad:
            self.worst = sorted([*self.worst, shown], key=lambda one: one.overlap)[:SHEET_FRAMES]

    def write(self, title: str, out: Path) -> None:
        """Write the sheet as PNG; captions are names and J."""
        columns = [*self.some, *self.worst]
        rows = {
            "image": [one.image for one in columns],
            "foreground": [one.found for one in columns],
        }
        write_sheet(title, [one.caption for one in columns], rows, LEGEND, out)


def _framed(picture: np.ndarray) -> np.ndarray:
    """Scale a picture (H, W, 3) to fit into a white 4:3 rectangle."""
    width, height = SHEET_WIDTH, SHEET_WIDTH * 3 // 4
    scale = min(width / picture.shape[1], height / picture.shape[0])
    small = cv2.resize(picture, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA)
    framed = np.full((height, width, 3), 255, np.uint8)
    top, left = (height - small.shape[0]) // 2, (width - small.shape[1]) // 2
    framed[top : top + small.shape[0], left : left + small.shape[1]] = small[:height, :width]
    return framed
