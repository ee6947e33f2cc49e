"""Link objects that already have numbers, from a network or from a tracking step."""

from typing import Any

import numpy as np

from lrtl.objects.labels import Labels
from lrtl.objects.ledger import Ledger
from lrtl.objects.tracklets import Tracklet


class GivenIds:
    """Turn such numbers into tracklets. A tracked object counts as at least `shortest` frames."""

    def __init__(self, ledger: Ledger, shortest: int) -> None:
        self.ledger = ledger
        self.shortest = shortest
        self.tracked: dict[int, int] = {}  # the tracklet of each object of the tracking step
        self.tracked_frames = 0  # summed over those objects

    def add_predicted(self, foreground: np.ndarray, identities: np.ndarray) -> None:
        """Add the next mask (H, W) bool, whose `identities` (H, W) are its tracklets."""
        for number in np.unique(identities[foreground]).tolist():
            self.ledger.tracklets.setdefault(number, Tracklet(0, first=0)).alone += 1
        packed = Labels.pack(identities.astype(np.int32) * foreground, foreground)
        self.ledger.put(self.ledger.linked, packed)
        self.ledger.linked += 1

    def add_tracked(self, foreground: np.ndarray, tracked: np.ndarray) -> None:
        """Add the next mask (H, W) bool, and label only the objects in `tracked` (H, W)."""
        numbers = np.unique(tracked[tracked > 0]).tolist()
        labels = np.zeros(foreground.shape, np.int32)
        self.draw(labels, {number: np.asarray(tracked == number) for number in numbers})
        self.ledger.append(Labels.pack(labels, foreground))

    def draw(self, labels: np.ndarray, masks: dict[int, np.ndarray]) -> None:
        """Draw the objects of the tracking step into the labels (H, W) of a frame."""
        tracklets = self.ledger.tracklets
        for number, inside in masks.items():
            own = self.tracked.setdefault(number, len(tracklets) + 1)
            labels[inside] = own
            tracklet = tracklets.setdefault(own, Tracklet(0))
            tracklet.alone = max(tracklet.alone + 1, self.shortest)
            self.tracked_frames += 1

    def usually_tracked(self) -> int:
        """Count the objects that the tracking step follows in an average frame."""
        return round(self.tracked_frames / max(self.ledger.linked, 1))

    def state(self) -> list[Any]:
        """Return what the next frame needs."""
        return [self.tracked, self.tracked_frames]

    def restore(self, state: list[Any]) -> None:
        """Continue from a result of `state`."""
        self.tracked, self.tracked_frames = state
