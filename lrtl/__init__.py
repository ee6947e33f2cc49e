"""Segment moving objects in videos, without labels."""

from importlib import import_module
from typing import TYPE_CHECKING

from lrtl.compat import modules as _moved_modules

__version__ = "0.5.0"
__all__ = ["Segmented", "predict", "segment"]

_moved_modules.install()

if TYPE_CHECKING:
    from lrtl.commands.python_api import Segmented, predict, segment
else:

    def __getattr__(name: str) -> object:
        """Import the Python API on first use, because importing torch takes seconds."""
        if name in __all__:
            return getattr(import_module("lrtl.commands.python_api"), name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

    def __dir__() -> list[str]:
        return [*globals(), *__all__]
