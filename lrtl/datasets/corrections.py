"""The masks that a user has corrected, in `Corrections/SEQUENCE/FRAME.png` of a dataset's folder.

Unlike annotations, they are trained on. They stay out of the prepared sequence, so that an edit
changes no input of an earlier stage.
"""

from pathlib import Path
from typing import NamedTuple

import numpy as np

from lrtl.datasets.layout import Sequence
from lrtl.datasets.listing import check_masks
from lrtl.media.edited_masks import read_edited

# The frames around a corrected one that show its empty scene, even if its light lasts only briefly.
NEIGHBOURS = sorted(n * way for n in (1, 2, 3, 4, 6, 8, 11, 15, 20, 27, 36, 48) for way in (-1, 1))


class Correction(NamedTuple):
    """A corrected frame. Its pictures are read on demand."""

    video: Sequence
    path: Path

    @property
    def name(self) -> str:
        """The name of the frame."""
        return self.path.stem

    def picture(self) -> np.ndarray:
        """Read the frame (H, W, 3) uint8."""
        return self.video.frame(self.video.frames.index(self.name))

    def label(self) -> np.ndarray:
        """Read the mask (H, W) float32, which is 1 wherever the user has painted."""
        return read_edited(self.path)[1].astype(np.float32)

    def neighbours(self) -> list[int]:
        """List the indices of the frames around it."""
        own = self.video.frames.index(self.name)
        return [own + n for n in NEIGHBOURS if 0 <= own + n < len(self.video.frames)]


def open_corrections_of(video: Sequence, paths: list[Path]) -> list[Correction]:
    """Pair masks with the frames of a prepared sequence. The workflow has compared them.

    Raises:
        ValueError: a file belongs to no frame.
    """
    check_masks(paths, [Path(f"{video.name}:", name) for name in video.frames])
    return [Correction(video, path) for path in paths]
