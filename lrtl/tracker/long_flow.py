"""Track points from their frame to the key frames, and from there to the frames between."""

from bisect import bisect_left, bisect_right
from itertools import pairwise
from pathlib import Path
from typing import Self

import numpy as np

from lrtl.datasets.layout import Sequence
from lrtl.models.feature_store import FeatureStore
from lrtl.motion.store import FlowStore
from lrtl.motion.trackers.chained import about_flow
from lrtl.settings.stages import TracksConfig
from lrtl.tracker.chains import between, most_certain, walk
from lrtl.tracker.fields import LOST, follow_field, is_inside
from lrtl.tracker.links import REACH, Links
from lrtl.tracker.sources import StoredSource


class LongFlow:
    """A long-range tracker on optical flow and DINOv2's features.

    Key frames are matched with each other directly, so errors do not add up, and a point is found
    again after an occlusion. A hidden point moves with its surface. The choice between chains by
    their uncertainty follows MFT (Neoral, Serych and Matas 2024). Nothing here is trained.

    Points are arrays (3, N) of x, y and variance; see `lrtl.tracker.fields`.
    """

    def __init__(self, video: Sequence, flow: FlowStore, features: FeatureStore) -> None:
        """Track in a video, given its flow at gaps 1 and -1, and its features.

        Raises:
            ValueError: a store is of other frames, or the flow lacks a gap.
        """
        remedy = "set flow.gaps and run its rule"
        if not {-1, 1} <= set(flow.attributes["gaps"]):
            raise ValueError(f"{flow.path} has no flow of gaps -1 and 1; {remedy}")
        if flow.attributes.get("content") not in (None, video.content):
            remedy = "pass that sequence's own flow store"
            raise ValueError(f"{flow.path} was made from other frames than {video.name}; {remedy}")
        features.check(video)
        self.links = Links(StoredSource(video, flow, features))
        self.frames, self.size = len(video.frames), self.links.size
        about = ("weights_sha256", "height", "width")
        self.made_by = about_flow(flow) | {"features": {k: features.attributes[k] for k in about}}

    @classmethod
    def open(cls, source: Path, config: TracksConfig) -> Self:
        """Open a sequence's flow store, and the sequence and the features that `config` names."""
        if not (config.sequence and config.features):
            remedy = "pass --sequence, and --features with a store of `lrtl features`"
            raise ValueError(f"{config.tracker} needs more than the flow in {source}; {remedy}")
        features = FeatureStore.open(config.features)
        return cls(Sequence.distinct(config.sequence), FlowStore.open(source), features)

    def track(
        self, points: np.ndarray, frame: int, first: int, last: int
    ) -> tuple[np.ndarray, np.ndarray]:
        """Track points through a range of frames; see `Tracker.track`."""
        return track_by_links(self.links, points, frame, first, last)


def track_by_links(
    links: Links, points: np.ndarray, frame: int, first: int, last: int
) -> tuple[np.ndarray, np.ndarray]:
    """Track points as `Tracker.track` does. Only the links around these frames are computed."""
    if not points.shape[1]:
        shape = last - first + 1, 0
        return np.empty((shape[0], 2, 0), np.float32), np.empty(shape, bool)
    keys = links.keys
    keys = keys[bisect_right(keys, first) - 1 : bisect_left(keys, last) + 1]
    links.memo.forget(keys[0] - 1, keys[-1] + 1)
    start = np.vstack([points, np.zeros_like(points[:1])]).astype(np.float32)
    found = _at_keys(links, start, frame, keys) | {frame: start}
    for earlier, later in pairwise(sorted(found)):
        found |= between(links, earlier, found[earlier], later, found[later])
    x, y, variance = np.stack([found[t] for t in range(first, last + 1)], 1)
    visible = (variance < LOST) & is_inside(x, y, links.size)
    visible[frame - first] = True
    return np.stack([x, y], 1), visible


def _at_keys(links: Links, start: np.ndarray, frame: int, keys: list[int]) -> dict[int, np.ndarray]:
    """Reach every key frame through the two that surround the query frame."""
    before, after = bisect_right(keys, frame) - 1, bisect_left(keys, frame)
    entries = {i: walk(links, start, frame, keys[i])[-1] for i in {before, after}}
    found: dict[int, np.ndarray] = {}
    for index in sorted(range(len(keys)), key=lambda i: abs(keys[i] - frame)):
        sources = {i: points for i, points in entries.items() if abs(i - index) <= REACH}
        if len(sources) < len(entries):
            way = 1 if index > after else -1
            sources |= {i: found[i] for i in (index - way * REACH // 2, index - way)}
        ends = [
            points if i == index else follow_field(points, links.link(keys[i], keys[index]))
            for i, points in sources.items()
        ]
        found[index] = most_certain(np.stack([*sources.values()]), np.stack(ends))
    return {keys[index]: points for index, points in found.items()}
