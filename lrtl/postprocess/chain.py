"""The post-processing chain, from small foreground probabilities to masks at the frames' size.

lrtl/settings/steps.py lists the steps. Two drivers pass successive windows of a video through them:
`lrtl.inference.sequences` for the workflow, and `lrtl.inference.streaming` for a clip.
"""

import sys
from collections.abc import Iterator
from dataclasses import replace
from itertools import tee
from typing import Any, NamedTuple

import numpy as np

from lrtl.postprocess.scene import match_colours
from lrtl.postprocess.step import apply_steps
from lrtl.postprocess.steps import Steps
from lrtl.postprocess.window import SERIAL, Mask, Proposer, Runner, Stretch, Window
from lrtl.settings.methods import OUTLINES
from lrtl.settings.stages import MergeConfig


class Masks(NamedTuple):
    """The output for the frames of a window, without its context and lookahead."""

    frames: Iterator[Mask]
    unrefined: Iterator[np.ndarray] | None
    """Soft masks without the refinement and tracking steps, if the chain was asked to keep them."""


class Chain:
    """The post-processing steps that a `MergeConfig` selects.

    Args:
        config: the settings, with the paths of any pretrained weights.
        propose: segments the frames inside a masked field of view, and a background's samples.
        keep_unrefined: whether to compute the masks without the refinement step too.
        count: the user-specified number of individuals, for steps that survey a sequence.
    """

    reads_proposals = True
    """Whether a stream's windows need the proposer's foreground."""
    max_frames = max_lookahead = sys.maxsize
    """Limits on the frames of a stream's window, and on those that also begin the next one."""

    def __init__(
        self, config: MergeConfig, propose: Proposer, keep_unrefined: bool = False, count: int = 0
    ) -> None:
        self.config = config
        self.steps = Steps(config, propose, count)
        self.unrefined_steps: Steps | None = None
        if keep_unrefined and config.refinement != "none":
            # Running a pretrained network twice would double the cost, for a by-product.
            outlines = "appearance" if OUTLINES[config.outlines].weights else config.outlines
            plain = replace(config, refinement="none", outlines=outlines, tracking="none")
            self.unrefined_steps = Steps(plain, propose)

    def needs_flow(self, stretch: Stretch) -> bool:
        """Tell whether the settings need the flow of every frame in a fixed camera's stretch."""
        names = self.steps if stretch.uses_motion else self._without_probabilities()
        return "background" not in self.steps or any(map(self.steps.needs_flow, names))

    def postprocess(self, window: Window, runner: Runner = SERIAL) -> Masks:
        """Apply the steps to a window; see `Step` for the order of calls."""
        if window.propose_at:
            return self._without_flow(window, runner)
        steps = self.steps
        given = window.foreground[window.context :]
        early = steps.of("motion") if "field_of_view" in steps else steps.of("inside", "motion")
        window = apply_steps(early, window, runner).crop(window.context, len(window))
        window, unrefined = replace(window, from_motion=window.foreground), None
        if self.unrefined_steps:
            plain = apply_steps(self.unrefined_steps.of("draw", "masks"), window, runner)
            unrefined = (mask.soft for mask in plain.masks)
        drawn = apply_steps(steps.of("draw", "masks"), window, runner)
        if "refinement" in steps:  # a repair by appearance is no reason for doubt
            given = drawn.foreground
        has_steps = self.config.steady > 0  # else the flow store may lack a gap of 1
        masks = (
            mask._replace(given=given[t], matched=match_colours(window, t) if has_steps else None)
            for t, mask in enumerate(drawn.masks)
        )
        return Masks(masks, unrefined)

    def _without_flow(self, window: Window, runner: Runner) -> Masks:
        """Let the method of a fixed camera draw the masks, which nothing then refines."""
        steps = [self.steps[name] for name in self._without_probabilities()]
        masks = iter(apply_steps(steps, window, runner).masks)
        if not self.unrefined_steps:
            return Masks(masks, None)
        masks, same = tee(masks)
        return Masks(masks, (mask.soft for mask in same))

    def _without_probabilities(self) -> list[str]:
        """Name the steps that work on masks alone. The second look enlarges probabilities."""
        return [name for name in self.steps.names("masks") if name != "second_look"]

    def state(self) -> dict[str, Any]:
        """Return what the steps carry to the next window, as lists, dicts, scalars and arrays."""
        unrefined = self.unrefined_steps.state() if self.unrefined_steps else {}
        return {"steps": self.steps.state(), "unrefined": unrefined}

    def restore(self, state: dict[str, Any]) -> None:
        """Continue from a result of `state`."""
        self.steps.restore(state["steps"])
        if self.unrefined_steps:
            self.unrefined_steps.restore(state["unrefined"])
