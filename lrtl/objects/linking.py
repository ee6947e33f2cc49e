"""Split foreground masks into objects whose ids are stable over a clip.

Long point tracks on the foreground are grouped into objects, a block of frames at a time; see
`grouping`. A frame waits until its block is full, so objects that touch are also separated before
they part. Blocks overlap, and a group continues the tracklet on which most of its tracks lay.
The components of a trained segmenter are only one cue among others, since they often split one
object too. A tracklet that has its own pixels in `shortest` frames is an object, unless it is small
and hardly ever moves independently, such as glitter or a caption.

The frames of a fixed camera are linked by `counting` instead, once the clip has ended. Only if
tracks usually tell more objects apart, as they can in a short clip of large ones, do theirs stay.
"""

import json
import math
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import fields
from operator import attrgetter
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from lrtl.files.images import write_mask
from lrtl.files.journal import Entries
from lrtl.files.on_demand import OnDemand
from lrtl.masks.pixels import label
from lrtl.masks.regions import find_regions, label_objects, look_up
from lrtl.motion.independence import rate_points, region_motion
from lrtl.motion.points import NO_POINTS, POINTS, Points, nearest_owners, values_at
from lrtl.objects.counting.clip import CUT, Counter
from lrtl.objects.held import Held
from lrtl.objects.labels import OBJECTS_FILE, Labels
from lrtl.objects.long_tracks import Tracker, on_grid
from lrtl.objects.pinned import count_pinned, pinned_fraction
from lrtl.objects.splitting import label_tracks, paint
from lrtl.objects.stability import Stability
from lrtl.objects.tracklets import (
    Tracklet,
    continue_groups,
    count_lumped,
    inherit,
    join,
    note_motion,
    number_objects,
)
from lrtl.settings.stages import ObjectsConfig

BLOCK = 128  # frames whose tracks are grouped together
OVERLAP = 24  # frames at either end of a block that belong to its neighbours
MIN_TRACKED = 0.005  # of a fixed camera's frame; flow is unreliable in a smaller region


class ObjectLinker:
    """Take the foreground masks of a clip in order, and number the objects in them.

    With `keep_all`, an object may be brief or still. With a moving camera, a region below
    `config.smallest` then joins the nearest object. The labels of the frames go into `store`.
    With a fixed camera, durations follow the `rate` in frames a second.
    """

    def __init__(
        self,
        config: ObjectsConfig,
        keep_all: bool = False,
        store: Entries | None = None,
        rate: float | None = None,
    ) -> None:
        self.config, self.keep_all, self.store = config, keep_all, store or Entries()
        self.stability, self.tracker = Stability(config.gap), Tracker(config.gap)
        self.counter = Counter(config, keep_all, self.store, rate)
        self.tracklets: dict[int, Tracklet] = {}
        self.block: list[Held] = []
        self.tracked: dict[int, int] = {}  # the tracklet of each object that a tracker follows
        self.tracked_frames = 0  # summed over those objects
        self.offset: int | None = None  # from individuals to tracklets, once they are counted
        self.count = self.linked = 0  # frames that were added, and those that have their labels
        self.opening, self.latest = list[int](), list[int]()  # tracklets of the outer frames
        self.pinned = np.zeros(2, int)  # see `count_pinned`

    def add(
        self,
        foreground: np.ndarray,
        points: Points,
        identities: np.ndarray | None = None,
        *,
        tracked: np.ndarray | None = None,
        fixed_camera: bool = False,
        frame: np.ndarray | None = None,
        components: np.ndarray | None = None,
    ) -> None:
        """Add the next mask (H, W) bool, with its frame's points. Its labels may come later.

        Args:
            foreground, points: the mask and the points, which are `NO_POINTS` without flow.
            identities: (H, W) from 1 upwards, for every frame, if a network predicts objects.
            tracked: (H, W) numbers of the objects that a tracker follows; 0 on other foreground.
            fixed_camera: count the individuals, and keep the smallest regions.
            frame: (H, W, 3) uint8, whose colours help to tell objects apart.
            components: (K, h, w) of a trained segmenter, which help too; for every frame or none.
        """
        self.stability.add(foreground, points)
        rest = foreground if tracked is None else foreground & (tracked == 0)
        self.counter.add(rest, frame, fixed_camera and identities is None)
        if identities is not None or (is_flowless := fixed_camera and points is NO_POINTS):
            self.finish()
        self.count += 1
        if identities is not None:
            for number in np.unique(identities[foreground]).tolist():
                self.tracklets.setdefault(number, Tracklet(0, first=0)).alone += 1
            self._put(
                self.linked, Labels.pack(identities.astype(np.int32) * foreground, foreground)
            )
            self.linked += 1
            return
        if is_flowless:
            self.store.put("flowless", self.linked, True)
            if tracked is None:  # its labels are those of the count alone
                self.latest = []
                self.linked += 1
                return
            numbers = np.unique(tracked[tracked > 0]).tolist()
            labels = np.zeros(foreground.shape, np.int32)
            self._track(labels, {number: np.asarray(tracked == number) for number in numbers})
            self._keep(labels, foreground)
            return
        regions, areas = find_regions(rest, self.config.smallest)
        if fixed_camera:
            regions = label(look_up(np.append(False, areas >= MIN_TRACKED * rest.size), regions))[1]
        tracks = self.tracker.follow(regions, points, frame, self.config.overlap)
        self.pinned += count_pinned(foreground, points)
        motion = region_motion(regions, *rate_points(foreground, points))
        held = Held.pack(foreground, regions, tracked, tracks, motion)
        if components is not None:
            soft = cv2.resize(components.transpose(1, 2, 0), on_grid(regions).shape[::-1])
            held.components = values_at(soft, tracks.positions).T
        self.block.append(held)
        if len(self.block) == BLOCK:
            self._link_block(BLOCK - OVERLAP)

    def add_photo(self, foreground: np.ndarray) -> None:
        """Add a mask (H, W) bool that is unrelated to the others. All its objects are new."""
        self.cut()
        self.add(foreground, NO_POINTS, label_objects(foreground) + len(self.tracklets))

    @property
    def long_pause(self) -> int:
        """The number of hidden frames after which only an object that rests keeps its id."""
        return self.counter.pace.long_pause

    def wait(self, frames: int, idle: int = 0) -> None:
        """Let `idle` frames repeat the last, and then `frames` be hidden by damage or a pause."""
        self.counter.wait(frames, idle)
        if frames >= self.long_pause:  # flow means nothing across so many frames, but positions do
            self.finish()

    def finish(self) -> None:
        """Link all frames of a moving camera that are waiting."""
        if self.linked < self.count:
            self._link_block(len(self.block))
            self.block, self.tracker = [], Tracker(self.config.gap)

    def cut(self) -> None:
        """End all tracklets, because the next frame shows another scene."""
        self.wait(CUT)

    def _link_block(self, end: int) -> None:
        """Group the tracks of the block, and link its waiting frames before the index `end`."""
        block, first = self.block, len(self.block) - (self.count - self.linked)
        known = {
            name: owner
            for one in block[:first]
            for name, owner in zip(one.tracks.names.tolist(), one.owners.tolist(), strict=True)
            if owner and self.tracklets[owner].parted >= self.config.shortest
        }
        tracks = [one.tracks for one in block]
        groups = [one.names for one in tracks]
        if any(map(len, groups)):
            cells = [one.cells.unpack() for one in block]
            components = [one.components for one in block if one.components is not None]
            groups = label_tracks(tracks, cells, known, self.config, components)
        numbers = inherit(groups[:first], [one.owners for one in block[:first]]) if first else {}
        for t in range(first, end):
            self._link(block[t], groups[t], numbers)
        del block[: max(end - OVERLAP, 0)]

    def _link(self, one: Held, groups: np.ndarray, numbers: dict[int, int]) -> None:
        """Label a frame, given the groups (N,) of its tracks and the tracklets of those groups."""
        regions, foreground = one.regions(), one.packed.foreground()
        painted = paint(regions, one.tracks, groups)
        labels = continue_groups(regions, painted, numbers, self.tracklets)
        note_motion(labels, regions, one.motion, self.tracklets)
        one.owners = values_at(on_grid(labels), one.tracks.positions)
        self._track(labels, one.tracked())
        if self.keep_all and (rest := foreground & (labels == 0)).any():  # too small for a track
            if labels.any():
                points = np.stack(np.nonzero(labels)[::-1])
                labels[rest] = nearest_owners(rest, points, labels[labels > 0])
            else:
                labels[rest] = number = len(self.tracklets) + 1
                self.tracklets[number] = Tracklet(int(rest.sum()), alone=1)
        self._keep(labels, foreground)

    def _track(self, labels: np.ndarray, masks: dict[int, np.ndarray]) -> None:
        """Draw the objects of a tracking step into the labels (H, W) of a frame."""
        for number, inside in masks.items():
            labels[inside] = own = self.tracked.setdefault(number, len(self.tracklets) + 1)
            tracklet = self.tracklets.setdefault(own, Tracklet(0))
            tracklet.alone = max(tracklet.alone + 1, self.config.shortest)
            self.tracked_frames += 1

    def _keep(self, labels: np.ndarray, foreground: np.ndarray) -> None:
        self.latest = self._put(self.linked, Labels.pack(labels, foreground))
        self.opening = self.opening if self.linked else self.latest
        self.linked += 1

    def _put(self, index: int, packed: Labels) -> list[int]:
        """Store the labels of a frame, and list its tracklets."""
        self.store.put("labels", index, packed)
        present = packed.tracklets[packed.tracklets > 0].tolist()
        for number in present:
            tracklet = self.tracklets.setdefault(number, Tracklet(0))
            tracklet.first = min(tracklet.first, index)
        return present

    def _count(self) -> None:
        """Label the frames of a fixed camera. In those around them, match both linkers' labels."""
        self.offset, part, lumped = max(self.tracklets, default=0), 0, dict[int, int]()
        both = defaultdict[int, list[tuple[np.ndarray, np.ndarray]]](list)
        parted = [n for n, one in self.tracklets.items() if 2 * one.parted >= self.config.shortest]
        untracked = max(self.config.count - self._usually_tracked(), 0)
        for index, is_fixed, is_resumed, counted in self.counter.link(untracked):
            if self.config.count and not untracked:
                foreground = counted.foreground()
                counted = Labels.pack(np.zeros(foreground.shape, np.int32), foreground)
            if is_fixed and self.store.get("flowless", index):
                self._relabel(index, counted, keeps_tracks=False)
                part += 1
                continue
            individuals = counted.unpack()
            some = np.flatnonzero(individuals)[:: 1 + np.count_nonzero(individuals) // POINTS]
            pairs = individuals.take(some), self.labels(index).unpack().take(some)
            part += is_fixed or is_resumed
            if is_fixed:
                self.store.put("counted", index, counted)
                lumped[index] = count_lumped(*pairs, parted)
            else:
                both[part].append(pairs)
        keeps_tracks = not self.config.count and 2 * sum(lumped.values()) > len(lumped)
        for index in lumped:
            self._relabel(index, Labels(*self.store.get("counted", index)), keeps_tracks)
        for frames in () if keeps_tracks else both.values():
            for individual, number in inherit(*zip(*frames, strict=True)).items():
                self.tracklets.setdefault(individual + self.offset, Tracklet(0))
                join(individual + self.offset, number, self.tracklets)

    def _usually_tracked(self) -> int:
        """Count the objects that a tracker follows in a usual frame."""
        return round(self.tracked_frames / max(self.count, 1))

    def _relabel(self, index: int, counted: Labels, keeps_tracks: bool) -> None:
        """Label a frame with its individuals, around the objects of tracks or instead."""
        config, offset = self.config, self.offset or 0
        packed = counted._replace(
            tracklets=counted.tracklets + np.int32(offset) * (counted.tracklets > 0)
        )
        if earlier := self.store.get("labels", index):
            packed = self._merged(Labels(*earlier), packed.unpack(), keeps_tracks)
        old = []
        for number in self._put(index, packed):
            one = self.tracklets[number]
            if number > offset:  # counting has judged its length
                one.alone = max(one.alone + 1, 0 if keeps_tracks else config.shortest)
            if one.first <= max(index - config.gap, 0):
                old.append(number)
        if self.store.get("flowless", index):  # a flickering foreground has young objects
            areas = dict(zip(packed.tracklets.tolist(), packed.areas().tolist(), strict=True))
            stable = sum(areas[number] for number in old)
            self.stability.count(stable, sum(areas.values()), math.prod(packed.size))

    def _merged(self, packed: Labels, individuals: np.ndarray, keeps_tracks: bool) -> Labels:
        """Add individuals (H, W) to the labels of a tracker, and perhaps to those of tracks."""
        labels = packed.unpack()
        for number in () if keeps_tracks else {*packed.tracklets} - {0, *self.tracked.values()}:
            labels[labels == number] = 0
            self.tracklets[number].alone -= 1
        is_counted = individuals > 0
        if keeps_tracks:  # individuals that tracks have taken over are left out altogether
            is_counted &= ~np.isin(individuals, individuals[labels > 0])
        np.copyto(labels, individuals, where=is_counted)
        return Labels.pack(labels, packed.foreground())

    def labels(self, index: int) -> Labels:
        """Read the tracklets of a frame. They are complete after a call of `ids`."""
        return Labels(*self.store.get("labels", index))

    def ids(self) -> np.ndarray:
        """End the clip, and return the object id of each tracklet number; see `number_objects`."""
        if self.offset is None:
            self.finish()
            self._count()
        shortest, at_ends = min(self.config.shortest, self.count), {*self.opening, *self.latest}
        return number_objects(self.tracklets, shortest, at_ends, self.keep_all, self.config.count)

    def objects(self) -> Sequence[np.ndarray]:
        """Return the ids (H, W) of all frames. Objects lie within the foreground."""
        ids = self.ids()
        return OnDemand(lambda t: self.labels(t).unpack(ids), range(self.count))

    def findings(self) -> dict[str, Any]:
        """End the clip, and return the measures that linking adds to those of its scene."""
        self.ids()
        findings: dict[str, Any] = pinned_fraction(self.pinned)
        if self.counter.restarts:
            findings["restarts"] = self.counter.restarts
        if self.counter.is_closed and self.counter.wanted == [[0, self.count - 1]]:
            findings["closed"] = True
        if self.config.count:
            fixed = sum(last + 1 - first for first, last in self.counter.wanted)
            in_view = self.counter.in_view + self._usually_tracked()
            findings |= {"usual": int(np.median(in_view)), "most": int(in_view.max())}
            findings |= {"stated": self.config.count, "moving": self.count - fixed}
        return findings

    def uncertain(self, names: Sequence[str]) -> list[dict[str, Any]]:
        """End the clip, and list its uncertain contacts and gaps, given the names of its frames.

        The first is the one that is expected to give the most frames a wrong id.
        """
        ids = dict(enumerate(self.ids()[self.offset :].tolist()))
        listed = []
        for choice, risk, _ in self.counter.doubts:
            if own := sorted({ids.get(number, 0) for number in choice.numbers} - {0}):
                when = {key: names[getattr(choice, key)] for key in ("first", "last", "swap_from")}
                listed.append({"kind": choice.kind, **when, "ids": own, "risk": round(risk, 2)})
        return listed

    def state(self) -> dict[str, Any]:
        """Return what the next frame needs besides the store, as lists, scalars and arrays."""
        row_of = attrgetter(*(field.name for field in fields(Tracklet)))
        return {
            "tracklets": np.array([*map(row_of, self.tracklets.values())]),
            "block": [one.state() for one in self.block],
            "tracker": self.tracker.state(),
            "stability": self.stability.state(),
            "counter": self.counter.state(),
            "tracked": self.tracked,
            "pinned": self.pinned,
            "ends": [self.opening, self.latest],
            "counts": [self.count, self.linked, self.tracked_frames],
        }

    def restore(self, state: dict[str, Any]) -> None:
        """Continue from a result of `state`."""
        self.tracklets = {n: Tracklet(*row) for n, row in enumerate(state["tracklets"].tolist(), 1)}
        self.block, self.tracked = [*map(Held.restore, state["block"])], state["tracked"]
        self.tracker.restore(state["tracker"])
        self.stability.restore(state["stability"])
        self.counter.restore(state["counter"])
        self.count, self.linked, self.tracked_frames = state["counts"]
        self.opening, self.latest = state["ends"]
        self.pinned += state["pinned"]

    def save(self, folder: Path, names: Iterable[str], scene: dict | None = None) -> dict:
        """Write a PNG for each frame and `objects.json`, and return the latter's content.

        Its keys are the number of `objects`, `stability` and `found`. For each id, `found` has its
        number of frames, the first and last of them, the frames missed between, and its mean
        fraction of the frame. The key `scene` holds that argument and the `findings`, and
        `uncertain` is there if any contact or gap is.
        """
        names, seen, scene = list(names), {}, (scene or {}) | self.findings()
        for index, (name, objects) in enumerate(zip(names, self.objects(), strict=True)):
            write_mask(folder / f"{name}.png", objects)
            shares = np.bincount(objects[objects > 0]) / objects.size
            for number in np.flatnonzero(shares[1:]) + 1:
                seen.setdefault(int(number), []).append((index, shares[number]))
        found = {}
        for number, frames in sorted(seen.items()):
            (first, _), (last, _), count = frames[0], frames[-1], len(frames)
            found[number] = {
                "frames": count,
                "first": names[first],
                "last": names[last],
                "missed": last - first + 1 - count,
                "share": round(float(np.mean([share for _, share in frames])), 6),
            }
        summary = {
            "objects": max(found, default=0),
            "stability": self.stability.value,
            "found": found,
        }
        optional = {"scene": scene, "uncertain": self.uncertain(names)}
        summary |= {key: value for key, value in optional.items() if value}
        (folder / OBJECTS_FILE).write_text(json.dumps(summary, indent=1) + "\n", "utf-8")
        return summary
