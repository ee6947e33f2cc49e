"""Blend the probabilities of `GapsNet` with those of the one-gap proposer.

Long gaps show slow objects, at two costs. A fast or deforming object does not match its flow over
them, and is taken for water. Parallax grows over them, and is taken for an object. The one-gap
proposer makes neither error as often, but it is blind to slow and faint objects.

Each pair of constants has the values at which a weight starts to change, and stops.
"""

import cv2
import numpy as np

COVERED = (0.2, 0.6)  # fraction of the one-gap proposer's objects that `GapsNet` has found
ADVANTAGE = (0.2, 0.6)  # see `flow_advantage`
CAMERA_SPEED = (0.05, 0.25)  # pixels a frame that can cause parallax
VISIBLE_SPEED = (0.08, 0.16)  # pixels a frame against the background that one gap shows
FOUND_AREA = (0.002, 0.01)  # of a frame; with less, the one-gap proposer may be blind to the scene
MAX_DISCOUNT = 0.8
BLUR, NEAR, NEAR_BLUR = (9, 9), (11, 11), (7, 7)  # sizes of filters, in pixels


def missed_objects(soft: np.ndarray, other: np.ndarray, advantage: np.ndarray) -> np.ndarray:
    """Compute the probability (h, w) to add where only the one-gap proposer finds an object.

    It counts half if both have found the same objects, and only where the pixels confirm the flow.

    Args:
        soft: (h, w) probabilities of `GapsNet`.
        other: (h, w) those of the one-gap proposer.
        advantage: (h, w) from `flow_advantage`.
    """
    found = other * (other > 0.5)
    weight = np.interp((soft * found).sum() / (found.sum() + 1), COVERED, (1, 0.5))
    return weight * _ramp(cv2.blur(advantage, BLUR), ADVANTAGE) * (other - soft).clip(0)


def likely_parallax(
    soft: np.ndarray, other: np.ndarray, speed: np.ndarray, camera: float
) -> np.ndarray:
    """Compute the probability (h, w) to subtract where the one-gap proposer rejects a motion.

    Args:
        soft, other: as for `missed_objects`.
        speed, camera: from `nearest_speeds`.
    """
    near = cv2.blur(cv2.dilate(other, np.ones(NEAR)), NEAR_BLUR)
    weight = MAX_DISCOUNT * _ramp(camera, CAMERA_SPEED) * _ramp((other > 0.5).mean(), FOUND_AREA)
    return weight * _ramp(cv2.blur(speed, BLUR), VISIBLE_SPEED) * (soft - near).clip(0)


def _ramp(values: np.ndarray | float, ends: tuple[float, float]) -> np.ndarray:
    return np.clip((values - ends[0]) / (ends[1] - ends[0]), 0, 1)
