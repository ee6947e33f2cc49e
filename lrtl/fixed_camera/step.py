"""The step of the chain that passes each interval of a fixed camera to its method."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import groupby, islice
from typing import Any, Protocol

import numpy as np

from lrtl.fixed_camera.arena.masks import ArenaMasks
from lrtl.fixed_camera.background.masks import BackgroundSubtraction
from lrtl.fixed_camera.choice import Candidates
from lrtl.postprocess.step import Step
from lrtl.postprocess.window import Draw, Mask, Proposer, Runner, Stretch, Window
from lrtl.settings.stages import MergeConfig


class Method(Protocol):
    """A way to segment the intervals of a fixed camera, which gets their windows in order."""

    def segment(self, stretch: Stretch, window: Window, runner: Runner) -> Iterator[Mask]:
        """Give the masks of a window that lies within an interval, and use up `window.masks`."""

    def reset(self) -> None:
        """Forget all earlier windows."""

    def state(self) -> Any:
        """Return what the next window needs, as lists, dicts, scalars and arrays."""

    def restore(self, state: Any) -> None:
        """Continue from a result of `state`."""


class FixedCamera(Step):
    """Replace the masks of the intervals in which the camera stands.

    Args:
        config: the settings that made the masks.
        propose: finds the motion in the samples of an interval.
        boundaries: the step that draws the motion masks, which a window without flow lacks.
        count: the user-specified number of individuals, or 0.
    """

    needs_flow = False

    def __init__(
        self, config: MergeConfig, propose: Proposer, boundaries: Draw, count: int = 0
    ) -> None:
        self.config = config
        self.count = count
        self.methods: dict[str, Method] = {
            "arena": ArenaMasks(),
            "background": BackgroundSubtraction(config, propose, boundaries),
        }
        if config.fixed_camera_weights:
            from lrtl.fixed_camera.network.masks import FixedCameraNetwork  # imports torch

            self.methods["network"] = FixedCameraNetwork(config.fixed_camera_weights, propose)

    def survey(self, whole: Window) -> Window:
        """Find the intervals of a sequence, and choose their methods."""
        candidates = Candidates.of(self.config, self.count, is_trained=not whole.from_flow)
        stretches = candidates.survey(whole.frames)
        return replace(whole, numbers=range(len(whole)), stretches=stretches)

    def __call__(self, window: Window, runner: Runner) -> Window:
        """Replace the window's masks, unless its field of view is masked."""
        if window.start == 0 or window.field is not None:
            for method in self.methods.values():
                method.reset()
        if window.field is not None:
            return window
        if window.propose_at:  # a method may raise `NeedsFlow`, so it must not wait for a reader
            return replace(window, masks=self._without_flow(window, runner))
        return replace(window, masks=self._with_flow(window, runner))

    def _with_flow(self, window: Window, runner: Runner) -> Iterator[Mask]:
        """Yield the mask of each frame before a window's lookahead."""
        if window.stretches is None:
            window = runner.timed("background", self.survey)(window)
        masks = iter(window.masks)
        indices = range(len(window) - window.lookahead)
        for stretch, group in groupby(indices, lambda t: _stretch_at(window, t)):
            part = [*group]
            own = islice(masks, len(part))
            if stretch is None:
                yield from (Mask(one.soft) for one in own)
            else:
                cropped = replace(window.crop(part[0], part[-1] + 1), masks=own)
                yield from self._segment(stretch, cropped, runner)

    def _without_flow(self, window: Window, runner: Runner) -> Iterator[Mask]:
        """Segment a window that has no flow, and so lies within one interval."""
        if stretch := _stretch_at(window, 0):
            return self._segment(stretch, window, runner)
        lone = np.zeros(window.frames[0].shape[:2], np.float32)  # a frame between two intervals
        return iter([Mask(lone)])

    def _segment(self, stretch: Stretch, window: Window, runner: Runner) -> Iterator[Mask]:
        masks = self.methods[stretch.method].segment(stretch, window, runner)
        return (mask._replace(interval=stretch) for mask in masks)

    def state(self) -> dict[str, Any]:
        """Return what the next window needs."""
        return {name: method.state() for name, method in self.methods.items()}

    def restore(self, state: dict[str, Any]) -> None:
        """Continue from a result of `state`."""
        for name, method in self.methods.items():
            method.restore(state[name])


def _stretch_at(window: Window, t: int) -> Stretch | None:
    """Find the interval that holds a frame of a surveyed window."""
    assert window.numbers and window.stretches is not None
    number = window.numbers[t]
    return next((one for one in window.stretches if one.first <= number < one.end), None)
