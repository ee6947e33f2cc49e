"""Masks that count from another number than their frames stop the call, with safe advice."""

import re
from pathlib import Path

import cv2
import numpy as np
import pytest

from lrtl.datasets.layout import Sequence
from lrtl.datasets.listing import check_masks
from lrtl.datasets.registry import prepare
from lrtl.files.images import write_mask
from tests.datasets.videos import write_video

COUNT = 8
WALL = cv2.blur(np.random.default_rng(0).integers(0, 120, (60, 120, 3), np.uint8), (3, 3))


def disc(t, speed=8, radius=14):
    return cv2.circle(np.zeros((60, 120), np.uint8), (25 + speed * t, 30), radius, 1, -1)


def prepared(root, masks, first_frame=None, speed=8):
    """Prepare a video, or frames that count from a number, with masks by their numbers."""
    frames = [WALL + 100 * disc(t, speed)[..., None] for t in range(COUNT)]
    if first_frame is None:
        write_video(source := root / "a.mp4", frames)
    else:
        (source := root / "frames").mkdir()
        for number, frame in enumerate(frames, first_frame):
            cv2.imwrite(source / f"{number:05d}.png", frame)
    for number, mask in masks.items():
        write_mask(root / f"masks/{number:05d}.png", mask)
    prepare("mine", "a", root / "out", [source, root / "masks"])
    return Sequence.open(root / "out")


@pytest.mark.parametrize("shown", [range(COUNT), range(COUNT - 1), [0, 3, 6], [0]])
@pytest.mark.parametrize("first_frame", [None, 0])
def test_masks_that_count_from_1_are_refused(tmp_path, shown, first_frame):
    with pytest.raises(ValueError, match=r"count from 1.* 00001\.png to 00000\.png"):
        prepared(tmp_path, {t + 1: disc(t) for t in shown}, first_frame)


@pytest.mark.parametrize("first", [0, 1])
def test_masks_that_count_from_0_beside_frames_from_1_are_refused(tmp_path, first):
    with pytest.raises(ValueError, match=rf"count from 0.* 0000{first}\.png to 0000{first + 1}"):
        prepared(tmp_path, {t: disc(t) for t in range(first, COUNT)}, 1)


@pytest.mark.parametrize(("speed", "radius"), [(8, 14), (0, 14), (3, 17), (8, 22), (8, 0)])
def test_right_masks_need_no_first_one_and_may_be_rough(tmp_path, speed, radius):
    masks = {t: disc(t, speed, radius) for t in range(1, COUNT)}
    assert len(prepared(tmp_path, masks, speed=speed).annotated) == COUNT - 1


@pytest.mark.parametrize(
    ("masks", "advice"),
    [
        ([f"frame_{n}" for n in range(1, 6)], r"frame_1\.png to 00000\.png"),
        ([f"{n:05d}" for n in range(100, 105)], r"00100\.png to 00000\.png"),
        (["frame_1", "frame_3"], r"00001\.png.*if the masks count from 1"),
        (["frame_0", "frame_3"], r"rename it to 00000\.png$"),
        ([f"{n:05d}" for n in range(7)], "which frame each mask shows"),
    ],
)
def test_advice_is_for_the_whole_series(masks, advice):
    with pytest.raises(ValueError, match=advice) as refusal:
        check_masks([Path(f"{n}.png") for n in masks], [Path(f"{n:05d}.jpg") for n in range(5)])
    assert not re.search("remove|delete", str(refusal.value))
