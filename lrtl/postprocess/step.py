"""The interface of a post-processing step."""

from collections.abc import Iterable
from typing import Any

from lrtl.postprocess.window import Runner, Window


class NeedsFlow(Exception):
    """A step cannot segment a window without flow, so the driver passes it again with flow."""


class Step:
    """A post-processing step, which is built from a `MergeConfig` and maps a window to a window.

    Up to the boundary step, steps replace `Window.foreground`. From there on, they replace
    `Window.masks`. A step gets the windows of one clip at a time, in order, and the first has
    `start` 0. The masks of each window are consumed before the next one comes.
    """

    needs_flow = True
    """If no step needs it, a long stretch of a fixed camera gets neither flow nor probabilities."""

    def __init__(self, config: object = None) -> None:
        pass

    def __call__(self, window: Window, runner: Runner) -> Window:
        """Return the window with this step's result, and run heavy work through `runner`."""
        return window

    def survey(self, whole: Window) -> Window:
        """Add what this step must know of a whole sequence, before the workflow splits it."""
        return whole

    def state(self) -> Any:
        """Return what the next window needs, as lists, dicts, scalars and arrays, if anything."""

    def restore(self, state: Any) -> None:
        """Continue from a result of `state`."""


def apply_steps(steps: Iterable[Step], window: Window, runner: Runner) -> Window:
    """Pass a window through steps, in order."""
    for step in steps:
        window = step(window, runner)
    return window
