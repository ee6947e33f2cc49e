"""The frames, flow and features that the tracker reads: from stores, or computed on demand."""

from collections.abc import Callable, Iterable
from functools import lru_cache
from pathlib import Path
from threading import Lock
from typing import Protocol

import cv2
import numpy as np

from lrtl.datasets.layout import Sequence
from lrtl.files.images import resize_frame, with_aspect
from lrtl.machine.device import device
from lrtl.models.feature_encoder import FeatureEncoder
from lrtl.models.feature_store import FeatureStore
from lrtl.models.inputs import network_input
from lrtl.motion.estimators.raft import Encoding, RaftFlow
from lrtl.motion.store import FlowStore
from lrtl.settings.stages import PATCH, FlowConfig
from lrtl.tracker.fields import LOST, step_field
from lrtl.tracker.zoom import CROP, ZOOM_UPDATES, ZOOMED, worst_box, zoom_in

# Sizes are areas, which take the aspect ratio of the frames.
SIZE = (320, 568)
# RAFT's sizes and updates. The first suffices for most frames, because the tracker sharpens flow.
FLOW_LEVELS = (((160, 288), 4), ((320, 568), 5))
MAX_INCONSISTENT = 0.03  # fraction of a frame's flow, above which the next level is used
MIN_SIDE = 64  # px, which RAFT's pyramid needs
BLOCK = 32  # frames that are decoded together, because a video is slow to read backward
WEIGHT_FILES = ("raft-small.pth", "dinov2_small.safetensors")


class Source(Protocol):
    """A video as the tracker sees it."""

    frames: int
    size: tuple[int, int]  # (H, W) of its pictures and flow

    def picture(self, frame: int) -> np.ndarray:
        """Return a frame as RGB (H, W, 3) uint8."""

    def flows(self, frame: int) -> list[np.ndarray]:
        """Return the flows (H, W, 2) in pixels from a frame to the next one, and back."""

    def tokens(self, frame: int) -> np.ndarray:
        """Return DINOv2's features (C, h, w) of a frame."""


class StoredSource:
    """A prepared sequence with its stores."""

    def __init__(self, video: Sequence, flow: FlowStore, features: FeatureStore) -> None:
        self.video, self.flow, self.features = video, flow, features
        self.frames = len(video.frames)
        self.size = flow.attributes["height"], flow.attributes["width"]

    def picture(self, frame: int) -> np.ndarray:
        """Read and resize a frame."""
        return resize_frame(self.video.frame(frame), self.size)

    def flows(self, frame: int) -> list[np.ndarray]:
        """Read the flows to the next frame and back."""
        return [self.flow.read(*at).transpose(1, 2, 0) for at in ((frame, 1), (frame + 1, -1))]

    def tokens(self, frame: int) -> np.ndarray:
        """Read the features of a frame."""
        return self.features.read(frame, "tokens")[0]


class LiveSource:
    """Frames whose flow and features are computed when they are asked for, in any thread.

    Args:
        read: yields the RGB frames uint8 of a range of indices. Only one call runs at a time.
        shape: the number of frames, and their height and width.
        weights: the pretrained weights of RAFT-small and of DINOv2.
        threads: the number of threads that work on different frames.
        on_device: wraps a function that runs a network.
    """

    def __init__(
        self,
        read: Callable[[range], Iterable[np.ndarray]],
        shape: tuple[int, int, int],
        weights: Iterable[Path],
        threads: int,
        on_device: Callable[[Callable], Callable],
    ) -> None:
        size, reading = _fitted(SIZE, shape[1:]), Lock()
        self.frames, self.size, self.on_device = shape[0], size, on_device
        raft, dino = weights
        self.rafts = [
            RaftFlow(
                FlowConfig("raft_small", _fitted(area, shape[1:]), (1,), updates, "auto", raft)
            )
            for area, updates in FLOW_LEVELS
        ]
        self.zoomed = RaftFlow(FlowConfig("raft_small", ZOOMED, (1,), ZOOM_UPDATES, "auto", raft))
        self.encoder = FeatureEncoder(dino)
        self.encoder.dino_on(device())  # once, before the threads need it

        # These do not refer to `self`, so that the caches are freed together with it.
        @lru_cache(3 + threads // 8)
        def block(index: int) -> list[np.ndarray]:
            frames = read(range(shape[0])[index * BLOCK :][:BLOCK])
            return [resize_frame(frame, size).copy() for frame in frames]

        def picture(frame: int) -> np.ndarray:
            with reading:
                return block(frame // BLOCK)[frame % BLOCK]

        @lru_cache(8 * threads)
        def encoding(raft: RaftFlow, frame: int) -> Encoding:
            return on_device(raft.encode)(resize_frame(picture(frame), raft.size))

        self._picture, self.encoding = picture, encoding

    def picture(self, frame: int) -> np.ndarray:
        """Read and resize a frame, together with its block."""
        return self._picture(frame)

    def flows(self, frame: int) -> list[np.ndarray]:
        """Estimate the flows to the next frame and back; for fast motion, at a larger size."""
        both = frame, frame + 1
        for raft in self.rafts:
            flows = self._both_ways(raft, [self.encoding(raft, t) for t in both], self.size)
            variances = np.stack([step_field(*way)[..., 2] for way in (flows, flows[::-1])])
            if np.mean(variances[0] > LOST / 2) <= MAX_INCONSISTENT:
                break
        if box := worst_box(variances):
            zoom_in(flows, [*map(self.picture, both)], box, self._of_crops)
        return flows

    def _of_crops(self, crops: list[np.ndarray]) -> list[np.ndarray]:
        return self._both_ways(self.zoomed, [*map(self.on_device(self.zoomed.encode), crops)], CROP)

    def _both_ways(
        self, raft: RaftFlow, pair: list[Encoding], size: tuple[int, int]
    ) -> list[np.ndarray]:
        """Estimate the flows (h, w, 2) between two frames, in pixels of a size (h, w)."""
        scale = np.divide(size, raft.size, dtype=np.float32)[::-1, None, None]
        flows = (scale * self.on_device(raft.flow)([a], [b])[0] for a, b in (pair, pair[::-1]))
        return [cv2.resize(flow.transpose(1, 2, 0), size[::-1]) for flow in flows]

    def tokens(self, frame: int) -> np.ndarray:
        """Encode a frame."""
        return self.on_device(encode_picture)(self.encoder, self.picture(frame))


def encode_picture(encoder: FeatureEncoder, picture: np.ndarray) -> np.ndarray:
    """Compute the tokens (C, h, w) of an RGB frame, with a patch for every 16 pixels."""
    height, width = (PATCH * -(-side // 16) for side in picture.shape[:2])
    image = network_input([picture], (height, width), "area")
    return encoder(image.to(device())).tokens[0].cpu().numpy()


def _fitted(size: tuple[int, int], frame: tuple[int, int]) -> tuple[int, int]:
    height, width = with_aspect(size, frame, 8)
    return max(height, MIN_SIDE), max(width, MIN_SIDE)
