"""The fields between consecutive frames and between key frames, computed when they are needed.

Every field depends only on the video, so the tracks do not depend on the order of the queries.
"""

from collections.abc import Collection
from typing import IO

import cv2
import numpy as np
import torch

from lrtl.machine.device import device
from lrtl.motion.chaining import pixel_grid
from lrtl.tracker.fields import Matcher, compose, fuse, step_field
from lrtl.tracker.memo import Memo
from lrtl.tracker.sources import Source
from lrtl.tracker.surfaces import CELLS, Surfaces, fill_lost, of_cells

KEY_STRIDE = 4  # frames between key frames; the last frame is one too
REACH = 6  # later key frames that each is linked with
CAMERA_POINTS = 24  # along the frame's longer side, to which the camera's motion is fitted

Pair = tuple[np.ndarray, np.ndarray]  # the fields from an earlier frame to a later one, and back


class Links:
    """The correspondences of one video. `memo.forget` bounds the memory that they take."""

    def __init__(
        self,
        source: Source,
        distances: Collection[int] = range(1, REACH + 1),
        spill: IO[bytes] | None = None,
    ) -> None:
        """Link the key frames that are one of some `distances` apart, counted in key frames."""
        self.source, self.size, self.distances = source, source.size, distances
        self.keys = sorted({*range(0, source.frames, KEY_STRIDE), source.frames - 1})
        self.match_step, self.match_keys = Matcher(25, 2), Matcher(12, 1)
        self.memo = Memo(spill)

    def picture(self, frame: int) -> np.ndarray:
        """Return a frame as RGB (H, W, 3) uint8."""
        return self.memo(self.source.picture, frame)

    def tokens(self, key: int) -> np.ndarray:
        """Return the features (C, h, w) of a key frame."""
        return self.memo(self.source.tokens, key)

    def step(self, frame: int, other: int) -> np.ndarray:
        """Return the field from a frame to an adjacent one."""
        return self.memo(self._steps, *sorted((frame, other)))[other < frame]

    def link(self, key: int, other: int) -> np.ndarray:
        """Return the field between two key frames that are one of the `distances` apart."""
        return self.memo(self._links, *sorted((key, other)))[other < key]

    def camera(self, frame: int, other: int) -> np.ndarray:
        """Return the dominant affine motion (2, 3) from a frame to an adjacent one."""
        return self.memo(self._cameras, *sorted((frame, other)))[other < frame]

    def _steps(self, frame: int, later: int) -> Pair:
        first, second = self.picture(frame), self.picture(later)
        forward, backward = self.source.flows(frame)
        forward = self.match_step(first, second, forward)
        backward = self.match_step(second, first, backward)
        return step_field(forward, backward), step_field(backward, forward)

    def _cameras(self, frame: int, later: int) -> Pair:
        stride = max(max(self.size) // CAMERA_POINTS, 1)
        points = pixel_grid(self.size, stride).reshape(2, -1).T
        moves = self.step(frame, later)[::stride, ::stride, :2].reshape(-1, 2)
        motion = cv2.estimateAffine2D(points.copy(), points + moves, method=cv2.LMEDS)[0]
        motion = np.eye(2, 3) if motion is None else motion
        return motion.astype(np.float32), cv2.invertAffineTransform(motion).astype(np.float32)

    def _surfaces(self, key: int) -> Surfaces:
        where = "cpu" if device().type == "mps" else device()  # MPS may lack border padding
        tokens = torch.tensor(self.tokens(key), device=where)
        grid = CELLS * tokens.shape[1], CELLS * tokens.shape[2]
        adjacent = [t for t in (key - 1, key + 1) if 0 <= t <= self.keys[-1]]
        steps = [of_cells(self.step(key, t), grid, tokens.device)[:2] for t in adjacent]
        return Surfaces(tokens, torch.cat(steps), self.size)

    def _links(self, key: int, later: int) -> Pair:
        """Chain shorter fields, guess where they are lost, and match the two frames from there."""
        first, second = self.picture(key), self.picture(later)
        first_surfaces, second_surfaces = (self.memo(self._surfaces, t) for t in (key, later))
        chained_forward = fill_lost(self._chain(key, later), first_surfaces, second_surfaces)
        chained_backward = fill_lost(self._chain(later, key), second_surfaces, first_surfaces)
        forward = self.match_keys(first, second, chained_forward[..., :2])
        backward = self.match_keys(second, first, chained_backward[..., :2])
        return (
            fuse(chained_forward, forward, backward, (first, second)),
            fuse(chained_backward, backward, forward, (second, first)),
        )

    def _chain(self, key: int, other: int) -> np.ndarray:
        """Choose for each pixel the most certain way, through one of up to three key frames."""
        between = [t for t in self.keys if min(key, other) < t < max(key, other)]
        if not between:
            way = 1 if other > key else -1
            field = self.step(key, key + way)
            for frame in range(key + way, other, way):
                field = compose(field, self.step(frame, frame + way))
            return field
        count = len(between) + 1
        between = [t for n, t in enumerate(between, 1) if {n, count - n} <= {*self.distances}]
        stops = sorted({between[0], between[len(between) // 2], between[-1]})
        best, *fields = (compose(self.link(key, t), self.link(t, other)) for t in stops)
        for field in fields:
            cv2.copyTo(field, (field[..., 2] < best[..., 2]).view(np.uint8), best)
        return best
