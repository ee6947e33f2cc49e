"""Compute flow and tracks in float16 only where that is safe, whatever the weights.

A job first compares a sample with float32. Its store has the outcome as the attribute `precision`.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from lrtl.files.precisions import CHECK
from lrtl.files.store import NotFiniteError, Store
from lrtl.motion.parts import Part
from lrtl.motion.precision_check import Comparison

if TYPE_CHECKING:
    from lrtl.machine.compute import Compute


def start_compute(precisions: tuple[str, ...]) -> Compute | None:
    """Open the device in float32 for a method that declares several precisions.

    Other methods get None. So DIS and chained flow import no torch, and open no card.
    """
    if len(precisions) == 1:
        return None
    from lrtl.machine.compute import Compute

    return Compute.start("float32")


def choose_precision(
    wanted: str, compute: Compute | None, compare: Callable[[Compute], Comparison]
) -> dict[str, Any]:
    """Choose a store's precision, and return its attributes that say so. It is never auto.

    Args:
        wanted: the setting.
        compute: what `start_compute` returned.
        compare: measures float16 against float32.
    """
    if wanted not in ("float16", "auto"):
        return {"precision": wanted}
    if compute is None:
        return {"precision": "float32"}
    if wanted == "auto" and not compute.is_gpu:
        return {"precision": compute.in_precision("auto").precision}
    from lrtl.machine.precision import is_fast

    if not is_fast("float16", compute.device):
        print("Computing in float32, because this device has no tensor cores for float16.")
        return {"precision": "float32"}
    comparison = compare(compute)
    said = comparison.describe()
    if comparison.agrees:
        print(f"Float16 agrees with float32 on a sample: {said}.")
        return {"precision": "float16", CHECK: comparison.record()}
    print(f"Computing in float32, because float16 differs from it on a sample: {said}.")
    return {"precision": "float32", CHECK: comparison.record()}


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
    if store.attributes["precision"] == "auto":  # it does not say in which precision it was begun
        store = build(chosen, chosen["precision"])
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
