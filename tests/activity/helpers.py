"""What several files of tests share."""

import cv2

from lrtl.settings.excerpts import Excerpts
from tests.recordings import yard

THREE, RATE = Excerpts.parse("3x0-1-5-6"), 25
SCENE, BUSH = yard(160, 90), yard(40, 40, seed=3)


def recording(visits, trouble=lambda frame, _: frame, radii=(6,), speed=2.0):
    """Return a function that draws a frame. A dark disc passes in each range of frames."""

    def draw(t):
        frame = SCENE.copy()
        for visit, radius in zip(visits, radii, strict=False):
            if t in visit:
                x = round(16 * (20 + speed * (t - visit.start)))
                cv2.circle(frame, (x, 16 * 50), 16 * radius, (40, 25, 15), -1, cv2.LINE_AA, 4)
        return trouble(frame, t)

    return draw
