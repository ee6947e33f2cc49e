"""Array behaviour for the result of `lrtl.segment`, which was an array in the first release."""

import operator
from collections.abc import Callable
from functools import wraps
from numbers import Number
from typing import TYPE_CHECKING, Any, TypeVar

import numpy as np

Result = TypeVar("Result")

OPERATORS = ("eq", "ne", "lt", "le", "gt", "ge", "and", "or", "xor", "truediv")


def frames_as_span(segment: Callable[..., Result]) -> Callable[..., Result]:
    """Let `frames=` name a range, as in the command, if the clip is passed by position.

    The first parameter of `lrtl.segment` has that name, and programs may pass the clip by it.
    """

    @wraps(segment)
    def call(*arguments: Any, **named: Any) -> Result:
        if arguments and "frames" in named and "span" not in named:
            named["span"] = named.pop("frames")
        return segment(*arguments, **named)

    return call


class MaskArray:
    """Let a tuple with the field `masks` stand in for the array of these masks.

    Whatever a tuple supports keeps that meaning: `len`, iteration, integer indices, slices, `+`,
    `*` and comparison with tuples. This class comes before the tuple among the bases.
    """

    __slots__ = ()

    def __array__(self: Any, dtype: Any = None, copy: bool | None = None) -> np.ndarray:
        return np.asarray(self.masks, dtype)

    def __invert__(self) -> np.ndarray:
        return ~np.asarray(self)

    if not TYPE_CHECKING:  # editors should see the tuple, and flag a misspelt field

        def __getattr__(self, name: str) -> Any:
            if name.startswith("_") or not hasattr(np.ndarray, name):
                raise AttributeError(f"{type(self).__name__!r} object has no attribute {name!r}")
            if name == "shape":  # without unpacking all masks
                return (len(self.masks), *self.masks[0].shape)
            return getattr(np.asarray(self), name)

        def __getitem__(self, index: Any) -> Any:
            if isinstance(index, int | np.integer | slice):
                return super().__getitem__(index)
            return np.asarray(self)[index]


def _operator(name: str) -> Callable[[Any, Any], Any]:
    def apply(self: Any, other: Any) -> Any:
        if isinstance(other, Number | np.ndarray | np.generic) or name not in vars(tuple):
            return getattr(operator, name)(np.asarray(self), other)
        return getattr(tuple, name)(self, other)

    return apply


for _name in OPERATORS:
    setattr(MaskArray, f"__{_name}__", _operator(f"__{_name}__"))
