"""Follow one object through the key frames of a window, in crops that move with it."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple, Self

import cv2
import numpy as np

from lrtl.models.sam2 import Features, Memory, Prediction, Sam2
from lrtl.motion.chaining import chain_flow
from lrtl.motion.independence import motion_evidence
from lrtl.postprocess.sam import point_prompts
from lrtl.postprocess.sam2.candidates import central_point, combine
from lrtl.postprocess.sam2.crops import Crop, Patch, crop_around
from lrtl.postprocess.sam2.places import Place
from lrtl.postprocess.window import Window

PROMPTS = 2  # memories of prompted frames; each memory costs time in every key frame
RECENT_FRAMES = 6  # whose key frames are remembered too
MIN_IOU = 0.2  # with the motion mask or with the previous mask; less is a jump to another object
SAME_OBJECT = 0.5  # IoU above which two masks show the same thing
RIGID = 0.7  # IoU of two centred masks; below it the frames between them are segmented too
NEWCOMER_REACH = 3  # sides of a lost object, within which it may reappear behind an occluder
BRIEF = 2**16 - 1  # the id of all motion regions that are too brief to be objects
PATIENCE = 9  # frames in which a lost object is looked for where it was


@dataclass
class Track:
    """An object that SAM 2.1 follows, with all that it remembers."""

    number: int
    origin: Place  # where it was seen first
    place: Place  # where it was seen last
    last: Patch  # its mask there
    prompts: tuple[Memory, ...]
    recent: tuple[Memory, ...] = ()  # the latest first
    seen: int = 0  # in which frame of the window, or 0 if before it
    missed: int = 0  # frames since then in which it was looked for
    source: int = 0  # its id among the motion objects of the current window, or 0

    def has_left(self, size: tuple[int, ...], direction: int = 1) -> bool:
        """Tell whether it was lost because it left a frame (H, W), forward or backward in time."""
        frames = direction * min(self.missed, PATIENCE)
        return self.missed > 0 and self.place.is_outside(self.place.time + frames, size)

    def state(self, sam: Sam2) -> dict[str, Any]:
        """Return what outlasts a window, as lists, scalars and arrays."""
        places = {"origin": [*self.origin], "place": [*self.place]}
        memories = {"prompts": self.prompts, "recent": self.recent}
        stored = {key: [sam.pack(memory) for memory in some] for key, some in memories.items()}
        last = {"crop": [*self.last.crop], "logits": self.last.logits}
        return {"number": self.number, "missed": self.missed} | places | stored | last

    @classmethod
    def restore(cls, state: dict[str, Any], sam: Sam2) -> Self:
        """Make a track from a result of `state`."""
        origin, place = Place(*state["origin"]), Place(*state["place"])
        last = Patch(Crop(*state["crop"]), state["logits"])
        prompts, recent = (tuple(map(sam.unpack, state[key])) for key in ("prompts", "recent"))
        return cls(state["number"], origin, place, last, prompts, recent, missed=state["missed"])


class Sighting(NamedTuple):
    """The result for an object in a key frame."""

    patch: Patch | None  # None if SAM 2.1 has lost the object or jumped to another
    source: int  # the motion object that it is, or 0
    agreement: float  # IoU with that motion object


class Follower:
    """Run SAM 2.1 on the frames of a window, given its motion objects (H, W) uint16."""

    def __init__(
        self, sam: Sam2, window: Window, objects: Sequence[np.ndarray], stride: int
    ) -> None:
        self.sam, self.window, self.objects = sam, window, objects
        self.size, self.recent = objects[0].shape, -(-RECENT_FRAMES // stride)

    def start(self, number: int, source: int, t: int) -> tuple[Track, Sighting] | None:
        """Start a track by prompting with a motion object in a frame; None if SAM 2.1 fails."""
        hint = self.objects[t] == source
        features = self._encode(t, crop := crop_around(hint))
        prediction = self._prompt(t, features, crop, hint)
        patch = _patch(crop, prediction)
        if (agreement := iou(mask := patch.in_frame(self.size), hint)) < MIN_IOU:
            return None
        place = Place.of(mask, self.window.start + t)._replace(velocity=self._velocity(source, t))
        prompts = (self.sam.remember(features, prediction, prompted=True),)
        track = Track(number, place, place, patch, prompts, seen=t, source=source)
        return track, Sighting(patch, source, agreement)

    def recognise(self, tracks: Iterable[Track], source: int, t: int) -> Track | None:
        """Find the lost track, if any, that SAM 2.1 sees in a motion object."""
        hint, features, scores = self.objects[t] == source, None, []
        crop = crop_around(hint)
        for track in tracks:
            features = features or self._encode(t, crop)
            prediction = self.sam.follow(features, track.prompts, [])
            if iou(_patch(crop, prediction).in_frame(hint.shape), hint) > SAME_OBJECT:
                scores.append((prediction.presence.item(), track))
        presence, best = max(scores, key=lambda score: score[0], default=(0, None))
        return best if presence > 0 else None

    def follow(
        self, track: Track, previous: int, keys: Iterable[int], prompts: set[tuple[int, int]]
    ) -> dict[int, Sighting]:
        """Follow a track from the frame `previous` through key frames, in either direction.

        Args:
            track: is updated.
            previous: the frame of `track.last`.
            keys: in the order of tracking.
            prompts: pairs of a motion object and a frame in which its mask is good.
        """
        sightings = {}
        for t in keys:
            before = None if track.missed else track.last
            sightings[t] = self._step(track, previous, t, (track.source, t) in prompts)
            if before and (after := sightings[t].patch) and self._deforms(before, after):
                branch, way = replace(track), 1 if previous > t else -1
                for between in range(t + way, previous, way):
                    sightings[between] = self._step(branch, between - way, between, False)
            previous = t
        return sightings

    def _step(self, track: Track, previous: int, t: int, prompted: bool) -> Sighting:
        """Look for a track where it is expected, and else in a region that has just appeared."""
        objects, time = self.objects[t], self.window.start + t
        # Once it has left, only the motion masks can say that it is back.
        has_left = track.has_left(self.size, -1 if t < previous else 1)
        expected = np.zeros(objects.shape, bool)
        if track.missed < PATIENCE and not (has_left or track.place.is_outside(time, self.size)):
            expected = self._carry(track.last.in_frame(objects.shape), previous, t)
        hint = (objects == track.source) & (objects > 0) & (objects != BRIEF)
        found = self._look(track, t, hint, expected, prompted)
        if not found and expected.any():
            hint = self._newcomer(track, t, expected)
            found = self._look(track, t, hint, np.zeros_like(hint), False)
        if not found:
            track.missed += max(abs(t - previous), 1)
            return Sighting(None, track.source if track.source != BRIEF else 0, 0)
        mask = found.in_frame(objects.shape)
        track.last, track.place = found, Place.of(mask, time, track.place)
        track.seen, track.missed = t, 0
        agreement = iou(mask, (objects == track.source) & (objects > 0))
        if agreement < SAME_OBJECT and (covered := objects[mask & (objects > 0)]).size:
            source = int(np.bincount(covered).argmax())  # the motion masks gave it another id
            overlap = iou(mask, objects == source)
            if overlap > (MIN_IOU if not agreement and source != BRIEF else SAME_OBJECT):
                track.source, agreement = source, overlap
        return Sighting(found, track.source, agreement)

    def _look(
        self, track: Track, t: int, hint: np.ndarray, expected: np.ndarray, prompted: bool
    ) -> Patch | None:
        """Segment a track around a motion mask and its expected mask, and remember the result."""
        if not (hint | expected).any():
            return None
        features = self._encode(t, crop := crop_around(hint | expected))
        prediction = self.sam.follow(features, track.prompts, track.recent)
        mask = _patch(crop, prediction).in_frame(hint.shape)
        found = prediction.presence > 0 and max(iou(mask, hint), iou(mask, expected)) > MIN_IOU
        if prompted:
            asked = self._prompt(t, features, crop, hint)
            other = _patch(crop, asked).in_frame(hint.shape)
            if found and (prompted := iou(mask, other) > SAME_OBJECT):
                prediction = prediction._replace(logits=(prediction.logits + asked.logits) / 2)
            elif not found:
                prediction, found = asked, iou(other, hint) > SAME_OBJECT
        if not (found and (prediction.logits > 1).any()):
            return None
        memory = self.sam.remember(features, prediction, prompted)
        if prompted:
            track.prompts = (*track.prompts, memory)[-PROMPTS:]
        else:
            track.recent = (memory, *track.recent)[: self.recent]
        return _patch(crop, prediction)

    def _newcomer(self, track: Track, t: int, expected: np.ndarray) -> np.ndarray:
        """Find a motion region nearby that was not there when a track was last seen."""
        objects = self.objects[t]
        others = np.setdiff1d(self.objects[track.seen], [track.source, BRIEF])
        _, regions, _, centres = cv2.connectedComponentsWithStats(
            (~np.isin(objects, [0, *others])).view(np.uint8)
        )
        distances = np.hypot(*(centres - np.argwhere(expected).mean(0)[::-1]).T)
        distances[0] = NEWCOMER_REACH * max(cv2.boundingRect(expected.view(np.uint8))[2:])
        return (regions == distances.argmin()) & (regions > 0)

    def _velocity(self, source: int, t: int) -> np.ndarray:
        """Measure the velocity (2,) of a motion object from the frames on either side of one."""
        near = range(max(t - 1, 0), min(t + 2, len(self.objects)))
        shown = [(mask, k) for k in near if (mask := self.objects[k] == source).any()]
        return Place.of(*shown[-1], Place.of(*shown[0])).velocity

    def _deforms(self, before: Patch, after: Patch) -> bool:
        """Tell whether a shape changes too much between two key frames to be interpolated."""
        masks = [patch.in_frame(self.size) for patch in (before, after)]
        first, second = (np.argwhere(mask).mean(0) for mask in masks)
        shift = (second - first).round().astype(int).tolist()
        return iou(np.roll(masks[0], shift, (0, 1)), masks[1]) < RIGID

    def _encode(self, t: int, crop: Crop) -> Features:
        return self.sam.encode(crop.cut(self.window.frames[t], self.sam.side))

    def _prompt(self, t: int, features: Features, crop: Crop, hint: np.ndarray) -> Prediction:
        window, mask = self.window, crop.cut(hint, self.sam.side) > 0
        evidence = motion_evidence(window.foreground[t], t, window.forward, window.backward)
        is_free = hint | (self.objects[t] == 0)  # of other objects
        soft, moving = (
            crop.cut(cv2.resize(one, self.size[::-1]) * is_free, self.sam.side)
            for one in (window.foreground[t], evidence.moving)
        )
        points = point_prompts(mask), central_point(mask, soft + moving)
        return combine(self.sam.prompt(features, mask, *points), mask, moving)

    def _carry(self, mask: np.ndarray, start: int, end: int) -> np.ndarray:
        """Shift a mask (H, W) bool by its median flow from one frame to another."""
        window, start = self.window, max(start, 0)
        height, width = window.foreground.shape[1:]
        small = cv2.resize(mask.astype(np.float32), (width, height), interpolation=cv2.INTER_AREA)
        if start == end or not small.any():
            return mask
        points = np.stack(np.nonzero(small >= small.max() / 2)[::-1])[:, None].astype(np.float32)
        flows = window.forward[start:end], window.backward[start:end]
        if end < start:
            flows = window.backward[end:start][::-1], window.forward[end:start][::-1]
        *_, (moved, _) = chain_flow(points, *flows)
        shift = np.median(moved - points, (1, 2)) * np.divide(mask.shape, (height, width))[::-1]
        matrix = np.column_stack([np.eye(2), shift.round()])
        return cv2.warpAffine(mask.view(np.uint8), matrix, mask.shape[::-1]).view(bool)


def iou(one: np.ndarray, other: np.ndarray) -> float:
    """Compute the intersection over union of two masks; 0 if both are empty."""
    return float(np.count_nonzero(one & other) / max(np.count_nonzero(one | other), 1))


def _patch(crop: Crop, prediction: Prediction) -> Patch:
    return Patch(crop, prediction.logits.clamp(-32, 32).half().cpu().numpy())
