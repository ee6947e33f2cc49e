"""Split foreground masks into objects whose ids are stable over a clip.

Long point tracks on the foreground are grouped into objects, a block of frames at a time; see
`grouping`. A frame waits until its block is full, so objects that touch are also separated before
they part. Blocks overlap, and a group continues the tracklet on which most of its tracks lay.
With a fixed camera, predicted shapes link objects too; see `standing`. The components of a
trained segmenter are only one cue among others, since they often split one object too.

A tracklet that has its own pixels in `shortest` frames is an object. A shorter one belongs to the
object that it split from or merged into, or else is dropped. The same goes for a small one
that hardly ever moves independently, such as glitter or a caption.
"""

import json
import math
from collections.abc import Iterable, Sequence
from dataclasses import fields
from operator import attrgetter
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from lrtl.files.images import write_mask
from lrtl.files.on_demand import OnDemand
from lrtl.masks.pixels import label
from lrtl.masks.regions import find_regions
from lrtl.motion.independence import rate_points, region_motion
from lrtl.motion.points import NO_POINTS, POINTS, Points, nearest_owners, values_at
from lrtl.objects.held import Held
from lrtl.objects.labels import OBJECTS_FILE, Labels
from lrtl.objects.long_tracks import NO_TRACKS, Tracker, on_grid
from lrtl.objects.pinned import count_pinned, pinned_fraction
from lrtl.objects.prediction import LONG_PAUSE, Body, Predictor
from lrtl.objects.splitting import label_tracks, paint
from lrtl.objects.stability import Stability
from lrtl.objects.standing import FIXED_CAMERA_SMALLEST, link_with_fixed_camera, worth_tracking
from lrtl.objects.tracklets import (
    Tracklet,
    continue_groups,
    inherit,
    note_motion,
    number_objects,
)
from lrtl.settings.stages import ObjectsConfig

BLOCK = 128  # frames whose tracks are grouped together
OVERLAP = 24  # frames at either end of a block that belong to its neighbours


class ObjectLinker:
    """Take the foreground masks of a clip in order, and number the objects in them.

    With `keep_all`, all foreground gets an id, however brief or still it is. A region below
    `config.smallest` then joins the nearest object.
    """

    def __init__(self, config: ObjectsConfig, keep_all: bool = False) -> None:
        self.config = config
        self.keep_all, self.stability = keep_all, Stability(config.gap)
        self.tracker, self.predictor = Tracker(config.gap), Predictor(config.gap)
        self.tracklets: dict[int, Tracklet] = {}
        self.block: list[Held] = []
        self.labels: list[Labels] = []  # of all linked frames, unless a driver takes them out
        self.tracked: dict[int, int] = {}  # the tracklet of each object that a tracker follows
        self.count = self.linked = 0  # frames that were added, and those that have their labels
        self.opening, self.latest = list[int](), list[int]()  # tracklets of the outer frames
        self.pinned = np.zeros(2, int)  # see `count_pinned`
        self.since_fixed = config.gap  # linked frames since the camera last stood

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
            fixed_camera: link by position and velocity, and keep the smallest regions.
            frame: (H, W, 3) uint8, whose colours help to tell objects apart.
            components: (K, h, w) of a trained segmenter, which help too; for every frame or none.
        """
        self.stability.add(foreground, points)
        self.count += 1
        if identities is not None:
            for number in np.unique(identities[foreground]).tolist():
                self.tracklets.setdefault(number, Tracklet(0)).alone += 1
            self.labels.append(Labels.pack(identities.astype(np.int32) * foreground, foreground))
            self.linked += 1
            return
        rest = foreground if tracked is None else foreground & (tracked == 0)
        smallest = self.config.smallest * (FIXED_CAMERA_SMALLEST if fixed_camera else 1)
        (regions, areas), tracks = find_regions(rest, smallest), NO_TRACKS
        if has_flow := not fixed_camera or points is not NO_POINTS:
            followed = worth_tracking(regions, areas) if fixed_camera else regions
            overlap = 0.0 if fixed_camera else self.config.overlap  # `standing` applies it itself
            tracks = self.tracker.follow(followed, points, frame, overlap)
        if not has_flow and not self.block and tracked is None:  # nothing to wait for
            self._link_at_once(foreground, regions, frame)
            return
        self.pinned += count_pinned(foreground, points)
        motion = region_motion(regions, *rate_points(foreground, points))
        held = Held.pack(foreground, regions, tracked, tracks, frame, fixed_camera, motion)
        if components is not None:
            soft = cv2.resize(components.transpose(1, 2, 0), on_grid(regions).shape[::-1])
            held.components = values_at(soft, tracks.positions).T
        self.block.append(held)
        if not has_flow:
            self.finish()
        elif len(self.block) == BLOCK:
            self._link_block(BLOCK - OVERLAP)

    def add_photo(self, foreground: np.ndarray) -> None:
        """Add a mask (H, W) bool that is unrelated to the others. Each region is a new object."""
        self.cut()
        self.add(foreground, NO_POINTS, label(foreground)[1] + len(self.tracklets))

    def wait(self, frames: int, hidden: bool) -> None:
        """Let frames pass that repeat the last one, or that are `hidden` by damage or a pause."""
        if self.linked == self.count:
            self.predictor.wait(frames, hidden)
            return
        self.block[-1].waits.append((frames, hidden))
        if hidden and frames >= (self.config.gap if self.block[-1].fixed_camera else LONG_PAUSE):
            self.finish(pauses=True)  # flow means nothing across so many frames, but positions do
            self.since_fixed = 0

    def finish(self, pauses: bool = False) -> None:
        """Link all frames that are waiting, and note where the objects are if the clip `pauses`."""
        if self.linked < self.count:
            self._link_block(len(self.block), pauses)
            self.block, self.tracker = [], Tracker(self.config.gap)

    def cut(self) -> None:
        """End all tracklets, because the next frame shows another scene."""
        self.finish()
        self.predictor = Predictor(self.config.gap)

    def _link_block(self, end: int, pauses: bool = False) -> None:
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
            will_stand = any(one.fixed_camera for one in block[t : t + self.config.gap])
            will_stand |= pauses and t + self.config.gap >= end
            self._link(block[t], groups[t], numbers, will_stand)
        del block[: max(end - OVERLAP, 0)]

    def _link(
        self, one: Held, groups: np.ndarray, numbers: dict[int, int], will_stand: bool
    ) -> None:
        """Label a frame, given the groups (N,) of its tracks and the tracklets of those groups."""
        regions, foreground = one.regions(), one.packed.foreground()
        painted = paint(regions, one.tracks, groups)
        # Objects keep their ids when the camera stops or starts, because the predictor sees both.
        self.since_fixed = 0 if one.fixed_camera else self.since_fixed + 1
        predicts = will_stand or self.since_fixed <= self.config.gap
        frame = one.frame(foreground) if predicts else None
        if not predicts:
            self.predictor.bodies.clear()
        if one.fixed_camera:
            labels = link_with_fixed_camera(
                regions, painted, numbers, self.tracklets, self.predictor, frame, self.config
            )
        else:
            present = np.unique(groups).tolist()
            if self.predictor.bodies and (new := [g for g in present if g not in numbers]):
                points, owners = self.predictor.owners(painted, frame)
                at = values_at(painted, points)
                free = np.isin(at, new) & ~np.isin(owners, [numbers.get(g, 0) for g in present])
                numbers |= inherit([at[free]], [owners[free]])
            labels = continue_groups(regions, painted, numbers, self.tracklets)
            if predicts:
                self.predictor.update(labels, labels, frame)
        note_motion(labels, regions, one.motion, self.tracklets, one.fixed_camera)
        for frames, hidden in one.waits:
            self.predictor.wait(frames, hidden)
        one.owners = values_at(on_grid(labels), one.tracks.positions)
        for number, inside in one.tracked().items():
            labels[inside] = own = self.tracked.setdefault(number, len(self.tracklets) + 1)
            self.tracklets[own] = Tracklet(int(np.sum(inside)), alone=self.config.shortest)
        self._keep(labels, foreground)

    def _link_at_once(
        self, foreground: np.ndarray, regions: np.ndarray, frame: np.ndarray | None
    ) -> None:
        """Label the regions (H, W) of a fixed camera's frame that has no flow."""
        self.since_fixed, groups = 0, np.zeros((1, 1), np.int32)
        labels = link_with_fixed_camera(
            regions, groups, {}, self.tracklets, self.predictor, frame, self.config
        )
        self._keep(labels, foreground)
        # Stability is measured on the tracklets instead: a flickering foreground has young ones.
        for tracklet in (self.tracklets[number] for number in self.latest):
            points = math.ceil(POINTS * tracklet.area / labels.size)
            self.stability.union += points
            self.stability.intersection += points * (
                tracklet.alone >= min(self.config.gap, self.count)
            )

    def _keep(self, labels: np.ndarray, foreground: np.ndarray) -> None:
        if self.keep_all and (rest := foreground & (labels == 0)).any():  # too small for a track
            if labels.any():
                points = np.stack(np.nonzero(labels)[::-1])
                labels[rest] = nearest_owners(rest, points, labels[labels > 0])
            else:
                labels[rest] = number = len(self.tracklets) + 1
                self.tracklets[number] = Tracklet(int(rest.sum()), alone=1)
        self.labels.append(packed := Labels.pack(labels, foreground))
        self.latest = packed.tracklets[packed.tracklets > 0].tolist()
        self.opening = self.opening if self.linked else self.latest
        self.linked += 1

    def ids(self) -> np.ndarray:
        """End the clip, and return the object id of each tracklet number; see `number_objects`."""
        self.finish()
        for number in self.latest:  # it may only be waiting
            self.tracklets[number].stayed = False
        shortest = min(self.config.shortest, self.count)
        return number_objects(
            self.tracklets, shortest, {*self.opening, *self.latest}, self.keep_all
        )

    def objects(self) -> Sequence[np.ndarray]:
        """Return the ids (H, W) of all frames. Objects lie within the foreground."""
        ids, labels = self.ids(), self.labels
        return OnDemand(lambda t: labels[t].unpack(ids), range(len(labels)))

    def state(self) -> dict[str, Any]:
        """Return what the next frame needs, as lists, dicts, scalars and arrays."""
        row_of = attrgetter(*(field.name for field in fields(Tracklet)))
        return {
            "tracklets": np.array([*map(row_of, self.tracklets.values())]),
            "block": [one.state() for one in self.block],
            "tracker": self.tracker.state(),
            "stability": self.stability.state(),
            "bodies": {number: vars(body) for number, body in self.predictor.bodies.items()},
            "tracked": self.tracked,
            "pinned": self.pinned,
            "ends": [self.opening, self.latest],
            "counts": [self.count, self.linked, self.since_fixed],
        }

    def restore(self, state: dict[str, Any]) -> None:
        """Continue from a result of `state`."""
        self.tracklets = {n: Tracklet(*row) for n, row in enumerate(state["tracklets"].tolist(), 1)}
        self.block, self.tracked = [*map(Held.restore, state["block"])], state["tracked"]
        self.tracker.restore(state["tracker"])
        self.stability.restore(state["stability"])
        self.predictor.bodies = {number: Body(**body) for number, body in state["bodies"].items()}
        self.count, self.linked, self.since_fixed = state["counts"]
        self.opening, self.latest = state["ends"]
        self.pinned += state["pinned"]

    def save(self, folder: Path, names: Iterable[str], scene: dict | None = None) -> dict:
        """Write a PNG for each frame and `objects.json`, and return the latter's content.

        Its keys are the number of `objects`, `stability` and `found`. For each id, `found` has its
        number of frames, the first and last of them, the frames missed between, and its mean
        fraction of the frame. The key `scene` holds that argument and the `pinned_fraction`.
        """
        names, seen, scene = list(names), {}, (scene or {}) | pinned_fraction(self.pinned)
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
        } | ({"scene": scene} if scene else {})
        (folder / OBJECTS_FILE).write_text(json.dumps(summary, indent=1) + "\n", "utf-8")
        return summary
