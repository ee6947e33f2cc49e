"""Cheap substitutes for the networks, for tests of everything around them."""

import logging

import numpy as np
import pytest

from lrtl.clips.segmentation import Segmentation
from lrtl.commands import shot_loop
from lrtl.files.images import write_mask
from tests.datasets.videos import scene, write_video


def clip_at(path, length=3, hue=0, cut=False):
    """Write a small video, optionally with a second shot of the same length."""
    path.parent.mkdir(parents=True, exist_ok=True)
    hues = [hue, (hue + 2) % 3][: 1 + cut]
    write_video(path, [scene(one, t, 32, 48) for one in hues for t in range(length)])
    return path


def square_result(shot, _frames=None):
    """Make a result in which one square moves."""
    ids = np.zeros((shot.length, shot.height, shot.width), np.uint8)
    for t, frame in enumerate(ids):
        frame[8:20, t : t + 12] = 1
    return Segmentation(ids > 0, ids, 0.9, lambda path: write_mask(path, ids[0]))


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@pytest.fixture
def segmented(monkeypatch, caplog, tmp_path):
    """Replace the training-free segmenter, work in a new folder, and list the segmented shots."""
    names = []

    class Fake:
        def __init__(self, *_):
            self.segment = lambda shot, *_: names.append(shot.name) or square_result(shot)

    monkeypatch.setattr(shot_loop, "TrainingFree", Fake)
    monkeypatch.chdir(tmp_path)
    caplog.set_level(logging.INFO, "lrtl")
    return names
