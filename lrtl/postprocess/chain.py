"""The post-processing chain, from small foreground probabilities to masks at the frames' size.

`Chain.postprocess` lists the steps. It has two drivers: `lrtl.inference.sequences` passes a whole
sequence for the workflow, and `lrtl.inference.streaming` passes successive windows of a clip.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any, NamedTuple

import cv2
import numpy as np

from lrtl.files.packed import Packed
from lrtl.postprocess.field_of_view import Proposer, find_field, look_inside, paste
from lrtl.postprocess.fixed_camera.key_motion import ProposeAt
from lrtl.postprocess.fixed_camera.step import BackgroundSubtraction
from lrtl.postprocess.parallax import remove_parallax
from lrtl.postprocess.scene import match_colours
from lrtl.postprocess.static_scene import remove_static
from lrtl.postprocess.temporal import downweight_inconsistent, smooth_along_flow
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


def no_tracking(config: MergeConfig) -> None:
    """Build no tracking step. `TRACKING` in settings/methods.py names this."""


class Chain:
    """The post-processing steps that a `MergeConfig` selects, with their networks loaded.

    Some steps carry state from one window to the next. Pass the windows of one clip at a time, in
    order, and consume the masks of each before passing the next.

    Args:
        config: the settings, with the paths of any pretrained weights.
        propose: segments the frames inside a masked field of view.
        keep_unrefined: whether to compute the masks without the refinement step too.
    """

    def __init__(
        self, config: MergeConfig, propose: Proposer, keep_unrefined: bool = False
    ) -> None:
        self.config, self.propose = config, propose
        self.refinement = REFINEMENTS[config.refinement](config)
        self.boundaries = OUTLINES[config.outlines](config), BackgroundSubtraction(propose, config)
        self.tracking = TRACKING[config.tracking](config)
        self.unrefined_boundaries = None
        if keep_unrefined and config.refinement != "none":
            # Running a pretrained network twice would double the cost, for a by-product.
            outlines = "appearance" if OUTLINES[config.outlines].weights else config.outlines
            plain = replace(config, refinement="none")
            self.unrefined_boundaries = (
                OUTLINES[outlines](plain),
                BackgroundSubtraction(propose, plain),
            )

    def postprocess(self, window: Window, runner: Runner = SERIAL) -> Masks:
        """Apply every enabled step to a window."""
        config, motion, unrefined, field = self.config, None, None, None
        given = window.foreground[window.context :]
        if config.field_of_view == "detect":
            field = runner.timed("proposals", find_field)(window)
        if field is None:
            soft = self._from_motion(window, runner)
        else:
            inside = look_inside(window, field, self.propose, runner)
            soft = paste(self._from_motion(inside, runner), field, window.foreground.shape[1:])
        if config.still and field is None:
            soft, motion = remove_static(soft, window.reference_flow, config.still)
        moving = replace(window, foreground=soft).crop(window.context, len(window))
        if self.unrefined_boundaries:
            unrefined = (
                m.soft for m in self._draw(self.unrefined_boundaries, moving, field, runner)
            )
        window = replace(moving, foreground=self.refinement(moving, runner))
        masks = self._draw(self.boundaries, window, field, runner)
        if self.tracking:
            masks = self._track(moving, masks, runner)
        has_steps = config.steady > 0  # else the flow store may lack a gap of 1
        masks = (
            mask._replace(given=given[t], matched=match_colours(moving, t) if has_steps else None)
            for t, mask in enumerate(masks)
        )
        return Masks(masks, unrefined, motion)

    @property
    def needs_flow(self) -> bool:
        """Whether the settings need the flow of every frame, even where the camera stands."""
        config = self.config
        has_networks = self.tracking or config.refinement != "none"
        return bool(
            has_networks or OUTLINES[config.outlines].weights or config.fixed_camera != "detect"
        )

    def without_flow(self, window: Window, propose_at: ProposeAt, runner: Runner) -> Masks:
        """Segment a window within a stretch, from its background and the motion of key frames."""
        boundaries, subtraction = self.boundaries
        return Masks(subtraction.without_flow(window, propose_at, boundaries, runner), None, None)

    def state(self) -> list[Any]:
        """Return what the steps carry to the next window, as lists, dicts, scalars and arrays."""
        return [step.state() for step in self._steps_with_state()]

    def restore(self, state: list[Any]) -> None:
        """Continue from a result of `state`."""
        for step, own in zip(self._steps_with_state(), state, strict=True):
            step.restore(own)

    def _steps_with_state(self) -> list[Any]:
        steps = *self.boundaries, *(self.unrefined_boundaries or ()), self.refinement, self.tracking
        return [step for step in steps if hasattr(step, "state")]

    def _from_motion(self, window: Window, runner: Runner) -> np.ndarray:
        """Smooth the probabilities, blend them with the proposals, and remove parallax."""
        config = self.config
        soft = self._smooth(window.foreground, window.from_flow, window, runner)
        if config.proposed and window.proposals is not None:
            proposals = self._smooth(window.proposals, True, window, runner)
            soft = (1 - config.proposed) * soft + config.proposed * proposals
        if config.parallax == "background":
            soft = remove_parallax(soft, window.forward, window.backward)
        return soft

    def _smooth(
        self, soft: np.ndarray, from_flow: bool, window: Window, runner: Runner
    ) -> np.ndarray:
        """Apply consistency weighting to a flow network's probabilities, then smooth over time."""
        if not self.config.steady:
            return soft
        if from_flow:
            soft = downweight_inconsistent(soft, window.forward, window.backward, runner)
        return smooth_along_flow(soft, window.forward, window.backward, self.config.steady, runner)

    def _draw(
        self, steps: tuple, window: Window, field: np.ndarray | None, runner: Runner
    ) -> Iterator[Mask]:
        """Refine the boundaries; then cut off the surround, or subtract the background."""
        boundaries, subtraction = steps
        masks = boundaries(window, runner)
        if field is not None:
            subtraction.restore({})  # forget the background of earlier windows and clips
            visible = cv2.resize(field.astype(np.float32), window.frames[0].shape[1::-1]) > 0
            return (Mask(soft * visible, masked_view=True) for soft in masks)
        if self.config.fixed_camera == "detect":
            return subtraction(window, masks, runner)
        return map(Mask, masks)

    def _track(self, moving: Window, masks: Iterable[Mask], runner: Runner) -> Iterator[Mask]:
        """Replace the masks of a window by those of the tracking step."""
        findings, foregrounds = [], Packed()
        for mask in masks:
            findings.append(mask._replace(soft=np.empty(0)))
            foregrounds.append((mask.soft > 0.5).view(np.uint8))
        is_fixed = 2 * sum(mask.fixed_camera for mask in findings) > len(findings)
        tracked = self.tracking(moving, (one.view(bool) for one in foregrounds), is_fixed, runner)
        for mask, one in zip(findings, tracked, strict=True):
            soft = one.foreground.astype(np.float32)
            yield mask._replace(soft=soft, tracked=one.identities, fell_back=one.fell_back)
