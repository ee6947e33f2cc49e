"""Boundary steps, which turn small foreground probabilities into masks at the frames' size.

`OUTLINES` in lrtl/settings/methods.py names them. Each draws a soft mask (H, W) float32 for every
frame before a window's lookahead.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any, cast

import cv2
import numpy as np
import torch
import torch.nn.functional as F

from lrtl.files.images import with_aspect
from lrtl.machine.device import device
from lrtl.masks.pixels import resize_by_halving, resize_part
from lrtl.masks.regions import NEARBY_FRAMES, bounding_box, nearby_motion, scaled_box
from lrtl.models.boundary_net import (
    MAX_LOGIT,
    MULTIPLE,
    BoundaryNet,
    boundary_input,
    colour_map,
)
from lrtl.models.bundled import load_bundled
from lrtl.postprocess.colours import FILTER_RADIUS, REFINED_RADIUS, ColourModel
from lrtl.postprocess.crf import dense_crf
from lrtl.postprocess.step import Step
from lrtl.postprocess.window import Mask, Runner, Window
from lrtl.settings.methods import SHIPPED
from lrtl.settings.stages import MergeConfig

BUNDLED_RUN = SHIPPED / "boundaries/seed0"  # pretrained on synthetic frames
WORKING_SIZE = (96, 168)  # the boundary network runs at this area, in the aspect of the frames
FINE_SIZE = (160, 288)  # its area for probabilities of at least `FINE_PIXELS`
FINE_PIXELS = 25_000
MIN_SOFT = 0.1  # probability from which a pixel belongs in the network's box
MARGIN = 6  # pixels of the network's input around such pixels, at least
BACKGROUND = np.array([0, 0, 0, -MAX_LOGIT])  # the function outside the box


class BilinearBoundaries(Step):
    """Upsample the probabilities. The other boundary steps override `draw`."""

    needs_flow = False

    def __call__(self, window: Window, runner: Runner) -> Window:
        """Give the window its masks."""
        return replace(window, masks=map(Mask, self.draw(window, runner)))

    def draw(self, window: Window, runner: Runner) -> Iterator[np.ndarray]:
        """Yield the soft mask of each frame."""
        size = window.frames[0].shape[:2]
        for soft in torch.from_numpy(window.foreground[: len(window) - window.lookahead]):
            yield F.interpolate(soft[None, None], size, mode="bilinear")[0, 0].numpy()


class CrfBoundaries(BilinearBoundaries):
    """Upsample the probabilities, and refine them with a dense CRF on the frame's colours."""

    def draw(self, window: Window, runner: Runner) -> Iterator[np.ndarray]:
        """Yield the binary mask of each frame."""
        for soft, frame in zip(super().draw(window, runner), window.frames, strict=False):
            labels = runner.timed("outlines", dense_crf)(frame, np.stack([1 - soft, soft]))
            yield labels.astype(np.float32)


class ColourBoundaries(BilinearBoundaries):
    """Refine the probabilities with a colour model that is fitted to the clip's own masks."""

    def __init__(self, config: MergeConfig) -> None:
        self.radius = FILTER_RADIUS if config.refinement == "none" else REFINED_RADIUS
        self.model = ColourModel(self.radius)
        self.fitted = 0  # frames of the clip that the model has seen
        self.earlier: list[np.ndarray] = []  # probabilities of the frames before the next window

    def draw(self, window: Window, runner: Runner) -> Iterator[np.ndarray]:
        """Update the model with the window's new frames, and yield the soft mask of each frame."""
        if window.start == 0:
            self.model, self.fitted, self.earlier = ColourModel(self.radius), 0, []
        model, soft, count = self.model, window.foreground, len(window) - window.lookahead
        new = slice(self.fitted - window.start, None)
        model.fit(window.frames[new], soft[new], runner)
        support = nearby_motion(np.stack([*self.earlier, *soft]))[len(self.earlier) :]
        self.fitted = window.start + len(window)
        self.earlier = [*self.earlier, *soft[:count]][-NEARBY_FRAMES:]
        masks = self._refine(window.crop(0, count), runner)
        if window.ruled_out is not None:
            masks = map(_without, masks, window.ruled_out)
        return map(runner.timed("outlines", model.drop_lookalikes), masks, soft, support)

    def _refine(self, window: Window, runner: Runner) -> Iterator[np.ndarray]:
        def refine(t: int) -> np.ndarray:
            return self.model.refine(window.frames[t], window.foreground[t])

        return runner.map("outlines", refine, range(len(window)))

    def state(self) -> dict[str, Any]:
        """Return what the next window needs."""
        model = vars(self.model) | {"rng": self.model.rng.bit_generator.state}
        return {"model": model, "fitted": self.fitted, "earlier": self.earlier}

    def restore(self, state: dict[str, Any]) -> None:
        """Continue from a result of `state`."""
        self.model, self.fitted = ColourModel(self.radius), state["fitted"]
        self.earlier, self.model.rng.bit_generator.state = state["earlier"], state["model"]["rng"]
        vars(self.model).update(state["model"], rng=self.model.rng)


class LearnedBoundaries(ColourBoundaries):
    """Refine the probabilities with the bundled `BoundaryNet` and the colour model.

    The network runs only in a box around the foreground.
    """

    def __init__(self, config: MergeConfig) -> None:
        super().__init__(config)
        self.network = cast(BoundaryNet, load_bundled(BUNDLED_RUN)[0])

    def _refine(self, window: Window, runner: Runner) -> Iterator[np.ndarray]:
        predict = runner.on_device(self._functions)

        def refine(t: int) -> np.ndarray:
            frame, soft = window.frames[t], window.foreground[t]
            colours, seen = self._input(frame, soft)
            likely = cv2.resize(soft, seen.shape[1::-1]) > MIN_SOFT
            box = _box_around(likely)
            functions = np.tile(BACKGROUND.astype(np.float32), (*likely.shape, 1))
            functions[box] = predict(np.ascontiguousarray(seen[box]))
            return apply_functions(functions, colours, frame)

        return runner.map("outlines", refine, range(len(window)))

    def _input(self, frame: np.ndarray, soft: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Return a frame's `colour_map`, and the network's input."""
        area = FINE_SIZE if soft.size >= FINE_PIXELS else WORKING_SIZE
        size = with_aspect(area, frame.shape[:2], MULTIPLE)
        picture = resize_by_halving(frame, (2 * size[0], 2 * size[1]))
        soft, ratios = cv2.resize(soft, size[::-1]), self.model.ratios(picture, size)
        standard = cv2.transform(picture.astype(np.float32), colours := colour_map(picture))
        return colours, boundary_input(standard, soft, ratios)

    @torch.inference_mode()
    def _functions(self, seen: np.ndarray) -> np.ndarray:
        inputs = torch.from_numpy(seen[None]).permute(0, 3, 1, 2).to(device())
        return self.network.functions(inputs)[0].permute(1, 2, 0).contiguous().cpu().numpy()


def apply_functions(functions: np.ndarray, colours: np.ndarray, frame: np.ndarray) -> np.ndarray:
    """Compute probabilities (H, W) float32 for a frame (H, W, 3) uint8.

    Args:
        functions: (h, w, 4) from `BoundaryNet.functions`, or `BACKGROUND`, which costs no time.
        colours: the `colour_map` of the network's input.
        frame: the same picture at any size.
    """
    *slopes, offset = cv2.split(cv2.transform(functions, -np.r_[colours, [[0, 0, 0, 1]]].T))
    is_background = cv2.erode(cv2.inRange(functions, BACKGROUND, BACKGROUND), np.ones((3, 3)))
    box = scaled_box(is_background == 0, size := frame.shape[:2])
    total = resize_part(offset, size, box)
    for slope, plane in zip(slopes, cv2.split(frame[box]), strict=True):
        term = resize_part(slope, size, box)
        total += np.multiply(term, plane, out=term)
    np.exp(total.clip(-30, 30, total), out=total)
    soft = np.full(size, 1 / (1 + np.exp(MAX_LOGIT)), np.float32)
    np.reciprocal(np.add(total, 1, out=total), out=soft[box])
    return soft


def _without(mask: np.ndarray, ruled_out: np.ndarray) -> np.ndarray:
    return mask * cv2.resize(1 - ruled_out, mask.shape[::-1]) if ruled_out.any() else mask


def _box_around(mask: np.ndarray) -> tuple[slice, ...]:
    """Find a box with a margin around a mask (h, w), whose corners are at multiples."""
    return tuple(
        slice(
            max(side.start - MARGIN, 0) // MULTIPLE * MULTIPLE,
            -(-(side.stop + MARGIN) // MULTIPLE) * MULTIPLE,
        )
        for side in bounding_box(mask)
    )
