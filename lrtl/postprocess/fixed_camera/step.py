"""The post-processing step that combines a background model with the motion masks."""

from collections.abc import Iterable, Iterator

import cv2
import numpy as np

from lrtl.postprocess.fixed_camera.background import Background, find_swaying, fit_background
from lrtl.postprocess.fixed_camera.camera import (
    FEW_FRAMES,
    Stabiliser,
    in_view,
    is_fixed,
    match_exposure,
    to_frame,
    to_reference,
)
from lrtl.postprocess.fixed_camera.subtraction import subtract
from lrtl.postprocess.pixels import shrink
from lrtl.postprocess.window import Runner, Window, spread_over

WORKING_AREA = 360 * 640  # pixels to which larger frames are reduced
SAMPLES = 24  # frames of a window that the background is estimated from
MIN_FRAMES = 3  # in a window; fewer have no median


class BackgroundSubtraction:
    """Correct the masks of the windows in which the camera is fixed.

    The background is carried from one window to the next, so that an object can rest for any time.
    """

    def __init__(self) -> None:
        self.stabiliser: Stabiliser | None = None
        self.reference = np.empty(0)  # the image whose viewpoint and exposure the model has
        self.background: Background | None = None

    def __call__(
        self, window: Window, masks: Iterable[np.ndarray], runner: Runner
    ) -> Iterator[np.ndarray] | None:
        """Return new soft masks (H, W) for those of a window, or None if the camera moves."""
        if window.start == 0:
            self.stabiliser = self.background = None
        count = len(window) - window.lookahead
        chosen = spread_over(count, SAMPLES)
        if len(window) < MIN_FRAMES:
            return None
        align, aligned = runner.timed("background", self._align), None
        if self.background or align(
            [window.frames[t] for t in chosen[:: len(chosen) // FEW_FRAMES or 1]]
        ):
            aligned = align([window.frames[t] for t in chosen])  # a few frames refute most clips
        if aligned is None:
            return None
        (samples, motions), stabiliser = aligned, self.stabiliser
        shakes = stabiliser is not None and any(motion is not None for motion in motions)
        if shakes and len(window) < FEW_FRAMES:
            return None
        size, small = window.frames[0].shape[1::-1], self.reference.shape[1::-1]
        packed = [np.packbits(soft > 0.5, axis=1) for soft in masks]

        def moving(t: int) -> np.ndarray:
            return 255 * np.unpackbits(packed[t], axis=1, count=size[0])

        def fit() -> Background:
            covered = [
                to_reference(cv2.resize(moving(t), small), motion) > 127
                for t, motion in zip(chosen, motions, strict=True)
            ]
            return fit_background(samples, covered, find_swaying(window.forward), self.background)

        background = self.background = runner.timed("background", fit)()
        self.reference = background.image

        def correct(t: int) -> np.ndarray:
            frame = _prepare(window.frames[t])
            motion = stabiliser.motion(frame) if stabiliser and shakes else None
            frame = match_exposure(to_reference(frame, motion), background.image)
            if motion is not None:
                unseen = ~in_view(frame.shape[:2], motion)
                frame[unseen] = background.image[unseen]
            mask = to_reference(cv2.resize(moving(t), small), motion) > 127
            objects = subtract(frame, background, mask).astype(np.float32)
            return cv2.resize(to_frame(objects, motion), size)

        return runner.map("background", correct, range(count))

    def _align(
        self, frames: list[np.ndarray]
    ) -> tuple[list[np.ndarray], list[np.ndarray | None]] | None:
        """Return frames at the reference's viewpoint and exposure, and their motions, if fixed."""
        frames = [*map(_prepare, frames)]
        for _ in range(2 if self.stabiliser else 1):  # the camera may have settled somewhere else
            if self.stabiliser is None:
                middle = sorted(frames, key=np.mean)[len(frames) // 2]
                self.stabiliser, self.reference = Stabiliser(middle), middle
            motions = [*map(self.stabiliser.motion, frames)]
            if all(map(self.stabiliser.is_shake, motions)):
                samples = [
                    match_exposure(to_reference(frame, motion), self.reference)
                    for frame, motion in zip(frames, motions, strict=True)
                ]
                same_view = self.background is None or is_fixed([self.reference, samples[0]])
                if same_view and is_fixed(samples):
                    return samples, motions
            self.stabiliser = self.background = None
        return None


def _prepare(frame: np.ndarray) -> np.ndarray:
    """Reduce a frame to the working size, and smooth its noise."""
    return cv2.GaussianBlur(shrink(frame, WORKING_AREA), (3, 3), 0.7)
