"""The choice of excerpts of version 0.7.0, which each job repeats: `excerpt_choice: even`.

It spreads them over the parts of a video in which anything changes. Stores of that version rely on
these exact positions.
"""

from collections.abc import Iterable
from itertools import pairwise

import cv2
import numpy as np

from lrtl.datasets.layout import Sequence
from lrtl.files.images import resize_frame, with_aspect
from lrtl.settings.excerpts import Excerpts

THUMBNAIL = (90, 160)  # an area, which takes the aspect ratio of the frames
MIN_CHANGE, MIN_CHANGED_PIXELS = 16, 8  # grey levels and pixels, from which a thumbnail is active
MAX_THUMBNAILS = 256  # of a prepared sequence


def excerpt_starts(video: Sequence, excerpts: Excerpts) -> list[int] | None:
    """Choose the first frame of each excerpt. The result is None if a video is too short for them.

    Training reads all frames of such a video.
    """
    count = len(video.frames)
    places = count - excerpts.span + 1
    if places <= excerpts.number:
        return None
    stride = max(excerpts.span - 1, -(-count // MAX_THUMBNAILS))
    size, sampled = with_aspect(THUMBNAIL, video.size, 1), [*range(0, count - 1, stride), count - 1]
    changes = active_frames(resize_frame(video.frame(t), size) for t in sampled)[1:]
    active = changes.repeat(stride)[excerpts.span // 2 - 1 :][:places]  # at an excerpt's middle
    return busiest(active | ~active.any(), excerpts.number, 1)


def busiest(active: np.ndarray, count: int, length: int) -> list[int]:
    """Find where to start `count` excerpts, given which of a video's frames (F,) are active.

    The excerpts are spread evenly over the active frames. One that would hold idle frames moves to
    the nearest place with the most active ones. They do not overlap, so there may be fewer.

    >>> busiest(np.ones(200, bool), 2, 50), busiest(np.arange(900) // 50 == 7, 2, 50)
    ([25, 125], [350])
    """
    held = np.convolve(active, np.ones(min(length, len(active))), "valid")
    frames = np.flatnonzero(active) if active.any() else np.arange(len(active))
    places, starts = np.arange(len(held)), []
    for part in range(count):
        wanted = frames[(2 * part + 1) * len(frames) // (2 * count)] - length // 2
        scores = held - abs(places - wanted) / (2 * length)
        start = int(scores.argmax())
        if not starts or held[start] > 0:
            starts.append(start)
            held[abs(places - start) < length] = -np.inf
    return sorted(starts)


def active_frames(thumbnails: Iterable[np.ndarray]) -> np.ndarray:
    """Tell which RGB thumbnails (F,) differ from the one before. The first is like the second."""
    greys = (cv2.cvtColor(one, cv2.COLOR_RGB2GRAY) for one in thumbnails)
    changed = [np.count_nonzero(cv2.absdiff(*pair) > MIN_CHANGE) for pair in pairwise(greys)]
    return np.array(changed[:1] + changed) >= MIN_CHANGED_PIXELS
