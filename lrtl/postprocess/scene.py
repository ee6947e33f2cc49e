"""The findings of the post-processing steps about a clip, for linking and for messages."""

from collections.abc import Mapping
from typing import Any

import cv2
import numpy as np

from lrtl.masks.pixels import disc, label, mean_by, resize_by_halving
from lrtl.media.spans import spans
from lrtl.motion.chaining import pixel_grid, warp
from lrtl.postprocess.window import Mask, Window

SCENE_FILE = "scene.json"  # beside the workflow's masks
TRACKED_FILE = "tracked.npz"  # likewise; the tracked objects of each frame, as the bytes of a PNG
BY_NETWORK = "by_network"  # a key of a summary, if a trained network gave the foreground
# These are fields of `Mask`.
FINDINGS = ("fixed_camera", "masked_view", "fell_back", "only_specks", "missed", "new_scene")
MEASURES = ("agreement", "continuity", "matched", "retained", "unmoved", "overlooked")
CLEAR_MOTION = 0.01  # fraction of a frame from which its motion mask counts towards `retained`
MAX_FRAGMENT = 0.05  # a piece below this fraction of a moving region does not count as retained
MATCH_EVERY = 8  # frames
CHECK_STRIDE = 8  # frames of which one is checked for motion that a trained network has missed
MIN_MOVING, MIN_COVERED = 0.001, 0.2  # of the frame that must move, and of a region that is found
MAX_MISSED = 0.25  # of the moving area
LIKE_COLOUR = 30  # largest difference in any channel, of 255


class Scene:
    """Collect the frames of a clip to which each of `FINDINGS` applies, and `MEASURES`."""

    def __init__(self) -> None:
        self.count, self.spans = 0, {finding: list[list[int]]() for finding in FINDINGS}
        self.overlaps = {name: np.zeros(2, int) for name in MEASURES}
        self.previous: np.ndarray | None = None
        self.lookalikes = 0
        self.intervals: list[dict[str, Any]] = []

    def repeat(self, times: int) -> None:
        """Add frames that have the findings of the last one."""
        for own in self.spans.values():
            if own and own[-1][1] == self.count - 1:
                own[-1][1] += times
        self.count += times

    def add(self, mask: Mask) -> None:
        """Add the next frame."""
        findings = [name for name in FINDINGS if getattr(mask, name)]
        if interval := mask.interval:
            if interval.record and interval.record not in self.intervals[-1:]:
                self.intervals.append(interval.record)
            if interval.arena:
                findings.append("arena")
                self.lookalikes = max(self.lookalikes, interval.arena.lookalikes)
        for finding in findings:
            self.spans[finding] = spans([self.count], self.spans.get(finding, ()))
        self.count += 1
        if mask.unmoved is not None:
            self.overlaps["unmoved"] += round(100 * mask.unmoved), 100
        if mask.missed is not None:
            self.overlaps["overlooked"] += mask.missed, 1
        if mask.given is None:
            return
        small = cv2.resize(mask.soft, mask.given.shape[::-1]) > 0.5
        given = None if mask.masked_view else mask.given > 0.5  # it shows the field's rim
        matched = None if mask.matched is None else mask.matched & small
        for name, other in zip(MEASURES[:3], (given, self.previous, matched), strict=True):
            if other is not None:
                self.overlaps[name] += np.count_nonzero([small & other, small | other], (1, 2))
        if given is not None and given.mean() > CLEAR_MOTION:
            pieces, whole = (np.bincount(n.ravel())[n] for _, n in map(label, (small, given)))
            covered = small & given & (pieces > MAX_FRAGMENT * whole)
            self.overlaps["retained"] += np.count_nonzero([covered, given], (1, 2))
        self.previous = small

    def summary(self) -> dict[str, Any]:
        """Return the `spans` of each finding that applies to any frame, and the measures.

        `agreement` is the IoU of the masks with `Mask.given`. `continuity` is the
        IoU of each mask with the next. `matched` is the fraction of the foreground that passes
        `match_colours`. `retained` is the fraction of the earlier masks that the final ones cover.
        `unmoved` and `overlooked` are the means of `Mask.unmoved` and `Mask.missed`.
        Each is left out if there is no foreground to compare. `arena` has the spans of arenas,
        `lookalikes` is that of `Arena`, and `intervals` lists the `Stretch.record` of each.
        """
        found: dict[str, Any] = {finding: own for finding, own in self.spans.items() if own}
        found |= {"lookalikes": self.lookalikes} if self.lookalikes else {}
        found |= {"intervals": self.intervals} if self.intervals else {}
        sums = self.overlaps.items()
        return found | {name: round(float(both / any_), 3) for name, (both, any_) in sums if any_}


def match_colours(window: Window, t: int) -> np.ndarray | None:
    """Find the pixels (h, w) of a frame whose flow leads to a like colour in the next frame.

    Flow that has lost an object is often zero in both directions, so a round trip cannot tell.
    The result is None for all but every `MATCH_EVERY`th frame of a clip.
    """
    if (window.start + t) % MATCH_EVERY or t >= len(window.forward):
        return None
    size = window.foreground.shape[1:]
    now, then = (
        cv2.resize(frame, size[::-1], interpolation=cv2.INTER_AREA).transpose(2, 0, 1)
        for frame in window.frames[t : t + 2]
    )
    reached = warp(then.astype(np.float32), pixel_grid(size) + window.forward[t])
    return np.abs(now - reached).max(0) < LIKE_COLOUR


def misses(soft: np.ndarray, moving: np.ndarray) -> bool | None:
    """Tell whether a soft mask lacks much of what moves (h, w) bool; None if nothing does."""
    count, regions = label(moving)
    areas = np.bincount(regions[moving], minlength=count)
    areas *= areas >= MIN_MOVING * moving.size
    covered = cv2.dilate(resize_by_halving(soft, moving.shape), disc(1)) > 0.5
    missed = areas[mean_by(regions, count, covered) < MIN_COVERED].sum()
    return bool(missed > MAX_MISSED * areas.sum()) if areas.any() else None


def frames_of(scene: Mapping[str, Any], finding: str) -> set[int]:
    """Return the frames to which a finding of `Scene.summary` applies."""
    return {t for first, last in scene.get(finding, ()) for t in range(first, last + 1)}
