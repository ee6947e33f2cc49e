"""The fields between consecutive frames and between key frames, computed when they are needed.

Every field depends only on the video, so the tracks do not depend on the order of the queries.
"""

from typing import Any

import cv2
import numpy as np
import torch

from lrtl.datasets.layout import Sequence
from lrtl.files.images import resize_frame
from lrtl.machine.device import device
from lrtl.models.feature_store import FeatureStore
from lrtl.motion.chaining import pixel_grid
from lrtl.motion.store import FlowStore
from lrtl.tracker.fields import Matcher, compose, fuse, step_field
from lrtl.tracker.surfaces import CELLS, Surfaces, fill_lost, of_cells

KEY_STRIDE = 4  # frames between key frames; the last frame is one too
REACH = 6  # later key frames that each is linked with
CAMERA_POINTS = 24  # along the frame's longer side, to which the camera's motion is fitted

Pair = tuple[np.ndarray, np.ndarray]  # the fields from an earlier frame to a later one, and back


class Links:
    """The correspondences of one video. `forget` bounds the memory that they take."""

    def __init__(self, video: Sequence, flow: FlowStore, features: FeatureStore) -> None:
        self.video, self.flow, self.features = video, flow, features
        self.size = flow.attributes["height"], flow.attributes["width"]
        self.keys = sorted({*range(0, len(video.frames), KEY_STRIDE), len(video.frames) - 1})
        self.match_step, self.match_keys = Matcher(25, 2), Matcher(12, 1)
        self.kept: dict[tuple[Any, ...], Any] = {}  # by a method's name and its frames

    def forget(self, first: int, last: int) -> None:
        """Free everything that involves a frame outside a range."""
        self.kept = {
            key: value for key, value in self.kept.items() if first <= key[1] and key[-1] <= last
        }

    def step(self, frame: int, other: int) -> np.ndarray:
        """Return the field from a frame to an adjacent one."""
        return self._once(self._steps, *sorted((frame, other)))[other < frame]

    def link(self, key: int, other: int) -> np.ndarray:
        """Return the field between two key frames that are at most `REACH` key frames apart."""
        return self._once(self._links, *sorted((key, other)))[other < key]

    def camera(self, frame: int, other: int) -> np.ndarray:
        """Return the dominant affine motion (2, 3) from a frame to an adjacent one."""
        return self._once(self._cameras, *sorted((frame, other)))[other < frame]

    def _once(self, compute: Any, *frames: int) -> Any:
        """Call a method with some frames, unless its result is kept."""
        key = compute.__name__, *frames
        if key not in self.kept:
            self.kept[key] = compute(*frames)
        return self.kept[key]

    def _frame(self, frame: int) -> np.ndarray:
        return resize_frame(self.video.frame(frame), self.size)

    def _steps(self, frame: int, later: int) -> Pair:
        one, other = (self._once(self._frame, t) for t in (frame, later))
        there = self.match_step(one, other, self.flow.read(frame, 1).transpose(1, 2, 0))
        back = self.match_step(other, one, self.flow.read(later, -1).transpose(1, 2, 0))
        return step_field(there, back), step_field(back, there)

    def _cameras(self, frame: int, later: int) -> Pair:
        stride = max(max(self.size) // CAMERA_POINTS, 1)
        points = pixel_grid(self.size, stride).reshape(2, -1).T
        moves = self.step(frame, later)[::stride, ::stride, :2].reshape(-1, 2)
        motion = cv2.estimateAffine2D(points.copy(), points + moves, method=cv2.LMEDS)[0]
        motion = np.eye(2, 3) if motion is None else motion
        return motion.astype(np.float32), cv2.invertAffineTransform(motion).astype(np.float32)

    def _surfaces(self, key: int) -> Surfaces:
        where = "cpu" if device().type == "mps" else device()  # MPS may lack border padding
        tokens = torch.tensor(self.features.read(key, "tokens")[0], device=where)
        grid = CELLS * tokens.shape[1], CELLS * tokens.shape[2]
        adjacent = [t for t in (key - 1, key + 1) if 0 <= t <= self.keys[-1]]
        steps = [of_cells(self.step(key, t), grid, tokens.device)[:2] for t in adjacent]
        return Surfaces(tokens, torch.cat(steps), self.size)

    def _links(self, key: int, later: int) -> Pair:
        """Chain shorter fields, guess where they are lost, and match the two frames from there."""
        one, other = (self._once(self._frame, t) for t in (key, later))
        own, others = (self._once(self._surfaces, t) for t in (key, later))
        ahead = fill_lost(self._chain(key, later), own, others)
        behind = fill_lost(self._chain(later, key), others, own)
        there = self.match_keys(one, other, ahead[..., :2])
        back = self.match_keys(other, one, behind[..., :2])
        return fuse(ahead, there, back, (one, other)), fuse(behind, back, there, (other, one))

    def _chain(self, key: int, other: int) -> np.ndarray:
        """Choose for each pixel the most certain way, through one of up to three key frames."""
        between = [t for t in self.keys if min(key, other) < t < max(key, other)]
        if not between:
            way = 1 if other > key else -1
            field = self.step(key, key + way)
            for frame in range(key + way, other, way):
                field = compose(field, self.step(frame, frame + way))
            return field
        stops = sorted({between[0], between[len(between) // 2], between[-1]})
        best, *fields = (compose(self.link(key, t), self.link(t, other)) for t in stops)
        for field in fields:
            cv2.copyTo(field, (field[..., 2] < best[..., 2]).view(np.uint8), best)
        return best
