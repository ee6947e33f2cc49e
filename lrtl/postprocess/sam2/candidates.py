"""Combine the masks that SAM 2.1 proposes for a prompt, by their agreement with point tracks.

A prompt may include smoke or spray. These have no lasting tracks, so a candidate without them gets
more weight. Taking only the best candidate would often lose the parts of an object that rest.
"""

from collections.abc import Sequence

import cv2
import numpy as np
import torch

from lrtl.models.sam2 import Prediction

SHARPNESS = 15.0  # of the softmax over the candidates' scores
PROMPT_WEIGHT = 0.5  # of the IoU with the prompt; the model's own estimate and the tracks have 1
MIN_MOTION = 0.1  # added to the motion, so that an object at rest has a central point too


def central_point(mask: np.ndarray, motion: np.ndarray) -> np.ndarray:
    """Find a point (1, 2) as (x, y), deep inside a mask (S, S) bool and high in `motion` (S, S)."""
    depth = cv2.distanceTransform(np.pad(mask, 1).view(np.uint8), cv2.DIST_L2, 3)[1:-1, 1:-1]
    return np.array([cv2.minMaxLoc(depth * (motion + MIN_MOTION))[3]])


def combine(candidates: Sequence[Prediction], mask: np.ndarray, moving: np.ndarray) -> Prediction:
    """Give the first candidate a weighted mean of the logits of all.

    Args:
        candidates: from `Sam2.prompt`.
        mask: (S, S) bool, the prompt.
        moving: (S, S) from 0 to 1, where tracks move independently.
    """
    logits = torch.stack([one.logits for one in candidates])
    scores, inside = torch.stack([one.quality for one in candidates]), (logits > 0).float()
    for weight, cue in ((PROMPT_WEIGHT, mask), (1, moving)):
        small = cv2.resize(cue.astype(np.float32), logits.shape[1:], interpolation=cv2.INTER_AREA)
        other = torch.from_numpy(small).to(logits.device)
        both, either = inside.minimum(other).sum((1, 2)), inside.maximum(other).sum((1, 2))
        scores = scores + weight * both / either.clamp(min=1)
    weights = (SHARPNESS * scores).softmax(0)
    return candidates[0]._replace(logits=(weights[:, None, None] * logits).sum(0))
