"""Segment moving objects in videos, without labels."""

from importlib import import_module
from typing import TYPE_CHECKING

__version__ = "0.14.0"
__all__ = [
    "Segmented",
    "Tracks",
    "load_network",
    "predict",
    "predict_objects",
    "segment",
    "track",
    "training_batches",
]

if TYPE_CHECKING:
    from lrtl.clips.tracking.shots import Tracks
    from lrtl.commands.batches import training_batches
    from lrtl.commands.python_api import Segmented, load_network, predict, predict_objects, segment
    from lrtl.commands.track import track
else:

    def __getattr__(name: str) -> object:
        """Import the Python API on first use, because importing torch takes seconds."""
        if name in __all__:
            module = {"Tracks": "track", "track": "track", "training_batches": "batches"}.get(name)
            return getattr(import_module(f"lrtl.commands.{module or 'python_api'}"), name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

    def __dir__() -> list[str]:
        return [*globals(), *__all__]
