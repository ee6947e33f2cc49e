"""Link objects by the point tracks on them, which needs flow.

Long tracks on the foreground are grouped into objects, a block of frames at a time; see `grouping`.
A frame waits until its block is full, so objects that touch are also separated before they part.
Blocks overlap, and a group continues the tracklet on which most of its tracks lay. The components
of a trained segmenter are only one cue among others, since they often split one object too.
"""

from typing import Any

import cv2
import numpy as np

from lrtl.masks.pixels import label
from lrtl.masks.regions import find_regions, look_up
from lrtl.motion.independence import rate_points, region_motion
from lrtl.motion.points import Points, nearest_owners, values_at
from lrtl.objects.by_given_ids import GivenIds
from lrtl.objects.held import Held
from lrtl.objects.labels import Labels
from lrtl.objects.ledger import Ledger
from lrtl.objects.long_tracks import Tracker, on_grid
from lrtl.objects.pinned import count_pinned
from lrtl.objects.splitting import label_tracks, paint
from lrtl.objects.tracklets import Tracklet, continue_groups, inherit, note_motion
from lrtl.settings.stages import ObjectsConfig

BLOCK = 128  # frames whose tracks are grouped together
OVERLAP = 24  # frames at either end of a block that belong to its neighbours
MIN_TRACKED = 0.005  # of a fixed camera's frame; flow is unreliable in a smaller region


class TrackLinker:
    """Label frames in order. With `keep_all`, a region without tracks joins the nearest object."""

    def __init__(
        self, ledger: Ledger, given: GivenIds, config: ObjectsConfig, keep_all: bool
    ) -> None:
        self.ledger = ledger
        self.given = given
        self.config = config
        self.keep_all = keep_all
        self.tracker = Tracker(config.gap)
        self.block: list[Held] = []
        self.waiting = 0  # frames at the end of the block that have no labels yet
        self.pinned = np.zeros(2, int)  # see `count_pinned`

    def add(
        self,
        foreground: np.ndarray,
        points: Points,
        *,
        tracked: np.ndarray | None,
        fixed_camera: bool,
        frame: np.ndarray | None,
        components: np.ndarray | None,
    ) -> None:
        """Add the next frame; see `ObjectLinker.add`. Its labels may come later."""
        rest = foreground if tracked is None else foreground & (tracked == 0)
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
        self.waiting += 1
        if len(self.block) == BLOCK:
            self._link_block(BLOCK - OVERLAP)

    def finish(self) -> None:
        """Label all frames that are waiting, and end their tracks."""
        if self.waiting:
            self._link_block(len(self.block))
            self.block = []
            self.tracker = Tracker(self.config.gap)

    def _link_block(self, end: int) -> None:
        """Group the tracks of the block, and link its waiting frames before the index `end`."""
        block, first = self.block, len(self.block) - self.waiting
        known = {
            name: owner
            for one in block[:first]
            for name, owner in zip(one.tracks.names.tolist(), one.owners.tolist(), strict=True)
            if owner and self.ledger.tracklets[owner].parted >= self.config.shortest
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
            self.waiting -= 1
        del block[: max(end - OVERLAP, 0)]

    def _link(self, held: Held, groups: np.ndarray, numbers: dict[int, int]) -> None:
        """Label a frame, given the groups (N,) of its tracks and the tracklets of those groups."""
        tracklets = self.ledger.tracklets
        regions, foreground = held.regions(), held.packed.foreground()
        painted = paint(regions, held.tracks, groups)
        labels = continue_groups(regions, painted, numbers, tracklets)
        note_motion(labels, regions, held.motion, tracklets)
        held.owners = values_at(on_grid(labels), held.tracks.positions)
        self.given.draw(labels, held.tracked())
        if self.keep_all and (rest := foreground & (labels == 0)).any():  # too small for a track
            if labels.any():
                points = np.stack(np.nonzero(labels)[::-1])
                labels[rest] = nearest_owners(rest, points, labels[labels > 0])
            else:
                labels[rest] = number = len(tracklets) + 1
                tracklets[number] = Tracklet(int(rest.sum()), alone=1)
        self.ledger.append(Labels.pack(labels, foreground))

    def state(self) -> list[Any]:
        """Return what the next frame needs."""
        block = [held.state() for held in self.block]
        return [block, self.waiting, self.tracker.state(), self.pinned]

    def restore(self, state: list[Any]) -> None:
        """Continue from a result of `state`."""
        block, self.waiting, tracker, pinned = state
        self.block = [*map(Held.restore, block)]
        self.tracker.restore(tracker)
        self.pinned += pinned
