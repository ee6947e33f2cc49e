"""Hold the masks of a clip in memory as PNG files, hundreds of times smaller than arrays."""

from collections.abc import Callable, Iterable, Sequence
from typing import overload

import cv2
import numpy as np
from numpy.typing import DTypeLike


class Packed(Sequence[np.ndarray]):
    """A sequence of F images (H, W), each of which is decoded when it is accessed.

    `np.asarray` decodes them all into one array (F, H, W).

    >>> ids = Packed([np.array([[0, 300]], np.uint16)])
    >>> ids[0].tolist(), np.asarray(ids.through(lambda image: image > 0)).tolist()
    ([[0, 300]], [[[False, True]]])
    >>> ids[-1:]
    Packed(shape=(1, 1, 2), dtype=uint16)
    """

    def __init__(self, images: Iterable[np.ndarray] = ()) -> None:
        self.files: list[np.ndarray] = []
        self.view: Callable[[np.ndarray], np.ndarray] = np.asarray
        for image in images:
            self.append(image)

    def append(self, image: np.ndarray) -> None:
        """Append an image (H, W) uint8 or uint16."""
        self.files.append(cv2.imencode(".png", image)[1])

    def through(self, view: Callable[[np.ndarray], np.ndarray]) -> Packed:
        """Return a view of the same files that transforms each decoded image."""
        seen = Packed()
        seen.files, seen.view = self.files, view
        return seen

    @property
    def shape(self) -> tuple[int, ...]:
        """(F, H, W), or (0,) without images."""
        return (len(self), *self[0].shape) if self.files else (0,)

    @property
    def dtype(self) -> np.dtype:
        """The type of the decoded images."""
        return (self[0] if self.files else self.view(np.zeros((1, 1), np.uint8))).dtype

    def __repr__(self) -> str:
        return f"Packed(shape={self.shape}, dtype={self.dtype})"

    def __len__(self) -> int:
        return len(self.files)

    @overload
    def __getitem__(self, index: int) -> np.ndarray: ...
    @overload
    def __getitem__(self, index: slice) -> Packed: ...
    def __getitem__(self, index: int | slice) -> np.ndarray | Packed:
        if isinstance(index, slice):
            some = Packed()
            some.files, some.view = self.files[index], self.view
            return some
        return self.view(np.asarray(cv2.imdecode(self.files[index], cv2.IMREAD_UNCHANGED)))

    def __array__(self, dtype: DTypeLike | None = None, copy: bool | None = None) -> np.ndarray:
        images = np.stack(list(self)) if self.files else np.zeros(self.shape, self.dtype)
        return images if dtype is None else images.astype(dtype)
