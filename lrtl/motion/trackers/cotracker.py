"""CoTracker2 and CoTracker3, over the sliding windows that see the wanted frames and no others.

Karaev et al., "CoTracker: It is better to track together", ECCV 2024, and "CoTracker3", 2024. The
model is the published one, used as its predictors use it: 6 updates on frames of the model's
own resolution. Licence of its code and weights: CC BY-NC 4.0, not for commercial use.
"""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import torch
from torch import Tensor

from lrtl.datasets.layout import Sequence
from lrtl.machine.compute import Compute
from lrtl.motion.grids import AUXILIARY
from lrtl.motion.trackers.cotracker2.network import Network, encode
from lrtl.motion.trackers.cotracker_blocks import in_blocks
from lrtl.motion.trackers.learned import (
    Learned,
    import_code,
    read_frame,
    with_weights,
)
from lrtl.settings.stages import TracksConfig

UPDATES = 6
CLIP = 101  # frames tracked at once in the papers' released schedule
AUXILIARY_OFFSETS = np.array([-7, 7])  # frames from the query frame to the auxiliary points
BLOCKS_IN_MEMORY = 8  # a block of CoTracker2's correlations takes this part of a GPU
CPU_BLOCK_BYTES = 2**28
DECODERS = 2  # threads


class Variant(NamedTuple):
    """A published model, and how its predictor says that a point is visible."""

    build: dict  # arguments of the published constructor
    joint: bool  # one pass over the whole window, not sliding windows either way
    visible: Callable[..., Tensor]


VARIANTS = {
    "cotracker2": Variant(
        {"v2": True, "window_len": 8},
        False,
        lambda visibility, *_: visibility > 0.9,
    ),
    "cotracker3_offline": Variant(
        {"offline": True, "window_len": 60},
        True,
        lambda visibility, *_: visibility > 0.9,
    ),
    "cotracker3_online": Variant(
        {"offline": False, "window_len": 16},
        False,
        lambda visibility, confidence, *_: visibility * confidence > 0.6,
    ),
}


def open_cotracker(
    source: Path, config: TracksConfig, compute: Compute | None = None
) -> "CoTracker":
    """Build a CoTracker for a prepared sequence.

    Raises:
        ValueError: CoTracker's code is not installed, or the weights are not of this model.
    """
    variant = VARIANTS[config.tracker]
    code = import_code("cotracker")
    model = code.build_cotracker(**variant.build)
    adapter = CoTracker2 if config.tracker == "cotracker2" else CoTracker
    return adapter(Sequence.distinct(source), config, with_weights(model, config), compute)


class CoTracker(Learned):
    """Joint tracking of all points of a call, with auxiliary points at frames near the query frame.

    With sliding windows, points are tracked from the query frame on and, in the reversed clip, from
    it back. The windows fall where they fall when the whole clip is tracked: the whole video, or
    `CLIP` frames around the query frame if it is longer. Those that end before the first auxiliary
    points or begin after the last wanted frame are left out; the tracks stay the same.
    """

    def __init__(
        self, sequence: Sequence, config: TracksConfig, model: Any, compute: Compute | None = None
    ) -> None:
        super().__init__(sequence, config, model, tuple(model.model_resolution), compute)
        self.variant, self.auxiliary = (
            VARIANTS[config.tracker],
            AUXILIARY[config.auxiliary](self.size),
        )

    def track(self, points, frame, first, last):
        """Track points through a range of frames; see `Tracker.track`."""
        positions = np.empty((last - first + 1, *points.shape), np.float32)
        visibility = np.empty((last - first + 1, points.shape[1]), bool)
        calls = -(-points.shape[1] // self.config.points_per_call)
        for call in range(calls):  # every call has points all over the frame
            part = np.s_[..., call::calls]
            track = self._joint if self.variant.joint else self._both_ways
            positions[part], visibility[part] = track(points[part], frame, first, last)
        positions[frame - first], visibility[frame - first] = points, True
        return positions, visibility

    def _joint(self, points: np.ndarray, frame: int, first: int, last: int):
        """Track points through the whole window in one pass."""
        near = np.clip(frame + AUXILIARY_OFFSETS, first, last)
        return self._call(points, np.arange(first, last + 1), frame - first, near - first)

    def _both_ways(self, points: np.ndarray, frame: int, first: int, last: int):
        """Track points ahead in the clip and, reversed, back."""
        lower, upper = released_clip(frame, self.frames)
        clip = np.arange(min(lower, first), max(upper, last + 1))
        ahead = self._half(points, clip, frame - int(clip[0]), last - frame)
        behind = self._half(points, clip[::-1], int(clip[-1]) - frame, frame - first)
        return tuple(np.concatenate([b[:0:-1], a]) for a, b in zip(ahead, behind, strict=True))

    def _half(self, points: np.ndarray, clip: np.ndarray, query: int, reach: int):
        """Track points from index `query` of a clip `reach` frames on: (reach + 1, 2, N)."""
        if reach == 0:
            return points[None], np.ones((1, points.shape[1]), bool)
        window = self.model.window_len
        near = np.clip(query + AUXILIARY_OFFSETS, 0, len(clip) - 1)
        first = int(near[0]) if self.auxiliary.size else query
        start, stop = wanted_windows(first, query + reach, len(clip), window)
        # The model fills its last window up with the last frame, but skips half a window or less.
        frames = np.pad(clip[start:stop], (0, max(window - (stop - start), 0)), mode="edge")
        tracks = self._call(points, frames, query - start, near - start)
        return tuple(t[query - start : query - start + reach + 1] for t in tracks)

    def _call(self, points: np.ndarray, frames: np.ndarray, query: int, near: np.ndarray):
        """Run the model on frames of the video, with points queried at index `query` of them.

        Args:
            points: (2, N) in px.
            frames: the video frames that the model sees, in its order.
            query: index among `frames` at which the points are.
            near: indices at which the auxiliary points are; one that is `query` is skipped.

        Returns:
            positions (frames, 2, N) in px and visibility (frames, N).
        """
        groups = [(query, points)] + [(i, self.auxiliary) for i in near if i != query]
        queries = np.concatenate(
            [np.vstack([np.full(p.shape[1], i), p * self.scale]) for i, p in groups], axis=1
        ).T  # (N + auxiliary, 3): index, x, y
        with torch.inference_mode():
            positions, visible = self._forward(frames, queries)
            tracked = np.s_[:, : points.shape[1]]
            positions = positions[tracked].float().transpose(1, 2).cpu().numpy()  # (T, 2, N)
            return positions / self.scale, visible[tracked].cpu().numpy()

    def _forward(self, frames: np.ndarray, queries: np.ndarray) -> tuple[Tensor, Tensor]:
        """Call the published model: positions (T, N, 2) in its px, and visibility (T, N)."""
        where = next(self.model.parameters()).device
        with self.compute.autocast(), in_blocks(self.model):
            positions, *seen = self.model(
                video=self.images[frames].to(where)[None],  # (1, T, 3, h, w)
                queries=torch.tensor(queries, dtype=torch.float32, device=where)[None],
                iters=UPDATES,
            )
        scores = (one[0] for one in seen if isinstance(one, Tensor))
        return self._judged(positions[0], *scores)

    def _judged(self, positions: Tensor, *scores: Tensor) -> tuple[Tensor, Tensor]:
        """Turn scores into visibility. A score that is not finite spoils its position too."""
        return positions.where(scores[0].isfinite()[..., None], torch.nan), self.variant.visible(
            *scores
        )


class CoTracker2(CoTracker):
    """CoTracker2 by our own forward pass. It keeps the encodings of the frames it used last."""

    def __init__(
        self, sequence: Sequence, config: TracksConfig, model: Any, compute: Compute | None = None
    ) -> None:
        super().__init__(sequence, config, model, compute)
        self.block_bytes = self.compute.gpu_bytes // BLOCKS_IN_MEMORY or CPU_BLOCK_BYTES
        self.use_precision(self.compute.precision)
        self.pyramids: dict[int, Tensor] = {}  # by frame, in the order of their last use

    def use_precision(self, precision: str) -> None:
        """Multiply in another precision from now on. Frames are always encoded in float32."""
        super().use_precision(precision)
        self.network = Network(self.model, getattr(torch, precision), self.block_bytes)

    def _encoded(self, frames: list[int]) -> list[Tensor]:
        """Give the pyramids of some frames. Threads decode a few missing ones ahead."""
        missing = [frame for frame in dict.fromkeys(frames) if frame not in self.pyramids]
        for frame in self.pyramids.keys() & frames:
            self.pyramids[frame] = self.pyramids.pop(frame)
        kept = max(kept_frames(self.config.radius, self.model.window_len), len({*frames}))
        while len(self.pyramids) + len(missing) > kept:
            oldest = next(iter(self.pyramids))
            del self.pyramids[oldest]

        read = partial(read_frame, self.sequence, size=self.size, seen=self.seen)
        with ThreadPoolExecutor(DECODERS, "lrtl-decode") as decoders:
            images = decoders.map(read, missing, buffersize=DECODERS)
            for frame, image in zip(missing, images, strict=True):
                self.pyramids[frame] = encode(self.model, image.to(self.compute.device))
        return [self.pyramids[frame] for frame in frames]

    def _forward(self, frames: np.ndarray, queries: np.ndarray) -> tuple[Tensor, Tensor]:
        pyramids = self._encoded(frames.tolist())
        positions, logits = self.network.track(pyramids, queries, UPDATES)
        return self._judged(positions, logits.sigmoid())


def kept_frames(radius: int, window: int) -> int:
    """Count the encodings to keep. Shared tracks reach twice the radius and a window either way."""
    return 2 * (2 * radius + window)


def released_clip(frame: int, frames: int) -> tuple[int, int]:
    """The clip (first, last + 1) that the released schedule tracks for a query frame."""
    if frames <= CLIP:
        return 0, frames
    first = min(max(frame - CLIP // 2, 0), frames - CLIP)
    return first, first + CLIP


def wanted_windows(first: int, last: int, frames: int, window: int) -> tuple[int, int]:
    """The part (start, stop) of a clip that the windows which see `first` to `last` cover.

    Windows of `window` frames begin at every multiple of half a window until one reaches the end of
    the clip, which may cut it short. The first wanted is the first that holds `first`; the last is
    the last that holds `last`, which has the final say on it.
    """
    step = window // 2
    first_begin = max((first - window) // step + 1, 0) * step
    last_begin = min(last // step, max(-(-(frames - window) // step), 0)) * step
    return first_begin, min(last_begin + window, frames)
