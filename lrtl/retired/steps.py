"""Post-processing steps that were written for version 0.3.0 or earlier."""

from dataclasses import replace
from typing import Any

from lrtl.postprocess.step import Step
from lrtl.postprocess.window import Mask, Runner, Window


class EarlierStep(Step):
    """Wrap an entry of `REFINEMENTS` or `OUTLINES` that returns arrays instead of a window."""

    def __init__(self, step: Any, draws_masks: bool) -> None:
        self.step, self.draws_masks = step, draws_masks

    def __call__(self, window: Window, runner: Runner) -> Window:
        """Put the probabilities (F, h, w), or the soft masks (H, W), into the window."""
        result = self.step(window, runner)
        if self.draws_masks:
            return replace(window, masks=map(Mask, result))
        return replace(window, foreground=result)

    def state(self) -> Any:
        """Return the step's state, if it has any."""
        return self.step.state() if hasattr(self.step, "state") else None

    def restore(self, state: Any) -> None:
        """Continue from a result of `state`."""
        self.step.restore(state)
