"""Segment the windows of an interval with a background model and the motion masks."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import cache, partial
from itertools import chain, repeat, tee
from typing import Any

import cv2
import numpy as np

from lrtl.activity.camera import Stabiliser
from lrtl.fixed_camera.background.estimation import NO_SWAYING, Background, find_swaying
from lrtl.fixed_camera.background.key_motion import KeyMotion
from lrtl.fixed_camera.background.model import (
    Model,
    View,
    fit_model,
    key_frames_suffice,
    motion_matters,
)
from lrtl.fixed_camera.background.trust import find_bare, is_overlooked, unmoved_fraction
from lrtl.fixed_camera.stretches import SAMPLES
from lrtl.masks.pixels import reduced_size
from lrtl.media.spans import spread_over
from lrtl.postprocess.step import NeedsFlow
from lrtl.postprocess.window import Draw, Mask, ProposeAt, Proposer, Runner, Stretch, Window
from lrtl.settings.methods import BY_LABELS
from lrtl.settings.stages import MergeConfig

UPDATE_FRAMES = 200  # interval between updates of the model
UPDATE_SAMPLES = 12  # frames of that window
# IoU with a blob of changed pixels above which a mask of the boundary network gives it its shape.
# A refined mask is trusted against a shadow that is three times its size.
# A mask that was drawn from the changes themselves misses no more than their faint parts.
LEARNED_OVERLAP, REFINED_OVERLAP, DRAWN_OVERLAP = 0.7, 0.25, 0.5
FAST_FRAMES = 3  # a change is new if it was absent this many frames earlier


class BackgroundSubtraction:
    """Correct the masks of the stretches in which the camera stands.

    A stretch that is longer than its window starts with a model of samples from all of it. Later
    windows update the model around the objects, so an object can rest for any time.

    Args:
        config: the settings that made the masks.
        propose: finds the motion in those samples.
        boundaries: the step that draws the motion masks, which a window without flow lacks.
    """

    def __init__(self, config: MergeConfig, propose: Proposer, boundaries: Draw) -> None:
        self.propose, self.boundaries = propose, boundaries
        unrefined = LEARNED_OVERLAP if config.outlines == "learned" else 1
        self.is_refined = config.refinement != "none" or config.affinity == BY_LABELS
        self.min_overlap = REFINED_OVERLAP if self.is_refined else unrefined
        self.model: Model | None = None
        self.first = self.updated = 0  # the first frame of its stretch, and of its last update
        self.surveyed: tuple[Stretch, Model, bool] | None = None  # the last result of `_survey`

    def segment(self, stretch: Stretch, window: Window, runner: Runner) -> Iterator[Mask]:
        """Give the masks of a window within a stretch. One without flow may raise `NeedsFlow`."""
        assert window.numbers
        span = window.numbers[0], window.numbers[-1] + 1
        if window.propose_at:
            return self._without_flow(stretch, span, window, window.propose_at, runner)
        return self._correct(stretch, span, window, (one.soft for one in window.masks), runner)

    def reset(self) -> None:
        """Forget all earlier windows."""
        self.model = None

    def _without_flow(
        self,
        stretch: Stretch,
        span: tuple[int, int],
        window: Window,
        propose_at: ProposeAt,
        runner: Runner,
    ) -> Iterator[Mask]:
        """Segment a window that has the frames `span` of a stretch, and no flow."""
        frames = window.frames
        keys = self._fit_to_keys(stretch, span, window, propose_at, runner)
        small = _working_size(window, stretch)
        model = self.model
        assert model
        views = runner.map("background", model.view, frames)
        if keys is None:
            return self._subtract(window, views, repeat(np.zeros(small, np.uint8)), runner)
        views = [*views]
        in_keys = [views[t] for t in keys.indices], [keys.moving(t, small) for t in keys.indices]
        if len(frames) >= UPDATE_SAMPLES and not key_frames_suffice(model, *in_keys):
            raise NeedsFlow

        def rough(t: int) -> np.ndarray:
            return keys.between(t, *model.changes(views[t], keys.size))

        soft = np.stack([*runner.map("background", rough, range(len(frames)))])
        masks = self.boundaries(replace(window, foreground=soft), runner).masks
        moving = (cv2.resize(255 * (m.soft > 0.5).view(np.uint8), small[::-1]) for m in masks)
        plain = cv2.resize(model.background.misleading.view(np.uint8), keys.size[::-1]) == 0
        # Shadows and lines that the proposer has seen in a key frame need no second look.
        seen = np.any([v.changed & (mask == 0) for v, mask in zip(*in_keys, strict=True)], 0)

        def given(t: int) -> np.ndarray:  # bare floor between animals is no missed motion
            bare = find_bare(views[t].frame, model.background).view(np.uint8)
            return keys.soft[t] * plain * (cv2.resize(bare, keys.size[::-1]) == 0)

        return (
            mask._replace(given=given(t) if t in keys.soft else None)
            for t, mask in enumerate(self._subtract(window, views, moving, runner, seen))
        )

    def state(self) -> dict[str, Any]:
        """Return what the next window needs."""
        if self.model is None:
            return {}
        background, stabiliser, *others = self.model
        parts = [background, stabiliser.reference, *others]
        return {"model": parts, "first": self.first, "updated": self.updated}

    def restore(self, state: dict[str, Any]) -> None:
        """Continue from a result of `state`."""
        self.model = None
        if state:
            background, reference, *others = state["model"]
            self.model = Model(Background(*background), Stabiliser(reference), *others)
            self.first, self.updated = state["first"], state["updated"]

    def _is_due(self, stretch: Stretch, span: tuple[int, int], count: int, runner: Runner) -> bool:
        """Start the model of a new stretch, and tell whether to fit it to `count` frames of it."""
        if self.model is None or self.first != stretch.first:
            is_whole = span == stretch[:2]
            self.model = None if is_whole else self._survey(stretch, runner)[0]
            self.first, self.updated = stretch.first, -UPDATE_FRAMES
        if self.model and (span[0] < self.updated + UPDATE_FRAMES or count < UPDATE_SAMPLES):
            return False
        self.updated = span[0]
        return True

    def _fit_to_keys(
        self,
        stretch: Stretch,
        span: tuple[int, int],
        window: Window,
        propose_at: ProposeAt,
        runner: Runner,
    ) -> KeyMotion | None:
        """Bring the model up to a window without flow; return its key frames if motion matters."""
        frames, small, is_whole = window.frames, _working_size(window, stretch), span == stretch[:2]
        needs_motion = is_whole or self._survey(stretch, runner, propose_at)[1]
        is_due, keys = self._is_due(stretch, span, len(frames), runner), None
        if needs_motion:
            keys = KeyMotion(frames, propose_at, UPDATE_SAMPLES if is_due else 0, runner)
        if not is_due:
            return keys
        known = keys.indices if keys else range(len(frames))
        most = SAMPLES if is_whole else UPDATE_SAMPLES
        chosen = [known[n] for n in spread_over(len(known), most)]
        samples = [frames[t] for t in chosen]
        moving = [keys.moving(t, small) if keys else np.zeros(small, np.uint8) for t in chosen]
        swaying = runner.timed("flow", keys.swaying)() if keys else NO_SWAYING
        self.model = runner.timed("background", fit_model)(samples, moving, swaying, self.model)
        matters = runner.timed("background", motion_matters)
        return keys if not is_whole or matters(self.model, samples, moving) else None

    def _correct(
        self,
        stretch: Stretch,
        span: tuple[int, int],
        window: Window,
        masks: Iterable[np.ndarray],
        runner: Runner,
    ) -> Iterator[Mask]:
        """Correct the soft motion masks of a window that has the frames `span` of a stretch."""
        packed = [np.packbits(one > 0.5, axis=1) for one in masks]
        width, small = window.frames[0].shape[1], _working_size(window, stretch)

        def moving(t: int) -> np.ndarray:
            return cv2.resize(255 * np.unpackbits(packed[t], axis=1, count=width), small[::-1])

        if self._is_due(stretch, span, len(window), runner):
            chosen = spread_over(len(window), UPDATE_SAMPLES if self.model else SAMPLES)
            swaying = find_swaying(window.forward) if window.has_flow else NO_SWAYING
            samples = [window.frames[t] for t in chosen], [*map(moving, chosen)]
            self.model = runner.timed("background", fit_model)(*samples, swaying, self.model)
        assert self.model
        views = runner.map("background", self.model.view, window.frames)
        return self._subtract(window, views, map(moving, range(len(window))), runner)

    def _subtract(
        self,
        window: Window,
        views: Iterable[View],
        moving: Iterable[np.ndarray],
        runner: Runner,
        seen: np.ndarray | np.bool = np.False_,  # changes that need no run of the proposer
    ) -> Iterator[Mask]:
        """Segment the frames of a window, given their views and motion masks (h, w) uint8."""
        model = self.model
        assert model
        size, overlap = window.frames[0].shape[1::-1], self.min_overlap
        if overlap == LEARNED_OVERLAP and not window.has_flow:
            overlap = DRAWN_OVERLAP
        propose = cache(partial(window.propose_at, window.frames)) if window.propose_at else None

        def segment(given: tuple[int, View, np.ndarray, np.ndarray]) -> Mask:
            t, view, mask, earlier = given
            soft = model.segment(view, mask, overlap, self.is_refined)
            # The proposer can miss an object in one frame, and find it in the next.
            for near in (n for n in (t, t - 1, t + 1) if 0 <= n < len(window)):
                if not (propose and is_overlooked(view.changed, earlier, soft > 0.5)):
                    break
                found = cv2.resize(propose(near), mask.shape[::-1]) > 0.5
                mask = mask | 255 * (found & view.changed).view(np.uint8)
                soft = model.segment(view, mask, overlap, self.is_refined)
            unmoved = None
            if self.is_refined and (objects := soft > 0.5).any():
                unmoved = unmoved_fraction(view.frame, model.background, model.vacated, objects)
            return Mask(cv2.resize(soft, size), fixed_camera=True, unmoved=unmoved)

        (views, later), seen = tee(views), seen | model.background.misleading
        before = chain([seen] * FAST_FRAMES, (view.changed | seen for view in later))
        each = zip(range(len(window)), views, moving, before, strict=False)
        return runner.map("background", segment, each)

    def _survey(
        self, stretch: Stretch, runner: Runner, propose_at: ProposeAt | None = None
    ) -> tuple[Model, bool]:
        """Fit a model to the samples of a stretch, and tell whether it needs motion masks."""
        if self.surveyed is None or self.surveyed[0] is not stretch:
            pairs = stretch.samples()
            size = pairs[0][0].shape[1::-1]
            # Both frames of the outer pairs show the scene before an object came, or after it left.
            chosen = sorted({(0, 1), *((n, 0) for n in range(len(pairs))), (len(pairs) - 1, 1)})
            frames = [pairs[n][k] for n, k in chosen]
            if propose_at:
                softs = runner.map("proposals", lambda at: propose_at(pairs[at[0]], at[1]), chosen)
            else:
                softs = (self.propose(pairs[n], runner, None).foreground[k] for n, k in chosen)
            moving = [255 * (cv2.resize(soft, size) > 0.5).view(np.uint8) for soft in softs]
            model = runner.timed("background", fit_model)(frames, moving, NO_SWAYING, None)
            needs_motion = runner.timed("background", motion_matters)(model, frames, moving)
            self.surveyed = stretch, model, needs_motion
        return self.surveyed[1:]


def _working_size(window: Window, stretch: Stretch) -> tuple[int, int]:
    return reduced_size(window.frames[0].shape, stretch.area)
