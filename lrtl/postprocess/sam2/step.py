"""The post-processing step in which motion finds objects, and SAM 2.1 segments and tracks them."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

import cv2
import numpy as np

from lrtl.files.packed import Packed
from lrtl.machine.device import device
from lrtl.models.sam2 import load_sam2
from lrtl.postprocess.sam2.crops import Patch, interpolate
from lrtl.postprocess.sam2.prompts import choose_prompts, link_objects, regions_apart
from lrtl.postprocess.sam2.tracks import (
    MIN_IOU,
    PATIENCE,
    SAME_OBJECT,
    Follower,
    Sighting,
    Track,
)
from lrtl.postprocess.step import Step
from lrtl.postprocess.window import Mask, Runner, Window
from lrtl.settings.stages import MergeConfig

MAX_TRACKS = 8  # objects tracked per window; further objects keep their motion masks
MAX_LOST = 8  # tracks that are remembered after their object has disappeared
FRAGMENT = 0.05  # area of a motion object, relative to a track, below which it may be a part of it
ENTRY_FRAMES = 4  # before its first sighting, in which an object may have crossed the frame's edge
MIN_SUPPORT = 24  # frames that agree with the motion, before a further object is followed at rest


class Tracked(NamedTuple):
    """The result for a frame."""

    foreground: np.ndarray  # (H, W) bool
    identities: np.ndarray  # (H, W), the number of the track; 0 where there is none
    fell_back: bool  # whether an object has its motion mask, because SAM 2.1 did not hold it


class Sam2Tracking(Step):
    """Track the objects of successive windows. Memory does not grow with their number."""

    def __init__(self, config: MergeConfig) -> None:
        self.sam = load_sam2(config.tracking_weights, config.tracking_side, device())
        self.stride = config.tracking_stride
        self.tracks: list[Track] = []
        self.started = 0

    def __call__(self, window: Window, runner: Runner) -> Window:
        """Replace the window's masks by those of the tracked objects."""
        return replace(window, masks=self._masks(window, runner))

    def _masks(self, window: Window, runner: Runner) -> Iterator[Mask]:
        findings, foregrounds = [], Packed()
        for mask in window.masks:
            findings.append(mask._replace(soft=np.empty(0)))
            foregrounds.append((mask.soft > 0.5).view(np.uint8))
        is_fixed = 2 * sum(mask.fixed_camera for mask in findings) > len(findings)
        moving = replace(window, foreground=window.from_motion)
        tracked = self.track(moving, (one.view(bool) for one in foregrounds), is_fixed, runner)
        for mask, one in zip(findings, tracked, strict=True):
            soft = one.foreground.astype(np.float32)
            yield mask._replace(soft=soft, tracked=one.identities, fell_back=one.fell_back)

    def track(
        self, window: Window, masks: Iterable[np.ndarray], fixed_camera: bool, runner: Runner
    ) -> Iterator[Tracked]:
        """Yield the result for each frame before the window's lookahead.

        Args:
            window: with the probabilities from motion alone, by which prompts are chosen.
            masks: (H, W) bool for each of those frames, the motion masks.
            fixed_camera: whether they come from a background model.
            runner: executes the work.
        """
        if window.start == 0:
            self.tracks, self.started = [], 0
        objects = link_objects(window, masks, fixed_camera)
        keys = sorted({*range(0, len(objects), self.stride), len(objects) - 1})
        with runner.all_cores():
            follower = Follower(self.sam, window, objects, self.stride)
            sightings, untracked = runner.timed("sam", self._track)(follower, keys)

        def compose(t: int) -> Tracked:
            tracked = _compose(window, objects[t], t, self.stride, sightings, untracked)
            if not tracked.foreground.any():  # too brief to be an object, or the start of one
                return tracked._replace(foreground=objects[t] > 0)
            motion = None if fixed_camera else window.foreground[t]
            apart = regions_apart(objects[t] > 0, tracked.foreground, motion)
            return tracked._replace(foreground=tracked.foreground | apart)

        return runner.map("sam", compose, range(len(objects)))

    def state(self) -> dict[str, Any]:
        """Return what the next window needs, as lists, dicts, scalars and arrays."""
        return {"started": self.started, "tracks": [track.state(self.sam) for track in self.tracks]}

    def restore(self, state: dict[str, Any]) -> None:
        """Continue from a result of `state`."""
        self.started = state["started"]
        self.tracks = [Track.restore(track, self.sam) for track in state["tracks"]]

    def _track(
        self, follower: Follower, keys: list[int]
    ) -> tuple[dict[int, dict[int, Sighting]], list[int]]:
        """Return the sightings of each track, and the motion objects that have no track."""
        ranked = choose_prompts(follower.objects, keys, follower.window.foreground)
        prompts = {(source, t) for source, frames in ranked.items() for t in frames}
        sightings, untracked = {}, []
        for track in self.tracks:
            track.source = track.seen = 0
            if track.missed < PATIENCE:
                sightings[track.number] = follower.follow(track, 0, keys, prompts)
        for source, (best, *_) in ranked.items():
            if _is_covered(source, follower.objects, keys, sightings):
                continue
            found = None
            if len(sightings) < MAX_TRACKS:
                found = self._add(follower, source, best, keys, prompts, sightings)
            if not found:
                untracked.append(source)
        self.tracks = [track for track in self.tracks if not track.has_left(follower.size)]
        lost = [track for track in self.tracks if track.missed >= PATIENCE]
        forgotten = {track.number for track in lost[:-MAX_LOST]}
        self.tracks = [track for track in self.tracks if track.number not in forgotten]
        return sightings, untracked

    def _add(
        self,
        follower: Follower,
        source: int,
        best: int,
        keys: list[int],
        prompts: set[tuple[int, int]],
        sightings: dict[int, dict[int, Sighting]],
    ) -> bool:
        """Track a motion object both ways from its best frame; tell whether SAM 2.1 holds it."""
        if not (started := follower.start(self.started + 1, source, best)):
            return False
        track, first = started
        present = [t for t in keys if (follower.objects[t] == source).any()]
        ends = [replace(track), track]
        seen = {best: first}
        seen |= follower.follow(ends[0], best, [t for t in present[::-1] if t < best], prompts)
        seen |= follower.follow(ends[1], best, [t for t in present if t > best], prompts)
        agreements = np.array([seen[t].agreement for t in present])
        if np.mean(agreements > MIN_IOU) < 0.5:
            return False
        if not sightings or np.count_nonzero(agreements > SAME_OBJECT) * self.stride >= MIN_SUPPORT:
            before, after = (
                [t for t in keys if t < present[0]],
                [t for t in keys if t > present[-1]],
            )
            seen |= follower.follow(ends[0], present[0], before[::-1], prompts)
            seen |= follower.follow(ends[1], present[-1], after, prompts)
        elif present[-1] < keys[-1]:
            track.missed = PATIENCE
        visible = {t for t in keys if t in seen and seen[t].patch}

        def coexists(other: Track) -> bool:  # two halves may show beside an occluder for a moment
            own = sightings.get(other.number, {})
            return sum(t in own and own[t].patch is not None for t in visible) > 1

        track.origin = ends[0].place
        lost = [
            other
            for other in self.tracks
            if not coexists(other) and _may_be_one(track, other, follower.size)
        ]
        if same := follower.recognise(lost, source, best):
            origin = min(track.origin, same.origin, key=lambda place: place.time)
            track = max(track, same, key=lambda one: one.place.time)
            track.number, track.origin = same.number, origin
            self.tracks = [other for other in self.tracks if other is not same]
            earlier = sightings.get(same.number, {})
            seen |= {t: one for t, one in earlier.items() if one.patch or t not in seen}
        self.started = max(self.started, track.number)
        self.tracks.append(track)
        sightings[track.number] = seen
        return True


def _may_be_one(one: Track, other: Track, size: tuple[int, ...]) -> bool:
    """Tell whether place, time and direction allow two tracks in frames (H, W) to be one object."""
    earlier, later = sorted((one, other), key=lambda track: track.origin.time)
    if later.origin.is_outside(later.origin.time - ENTRY_FRAMES, size):  # it came from outside
        return False
    if later.place.time <= earlier.place.time:  # it fills a gap of the other
        return True
    return not earlier.has_left(size) and earlier.place.can_reach(later.origin)


def _is_covered(
    source: int,
    objects: Sequence[np.ndarray],
    keys: list[int],
    sightings: dict[int, dict[int, Sighting]],
) -> bool:
    """Tell whether tracks account for a motion object in most of its key frames."""
    covered = []
    for t in keys:
        if (mask := objects[t] == source).any():
            seen = [one[t] for one in sightings.values() if t in one]
            masks = [_reach(one.patch.in_frame(mask.shape), mask) for one in seen if one.patch]
            followed = any(one.source == source and one.agreement > MIN_IOU for one in seen)
            covered.append(bool(followed or np.any(masks, 0).mean() > 0.5))
    return bool(np.mean(covered) >= 0.5)


def _reach(track: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """Tell which pixels of a motion mask belong to a track; a fragment need only be near it."""
    area = np.count_nonzero(track)
    if np.count_nonzero(mask) > FRAGMENT * area:
        return track[mask]
    return (
        cv2.distanceTransform((~track).view(np.uint8), cv2.DIST_L2, 3)[mask]
        < (FRAGMENT * area) ** 0.5
    )


def _compose(
    window: Window,
    objects: np.ndarray,
    t: int,
    stride: int,
    sightings: dict[int, dict[int, Sighting]],
    untracked: list[int],
) -> Tracked:
    """Draw every track in a frame; where two overlap, the more confident one wins."""
    identities = np.zeros(objects.shape, np.min_scalar_type(max(sightings, default=0)))
    strongest = np.zeros(objects.shape, np.float32)
    foreground = np.isin(objects, untracked)
    fell_back, fallbacks = bool(foreground.any()), {}
    for number, track in sightings.items():
        near = [t] if t in track else range(t - stride + 1, t + stride)
        seen = {key: track[key] for key in near if key in track}
        moving = np.isin(objects, [one.source for one in seen.values() if one.source])
        patches = {key: one.patch for key, one in seen.items() if one.patch}
        if not patches:
            fallbacks[number] = moving
            continue
        patch: Patch = patches.get(t) or interpolate(
            window.frames[t],
            [(window.frames[key], one, 1 / abs(key - t)) for key, one in patches.items()],
            moving,
        )
        logits, box = patch.enlarged(), patch.crop.slices
        identities[box][logits > strongest[box]] = number
        strongest[box] = np.maximum(logits, strongest[box])
    for number, moving in fallbacks.items():
        if moving.any() and np.mean(identities[moving] > 0) < MIN_IOU:  # not hidden by another
            identities[moving & (identities == 0)], fell_back = number, True
    return Tracked(foreground | (identities > 0), identities, fell_back)
