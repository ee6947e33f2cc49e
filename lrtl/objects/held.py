"""A frame that waits for its object ids, in a few kilobytes."""

from dataclasses import dataclass, field
from typing import Any, Self

import numpy as np

from lrtl.objects.labels import Labels
from lrtl.objects.long_tracks import Tracks, on_grid

MAX_COLOURS = 10_000  # colours stored per frame; beyond that, neighbouring pixels share one


@dataclass
class Held:
    """The regions of a frame, with their tracks and colours."""

    packed: Labels  # regions from 1 to `count`, and above that the objects of a tracking step
    count: int
    cells: Labels  # the regions alone, at the cells of the tracks
    tracks: Tracks
    colours: np.ndarray | None  # (n, 3) uint8
    fixed_camera: bool
    motion: np.ndarray  # (count + 1,) see `region_motion`
    owners: np.ndarray  # (N,) the tracklet of each track, once the frame is linked
    waits: list[tuple[int, bool]] = field(default_factory=list)  # see `ObjectLinker.wait`
    components: np.ndarray | None = None  # (K, N) of a trained segmenter, at the tracks

    @classmethod
    def pack(
        cls,
        foreground: np.ndarray,
        regions: np.ndarray,
        tracked: np.ndarray | None,
        tracks: Tracks,
        frame: np.ndarray | None,
        fixed_camera: bool,
        motion: np.ndarray,
    ) -> Self:
        """Pack a foreground (H, W) bool, its regions (H, W) and arguments of `ObjectLinker.add`."""
        count, colours, cells = int(regions.max()), None, on_grid(regions)
        if tracked is not None:
            regions = np.where(tracked > 0, tracked.astype(np.int32) + count, regions)
        if frame is not None:
            pixels = np.flatnonzero(foreground)
            colours = frame.reshape(-1, 3).take(pixels[:: 1 + len(pixels) // MAX_COLOURS], 0)
        owners = np.zeros_like(tracks.names)
        packed, cells = Labels.pack(regions, foreground), Labels.pack(cells, cells > 0)
        return cls(packed, count, cells, tracks, colours, fixed_camera, motion, owners)

    def regions(self) -> np.ndarray:
        """Return the regions (H, W) int32 that are to be linked."""
        codes = self.packed.tracklets
        return self.packed._replace(tracklets=codes * (codes <= self.count)).unpack()

    def tracked(self) -> dict[int, np.ndarray]:
        """Return the mask (H, W) of each object of a tracking step, by its number."""
        codes = self.packed.tracklets[self.packed.tracklets > self.count].tolist()
        image = self.packed.unpack() if codes else None
        return {code - self.count: np.asarray(image == code) for code in codes}

    def frame(self, foreground: np.ndarray) -> np.ndarray | None:
        """Return an image (H, W, 3) uint8 that has the colours of the foreground (H, W) bool."""
        if self.colours is None:
            return None
        image, area = np.zeros((*foreground.shape, 3), np.uint8), np.count_nonzero(foreground)
        pixels = self.colours.view("V3")[:, 0]  # copied whole, which is faster than by channel
        image.view("V3")[..., 0][foreground] = pixels.repeat(1 + area // MAX_COLOURS)[:area]
        return image

    def state(self) -> list[Any]:
        """Return the fields as lists, scalars and arrays."""
        return [*vars(self).values()]

    @classmethod
    def restore(cls, state: list[Any]) -> Self:
        """Make a frame from a result of `state`."""
        packed, count, cells, tracks, *others = state
        return cls(Labels(*packed), count, Labels(*cells), Tracks(*tracks), *others)
