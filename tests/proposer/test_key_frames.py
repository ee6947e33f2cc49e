"""The proposer runs on few frames, and the flow fills in the others."""

import numpy as np
import pytest

from lrtl.proposer.key_frames import KEY_STRIDE, propose_on_key_frames

SIZE = (24, 64)


def square(left):
    mask = np.zeros(SIZE, np.float32)
    mask[8:16, left : left + 8] = 1
    return mask


def propose(truth, speed, start=0):
    """Return the probabilities under a flow of `speed` pixels, and the frames that were run."""
    flow, asked = np.zeros((2, *SIZE), np.float32), []
    flow[0], steps = speed, len(truth) - 1
    found = propose_on_key_frames(
        lambda t: asked.append(t) or truth[t], [flow] * steps, [-flow] * steps, start
    )
    return np.stack([*found]), sorted(asked)


@pytest.mark.parametrize("count", [1, 2, KEY_STRIDE + 1, 11])
@pytest.mark.parametrize("start", range(KEY_STRIDE))
def test_exact_flow_gives_the_masks_between_key_frames(count, start):
    truth = np.stack([square(10 + 3 * t) for t in range(count)])
    found, asked = propose(truth, 3, start)
    np.testing.assert_allclose(found, truth, atol=1e-6)
    assert asked == [
        t for t in range(count) if (start + t) % KEY_STRIDE == 0 or t in (0, count - 1)
    ]


def test_an_object_that_the_flow_has_lost_is_proposed_in_every_frame():
    truth = np.stack([square(7 * t) for t in range(8)])
    found, asked = propose(truth, 0)
    np.testing.assert_array_equal(found, truth)
    assert asked == [*range(8)]


@pytest.mark.parametrize("first", range(1, KEY_STRIDE + 1))
def test_an_object_appears_in_its_own_frame(first):
    truth = np.stack([square(20) * (t >= first) for t in range(8)])
    np.testing.assert_allclose(propose(truth, 0)[0], truth, atol=1e-6)
