"""The post-processing chain, from small foreground probabilities to masks at the frames' size.

`Chain` lists the steps. It has two drivers, which pass successive windows of a video:
`lrtl.inference.sequences` for the workflow, and `lrtl.inference.streaming` for a clip.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np

from lrtl.compat.steps import as_step
from lrtl.postprocess.field_of_view import CutSurround, InsideField, Proposer
from lrtl.postprocess.fixed_camera.step import BackgroundSubtraction
from lrtl.postprocess.parallax import RemoveParallax
from lrtl.postprocess.scene import match_colours
from lrtl.postprocess.static_scene import RemoveStatic
from lrtl.postprocess.step import Step, apply_steps
from lrtl.postprocess.temporal import SmoothAndBlend
from lrtl.postprocess.window import SERIAL, Mask, Runner, Window
from lrtl.settings.methods import OUTLINES, REFINEMENTS, TRACKING
from lrtl.settings.stages import MergeConfig


class Masks(NamedTuple):
    """The output for the frames of a window, without its context and lookahead."""

    frames: Iterator[Mask]
    unrefined: Iterator[np.ndarray] | None
    """Soft masks without the refinement and tracking steps, if the chain was asked to keep them."""
    motion: dict | None
    """The result of the static-scene check, if it ran; see `measure_motion`."""


def motion_steps(config: MergeConfig, propose: Proposer) -> list[Step]:
    """List the steps that correct the probabilities by motion."""
    steps: list[Step] = [SmoothAndBlend(config)]
    if config.prior_weights and config.features and config.refinement == "none":
        from lrtl.postprocess.probe import ProbeProposals  # the default method needs no DINOv2

        steps.insert(0, ProbeProposals(config))
    if config.parallax == "background":
        steps.append(RemoveParallax())
    if config.field_of_view == "detect":
        steps = [InsideField(steps, propose)]
    if config.still:
        steps.append(RemoveStatic(config))
    return steps


def mask_steps(config: MergeConfig, propose: Proposer) -> list[Step]:
    """List the steps that refine the probabilities, draw the masks, and correct those."""
    refinement = as_step(REFINEMENTS[config.refinement](config))
    boundaries = as_step(OUTLINES[config.outlines](config), draws_masks=True)
    steps = [refinement, boundaries, BackgroundSubtraction(config, propose, boundaries)]
    steps += [CutSurround(), TRACKING[config.tracking](config)]
    return steps


class Chain:
    """The post-processing steps that a `MergeConfig` selects, with their networks loaded.

    Args:
        config: the settings, with the paths of any pretrained weights.
        propose: segments the frames inside a masked field of view, and a background's samples.
        keep_unrefined: whether to compute the masks without the refinement step too.
    """

    def __init__(
        self, config: MergeConfig, propose: Proposer, keep_unrefined: bool = False
    ) -> None:
        self.config, self.unrefined_steps = config, list[Step]()
        self.motion_steps, self.mask_steps = (
            motion_steps(config, propose),
            mask_steps(config, propose),
        )
        if keep_unrefined and config.refinement != "none":
            # Running a pretrained network twice would double the cost, for a by-product.
            outlines = "appearance" if OUTLINES[config.outlines].weights else config.outlines
            plain = replace(config, refinement="none", outlines=outlines, tracking="none")
            self.unrefined_steps = mask_steps(plain, propose)

    @property
    def needs_flow(self) -> bool:
        """Whether the settings need the flow of every frame, even where the camera stands."""
        return any(step.needs_flow for step in self.mask_steps)

    def postprocess(self, window: Window, runner: Runner = SERIAL) -> Masks:
        """Apply the steps to a window; see `Step` for the order of calls."""
        if window.propose_at:  # the background model draws the masks
            return Masks(iter(apply_steps(self.mask_steps[2:], window, runner).masks), None, None)
        given = window.foreground[window.context :]
        window = apply_steps(self.motion_steps, window, runner).crop(window.context, len(window))
        window, unrefined = replace(window, from_motion=window.foreground), None
        if self.unrefined_steps:
            unrefined = (m.soft for m in apply_steps(self.unrefined_steps, window, runner).masks)
        has_steps = self.config.steady > 0  # else the flow store may lack a gap of 1
        masks = (
            mask._replace(given=given[t], matched=match_colours(window, t) if has_steps else None)
            for t, mask in enumerate(apply_steps(self.mask_steps, window, runner).masks)
        )
        return Masks(masks, unrefined, window.motion)

    def state(self) -> list[Any]:
        """Return what the steps carry to the next window, as lists, dicts, scalars and arrays."""
        return [state for step in self._stored_order() if (state := step.state()) is not None]

    def restore(self, state: list[Any]) -> None:
        """Continue from a result of `state`."""
        steps = [step for step in self._stored_order() if step.state() is not None]
        for step, own in zip(steps, state, strict=True):
            step.restore(own)

    def _stored_order(self) -> list[Step]:
        """List all steps in the order that interrupted recordings have stored."""
        refinement, boundaries, background, *later = self.mask_steps
        first = [boundaries, background, *self.unrefined_steps, refinement]
        return [*first, *later, *self.motion_steps]
