"""The result of segmenting one shot, whichever quality made it."""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from lrtl.files.journal import Journal


class Segmentation(NamedTuple):
    """Masks of the F frames of a shot, at the size (H, W) of the frames with their letterbox."""

    masks: Sequence[np.ndarray]  # (H, W) bool
    objects: Sequence[np.ndarray]  # (H, W) ids from 1 on, 0 for none; uint16 above 255 objects
    stability: float | None  # see `lrtl.objects.stability`
    write_motion_sheet: Callable[[Path], object]
    soft: Sequence[np.ndarray] | None = (
        None  # (H, W) uint8 probabilities, where they were asked for
    )
    unrefined: Sequence[np.ndarray] = ()  # the masks before refinement, if there was one
    notes: Mapping[str, bytes] = {}  # files that go beside the masks
    scene: Mapping[str, Any] = {}  # see `lrtl.postprocess.scene`
    uncertain: Callable[[Sequence[str]], Any] = lambda _names: ()  # see `ObjectLinker.uncertain`
    journal: Journal | None = None  # from which the masks are read, until they are delivered
    settings: Mapping[str, Any] = {}  # with which a network was really trained, for the record
