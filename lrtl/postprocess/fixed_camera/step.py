"""The post-processing step that combines a background model with the motion masks."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import groupby, islice
from typing import Any, NamedTuple

import cv2
import numpy as np

from lrtl.postprocess.field_of_view import Proposer
from lrtl.postprocess.fixed_camera.background import (
    MARGIN,
    MIN_TOLERANCE,
    Background,
    find_swaying,
    fit_background,
)
from lrtl.postprocess.fixed_camera.camera import (
    MAX_SHAKE,
    Stabiliser,
    align,
    in_view,
    match_exposure,
    to_frame,
    to_reference,
)
from lrtl.postprocess.fixed_camera.stretches import SAMPLES, WORKING_AREA, find_stretches
from lrtl.postprocess.fixed_camera.subtraction import drop_slivers, find_relit, redraw, subtract
from lrtl.postprocess.pixels import disc, reduce
from lrtl.postprocess.window import Mask, Runner, Stretch, Window, spread_over
from lrtl.settings.stages import MergeConfig

UPDATE_FRAMES = 200  # after which the next window updates the model
UPDATE_SAMPLES = 12  # frames of that window
MIN_EVIDENCE = 3  # samples with objects, from which a stretch may be found to need no flow
MIN_AGREEMENT = 0.9  # their mean IoU between the masks with flow and those without
MAX_UNKNOWN = 0.001  # fraction of the frame in which only motion can show objects
# IoU with a blob of changed pixels above which a mask of the boundary network gives it its shape.
# A refined mask is trusted against a shadow that is three times its size.
LEARNED_OVERLAP, REFINED_OVERLAP = 0.7, 0.25
MAX_FADING = 64  # frames after a stretch in which its background may appear in other light
NO_SWAYING = np.zeros((1, 1), bool)


class Model(NamedTuple):
    """The background of a stretch, and the viewpoint that frames are aligned with."""

    background: Background
    stabiliser: Stabiliser
    shakes: bool

    def view(self, frame: np.ndarray) -> tuple[np.ndarray, np.ndarray | None]:
        """Give a frame the model's size, viewpoint and exposure; return it with its motion."""
        frame, image = _prepare(frame), self.background.image
        motion = self.stabiliser.motion(frame) if self.shakes else None
        frame = match_exposure(to_reference(frame, motion), image)
        if motion is not None:
            unseen = ~in_view(frame.shape[:2], motion)
            frame[unseen] = image[unseen]
        return frame, motion

    def segment(self, given: np.ndarray, moving: np.ndarray, min_overlap: float) -> np.ndarray:
        """Compute the soft mask (h, w) of a frame (H, W, 3) with its motion mask (h, w) uint8."""
        (frame, motion), background = self.view(given), self.background
        if (least := int(MIN_TOLERANCE * _gain(frame, given) ** 0.5)) > MIN_TOLERANCE:
            background = background._replace(tolerance=background.tolerance.clip(min(least, 255)))
        mask = to_reference(moving, motion) > 127
        objects = subtract(frame, background, mask)
        objects = redraw(frame, background.image, objects, mask, min_overlap)
        if self.shakes:  # the background is least certain where the view comes and goes
            objects = drop_slivers(objects, mask, max(1, round(MAX_SHAKE * max(mask.shape))))
        return to_frame(objects.astype(np.float32), motion)

    def without_scene(self, frame: np.ndarray, soft: np.ndarray) -> np.ndarray:
        """Remove the empty scene from the soft mask (H, W) of a frame whose light has changed."""
        frame = _prepare(frame)
        moving = cv2.resize(soft.astype(np.float32), frame.shape[1::-1]) > 0.5
        relit = find_relit(frame, self.background.image, moving) & ~self.background.unknown
        return soft * (cv2.resize(relit.view(np.uint8), soft.shape[::-1]) == 0)


class BackgroundSubtraction:
    """Correct the masks of the stretches in which the camera stands.

    A stretch that is longer than its window starts with a model of samples from all of it. Later
    windows update the model around the objects, so an object can rest for any time.

    Args:
        propose: finds the motion in those samples.
        config: the settings that made the masks.
    """

    def __init__(self, propose: Proposer, config: MergeConfig) -> None:
        self.propose = propose
        unrefined = LEARNED_OVERLAP if config.outlines == "learned" else 1
        self.min_overlap = unrefined if config.refinement == "none" else REFINED_OVERLAP
        self.model: Model | None = None
        self.first = self.updated = 0  # the first frame of its stretch, and of its last update
        self.surveyed: tuple[Stretch, Model, bool] | None = None  # the last result of `_survey`

    def __call__(
        self, window: Window, masks: Iterable[np.ndarray], runner: Runner
    ) -> Iterator[Mask]:
        """Yield the mask of each frame before a window's lookahead, given its soft motion mask."""
        if window.start == 0:
            self.model = None
        masks, numbers = iter(masks), window.numbers or range(len(window))
        every = window.stretches
        if every is None:
            every = runner.timed("background", find_stretches)(window.frames)
        stretches = [one for one in every if one.first <= numbers[-1] and one.end > numbers[0]]

        def stretch_of(t: int) -> Stretch | None:
            return next((one for one in stretches if one.first <= numbers[t] < one.end), None)

        for stretch, group in groupby(range(len(window) - window.lookahead), stretch_of):
            part = [*group]
            own = islice(masks, len(part))
            if stretch is None:
                ends = [one.end for one in every if one.first == self.first]
                for t, soft in zip(part, own, strict=True):
                    if self.model and ends and 0 <= numbers[t] - ends[0] < MAX_FADING:
                        soft = runner.timed("background", self.model.without_scene)(
                            window.frames[t], soft
                        )
                    yield Mask(soft)
            else:
                span = numbers[part[0]], numbers[part[-1]] + 1
                frames = window.crop(part[0], part[-1] + 1)
                packed = [np.packbits(one > 0.5, axis=1) for one in own] if window.has_flow else []
                for soft in self._correct(stretch, span, frames, packed, runner):
                    yield Mask(soft, fixed_camera=True)

    def needs_flow(self, stretch: Stretch, runner: Runner) -> bool:
        """Tell whether motion masks change what the background model finds in a stretch."""
        return self._survey(stretch, runner)[1]

    def state(self) -> dict[str, Any]:
        """Return what the next window needs."""
        if self.model is None:
            return {}
        background, stabiliser, shakes = self.model
        parts = [background, stabiliser.reference, shakes]
        return {"model": parts, "first": self.first, "updated": self.updated}

    def restore(self, state: dict[str, Any]) -> None:
        """Continue from a result of `state`."""
        self.model = None
        if state:
            background, reference, shakes = state["model"]
            self.model = Model(Background(*background), Stabiliser(reference), shakes)
            self.first, self.updated = state["first"], state["updated"]

    def _correct(
        self,
        stretch: Stretch,
        span: tuple[int, int],
        window: Window,
        packed: Sequence[np.ndarray],
        runner: Runner,
    ) -> Iterator[np.ndarray]:
        """Return new soft masks (H, W) for a window that has the frames `span` of a stretch.

        `packed` has the bits of their motion masks, if they have flow.
        """
        size = window.frames[0].shape[1::-1]
        small = reduce(window.frames[0], WORKING_AREA).shape[1::-1]

        def moving(t: int) -> np.ndarray:
            if not packed:
                return np.zeros(small[::-1], np.uint8)
            return cv2.resize(255 * np.unpackbits(packed[t], axis=1, count=size[0]), small)

        if self.model is None or self.first != stretch.first:
            is_whole = span == stretch[:2]
            self.model = None if is_whole else self._survey(stretch, runner)[0]
            self.first, self.updated = stretch.first, -UPDATE_FRAMES
        is_due = span[0] >= self.updated + UPDATE_FRAMES and len(window) >= UPDATE_SAMPLES
        if self.model is None or is_due:
            self.model = runner.timed("background", _fit_window)(window, moving, self.model)
            self.updated = span[0]
        model = self.model

        def correct(t: int) -> np.ndarray:
            return cv2.resize(model.segment(window.frames[t], moving(t), self.min_overlap), size)

        return runner.map("background", correct, range(len(window)))

    def _survey(self, stretch: Stretch, runner: Runner) -> tuple[Model, bool]:
        """Fit a model to the samples of a stretch, and tell whether it needs motion masks."""
        if self.surveyed is None or self.surveyed[0] is not stretch:
            pairs = stretch.samples()
            size = pairs[0][0].shape[1::-1]
            softs = [self.propose(pair, runner, None).foreground for pair in pairs]
            # Both frames of the outer pairs show the scene before an object came, or after it left.
            chosen = sorted({(0, 1), *((n, 0) for n in range(len(pairs))), (len(pairs) - 1, 1)})
            frames = [pairs[n][k] for n, k in chosen]
            moving = [255 * (cv2.resize(softs[n][k], size) > 0.5).view(np.uint8) for n, k in chosen]
            model = runner.timed("background", _fit)(frames, moving, NO_SWAYING, None)
            needs_flow = runner.timed("background", _motion_matters)(model, frames, moving)
            self.surveyed = stretch, model, needs_flow
        return self.surveyed[1:]


def _fit_window(window: Window, moving: Callable[[int], np.ndarray], model: Model | None) -> Model:
    """Fit a model to a window, or update one, given the motion mask (h, w) uint8 of any frame."""
    chosen = spread_over(len(window), UPDATE_SAMPLES if model else SAMPLES)
    swaying = find_swaying(window.forward) if window.has_flow else NO_SWAYING
    return _fit([window.frames[t] for t in chosen], [*map(moving, chosen)], swaying, model)


def _fit(
    frames: Sequence[np.ndarray],
    moving: Sequence[np.ndarray],
    swaying: np.ndarray,
    earlier: Model | None,
) -> Model:
    """Fit a model to frames and their motion masks (h, w) uint8, at an earlier one's viewpoint."""
    known = earlier and (earlier.stabiliser, earlier.background.image)
    samples, motions, stabiliser = align([*map(_prepare, frames)], known)
    masks = [to_reference(*pair) > 127 for pair in zip(moving, motions, strict=True)]
    before = earlier and earlier.background
    hidden = np.zeros((len(samples), *masks[0].shape), bool)
    around = disc(round(MARGIN * max(masks[0].shape)))
    for pixels, sample, mask, motion in zip(hidden, samples, masks, motions, strict=True):
        if before:
            pixels |= cv2.dilate(subtract(sample, before, mask).view(np.uint8), around).view(bool)
        if motion is not None:
            pixels |= ~in_view(mask.shape, motion)
    gains = [*map(_gain, samples, frames)]
    background = fit_background(samples, masks, swaying, before, hidden, gains)
    shakes = any(motion is not None for motion in motions) or bool(earlier and earlier.shakes)
    return Model(background, stabiliser, shakes)


def _motion_matters(
    model: Model, frames: Sequence[np.ndarray], moving: Sequence[np.ndarray]
) -> bool:
    """Compare the masks of some frames with and without their motion masks (h, w) uint8."""
    if model.background.unknown.mean() > MAX_UNKNOWN:
        return True
    overlaps = []
    for (frame, motion), mask in zip(map(model.view, frames), moving, strict=True):
        mask = to_reference(mask, motion) > 127
        aided, alone = (subtract(frame, model.background, one) for one in (mask, mask & False))
        if union := np.count_nonzero(aided | alone):
            overlaps.append(np.count_nonzero(aided & alone) / union)
    return len(overlaps) < MIN_EVIDENCE or bool(np.mean(overlaps) < MIN_AGREEMENT)


def _gain(matched: np.ndarray, given: np.ndarray) -> float:
    """Estimate the factor by which a frame was brightened, which amplifies its noise."""
    return float(matched[::8, ::8].mean() / (given[::8, ::8].mean() + 1))


def _prepare(frame: np.ndarray) -> np.ndarray:
    """Reduce a frame to the working size, and smooth its noise."""
    return cv2.GaussianBlur(reduce(frame, WORKING_AREA), (3, 3), 0.7)
