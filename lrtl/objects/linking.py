"""Split foreground masks into objects whose ids are stable over a clip.

Each frame goes to one of three linkers, which write tracklets into one `ledger`:

- `by_tracks` groups the point tracks of frames with flow.
- `by_position` counts the individuals before a fixed camera, and joins their ids to the others.
- `by_given_ids` keeps the numbers that a network or a tracking step has given.

A tracklet that has its own pixels in `shortest` frames is an object, unless it is small and hardly
ever moves independently, such as glitter or a caption.
"""

from collections.abc import Sequence
from typing import Any

import numpy as np

from lrtl.files.journal import Entries
from lrtl.files.on_demand import OnDemand
from lrtl.masks.regions import label_objects
from lrtl.motion.points import NO_POINTS, Points
from lrtl.objects.by_given_ids import GivenIds
from lrtl.objects.by_position import PositionLinker
from lrtl.objects.by_tracks import TrackLinker
from lrtl.objects.counting.clip import CUT, Counter
from lrtl.objects.ledger import Ledger
from lrtl.objects.pinned import pinned_fraction
from lrtl.objects.stability import Stability
from lrtl.objects.tracklets import number_objects
from lrtl.settings.stages import ObjectsConfig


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
        self.config = config
        self.keep_all = keep_all
        self.store = store or Entries()
        self.ledger = Ledger(self.store)
        self.stability = Stability(config.gap)
        self.counter = Counter(config, keep_all, self.store, rate)
        self.given = GivenIds(self.ledger, config.shortest)
        self.by_tracks = TrackLinker(self.ledger, self.given, config, keep_all)
        self.by_position = PositionLinker(self.ledger, self.given, self.counter, self.stability)
        self.has_ended = False

    @property
    def count(self) -> int:
        """The number of frames so far."""
        return self.counter.count

    @property
    def long_pause(self) -> int:
        """The number of hidden frames after which only an object that rests keeps its id."""
        return self.counter.pace.long_pause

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
        if identities is not None:
            self.by_tracks.finish()
            self.given.add_predicted(foreground, identities)
        elif fixed_camera and points is NO_POINTS:
            self.by_tracks.finish()
            self.by_position.add_without_flow(foreground, tracked)
        else:
            self.by_tracks.add(
                foreground,
                points,
                tracked=tracked,
                fixed_camera=fixed_camera,
                frame=frame,
                components=components,
            )

    def add_photo(self, foreground: np.ndarray) -> None:
        """Add a mask (H, W) bool that is unrelated to the others. All its objects are new."""
        self.cut()
        self.add(foreground, NO_POINTS, label_objects(foreground) + len(self.ledger.tracklets))

    def wait(self, frames: int, idle: int = 0) -> None:
        """Let `idle` frames repeat the last, and then `frames` be hidden by damage or a pause."""
        self.counter.wait(frames, idle)
        if frames >= self.long_pause:  # flow means nothing across so many frames, but positions do
            self.by_tracks.finish()

    def cut(self) -> None:
        """End all tracklets, because the next frame shows another scene."""
        self.wait(CUT)

    def ids(self) -> np.ndarray:
        """End the clip, and return the object id of each tracklet number; see `number_objects`."""
        if not self.has_ended:
            self.by_tracks.finish()
            self.by_position.link()
            self.has_ended = True
        ledger, most = self.ledger, self.config.count
        shortest = min(self.config.shortest, self.count)
        at_ends = {*ledger.opening, *ledger.latest}
        return number_objects(ledger.tracklets, shortest, at_ends, self.keep_all, most)

    def objects(self) -> Sequence[np.ndarray]:
        """Return the ids (H, W) of all frames. Objects lie within the foreground."""
        ids = self.ids()
        return OnDemand(lambda t: self.ledger.labels(t).unpack(ids), range(self.count))

    def findings(self) -> dict[str, Any]:
        """End the clip, and return the measures that linking adds to those of its scene."""
        self.ids()
        return pinned_fraction(self.by_tracks.pinned) | self.by_position.findings()

    def uncertain(self, names: Sequence[str]) -> list[dict[str, Any]]:
        """End the clip, and list its uncertain contacts and gaps, given the names of its frames.

        The first is the one that is expected to give the most frames a wrong id.
        """
        return self.by_position.uncertain(self.ids(), names)

    def state(self) -> list[Any]:
        """Return what the next frame needs besides the store, as lists, scalars and arrays."""
        return [part.state() for part in self._parts()]

    def restore(self, state: list[Any]) -> None:
        """Continue from a result of `state`."""
        for part, own in zip(self._parts(), state, strict=True):
            part.restore(own)

    def _parts(self) -> tuple[Ledger, Stability, Counter, GivenIds, TrackLinker]:
        return self.ledger, self.stability, self.counter, self.given, self.by_tracks
