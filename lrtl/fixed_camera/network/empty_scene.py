"""The empty scene of a fixed camera, as the input of a trained network.

A median of frames contains whatever rests. So masks hide the objects: first those of the decoder in
a few key frames and those of motion, and then the small network's own. What the decoder marks in
all key frames is inpainted.
"""

from collections.abc import Iterable, Sequence
from itertools import starmap
from typing import NamedTuple, Self

import cv2
import numpy as np

from lrtl.activity.camera import Stabiliser, align, in_view, match_exposure, to_frame, to_reference
from lrtl.fixed_camera.background.estimation import (
    MARGIN,
    NO_SWAYING,
    Background,
    fit_background,
    pixels_of,
)
from lrtl.masks.pixels import disc, extend, resize_by_halving
from lrtl.models.fixed_camera_net import LAYOUT_SIZE, stack_input

KEY_FRAMES = 4  # that the decoder segments
MAX_SHIFT, SAME_SCENE = 5, 0.55  # pixels of a layout, and the correlation of two that are alike
ROUGH_TOLERANCE = 12  # grey levels, where no samples show a pixel's noise


class EmptyScene(NamedTuple):
    """A background at a network's size (h, w), and the viewpoint that it has."""

    background: Background
    stabiliser: Stabiliser
    shakes: bool

    @classmethod
    def from_keys(
        cls,
        frames: Sequence[np.ndarray],
        keys: dict[int, np.ndarray],
        moving: Iterable[np.ndarray] | None = None,
    ) -> Self:
        """Estimate it from frames (h, w, 3) uint8, given the masks (h, w) bool of a few of them.

        The frames' masks of motion keep out a slow object that those few masks lack.
        """
        anywhere = np.any([*keys.values()], 0)
        masks = [keys.get(t, anywhere) for t in range(len(frames))]
        return cls.fit(frames, [*map(np.logical_or, masks, moving or masks)], None, keys)

    @classmethod
    def fit(
        cls,
        frames: Sequence[np.ndarray],
        masks: Sequence[np.ndarray],
        earlier: Self | None,
        keys: dict[int, np.ndarray] | None = None,
    ) -> Self:
        """Fit it to frames outside their masks (h, w) bool.

        Where those nearly always cover it, it is taken from an `earlier` scene. Without one, it is
        taken from some frames outside their masks `keys`, or else inpainted.
        """
        known = earlier and (earlier.stabiliser, earlier.background.image)
        samples, motions, stabiliser = align(frames, known)
        size, around = masks[0].shape, disc(pixels_of(MARGIN, masks[0].shape))

        def hide(t: int, mask: np.ndarray) -> np.ndarray:
            hidden = to_reference(cv2.dilate(mask.view(np.uint8), around), motion := motions[t]) > 0
            return hidden if motion is None else hidden | ~in_view(size, motion)

        hidden = np.stack([*starmap(hide, enumerate(masks))])
        if earlier:
            before = earlier.background
        elif keys:
            before = _rough([samples[t] for t in keys], np.stack([*starmap(hide, keys.items())]))
        else:
            before = _rough(samples, hidden)
        nothing, gains = [np.zeros(size, bool)] * len(samples), [1.0] * len(samples)
        background = fit_background(samples, nothing, NO_SWAYING, before, hidden, gains)
        shakes = any(one is not None for one in motions) or bool(earlier and earlier.shakes)
        return cls(background._replace(unknown=nothing[0]), stabiliser, shakes)

    @property
    def size(self) -> tuple[int, int]:
        """Its height and width."""
        return self.background.image.shape[:2]

    @property
    def layout(self) -> np.ndarray:
        """See `layout_of`."""
        return layout_of(self.background.image)

    def input_for(self, frame: np.ndarray) -> np.ndarray:
        """Resize a frame (H, W, 3) uint8, and add the scene at its viewpoint and exposure."""
        frame = resize_by_halving(frame, self.size)
        motion = self.stabiliser.motion(frame) if self.shakes else None
        image, noise = (
            to_frame(x, motion) for x in (self.background.image, self.background.tolerance)
        )
        return stack_input(frame, match_exposure(image, frame), noise)


def layout_of(image: np.ndarray) -> np.ndarray:
    """Give the coarse structure (*LAYOUT_SIZE) float32 of a scene (h, w, 3), whatever the light."""
    grey = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY).astype(np.float32)
    small = np.log(cv2.resize(grey, LAYOUT_SIZE[::-1], interpolation=cv2.INTER_AREA) + 10)
    detail = cv2.GaussianBlur(small, (0, 0), 1) - cv2.GaussianBlur(small, (0, 0), 4)
    detail -= np.median(detail, 1, keepdims=True)  # any two horizons would match
    return np.sign(detail) * np.sqrt(np.abs(detail))  # so that no single object decides


def is_among(layout: np.ndarray, others: Iterable[np.ndarray]) -> bool:
    """Tell whether a layout is that of one of some scenes, perhaps from a slightly moved camera."""
    middle = layout[MAX_SHIFT:-MAX_SHIFT, MAX_SHIFT:-MAX_SHIFT]
    matches = (cv2.matchTemplate(one, middle, cv2.TM_CCOEFF_NORMED) for one in others)
    return any(one.max() > SAME_SCENE for one in matches)


def _rough(samples: Sequence[np.ndarray], hidden: np.ndarray) -> Background:
    """Average samples where they are not hidden (n, h, w), and inpaint the rest."""
    shown = (~hidden).astype(np.float32)
    total = np.einsum("nhwc,nhw->hwc", np.stack(samples), shown)
    image = extend(total / shown.sum(0)[..., None].clip(1), shown.max(0)).round().astype(np.uint8)
    nothing = np.zeros(hidden.shape[1:], bool)
    return Background(
        image, image, image, np.full(nothing.shape, ROUGH_TOLERANCE, np.uint8), nothing, nothing
    )
