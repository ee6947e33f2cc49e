"""The tracklets of a clip and the labels of its frames, which all of its linkers share."""

from dataclasses import fields
from operator import attrgetter
from typing import Any

import numpy as np

from lrtl.files.journal import Entries
from lrtl.objects.labels import Labels
from lrtl.objects.tracklets import Tracklet


class Ledger:
    """Number a clip's tracklets, and keep each frame's labels in a `store`."""

    def __init__(self, store: Entries) -> None:
        self.store = store
        self.tracklets: dict[int, Tracklet] = {}
        self.linked = 0  # frames that have their labels, or get them when the clip ends
        self.opening: list[int] = []  # the tracklets of the first frame
        self.latest: list[int] = []  # and those of the last

    def append(self, packed: Labels | None) -> None:
        """Store the labels of the next frame. With None, they come when the clip ends."""
        self.latest = [] if packed is None else self.put(self.linked, packed)
        if not self.linked:
            self.opening = self.latest
        self.linked += 1

    def put(self, index: int, packed: Labels) -> list[int]:
        """Store the labels of any frame, and list its tracklets."""
        self.store.put("labels", index, packed)
        present = packed.tracklets[packed.tracklets > 0].tolist()
        for number in present:
            tracklet = self.tracklets.setdefault(number, Tracklet(0))
            tracklet.first = min(tracklet.first, index)
        return present

    def labels(self, index: int) -> Labels:
        """Read the labels of a frame."""
        return Labels(*self.store.get("labels", index))

    def state(self) -> list[Any]:
        """Return what the next frame needs besides the store."""
        row_of = attrgetter(*(field.name for field in fields(Tracklet)))
        rows = np.array([*map(row_of, self.tracklets.values())])
        return [rows, self.linked, self.opening, self.latest]

    def restore(self, state: list[Any]) -> None:
        """Continue from a result of `state`."""
        rows, self.linked, self.opening, self.latest = state
        self.tracklets = {number: Tracklet(*row) for number, row in enumerate(rows.tolist(), 1)}
