"""RAFT's flow is nearer to the truth when it is made more exact, whatever pairs come together."""

import cv2
import numpy as np
import pytest

from lrtl.datasets.demo import scene
from lrtl.files.images import resize_frame
from lrtl.motion.estimators.raft import RaftFlow
from lrtl.motion.estimators.refined import RefinedFlow, better
from lrtl.motion.neighbours import smaller_flow
from lrtl.settings.stages import FlowConfig

SIZE = (120, 212)


@pytest.fixture(scope="module")
def pairs():
    """Frames (2, H, W, 3) of two scenes and their true flow (2, H, W)."""
    scenes = [scene("comet"), scene("duet")]
    return [
        (
            np.stack([resize_frame(one.frame(t), SIZE) for t in (4, 5)]),
            smaller_flow(one.flow(4, 1).astype(np.float32), SIZE),
        )
        for one in scenes
    ]


@pytest.mark.long
def test_refined_flow_is_nearer_to_the_truth(pairs, mirror):
    config = FlowConfig("raft_refined", SIZE, (1,), 12, "float32", mirror / "raft-small.pth")
    errors = []
    for estimator in (RaftFlow(config), RefinedFlow(config)):
        first, second = zip(*[map(estimator.encode, frames) for frames, _ in pairs], strict=True)
        found = estimator.flow(list(first), list(second))
        alone = estimator.flow([first[1]], [second[1]])
        np.testing.assert_allclose(alone[0], found[1], atol=1e-3)
        truth = np.stack([flow for _, flow in pairs])
        errors.append(np.median(np.hypot(*(found - truth).transpose(1, 0, 2, 3)), (1, 2)))
    assert (errors[1] < 0.8 * errors[0]).all()
    greys = [[grey for grey, _ in frames] for frames in (first, second)]
    assert (found == estimator.dis.flow(*greys)).all(1).any()  # where that fits better


def test_the_flow_that_makes_frames_alike_is_taken_where_the_two_are_close():
    grey = cv2.GaussianBlur(np.random.default_rng(0).random((100, 200)), (0, 0), 2)
    grey = cv2.normalize(grey, None, 0, 255, cv2.NORM_MINMAX).astype(np.uint8)
    still, slow, fast = np.zeros((3, 2, *grey.shape), np.float32)
    slow[0], fast[0] = 1, 30
    for true in (slow, still):
        other = np.roll(grey, int(true[0, 0, 0]), 1)
        for far, exact in ((still, slow), (slow, still)):
            found = better(grey, other, far, exact)
            np.testing.assert_array_equal(found[:, 10:-10, 10:-10], true[:, 10:-10, 10:-10])
    other = np.roll(grey, 30, 1)
    np.testing.assert_array_equal(better(grey, other, still, fast), still)
    np.testing.assert_array_equal(better(grey, grey, still, slow / 1000), still)
