"""Split foreground masks into objects whose ids are stable over a clip, using point tracks.

Each connected region of a frame is matched one to one with a tracklet. A point in the region votes
for the tracklet in which it last lay, at most `gap` frames earlier. Components are not used, since
those of a trained network split one object as often as they separate two. Before a fixed
camera, the points vote for the tracklet whose predicted shape is nearest.

A tracklet that has its own region in `shortest` frames is an object. A shorter one belongs to the
object that it split from or merged into, or else is dropped. Where objects share a region, each
pixel goes to the object of its nearest points. Objects that touch from the start count as one until
they separate, unless the network predicts identities itself. Before a fixed camera, a small
tracklet that stays close to a large one is a part of it, as a tail is. One that
disappears without ever having moved, as a caption or a lamp does, is no object.
"""

import json
from collections import deque
from collections.abc import Iterable, Sequence
from dataclasses import fields, replace
from operator import attrgetter
from pathlib import Path
from typing import Any

import numpy as np

from lrtl.files.images import write_mask
from lrtl.postprocess.fixed_camera.prediction import Body, Predictor, sample_pixels
from lrtl.postprocess.labels import Labels
from lrtl.postprocess.points import Points
from lrtl.postprocess.regions import find_regions
from lrtl.postprocess.stability import Stability
from lrtl.postprocess.tracklets import Tracklet, continue_tracklets, note_parts, number_objects
from lrtl.postprocess.window import OnDemand
from lrtl.settings.stages import ObjectsConfig

OBJECTS_FILE = "objects.json"  # beside the PNGs
FIXED_CAMERA_SMALLEST = 0.1  # factor on `objects.smallest`; a background model has fewer specks


class ObjectLinker:
    """Take the foreground masks of a clip in order, and number the objects in them."""

    def __init__(self, config: ObjectsConfig) -> None:
        self.config, self.stability = config, Stability(config.gap)
        self.tracklets: dict[int, Tracklet] = {}
        self.earlier: deque[np.ndarray] = deque(maxlen=config.gap)  # the latest frame first
        self.labels: list[Labels] = []  # of all frames, unless a driver takes them out
        self.predictor = Predictor(config.gap)
        self.tracked: dict[int, int] = {}  # the tracklet of each object that a tracker follows
        self.count = self.fixed_since = 0  # frames so far, and the one after the camera last moved

    def add(
        self,
        foreground: np.ndarray,
        points: Points,
        identities: np.ndarray | None = None,
        *,
        tracked: np.ndarray | None = None,
        fixed_camera: bool = False,
        frame: np.ndarray | None = None,
    ) -> None:
        """Add the next mask (H, W) bool, with its frame's points.

        Args:
            foreground, points: the mask and the points.
            identities: (H, W) from 1 upwards, for every frame, if a network predicts objects.
            tracked: (H, W) numbers of the objects that a tracker follows; 0 on other foreground.
            fixed_camera: link by position and velocity, and keep the smallest regions.
            frame: (H, W, 3) uint8, whose colours tell newcomers from missed objects.
        """
        self.stability.add(foreground, points)
        if identities is not None:
            labels = identities.astype(np.int32) * foreground
            for number in np.unique(identities[foreground]).tolist():
                self.tracklets.setdefault(number, Tracklet(0)).alone += 1
        else:
            rest = foreground if tracked is None else foreground & (tracked == 0)
            labels = self._link(rest, points, fixed_camera, frame)
            for number in [] if tracked is None else np.unique(tracked[tracked > 0]).tolist():
                own = self.tracked.setdefault(number, len(self.tracklets) + 1)
                labels[inside := tracked == number] = own
                self.tracklets[own] = Tracklet(int(np.sum(inside)), alone=self.config.shortest)
            self.earlier.appendleft(labels)
        self.labels.append(Labels.pack(labels, foreground))
        self.count += 1

    def _link(
        self, foreground: np.ndarray, points: Points, fixed_camera: bool, frame: np.ndarray | None
    ) -> np.ndarray:
        """Assign the regions of a mask to tracklets (H, W) int32."""
        config = self.config
        if fixed_camera:
            config = replace(config, smallest=config.smallest * FIXED_CAMERA_SMALLEST)
        else:
            self.predictor.bodies.clear()
            self.fixed_since = self.count + 1
        regions, areas = find_regions(foreground, config.smallest)
        labels = np.zeros(foreground.shape, np.int32)
        if len(areas):
            inside, owners = self._vote(regions, points, fixed_camera, frame)
            labels = continue_tracklets(regions, areas, inside, owners, self.tracklets, config)
        if fixed_camera:
            self.predictor.update(labels, regions, frame)
            for number, body in self.predictor.bodies.items():
                tracklet = self.tracklets[number]
                tracklet.stayed = body.home is not None and body.seen >= tracklet.alone
            if len(areas) > 1:
                note_parts(labels, regions, self.tracklets)
        return labels

    def _vote(
        self, regions: np.ndarray, points: Points, fixed_camera: bool, frame: np.ndarray | None
    ) -> tuple[np.ndarray, np.ndarray]:
        """Choose pixels (2, N) inside regions, and name the tracklet (N,) of each, or 0."""
        if not fixed_camera:
            return self._follow(regions, points)
        inside, owners = self.predictor.owners(regions, frame)
        if (moved := self.count - self.fixed_since) >= self.config.gap or not self.fixed_since:
            return inside, owners
        # The predictor does not know objects that were last seen while the camera moved.
        known = np.isin(regions, regions[inside[1], inside[0]][owners > 0])
        others, theirs = self._follow(regions * ~known, points)
        recent = [np.unique(self.earlier[t]) for t in range(moved)]
        theirs[np.isin(theirs, np.concatenate([[0], *recent]))] = 0
        kept = known[inside[1], inside[0]]
        return np.hstack([inside[:, kept], others]), np.concatenate([owners[kept], theirs])

    def _follow(self, regions: np.ndarray, points: Points) -> tuple[np.ndarray, np.ndarray]:
        """Vote by tracked points. Where flow begins or ends, pixels are taken to stay in place."""
        pixels, visible = points
        if len(pixels) < 2:
            pixels = np.stack([sample_pixels(regions > 0)[0]] * (1 + len(self.earlier)))
            visible = np.ones((len(pixels), pixels.shape[2]), bool)
        chosen = regions[pixels[0, 1], pixels[0, 0]] > 0
        pixels, visible = pixels[..., chosen], visible[..., chosen]
        return pixels[0], find_owners(self.earlier, pixels[1:], visible[1:])

    def ids(self) -> np.ndarray:
        """Return the object id of each tracklet number; see `number_objects`."""
        for number in np.unique(self.earlier[0]).tolist() if self.earlier else ():
            if number:  # it may only be waiting
                self.tracklets[number].stayed = False
        return number_objects(self.tracklets, min(self.config.shortest, self.count))

    def objects(self) -> Sequence[np.ndarray]:
        """Return the ids (H, W) of all frames. Objects lie within the foreground."""
        ids, labels = self.ids(), self.labels
        return OnDemand(lambda t: labels[t].unpack(ids), range(len(labels)))

    def state(self) -> dict[str, Any]:
        """Return what the next frame needs, as lists, dicts, scalars and arrays."""
        row_of = attrgetter(*(field.name for field in fields(Tracklet)))
        recent = zip(self.earlier, reversed(self.stability.earlier), strict=True)
        return {
            "tracklets": np.array([*map(row_of, self.tracklets.values())]),
            "earlier": [Labels.pack(*pair) for pair in recent],
            "bodies": {number: vars(body) for number, body in self.predictor.bodies.items()},
            "tracked": self.tracked,
            "counts": [self.count, self.fixed_since],
            "overlap": [self.stability.intersection, self.stability.union],
        }

    def restore(self, state: dict[str, Any]) -> None:
        """Continue from a result of `state`."""
        self.tracklets = {n: Tracklet(*row) for n, row in enumerate(state["tracklets"].tolist(), 1)}
        for labels in (Labels(*packed) for packed in state["earlier"]):
            self.earlier.append(labels.unpack())
            self.stability.earlier.appendleft(labels.foreground())
        self.predictor.bodies = {number: Body(**body) for number, body in state["bodies"].items()}
        self.tracked, (self.count, self.fixed_since) = state["tracked"], state["counts"]
        self.stability.intersection, self.stability.union = state["overlap"]

    def save(self, folder: Path, names: Iterable[str], scene: dict | None = None) -> dict:
        """Write a PNG for each frame and `objects.json`, and return the latter's content.

        Its keys are the number of `objects`, `stability` and `found`. For each id, `found` has its
        number of frames, the first and last of them, the frames missed between, and its mean
        fraction of the frame. The key `scene` holds that argument, unless it is empty.
        """
        names, seen = list(names), {}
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


def find_owners(
    earlier: Iterable[np.ndarray], pixels: np.ndarray, visible: np.ndarray
) -> np.ndarray:
    """Find the tracklet (N,) in which each point last lay, or 0."""
    owners = np.zeros(pixels.shape[-1], int)
    for labels, (x, y), seen in zip(earlier, pixels, visible, strict=False):
        asked = seen & (owners == 0)
        owners[asked] = labels[y[asked], x[asked]]
    return owners
