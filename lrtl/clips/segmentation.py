"""The result of segmenting one shot, whichever quality made it."""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from lrtl.files.journal import Journal
from lrtl.files.on_demand import OnDemand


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
    scene: Mapping[str, Any] = {}  # see `lrtl.postprocess.scene`
    uncertain: Callable[[Sequence[str]], Any] = lambda _names: ()  # see `ObjectLinker.uncertain`
    journal: Journal | None = None  # from which the masks are read, until they are delivered
    repeats: Sequence[int] | None = None  # the frames that only repeat a picture, if that is known

    def numbered_after(self, offset: int) -> Segmentation:
        """Let the ids follow those of the earlier shots of a clip."""
        if not offset:
            return self
        kind = np.min_scalar_type(offset + max(int(ids.max()) for ids in self.objects))

        def objects(t: int) -> np.ndarray:
            return ((ids := self.objects[t]).astype(kind) + offset) * (ids > 0)

        def uncertain(names: Sequence[str]) -> list[dict[str, Any]]:
            listed = self.uncertain(names) or ()
            return [one | {"ids": [offset + number for number in one["ids"]]} for one in listed]

        shifted = OnDemand(objects, range(len(self.objects)))
        return self._replace(objects=shifted, uncertain=uncertain)
