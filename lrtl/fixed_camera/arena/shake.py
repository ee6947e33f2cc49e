"""Cancel the shake of a camera above an arena."""

import numpy as np

from lrtl.activity.camera import Stabiliser, displacement, to_reference
from lrtl.fixed_camera.arena.light import median_of
from lrtl.masks.pixels import difference, resize_by_halving
from lrtl.media.spans import spread_over

REFERENCE_SAMPLES = 12  # whose median is the view that frames are aligned with
MIN_SHAKE = 0.7  # pixels of the model; a camera that moves less is not worth aligning
MIN_SHAKEN = 2  # samples
VISIBLE = 12  # grey levels by which a pixel changes
MAX_LEFT = 0.7  # of the changed pixels that aligning may leave; slow animals can mimic a camera


def stabiliser_if_shaking(pictures: list[np.ndarray], size: tuple[int, ...]) -> Stabiliser | None:
    """Prepare to align frames of a size (h, w), if the camera moves between their pictures."""
    few = np.stack([pictures[n] for n in spread_over(len(pictures), REFERENCE_SAMPLES)])
    stabiliser = Stabiliser(median_of(few))  # it lacks the animals' corners

    def changed(picture: np.ndarray) -> int:
        return int(np.count_nonzero(difference(picture, stabiliser.reference) > VISIBLE))

    def is_shaken(picture: np.ndarray) -> bool:
        motion = camera_motion(stabiliser, picture, size)
        if motion is None or displacement(motion, size) < MIN_SHAKE:
            return False
        return changed(aligned(picture, picture, stabiliser)) < MAX_LEFT * changed(picture)

    return stabiliser if sum(map(is_shaken, pictures)) >= MIN_SHAKEN else None


def aligned(image: np.ndarray, picture: np.ndarray, stabiliser: Stabiliser) -> np.ndarray:
    """Resample an image (h, w, ...) of a frame at the reference's pixels, given its RGB picture."""
    return to_reference(image, camera_motion(stabiliser, picture, image.shape))


def camera_motion(
    stabiliser: Stabiliser, frame: np.ndarray, size: tuple[int, ...]
) -> np.ndarray | None:
    """Compute `Stabiliser.motion` for an RGB frame of any size, in the pixels of a size (h, w)."""
    motion = stabiliser.motion(resize_by_halving(frame, stabiliser.size))
    if motion is not None:
        motion[:, 2] *= size[1] / stabiliser.size[1]
    return motion
