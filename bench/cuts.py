"""False and missed cuts: python -m bench.cuts FOLDER..., each with the frames of one scene."""

import sys
from pathlib import Path

import cv2
import numpy as np

from lrtl.activity.cuts import mark_cuts

HALF = 10  # frames on each side of a disturbance or a cut


def read(folder):
    paths = sorted(folder.glob("*.jpg"))[: 2 * HALF + 3]
    return [cv2.resize(cv2.imread(p), (320, 180), interpolation=cv2.INTER_AREA) for p in paths]


def bumped(frames, blur=1):
    moved = [one[12:, 24:] if t >= HALF else one[:-12, :-24] for t, one in enumerate(frames)]
    moved[HALF] = cv2.blur(moved[HALF], (blur, 1))
    return moved


def flashed(frames):
    gains = {HALF: 6, HALF + 1: 2.5, HALF + 2: 1.5}
    return [cv2.convertScaleAbs(one, alpha=gains.get(t, 1)) for t, one in enumerate(frames)]


def captioned(frame):
    frame = np.pad(frame[22:-22], ((22, 22), (0, 0), (0, 0)))
    return cv2.putText(frame, "LIVE from the park 12:30", (8, 150), 0, 0.7, (255, 255, 255), 2)


def cases(videos):
    joined = [v[:HALF] + videos[n - k][:HALF] for n, v in enumerate(videos) for k in (1, 7, 13)]
    yield "three dropped frames", [one[:HALF] + one[HALF + 3 :] for one in videos]
    yield "a bump of 8 % of the width", map(bumped, videos)
    yield "the same with a blurred frame", (bumped(one, 24) for one in videos)
    yield "a fading flash", map(flashed, videos)
    yield "two joined videos", joined
    yield "the same with bars and a caption", ([*map(captioned, one)] for one in joined)


if __name__ == "__main__":
    for name, clips in cases([read(Path(folder)) for folder in sys.argv[1:]]):
        found = [any(cut for _, cut in mark_cuts(clip, np.asarray)) for clip in clips]
        print(f"{name}: a cut in {sum(found)} of {len(found)}")
