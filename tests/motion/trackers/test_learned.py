"""What learned trackers see of frames."""

import numpy as np

from bench.shared.frames import SIZE, Frames
from lrtl.motion.trackers.learned import read_frames


def test_frames_are_seen_as_they_lie():
    y, x = np.mgrid[: SIZE[0], : SIZE[1]].astype(np.uint8)
    (seen,) = read_frames(Frames([np.dstack([x, y, 0 * x])]), SIZE, (60, 80))
    np.testing.assert_allclose(seen[0, 0], np.linspace(0, 159, 80), atol=0.01)
    np.testing.assert_allclose(seen[1, :, 0], np.linspace(0, 119, 60), atol=0.01)
