"""The tracker `long_flow` at half the size, on flow and features that it computes when needed.

It reads no store, so tracking a few windows of a long video costs only those windows.
"""

from functools import lru_cache
from pathlib import Path

import numpy as np

from lrtl.datasets.layout import Sequence
from lrtl.files.images import resize_frame
from lrtl.files.sources import checked_sha256
from lrtl.machine.device import device
from lrtl.machine.precision import resolve_precision
from lrtl.models.feature_encoder import FeatureEncoder
from lrtl.motion.estimators.dis import DisFlow
from lrtl.motion.grids import resized_points
from lrtl.settings.stages import FlowConfig, TracksConfig
from lrtl.tracker.links import KEY_STRIDE, Links
from lrtl.tracker.long_flow import track_by_links
from lrtl.tracker.sources import MIN_SIDE, encode_picture


class LongDis:
    """A `Tracker` of a prepared sequence. Its points are in pixels of `config.size`."""

    def __init__(self, source: Path, config: TracksConfig) -> None:
        video = Sequence.distinct(source)
        height, width = (max(side // 2, MIN_SIDE) for side in config.size)
        self.links = Links(DisSource(video, (height, width), config.weights))
        self.frames, self.size = len(video.frames), config.size
        self.made_by = {"weights_sha256": checked_sha256(config.weights), "content": video.content}
        self.made_by["features_precision"] = resolve_precision("auto", device())

    def track(
        self, points: np.ndarray, frame: int, first: int, last: int
    ) -> tuple[np.ndarray, np.ndarray]:
        """Track points through a range of frames; see `Tracker.track`."""
        small = resized_points(points, self.size, self.links.size)
        positions, visible = track_by_links(self.links, small, frame, first, last)
        return resized_points(positions, self.links.size, self.size), visible


class DisSource:
    """A `Source` with OpenCV's flow. At this size, RAFT-small comes no closer to `long_flow`."""

    def __init__(self, video: Sequence, size: tuple[int, int], weights: Path | None) -> None:
        self.frames, self.size, self.encoder = len(video.frames), size, FeatureEncoder(weights)
        self.dis = DisFlow(FlowConfig("dis_fast", size, (-1, 1), 1, "float32"))
        self._picture = lru_cache(4 * KEY_STRIDE)(lambda t: resize_frame(video.frame(t), size))

    def picture(self, frame: int) -> np.ndarray:
        """Read and resize a frame."""
        return self._picture(frame)

    def flows(self, frame: int) -> list[np.ndarray]:
        """Estimate the flows to the next frame and back."""
        pair = [self.dis.encode(self.picture(t)) for t in (frame, frame + 1)]
        return [*self.dis.flow(pair, pair[::-1]).transpose(0, 2, 3, 1)]

    def tokens(self, frame: int) -> np.ndarray:
        """Encode a frame."""
        return encode_picture(self.encoder, self.picture(frame))
