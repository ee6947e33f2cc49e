"""A lost animal is a doubt, and a repair clears only the doubt that it answers."""

from pathlib import Path

import numpy as np
import pytest

from lrtl.clips.folder import OutputFolder
from lrtl.clips.segmentation import Segmentation
from lrtl.clips.summary import summarise
from lrtl.commands import shot_loop
from lrtl.commands.repair import repair
from lrtl.figures.videos import write_video
from lrtl.files.images import write_mask
from tests.clips.helpers import OUT, segment

pytestmark = pytest.mark.long
FRAMES, SIZE, NO_ID = 40, (72, 96), 99


@pytest.fixture
def find(tmp_path, monkeypatch):
    """Segment a clip into three boxes, given the id of each in each frame; 0 is no box."""

    def run(ids_at, **scene):
        ids = np.zeros((FRAMES, *SIZE), np.uint8)
        for t, frame in enumerate(ids):
            for n, number in enumerate(ids_at(t)):
                frame[30:40, 15 + 25 * n :][:, :10] = number
        found = Segmentation(
            ids > 0,
            ids * (ids != NO_ID),
            0.9,
            lambda path: write_mask(path, ids[0]),
            scene={"fixed_camera": [[0, FRAMES - 1]]} | scene,
        )
        segmenter = type("", (), {"segment": staticmethod(lambda *_: found)})
        monkeypatch.setattr(shot_loop, "TrainingFree", lambda *_: segmenter)
        write_video(np.full((FRAMES, *SIZE, 3), 120, np.uint8), Path("a.mp4"), 25)
        segment("a.mp4", no_cuts=True, no_masks=True)

    monkeypatch.chdir(tmp_path)
    return run


def doubts():
    summary = summarise(OutputFolder(OUT), "a")
    return summary["status"], [reason[:2] for reason in summary["reasons"]]


def test_no_repair_finds_the_animals_that_a_count_lacks(find):
    find(lambda _: (1, 2, 3), stated=5, usual=3, most=3)
    repair(OUT, swap=(1, 2), first="38")
    repair(OUT, remove=3)
    assert "the count is 5, but only 3" in summarise(OutputFolder(OUT), "a")["remark"]


def test_to_remove_a_toy_that_was_counted_raises_no_doubt(find):
    find(lambda _: (1, 2, 3), stated=3, usual=3, most=3, closed=True)
    repair(OUT, remove=3)
    assert doubts() == ("", [])


def test_joins_answer_ids_that_start_again_and_a_swap_does_not(find):
    find(lambda t: (1, 2 + t // 10), restarts=3)
    repair(OUT, swap=(1, 5), first="35")
    assert doubts() == ("doubtful", [])
    repair(OUT, join=(2, 3))
    assert doubts() == ("", [])


def test_a_part_that_loses_its_id_is_a_doubt_until_that_id_is_removed(find):
    find(lambda t: (1, NO_ID if 20 <= t < 30 else 1, 2))
    assert doubts() == ("doubtful", [[20, 29]])
    repair(OUT, remove=2, first="39")
    assert doubts() == ("doubtful", [[20, 29]])
    repair(OUT, remove=1)
    assert doubts() == ("", [])


@pytest.mark.parametrize(
    ("second", "scene", "expected"),
    [
        (lambda t: NO_ID * (20 <= t < 30), {"closed": True}, ("", [])),  # a reflection
        (lambda t: 2 * (not 20 <= t < 23), {"closed": True}, ("", [])),
        (lambda t: 2 * (not 20 <= t < 30), {"closed": True}, ("doubtful", [[20, 29]])),
        (lambda t: 2 * (not 20 <= t < 30), {}, ("", [[20, 29]])),  # as behind a tree
    ],
)
def test_an_id_without_rows_is_a_doubt_where_nobody_can_leave(find, second, scene, expected):
    find(lambda t: (1, second(t)), **scene)
    assert doubts() == expected
