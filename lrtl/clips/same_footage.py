"""Tell a new copy of a recording from another recording that has taken its name."""

from pathlib import Path

import numpy as np

from lrtl.clips.shot_data.shot import ShotData
from lrtl.media.decoding import read_frames
from lrtl.media.spans import spread_over

COMPARED_FRAMES = 16
# The mean difference of the objects' pixels, of 255. Encoding stays below it; moving does not.
MAX_DIFFERENCE = 12


def is_same_footage(data: ShotData, clip: Path) -> bool:
    """Tell whether a clip shows the objects of a shot in the same frames and places.

    A copy does so if it is complete now, has grown or was encoded again. A fixed camera's
    background is the same in all of its recordings, so it is not compared.

    Raises:
        ValueError: the shot's files are damaged, or the clip cannot be read.
    """
    names, positions = data.stored_timeline().frames, data.positions()
    occupied = np.unique(data.stored_rows()["frame"])
    if not (len(occupied) and positions):
        return True
    chosen = occupied[spread_over(len(occupied), COMPARED_FRAMES)].tolist()
    differences = []
    for t in chosen:
        ids, number = data.masks.store.masks(names[t])[0], positions[names[t]]
        earlier = read_frames(data.video_in(data.out), t, t + 1)
        for old, new in zip(earlier, read_frames(clip, number, number + 1), strict=False):
            difference = old.resized(ids.shape).astype(int) - new.resized(ids.shape)
            differences.append(np.abs(difference[ids > 0]).mean())
    return bool(differences) and bool(np.mean(differences) <= MAX_DIFFERENCE)
