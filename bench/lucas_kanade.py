"""OpenCV's pyramidal Lucas-Kanade tracker, as a baseline."""

from itertools import pairwise

import cv2
import numpy as np

ROUND_TRIP = 2.0  # px by which Lucas-Kanade may miss a point's place on its way back


def lucas_kanade(frames, points):
    """Follow points (N, 2) from the first RGB frame with OpenCV, until a round trip fails."""
    places, visible = [np.float32(points)], [np.ones(len(points), bool)]
    for pair in pairwise(cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY) for frame in frames):
        ahead, found, _ = cv2.calcOpticalFlowPyrLK(*pair, places[-1], None)
        back = cv2.calcOpticalFlowPyrLK(*pair[::-1], ahead, None)[0]
        returns = np.linalg.norm(back - places[-1], axis=1) < ROUND_TRIP
        places.append(ahead)
        visible.append(visible[-1] & (found[:, 0] > 0) & returns)
    return np.stack(places), np.stack(visible)
