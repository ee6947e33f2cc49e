"""From the random choices of a batch to its tensors, by the same code on a CPU and on a GPU.

The host reads only integers. The device selects, smooths, scales and mirrors them.
"""

from typing import NamedTuple

import numpy as np
import torch
from torch import Tensor

from lrtl.machine.compute import Compute
from lrtl.models.interface import Batch
from lrtl.motion.reading import read_unscaled_flow, scale_flow
from lrtl.motion.store import FLOW_SCALE, FlowStore, TrackStore
from lrtl.settings.stages import SamplesConfig
from lrtl.train.loader import to_device
from lrtl.train.resident import Key, Resident
from lrtl.train.track_batches import DrawnTracks, build_tracks, describe_tracks, read_steps

PICTURES = ("frames", "keys", "targets")
FLOWS = ("flow", "second_flow")


class Drawn(NamedTuple):
    """The random choices of one image, with the network's input."""

    sequence: int
    frame: int
    gaps: list[int]  # of its `FLOWS`
    is_flipped: bool
    pictures: Batch  # those of `PICTURES` that it has, not mirrored
    tracks: DrawnTracks | None


class Builder:
    """Reads the motion of drawn images in any process, and builds their batch in one.

    Args:
        flows: the store of each sequence.
        tracks: likewise, or none if no loss reads tracks.
        samples: the size and the clipping of flow, and the number of tracks.
        pairs: about how many pairs of frames training reads.
        frames: likewise, how many frames.
    """

    def __init__(
        self,
        flows: list[FlowStore],
        tracks: list[TrackStore],
        samples: SamplesConfig,
        pairs: int,
        frames: int,
    ) -> None:
        self.flow_stores, self.track_stores, self.samples = flows, tracks, samples
        self.gaps = sorted({gap for store in flows for gap in store.attributes["gaps"]})
        lengths = [store.attributes["frames"] for store in flows]
        self.flows = Resident("flow", self._read_flow, lengths, len(self.gaps), pairs)
        self.tracks = Resident("tracks", self._read_tracks, lengths, 1, frames)

    def read(self, images: list[Drawn]) -> Batch:
        """Collect the arrays that `build` takes, with only the motion that its device lacks."""
        drawn = {
            name: np.stack([one.pictures[name] for one in images]) for name in images[0].pictures
        }
        drawn["flips"] = np.array([one.is_flipped for one in images])
        keys = [[(one.sequence, one.frame, self.gaps.index(g)) for g in one.gaps] for one in images]
        drawn["pairs"] = np.array(keys, np.int64).swapaxes(0, 1).copy()  # (flows, B, 3)
        drawn |= self.flows.missing(_keys(drawn["pairs"].reshape(-1, 3)))
        if self.track_stores:
            stores = [self.track_stores[one.sequence] for one in images]
            tracks = [one.tracks for one in images if one.tracks]
            drawn |= describe_tracks(tracks, stores, self.samples.track_count)
            sources = [(images[image].sequence, source, 0) for image, source, *_ in drawn["parts"]]
            drawn["sources"] = np.array(sources, np.int64)
            drawn |= self.tracks.missing(_keys(drawn["sources"]))
        return drawn

    def build(self, drawn: dict[str, Tensor], compute: Compute) -> dict[str, Tensor]:
        """Build the batch that `Quads.batch` describes. The tensors of `read` are used up."""
        flips, where = drawn["flips"].tolist(), compute.device
        batch = to_device({name: drawn[name] for name in PICTURES if name in drawn}, where)
        for name, pairs in zip(FLOWS, drawn["pairs"], strict=False):
            units = self.flows.get(_keys(pairs), drawn, compute)
            stacked = map(torch.stack, zip(*units, strict=True))
            batch[name] = scale_flow(*stacked, clip=self.samples.flow_clip)
        for name, values in batch.items():
            mirror(values, flips, is_flow=name in FLOWS)
        if self.track_stores:
            units = self.tracks.get(_keys(drawn["sources"]), drawn, compute)
            batch |= build_tracks(drawn, units, flips, where)
        return batch

    def _read_flow(self, sequence: int, frame: int, gap_index: int) -> tuple[np.ndarray, ...]:
        store, size = self.flow_stores[sequence], self.samples.flow_size
        gap, centre = self.gaps[gap_index], self.samples.flow_centre
        flow, scale, middle = read_unscaled_flow(store, frame, gap, size, centre)
        return (flow / FLOW_SCALE).astype(np.int16), scale * FLOW_SCALE, middle

    def _read_tracks(self, sequence: int, source: int, _: int) -> tuple[np.ndarray, ...]:
        return read_steps(self.track_stores[sequence], source)


def mirror(images: Tensor, flips: list[bool], is_flow: bool = False) -> None:
    """Mirror some of the images (B, ..., W) from left to right, in place."""
    for image, is_flipped in zip(images, flips, strict=True):
        if is_flipped:
            image.copy_(image.flip(-1))
            if is_flow:
                image[0].neg_()


def _keys(rows: np.ndarray | Tensor) -> list[Key]:
    return [(sequence, frame, index) for sequence, frame, index in rows.tolist()]
