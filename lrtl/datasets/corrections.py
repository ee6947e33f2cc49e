"""The masks that a user has corrected, in `Corrections/SEQUENCE/FRAME.png` of a dataset's folder.

Unlike annotations, they are trained on. They stay out of the prepared sequence, so that an edit
changes no input of an earlier stage.
"""

import logging
from pathlib import Path
from typing import NamedTuple

import numpy as np

from lrtl.datasets.annotations import NO_OBJECT, Annotations
from lrtl.datasets.layout import VOID, Sequence, any_object
from lrtl.datasets.listing import check_masks

logger = logging.getLogger(__name__)


class Correction(NamedTuple):
    """A corrected frame."""

    number: int  # its index among all frames of the video
    name: str
    picture: np.ndarray  # RGB (H, W, 3) uint8
    label: np.ndarray  # (H, W) float32: 1 is foreground, 0 background, and 0.5 void


def read_corrections(video: Sequence, paths: list[Path]) -> list[Correction]:
    """Read the corrections of a whole prepared sequence, in any form that annotations may have.

    Raises:
        ValueError: a file belongs to no frame, is of another size, or has no likely reading.
    """
    frames = [Path(f"{video.name}:", name) for name in video.frames]
    check_masks(paths, frames)
    masks, corrections = Annotations(paths, frames, video.size), []
    for text in masks.warnings:
        if not text.endswith(NO_OBJECT):  # an empty mask says that nothing is there
            logger.warning(text)
    for name, ids in masks.read():
        label = np.where(ids == VOID, 0.5, any_object(ids)).astype(np.float32)
        number = video.frames.index(name)
        corrections.append(Correction(number, name, video.frame(number), label))
    return corrections
