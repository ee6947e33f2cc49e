"""Keep the stores' integers on the device that trains, as far as they fit, and stream the rest."""

import mmap
from collections.abc import Callable, Iterable, Sequence
from itertools import count, takewhile

import numpy as np
import torch
from torch import Tensor
from torch.utils.data import get_worker_info

from lrtl.machine.compute import Compute
from lrtl.models.interface import Batch

HOST_BYTES = 3 * 2**30  # of tracks, and of flow, that training on a CPU keeps
MIN_HIT_RATE = 0.1  # a cache that holds a smaller fraction of the data is not worth its memory
MIN_FREE = 1 / 3  # of a job's budget on a GPU, which is left to the steps and to other jobs

Key = tuple[int, int, int]  # the sequence, the frame, and which of that frame's units


class Resident:
    """The units of one kind of store, such as the tracks of a query frame.

    A unit stays on the device from its first use on, while there is room. It never leaves, so the
    forked workers of the loader need only a shared flag to know that they can skip it.

    Args:
        name: the prefix of the arrays that `missing` adds to a batch.
        read: reads the arrays of a unit by its key.
        lengths: the frames of each sequence.
        per_frame: the units that a frame can have.
        total: about how many units training reads.
    """

    def __init__(
        self,
        name: str,
        read: Callable[..., Sequence[np.ndarray]],
        lengths: list[int],
        per_frame: int,
        total: int,
    ) -> None:
        self.name, self.read, self.total = name, read, total
        shared = np.frombuffer(mmap.mmap(-1, sum(lengths) * per_frame), bool)
        self.flags = np.split(shared.reshape(-1, per_frame), np.cumsum(lengths)[:-1])
        self.kept: dict[Key, list[Tensor]] = {}
        self.bytes = 0

    def missing(self, keys: Iterable[Key]) -> Batch:
        """Read those of some units that the device lacks."""
        return {
            f"{self.name} {key} {part}": np.ascontiguousarray(array)
            for key in dict.fromkeys(keys)
            if not self.flags[key[0]][key[1:]]
            for part, array in enumerate(self.read(*key))
        }

    def get(
        self, keys: list[Key], given: dict[str, Tensor], compute: Compute
    ) -> list[list[Tensor]]:
        """Give some units on a device. `given` has those that `missing` has read."""
        units = {key: self._unit(key, given, compute.device) for key in dict.fromkeys(keys)}
        new = {key: unit for key, unit in units.items() if key not in self.kept}
        size = sum(part.nbytes for unit in new.values() for part in unit)
        if new and self._has_room(size, size * self.total / len(new), compute):
            self.kept |= new
            self.bytes += size
            for key in new:
                self.flags[key[0]][key[1:]] = True
        return [units[key] for key in keys]

    def _unit(self, key: Key, given: dict[str, Tensor], where: torch.device) -> list[Tensor]:
        names = takewhile(given.__contains__, (f"{self.name} {key} {part}" for part in count()))
        parts = self.kept.get(key) or [given[name] for name in names]
        # A worker of a user's DataLoader builds batches too, and so sees the flags of the others.
        parts = parts or [*map(torch.from_numpy, self.read(*key))]
        return [part.to(where, non_blocking=where.type == "cuda") for part in parts]

    def _has_room(self, size: int, size_of_all: float, compute: Compute) -> bool:
        if compute.is_gpu:
            return torch.cuda.memory_reserved(compute.device) < (1 - MIN_FREE) * compute.gpu_bytes
        worker = get_worker_info()
        limit = HOST_BYTES // (worker.num_workers if worker else 1)
        return max(self.bytes + size, MIN_HIT_RATE * size_of_all) <= limit
