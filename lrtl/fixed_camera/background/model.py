"""The model of a stretch: a background, the viewpoint that it has, and its use on a frame."""

from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.activity.camera import (
    MAX_SHAKE,
    Stabiliser,
    align,
    in_view,
    match_exposure,
    to_frame,
    to_reference,
)
from lrtl.fixed_camera.background.estimation import (
    MARGIN,
    MIN_TOLERANCE,
    Background,
    fit_background,
    pixels_of,
)
from lrtl.fixed_camera.background.subtraction import drop_slivers, redraw, subtract
from lrtl.fixed_camera.background.trust import (
    at_rest,
    drop_untrusted,
    find_bare,
    find_resting,
    find_vacated,
    keep_changed,
)
from lrtl.masks.pixels import close, difference, disc, edge_strength, fill_holes, resize_by_halving

MIN_EVIDENCE = 3  # samples with objects, from which a stretch may be found to need no motion masks
MIN_AGREEMENT = 0.9  # minimum IoU between the results with and without motion masks
MAX_UNKNOWN = 0.001  # fraction of the frame in which only motion can show objects
MAX_MISSED = 0.005  # fraction of the frame that key frames may always mark without a change
STRONG_FACTOR = 3  # tolerances by which a strong change differs


class View(NamedTuple):
    """A frame at the size, viewpoint and exposure of a model."""

    frame: np.ndarray  # (h, w, 3) uint8
    motion: np.ndarray | None  # see `Stabiliser.motion`
    changed: np.ndarray  # (h, w) bool, where it differs from a known background


class Model(NamedTuple):
    """The background of a stretch, and the viewpoint that frames are aligned with."""

    background: Background
    stabiliser: Stabiliser
    shakes: bool
    resting: np.ndarray = np.zeros((1, 1), bool)  # see `find_resting`
    vacated: np.ndarray = np.zeros((1, 1), bool)  # see `find_vacated`

    def view(self, given: np.ndarray) -> View:
        """Give a frame (H, W, 3) uint8 the model's size, viewpoint and exposure."""
        image = self.background.image
        frame = _prepare(given, image.shape[:2])
        motion = self.stabiliser.motion(frame) if self.shakes else None
        frame = match_exposure(to_reference(frame, motion), image)
        if motion is not None:
            unseen = ~in_view(frame.shape[:2], motion)
            frame[unseen] = image[unseen]
        changed = (difference(frame, image) > self.background.tolerance) & ~self.background.unknown
        return View(frame, motion, changed)

    def segment(
        self, view: View, moving: np.ndarray, min_overlap: float, only_shadows: bool = False
    ) -> np.ndarray:
        """Compute the soft mask (h, w) of a frame, given its motion mask (h, w) uint8."""
        (frame, motion, changed), background = view, self.background
        mask = to_reference(moving, motion) > 127
        if only_shadows:  # a mask from appearance on a parked car is no support for a glint on it
            mask = keep_changed(mask, changed | background.unknown)
        if mask.any():
            mask &= ~find_bare(frame, background)
        objects = subtract(frame, background, mask)
        objects = redraw(frame, background.image, objects, mask, min_overlap, only_shadows)
        objects = drop_untrusted(objects, mask, changed)
        if self.resting.any():
            objects |= (
                cv2.medianBlur(at_rest(frame, background, self.resting).view(np.uint8), 5) > 0
            )
        if self.shakes:  # the background is least certain where the view comes and goes
            objects = drop_slivers(objects, mask, max(1, round(MAX_SHAKE * max(mask.shape))))
        return to_frame(objects.astype(np.float32), motion)

    def changes(self, view: View, size: tuple[int, int]) -> list[np.ndarray]:
        """Find roughly where a frame may show objects, and where it differs more than shadows do.

        Both are fractions (h, w) of the pixels of a smaller size.
        """
        image, *_, tolerance, unknown, misleading = self.background
        distance, gap = (
            difference(view.frame, image),
            max(2, pixels_of(MARGIN / 2, unknown.shape)),
        )
        changed = close(distance > tolerance, gap) | unknown
        strong = fill_holes(close((distance // STRONG_FACTOR > tolerance) & ~misleading, gap + 1))
        masks = (to_frame(255 * one.view(np.uint8), view.motion) for one in (changed, strong))
        return [resize_by_halving(one, size) / np.float32(255) for one in masks]


def fit_model(
    frames: Sequence[np.ndarray],
    moving: Sequence[np.ndarray],
    swaying: np.ndarray,
    earlier: Model | None,
) -> Model:
    """Fit a model to frames, at the size of their motion masks (h, w) uint8 and an earlier view."""
    known = earlier and (earlier.stabiliser, earlier.background.image)
    samples, motions, stabiliser = align([_prepare(one, moving[0].shape) for one in frames], known)
    masks = [to_reference(*pair) > 127 for pair in zip(moving, motions, strict=True)]
    before = earlier and earlier.background
    hidden = np.zeros((len(samples), *masks[0].shape), bool)
    around = disc(pixels_of(MARGIN, masks[0].shape))
    for pixels, sample, mask, motion in zip(hidden, samples, masks, motions, strict=True):
        if before:
            pixels |= cv2.dilate(subtract(sample, before, mask).view(np.uint8), around).view(bool)
        if motion is not None:
            pixels |= ~in_view(mask.shape, motion)
    gains = [*map(_gain, samples, frames)]
    background = fit_background(samples, masks, swaying, before, hidden, gains)
    shakes = any(motion is not None for motion in motions) or bool(earlier and earlier.shakes)
    vacated = find_vacated(samples, masks, background) | (earlier.vacated if earlier else False)
    return Model(background, stabiliser, shakes, find_resting(samples, masks, background), vacated)


def motion_matters(
    model: Model, frames: Sequence[np.ndarray], moving: Sequence[np.ndarray]
) -> bool:
    """Compare the masks of some frames with and without their motion masks (h, w) uint8."""
    if model.background.unknown.mean() > MAX_UNKNOWN:
        return True
    overlaps = []
    for (frame, motion, *_), mask in zip(map(model.view, frames), moving, strict=True):
        mask = to_reference(mask, motion) > 127
        aided, alone = (subtract(frame, model.background, one) for one in (mask, mask & False))
        if union := np.count_nonzero(aided | alone):
            overlaps.append(np.count_nonzero(aided & alone) / union)
    return len(overlaps) < MIN_EVIDENCE or bool(np.mean(overlaps) < MIN_AGREEMENT)


def key_frames_suffice(model: Model, views: Sequence[View], moving: Sequence[np.ndarray]) -> bool:
    """Tell whether key frames' motion masks (h, w) uint8 are steady, or two thirds have changed."""
    smaller, larger = np.sort([*pairwise(map(np.count_nonzero, moving))]).sum(0)
    if smaller > MIN_AGREEMENT * larger:
        return True
    # An object that rests in the model equals it too, but is not plain as a floor is.
    plain = cv2.dilate(edge_strength(model.background.image), disc(2)) < MIN_TOLERANCE / 3
    shown = missed = 0.0
    for view, mask in zip(views, moving, strict=True):
        mask = (to_reference(mask, view.motion) > 127) & ~model.background.misleading
        mask &= ~(plain & find_bare(view.frame, model.background))
        near = cv2.dilate(view.changed.view(np.uint8), disc(pixels_of(MARGIN, mask.shape))) > 0
        shown, missed = shown + np.mean(mask & near), missed + np.mean(mask & ~near)
    return bool(missed <= max(shown / 2, MAX_MISSED * len(views)))


def _gain(matched: np.ndarray, given: np.ndarray) -> float:
    """Estimate the factor by which a frame was brightened, which amplifies its noise."""
    return float(matched[::8, ::8].mean() / (given[::8, ::8].mean() + 1))


def _prepare(frame: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Reduce a frame to the size of a model, and smooth its noise."""
    return cv2.GaussianBlur(resize_by_halving(frame, size), (3, 3), 0.7)
