"""Boundary steps, which turn small foreground probabilities into masks at the frames' size.

`OUTLINES` in lrtl/settings/methods.py names them. A step is built from a `MergeConfig` and called
with a window. It returns a soft mask (H, W) float32 for each frame before the window's lookahead.
"""

from collections.abc import Iterator
from typing import Any

import numpy as np
import torch
import torch.nn.functional as F

from lrtl.postprocess.colours import FILTER_RADIUS, REFINED_RADIUS, ColourModel
from lrtl.postprocess.crf import dense_crf
from lrtl.postprocess.regions import NEARBY_FRAMES, nearby_motion
from lrtl.postprocess.sam import Sam
from lrtl.postprocess.window import Runner, Window
from lrtl.settings.stages import MergeConfig


class BilinearBoundaries:
    """Upsample the probabilities."""

    def __init__(self, config: MergeConfig) -> None:
        pass

    def __call__(self, window: Window, runner: Runner) -> Iterator[np.ndarray]:
        """Yield the soft mask of each frame."""
        size = window.frames[0].shape[:2]
        for soft in torch.from_numpy(window.foreground[: len(window) - window.lookahead]):
            yield F.interpolate(soft[None, None], size, mode="bilinear")[0, 0].numpy()


class CrfBoundaries(BilinearBoundaries):
    """Upsample the probabilities, and refine them with a dense CRF on the frame's colours."""

    def __call__(self, window: Window, runner: Runner) -> Iterator[np.ndarray]:
        """Yield the binary mask of each frame."""
        for soft, frame in zip(super().__call__(window, runner), window.frames, strict=False):
            labels = runner.timed("outlines", dense_crf)(frame, np.stack([1 - soft, soft]))
            yield labels.astype(np.float32)


class ColourBoundaries:
    """Refine the probabilities with a colour model that is fitted to the clip's own masks."""

    def __init__(self, config: MergeConfig) -> None:
        self.radius = FILTER_RADIUS if config.refinement == "none" else REFINED_RADIUS
        self.model = ColourModel(self.radius)
        self.fitted = 0  # frames of the clip that the model has seen
        self.earlier: list[np.ndarray] = []  # probabilities of the frames before the next window

    def __call__(self, window: Window, runner: Runner) -> Iterator[np.ndarray]:
        """Update the model with the window's new frames, and yield the soft mask of each frame."""
        if window.start == 0:
            self.model, self.fitted, self.earlier = ColourModel(self.radius), 0, []
        model, soft, count = self.model, window.foreground, len(window) - window.lookahead
        new = slice(self.fitted - window.start, None)
        model.fit(window.frames[new], soft[new], runner)
        support = nearby_motion(np.stack([*self.earlier, *soft]))[len(self.earlier) :]
        self.fitted = window.start + len(window)
        self.earlier = [*self.earlier, *soft[:count]][-NEARBY_FRAMES:]
        masks = runner.map(
            "outlines", lambda t: model.refine(window.frames[t], soft[t]), range(count)
        )
        return map(runner.timed("outlines", model.drop_lookalikes), masks, soft, support)

    def state(self) -> dict[str, Any]:
        """Return what the next window needs."""
        model = vars(self.model) | {"rng": self.model.rng.bit_generator.state}
        return {"model": model, "fitted": self.fitted, "earlier": self.earlier}

    def restore(self, state: dict[str, Any]) -> None:
        """Continue from a result of `state`."""
        self.model, self.fitted = ColourModel(self.radius), state["fitted"]
        self.earlier, self.model.rng.bit_generator.state = state["earlier"], state["model"]["rng"]
        vars(self.model).update(state["model"], rng=self.model.rng)


class SamBoundaries(ColourBoundaries):
    """Redraw the masks of `ColourBoundaries` with Segment Anything."""

    def __init__(self, config: MergeConfig) -> None:
        super().__init__(config)
        self.sam = Sam(config.outlines, config.outline_weights)

    def __call__(self, window: Window, runner: Runner) -> Iterator[np.ndarray]:
        """Yield the binary mask of each frame."""
        for soft, frame in zip(super().__call__(window, runner), window.frames, strict=False):
            with runner.all_cores():
                mask = runner.timed("sam", self.sam.redraw)(frame, soft > 0.5)
            yield mask.astype(np.float32)
