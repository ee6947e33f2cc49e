"""Segment the frames of an arena in order, while its empty scene follows slow changes."""

from collections import deque
from collections.abc import Iterator
from functools import partial
from itertools import groupby
from typing import Any

import cv2
import numpy as np

from lrtl.activity.camera import to_frame
from lrtl.fixed_camera.arena.changes import CLEARLY
from lrtl.fixed_camera.arena.model import UPPER, Arena
from lrtl.fixed_camera.arena.visitors import find_bodies
from lrtl.masks.blobs import Blob, draw
from lrtl.masks.pixels import disc
from lrtl.postprocess.window import Mask, Runner, Stretch, Window

UPDATE_FRAMES = 25  # from one update of the scene to the next
UPDATE_WEIGHT = 0.25  # of a frame in an update; raising it also absorbs animals that are missed


class ArenaMasks:
    """The masks of the arenas of one clip at a time."""

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        """Forget all earlier frames."""
        self.scene: np.ndarray | None = None  # as it is now
        self.first = -1  # the first frame of its stretch
        self.period = -1  # of its last update, in `UPDATE_FRAMES` since then

    def segment(self, stretch: Stretch, window: Window, runner: Runner) -> Iterator[Mask]:
        """Yield the masks of a window within an arena."""
        assert window.numbers
        deque(window.masks, 0)  # the boundary step needs every frame
        arena = stretch.arena
        assert arena is not None
        if self.scene is None or self.first != stretch.first:
            self.scene, self.first, self.period = arena.scene, stretch.first, -1
        arena = arena._replace(scene=self.scene)
        numbered = zip(window.numbers, window.frames, strict=True)
        for period, group in groupby(numbered, lambda one: (one[0] - self.first) // UPDATE_FRAMES):
            own = [frame for _, frame in group]
            if period != self.period:
                arena = runner.timed("background", _updated)(arena, own[0])
                self.scene, self.period = arena.scene, period
            yield from runner.map("background", partial(_segment, arena), own)

    def state(self) -> list[Any]:
        """Return what the next frames need."""
        return [self.scene, self.first, self.period]

    def restore(self, state: list[Any]) -> None:
        """Continue from a result of `state`."""
        self.scene, self.first, self.period = state


def _segment(arena: Arena, frame: np.ndarray) -> Mask:
    image, motion = arena.view(frame)
    soft = draw(find_bodies(arena, image), image.shape).astype(np.float32)
    soft = to_frame(soft, motion)
    if soft.shape != frame.shape[:2]:
        soft = cv2.resize(soft, frame.shape[1::-1])
    return Mask(soft, fixed_camera=True)


def _updated(arena: Arena, frame: np.ndarray) -> Arena:
    """Move the scene towards a frame, except around its animals."""
    image, _ = arena.view(frame)
    animals = [one for one in find_bodies(arena, image) if not _is_ghost(one, image, arena.scene)]
    blend = cv2.addWeighted(image, UPDATE_WEIGHT, arena.scene, 1 - UPDATE_WEIGHT, 0)
    return arena._replace(scene=np.where(arena.around(animals), arena.scene, blend))


def _is_ghost(blob: Blob, image: np.ndarray, scene: np.ndarray) -> bool:
    """Tell whether a blob has its outline in the scene only, because something has gone from it."""
    blob = blob.grown(1, image.shape)
    inside = blob.inside.view(np.uint8)
    outline = (inside - cv2.erode(inside, disc(2), borderValue=0)).view(bool)

    def edge(picture: np.ndarray) -> float:
        edges = cv2.morphologyEx(picture[blob.box], cv2.MORPH_GRADIENT, disc(1))
        return float(np.quantile(edges[outline], UPPER, method="nearest"))

    return edge(scene) > CLEARLY * edge(image)
