"""A frame that waits for its object ids, in a few kilobytes."""

from dataclasses import dataclass
from typing import Any, Self

import numpy as np

from lrtl.objects.labels import Labels
from lrtl.objects.long_tracks import Tracks, on_grid


@dataclass
class Held:
    """The regions of a frame, with their tracks."""

    packed: Labels  # regions from 1 to `count`, and above that the objects of a tracking step
    count: int
    cells: Labels  # the regions alone, at the cells of the tracks
    tracks: Tracks
    motion: np.ndarray  # (count + 1,) see `region_motion`
    owners: np.ndarray  # (N,) the tracklet of each track, once the frame is linked
    components: np.ndarray | None = None  # (K, N) of a trained segmenter, at the tracks

    @classmethod
    def pack(
        cls,
        foreground: np.ndarray,
        regions: np.ndarray,
        tracked: np.ndarray | None,
        tracks: Tracks,
        motion: np.ndarray,
    ) -> Self:
        """Pack a foreground (H, W) bool, its regions (H, W) and arguments of `ObjectLinker.add`."""
        count, cells = int(regions.max()), on_grid(regions)
        if tracked is not None:
            regions = np.where(tracked > 0, tracked.astype(np.int32) + count, regions)
        owners = np.zeros_like(tracks.names)
        packed, cells = Labels.pack(regions, foreground), Labels.pack(cells, cells > 0)
        return cls(packed, count, cells, tracks, motion, owners)

    def regions(self) -> np.ndarray:
        """Return the regions (H, W) int32 that are to be linked."""
        codes = self.packed.tracklets
        return self.packed._replace(tracklets=codes * (codes <= self.count)).unpack()

    def tracked(self) -> dict[int, np.ndarray]:
        """Return the mask (H, W) of each object of a tracking step, by its number."""
        codes = self.packed.tracklets[self.packed.tracklets > self.count].tolist()
        image = self.packed.unpack() if codes else None
        return {code - self.count: np.asarray(image == code) for code in codes}

    def state(self) -> list[Any]:
        """Return the fields as lists, scalars and arrays."""
        return [*vars(self).values()]

    @classmethod
    def restore(cls, state: list[Any]) -> Self:
        """Make a frame from a result of `state`."""
        packed, count, cells, tracks, *others = state
        return cls(Labels(*packed), count, Labels(*cells), Tracks(*tracks), *others)
