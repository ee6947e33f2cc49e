"""The post-processing chain, from small foreground probabilities to masks at the frames' size.

`Chain.postprocess` lists the steps. It has two drivers: `lrtl.inference.sequences` passes a whole
sequence for the workflow, and `lrtl.inference.streaming` passes successive windows of a clip.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from lrtl.postprocess.parallax import remove_parallax
from lrtl.postprocess.static_scene import remove_static
from lrtl.postprocess.temporal import downweight_inconsistent, smooth_along_flow
from lrtl.postprocess.window import SERIAL, Runner, Window
from lrtl.settings.methods import OUTLINES, REFINEMENTS
from lrtl.settings.stages import MergeConfig


class Masks(NamedTuple):
    """The output for the frames of a window, without its context and lookahead."""

    soft: Iterator[np.ndarray]
    """(H, W) float32 for each frame, above 0.5 on the foreground."""
    unrefined: Iterator[np.ndarray] | None
    """The same without the refinement step, if the chain was asked to keep it."""
    motion: dict | None
    """The result of the static-scene check, if it ran; see `measure_motion`."""


class Chain:
    """The post-processing steps that a `MergeConfig` selects, with their networks loaded.

    The boundary step carries state from one window to the next. Pass the windows of one clip at a
    time, in order, and consume the masks of each before passing the next.

    Args:
        config: the settings, with the paths of any pretrained weights.
        keep_unrefined: whether to compute the masks without the refinement step too.
    """

    def __init__(self, config: MergeConfig, keep_unrefined: bool = False) -> None:
        self.config = config
        self.refinement = REFINEMENTS[config.refinement](config)
        self.boundaries = OUTLINES[config.outlines](config)
        self.unrefined_boundaries = None
        if keep_unrefined and config.refinement != "none":
            # Running a pretrained network twice would double the cost, for a by-product.
            outlines = "appearance" if OUTLINES[config.outlines].weights else config.outlines
            self.unrefined_boundaries = OUTLINES[outlines](config)

    def postprocess(self, window: Window, runner: Runner = SERIAL) -> Masks:
        """Apply every enabled step to a window."""
        config, motion, unrefined = self.config, None, None
        soft = self._smooth(window.foreground, window.from_flow, window, runner)
        if config.proposed and window.proposals is not None:
            proposals = self._smooth(window.proposals, True, window, runner)
            soft = (1 - config.proposed) * soft + config.proposed * proposals
        if config.parallax == "background":
            soft = remove_parallax(soft, window.forward, window.backward)
        if config.still:
            soft, motion = remove_static(soft, window.reference_flow, config.still)
        window = replace(window, foreground=soft).crop(window.context, len(window))
        if self.unrefined_boundaries:
            unrefined = self.unrefined_boundaries(window, runner)
        window = replace(window, foreground=self.refinement(window, runner))
        return Masks(self.boundaries(window, runner), unrefined, motion)

    def _smooth(
        self, soft: np.ndarray, from_flow: bool, window: Window, runner: Runner
    ) -> np.ndarray:
        """Apply consistency weighting to a flow network's probabilities, then smooth over time."""
        if not self.config.steady:
            return soft
        if from_flow:
            soft = downweight_inconsistent(soft, window.forward, window.backward, runner)
        return smooth_along_flow(soft, window.forward, window.backward, self.config.steady, runner)
