"""What several files of tests share."""

import cv2
import numpy as np

from lrtl.inference.applied import Network
from tests.datasets.videos import scene
from tests.recordings import CAR, RED, record, turned, yard


class RedNetwork:
    identity, fixed_camera, calls = "red", None, 0

    def __init__(self, run, *_):
        self.run = run

    def for_frames(self, *_):
        return Network(lambda frame: self.soft(frame, None) > 0.5, self.soft, True)

    def soft(self, frame, _guess):
        RedNetwork.calls += 1
        return np.float32(cv2.blur(frame[..., 0] - np.float32(frame[..., 1]), (3, 3)) > 85)


def cars(count, pan=0):
    """One car drives, and another is parked."""
    things = lambda t: [(60 + 3 * t, 130, CAR, RED), (220, 95, CAR, RED)]  # noqa: E731
    return [turned(one, 0, count, pan) for one in record(count, things, yard(320 + pan * count))]


SHORT = {
    "flow": {"size": [60, 98]},
    "tracks": {"size": [60, 98]},
    "network": {"width": 4, "input_size": [48, 80]},
    "samples": {"flow_size": [48, 80], "track_count": 64},
    "training": {"steps": 100, "decay_steps": 100},
}


def pan(hue, length):
    """A square that moves over a picture that pans."""
    frames = [scene(hue, t) for t in range(length)]
    for t, frame in enumerate(frames):
        frame[20:40, 20 + 2 * t : 40 + 2 * t] = scene(1, 9)[20:40, 20:40]
    return frames
