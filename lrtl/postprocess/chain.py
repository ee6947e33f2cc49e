"""The post-processing chain, from small foreground probabilities to masks at the frames' size.

lrtl/settings/steps.py lists the steps. Two drivers pass successive windows of a video through them:
`lrtl.inference.sequences` for the workflow, and `lrtl.inference.streaming` for a clip.
"""

import sys
from collections.abc import Iterator
from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np

from lrtl.postprocess.scene import match_colours
from lrtl.postprocess.step import Step, apply_steps
from lrtl.postprocess.window import SERIAL, Mask, Proposer, Runner, Window
from lrtl.settings.methods import OUTLINES
from lrtl.settings.stages import MergeConfig
from lrtl.settings.steps import STEPS, Stage, enabled_steps


class Masks(NamedTuple):
    """The output for the frames of a window, without its context and lookahead."""

    frames: Iterator[Mask]
    unrefined: Iterator[np.ndarray] | None
    """Soft masks without the refinement and tracking steps, if the chain was asked to keep them."""


def build_steps(
    config: MergeConfig, propose: Proposer, *stages: Stage, count: int = 0
) -> dict[str, Step]:
    """Build the enabled steps of some stages, by name."""
    steps: dict[str, Step] = {}
    for name, method in enabled_steps(config).items():
        if STEPS[name].stage in stages:
            parts: dict[str, Any] = {"config": config, "propose": propose, "count": count}
            parts |= {"inside": _of(steps, "inside"), **steps}
            steps[name] = method(*(parts[part] for part in STEPS[name].takes))
    return steps


class Chain:
    """The post-processing steps that a `MergeConfig` selects, with their networks loaded.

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
        self.config, self.unrefined_steps = config, dict[str, Step]()
        self.steps = build_steps(config, propose, "inside", "motion", "draw", "masks", count=count)
        if keep_unrefined and config.refinement != "none":
            # Running a pretrained network twice would double the cost, for a by-product.
            outlines = "appearance" if OUTLINES[config.outlines].weights else config.outlines
            plain = replace(config, refinement="none", outlines=outlines, tracking="none")
            self.unrefined_steps = build_steps(plain, propose, "draw", "masks")

    @property
    def needs_flow(self) -> bool:
        """Whether the settings need the flow of every frame, even where the camera stands."""
        return "background" not in self.steps or any(s.needs_flow for s in self.steps.values())

    def postprocess(self, window: Window, runner: Runner = SERIAL) -> Masks:
        """Apply the steps to a window; see `Step` for the order of calls."""
        steps = self.steps
        if window.propose_at:  # the background model draws the masks
            return Masks(iter(apply_steps(_of(steps, "masks"), window, runner).masks), None)
        given = window.foreground[window.context :]
        early = _of(steps, "motion") if "field_of_view" in steps else _of(steps, "inside", "motion")
        window = apply_steps(early, window, runner).crop(window.context, len(window))
        window, unrefined = replace(window, from_motion=window.foreground), None
        if plain := self.unrefined_steps.values():
            unrefined = (m.soft for m in apply_steps(plain, window, runner).masks)
        drawn = apply_steps(_of(steps, "draw", "masks"), window, runner)
        if "refinement" in steps:  # a repair by appearance is no reason for doubt
            given = drawn.foreground
        has_steps = self.config.steady > 0  # else the flow store may lack a gap of 1
        masks = (
            mask._replace(given=given[t], matched=match_colours(window, t) if has_steps else None)
            for t, mask in enumerate(drawn.masks)
        )
        return Masks(masks, unrefined)

    def state(self) -> list[Any]:
        """Return what the steps carry to the next window, as lists, dicts, scalars and arrays."""
        return [step.state() if step else {} for step in self._stored_order()]

    def restore(self, state: list[Any]) -> None:
        """Continue from a result of `state`."""
        for step, own in zip(self._stored_order(), state, strict=True):
            if step:
                step.restore(own)

    def _stored_order(self) -> list[Step | None]:
        """List the steps with a state as recordings store them. None is a disabled background."""
        own, plain, steps = dict(self.steps), dict(self.unrefined_steps), []
        for some in filter(None, (own, plain)):
            steps += [some.pop("boundaries"), some.pop("background", None)]
        steps += [*plain.values(), *_of(own, "draw", "masks"), *_of(own, "inside", "motion")]
        return [step for step in steps if step is None or step.state() is not None]


def _of(steps: dict[str, Step], *stages: Stage) -> list[Step]:
    return [step for name, step in steps.items() if STEPS[name].stage in stages]
