"""Segment moving objects in videos, without labels."""

from importlib import import_module
from typing import TYPE_CHECKING

__version__ = "0.15.0"
__all__ = [
    "Segmented",
    "StoredTracks",
    "Tracks",
    "load_network",
    "predict",
    "predict_objects",
    "read_tracks",
    "segment",
    "track",
    "training_batches",
]

if TYPE_CHECKING:
    from lrtl.clips.tracking.shots import Tracks
    from lrtl.commands.batches import training_batches
    from lrtl.commands.python_api import Segmented, load_network, predict, predict_objects, segment
    from lrtl.commands.track import track
    from lrtl.motion.positions import StoredTracks, read_tracks
else:
    _MODULES = dict.fromkeys(__all__, "commands.python_api") | {
        "StoredTracks": "motion.positions",
        "Tracks": "commands.track",
        "read_tracks": "motion.positions",
        "track": "commands.track",
        "training_batches": "commands.batches",
    }

    def __getattr__(name: str) -> object:
        """Import the Python API on first use, because importing torch takes seconds."""
        if name in _MODULES:
            return getattr(import_module(f"lrtl.{_MODULES[name]}"), name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

    def __dir__() -> list[str]:
        return [*globals(), *__all__]
