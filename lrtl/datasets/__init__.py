"""Data sets, each a module, known by `registry`, and the common `layout` in which all end."""

from importlib import import_module
from typing import Any


def __getattr__(name: str) -> Any:
    """Give `DATASETS`, which format version 1 had here."""
    if name != "DATASETS":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return import_module("lrtl.datasets.registry").DATASETS
