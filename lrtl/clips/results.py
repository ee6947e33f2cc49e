"""The results of a shot that is not written yet, in a journal from which a later call continues."""

from collections.abc import Sequence
from functools import lru_cache
from typing import Any

import cv2
import numpy as np

from lrtl.clips.ignored import Ignored, painter, resize_region
from lrtl.datasets.clips import Shot
from lrtl.files.journal import Journal
from lrtl.files.on_demand import OnDemand
from lrtl.masks.pixels import disc, reduce, reduced_size
from lrtl.objects.labels import Labels
from lrtl.postprocess.window import Mask


class View:
    """The part of a shot's frames that is segmented, and the size at which that happens.

    Args:
        shot: has the letterbox, which is cut off.
        area: pixels to which the picture is reduced, if it has more.
        ignored: a region that is painted over, and cut out of the masks.
    """

    def __init__(self, shot: Shot, area: int, ignored: Ignored | None) -> None:
        self.shot, self.area, self.size = shot, area, reduced_size(shot.picture_size, area)
        self.region = self.paint = None
        if ignored:
            self.outside = ~shot.bars.cut_off(ignored.at((shot.height, shot.width)))
            self.region = resize_region(~self.outside, self.size)
            self.paint = painter(self.region)

    def prepare(self, frame: np.ndarray) -> np.ndarray:
        """Turn a whole frame (H, W, 3) uint8 into the picture (h, w, 3) that is segmented."""
        picture = reduce(self.shot.bars.cut_off(frame), self.area)
        return self.paint(picture) if self.paint else picture

    def visible(self, image: Any) -> Any:
        """Zero the ignored pixels of an image (h, w), or of a `Mask`; None stays None."""
        if self.region is None or image is None:
            return image
        if isinstance(image, Mask):
            return image._replace(
                soft=self.visible(image.soft), tracked=self.visible(image.tracked)
            )
        return image * ~self.region

    def whole_soft(self, soft: np.ndarray) -> np.ndarray:
        """Bring probabilities (h, w) uint8 to the whole frame (H, W)."""
        if self.size != self.shot.picture_size:
            soft = cv2.resize(soft, self.shot.picture_size[::-1])
            soft = soft * self.outside if self.paint else soft
        return self.shot.bars.put_back(soft)

    def whole_mask(self, mask: np.ndarray) -> np.ndarray:
        """Bring a mask (h, w) bool to the whole frame (H, W), with smooth boundaries."""
        if self.size == self.shot.picture_size:
            return self.shot.bars.put_back(mask)
        return self.whole_soft(255 * mask.view(np.uint8)) > 127

    def whole_ids(self, ids: np.ndarray, mask: np.ndarray) -> np.ndarray:
        """Bring ids (h, w) to the whole frame, inside the `whole_mask` (H, W) of their frame."""
        if self.size == self.shot.picture_size:
            return self.shot.bars.put_back(ids)
        wider = cv2.copyTo(ids, (ids > 0).view(np.uint8), cv2.dilate(ids, disc(1)))
        size = self.shot.picture_size[::-1]
        whole = self.shot.bars.put_back(
            cv2.resize(wider, size, None, 0, 0, cv2.INTER_NEAREST_EXACT)
        )
        return whole * mask.view(np.uint8)  # a factor of bool would be converted first


class Results:
    """The masks of the active frames of a shot, which an idle frame shares with the one before it.

    Args:
        journal: holds them.
        view: in which they were found.
        active: see `Survey`.
    """

    def __init__(self, journal: Journal, view: View, active: np.ndarray) -> None:
        self.journal, self.view, self.active = journal, view, active
        self._labels = lru_cache(4)(self._read_labels)  # a frame's mask and its ids need the same

    def put(self, index: int, unrefined: np.ndarray | None, soft: np.ndarray | None) -> None:
        """Store any unrefined mask and probabilities (h, w) of a frame."""
        if unrefined is not None:
            self.journal.put("unrefined", index, Labels.pack(unrefined.view(np.uint8), unrefined))
        if soft is not None:
            levels = np.ceil(255 * soft.clip(0, 1) - 0.5).astype(np.uint8)
            self.journal.put("soft", index, cv2.imencode(".png", levels)[1])

    def masks(self, kind: str = "labels") -> Sequence[np.ndarray]:
        """Return the foreground (H, W) bool of every frame, or its mask of the kind `unrefined`."""
        return self._frames(lambda t: self.view.whole_mask(self._labels(kind, t).foreground()))

    def objects(self, ids: np.ndarray, masks: Sequence[np.ndarray]) -> Sequence[np.ndarray]:
        """Return the objects (H, W) of every frame, given the id of each tracklet and `masks`."""
        return self._frames(
            lambda t: self.view.whole_ids(self._labels("labels", t).unpack(ids), masks[t])
        )

    def soft(self) -> Sequence[np.ndarray]:
        """Return the probabilities (H, W) uint8 of every frame, above 127 on its foreground."""

        def read(t: int) -> np.ndarray:
            if self.view.size != self.view.shot.picture_size:  # boundaries as in `whole_mask`
                return self.view.whole_soft(255 * self._labels("labels", t).foreground().view("u1"))
            soft = cv2.imdecode(self.journal.get("soft", t), cv2.IMREAD_UNCHANGED)
            return self.view.whole_soft(np.asarray(soft))

        return self._frames(read)

    def _read_labels(self, kind: str, index: int) -> Labels:
        number = int(self.active.searchsorted(index)) if kind == "labels" else index  # as linked
        return Labels(*self.journal.get(kind, number))

    def _frames(self, read: Any) -> Sequence[np.ndarray]:
        """Read frames on demand. Idle frames give the very array of the frame that they repeat."""
        read, active = lru_cache(4)(read), self.active
        return OnDemand(
            lambda t: read(int(active[active.searchsorted(t, "right") - 1])),
            range(self.view.shot.length),
        )
