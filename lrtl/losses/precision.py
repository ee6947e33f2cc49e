"""Have a loss compute in float32 or better, and treat tracks as data."""

from collections.abc import Callable
from contextlib import nullcontext
from functools import wraps
from inspect import signature
from typing import Any

import torch
from torch import Tensor

HALF = (torch.float16, torch.bfloat16)
DATA = "tracks"  # the losses' own backward passes give no gradient by this argument


def in_float32[**Arguments, Result](
    loss: Callable[Arguments, Result],
) -> Callable[Arguments, Result]:
    """Wrap a loss: promote its half-precision tensors, detach `DATA`, and suspend autocast."""
    names = [*signature(loss).parameters]

    def prepared(name: str, value: Any) -> Any:
        if not isinstance(value, Tensor):
            return value
        value = value.detach() if name == DATA else value
        return value.float() if value.dtype in HALF else value

    @wraps(loss)
    def wrapped(*args: Any, **kwargs: Any) -> Result:
        given = [*map(prepared, names, args), *args[len(names) :]]
        named = {name: prepared(name, value) for name, value in kwargs.items()}
        masks = given[0] if given else named.get(names[0])
        kind = masks.device.type if isinstance(masks, Tensor) else ""
        is_cast = kind in ("cpu", "cuda") and torch.is_autocast_enabled(kind)
        with torch.autocast(kind, enabled=False) if is_cast else nullcontext():
            return loss(*given, **named)

    return wrapped
