"""Frames that repeat a picture are found, and quiet frames are not taken for such."""

import cv2
import numpy as np
import pytest

from lrtl.media.decoding import decode
from lrtl.media.repeats import mark_repeats
from tests.recordings import DARK, record, write_h264, yard

SCENE = yard(160, 96)


def repeats_in(frames):
    marked = [*mark_repeats(enumerate(frames), lambda item: item[1], 25)]
    assert [t for (t, _), _ in marked] == [*range(len(marked))]
    return np.array([is_repeat for _, is_repeat in marked])


def walker(count, speed, axes=(7, 16)):
    return record(count, lambda t: [(20 + int(speed * t), 50, axes, DARK)], SCENE)[0]


@pytest.mark.parametrize("copies", [2, 5, 25, [1, 3, 2, 1, 1, 4, 2, 1, 3, 2]])
def test_regular_and_irregular_repeats_are_found_after_compression(copies, tmp_path):
    pictures = np.arange(10).repeat(copies)
    write_h264(tmp_path / "a.mp4", walker(10, 6)[pictures])
    expected = np.r_[False, np.diff(pictures) == 0]
    np.testing.assert_array_equal(repeats_in(decode(tmp_path / "a.mp4")), expected)


def noisy(t):
    return (
        (SCENE + np.random.default_rng(t).normal(0, 5, SCENE.shape)).clip(0, 255).astype(np.uint8)
    )


@pytest.mark.parametrize(
    "frames",
    [
        lambda: [SCENE] * 60,
        lambda: [cv2.convertScaleAbs(noisy(t), alpha=1 + (t % 20 == 5)) for t in range(60)],
        lambda: [
            cv2.putText(SCENE.copy(), f"{t // 25}", (9, 90), 0, 0.4, (255,) * 3) for t in range(110)
        ],
        lambda: walker(60, 0.25, (3, 3)),
        lambda: walker(30, 3),
        lambda: walker(12, 4)[np.r_[:6, [6] * 50, 7:12]],
    ],
    ids=["still", "flashes", "clock", "small and slow", "walking", "resting"],
)
def test_other_frames_are_no_repeats(frames):
    assert not repeats_in(frames()).any()
