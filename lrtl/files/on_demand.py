"""A sequence that holds none of its items in memory."""

from collections.abc import Callable, Sequence
from typing import Any

import numpy as np


class OnDemand(Sequence):
    """A sequence whose items are read at each access. Slicing reads nothing.

    >>> list(OnDemand(str, range(5))[1:4][::-1])
    ['3', '2', '1']
    """

    def __init__(self, read: Callable[[int], Any], indices: range) -> None:
        self.read, self.indices = read, indices

    def __len__(self) -> int:
        return len(self.indices)

    def __getitem__(self, index: int | slice) -> Any:
        if isinstance(index, slice):
            return OnDemand(self.read, self.indices[index])
        return self.read(self.indices[index])

    def stacked(self) -> np.ndarray:
        """Read items of one shape into an array, without a second copy of them."""
        return np.fromiter(self, (self[0].dtype, self[0].shape), len(self))
