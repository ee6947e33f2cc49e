"""Compute flow and tracks in float16 only where that is safe, whatever the weights.

A job first compares a sample with float32. Its store has the outcome as the attribute `precision`.
"""

from collections.abc import Callable
from typing import Any

import numpy as np

from lrtl.files.precisions import CHECK
from lrtl.files.store import NotFiniteError, Store
from lrtl.motion.parts import Part

Figures = dict[str, float | None]  # None stands for a value that is not finite

# The authors store tracks as float16, which rounds them by up to 0.25 px.
FLOW_LIMITS = {"median_px": 0.05}
TRACK_LIMITS = {"median_px": 0.25, "visibility_differs": 0.02}
DECIMALS = 5


def choose_precision(
    wanted: str, compare: Callable[[], Figures] | None, limits: dict[str, float]
) -> dict[str, Any]:
    """Choose a store's precision, and return its attributes that say so.

    Args:
        wanted: the setting. On a CPU, auto stays as it is; see `lrtl.machine.precision`.
        compare: measures float16 against float32. It is None for a method without a precision.
        limits: the largest figures with which float16 is used.
    """
    if compare is None or wanted not in ("float16", "auto"):
        return {"precision": "float32" if wanted == "float16" else wanted}
    # These import torch, which DIS and chained flow do without.
    from lrtl.machine.device import device
    from lrtl.machine.precision import is_fast

    if wanted == "auto" and device().type != "cuda":
        return {"precision": wanted}
    if not is_fast("float16", device()):
        print("Computing in float32, because this device has no tensor cores for float16.")
        return {"precision": "float32"}
    figures = compare()
    said = ", ".join(
        f"{name} {'not finite' if value is None else value} (limit {limits[name]})"
        for name, value in figures.items()
    )
    if all(value is not None and value <= limits[name] for name, value in figures.items()):
        print(f"Float16 agrees with float32 on a sample: {said}.")
        return {"precision": "float16", CHECK: figures}
    print(f"Computing in float32, because float16 differs from it on a sample: {said}.")
    return {"precision": "float32", CHECK: figures}


def median_distance(found: np.ndarray, expected: np.ndarray) -> float | None:
    """Measure the median distance in px between two sets of vectors (n, 2, ...)."""
    distances = np.linalg.norm(found - expected, axis=1)
    return round(float(np.median(distances)), DECIMALS) if np.isfinite(distances).all() else None


def fill_store[S: Store](
    build: Callable[[dict[str, Any], str], S],
    fill: Callable[[S], None],
    chosen: dict[str, Any],
    wanted: str,
    part: Part,
) -> S:
    """Fill a store in its one precision. If float16 overflows, start again in float32.

    Args:
        build: begins a store with some attributes, or continues one that serves a setting.
        fill: computes the missing units of a store, in the precision that the store states.
        chosen: what `choose_precision` returned.
        wanted: the setting.
        part: of the store. A part does not start again, because others are writing to that store.

    Raises:
        ValueError: a value is not finite in float32, or in one of several parts.
    """
    store = build(chosen, wanted)
    if store.attributes["precision"] != chosen["precision"]:
        print(f"Continuing in {store.attributes['precision']}, in which this store was begun.")
    try:
        fill(store)
    except NotFiniteError as error:
        if store.attributes["precision"] != "float16" or not part.is_all:
            raise
        print(f"Computing in float32, because float16 has overflowed in the {error.where}.")
        store = build(chosen | {"precision": "float32"}, "float32")
        fill(store)
    return store
