"""The pseudo-labels of self-training, and the frames that they are made for."""

import numpy as np
import pytest

from lrtl.activity.teaching import training_frames, write_teaching_frames
from lrtl.datasets.layout import Sequence, write_sequence
from lrtl.files.images import encode_jpeg
from lrtl.train.teachers import weigh_teachers
from lrtl.workflow.planning.conflicts import describe_conflicts
from tests.activity.helpers import RATE, recording


def box(left, right):
    masks = np.zeros((3, 20, 40), np.float32)
    masks[:, 5:15, left:right] = 1
    return masks


OBJECT, WATER, NOTHING = box(5, 15), box(20, 40), box(0, 0)


@pytest.mark.parametrize("failed", [WATER, NOTHING, 1 - NOTHING])
@pytest.mark.parametrize("order", [1, -1])
def test_a_failed_teacher_has_no_vote_wherever_it_is_listed(failed, order):
    lesson = weigh_teachers(np.stack([OBJECT, failed][::order]), box(6, 14))
    np.testing.assert_array_equal(lesson.labels, OBJECT)
    assert lesson.agreement < 0.2 and describe_conflicts({"surf": lesson._asdict()}) is None


def test_teachers_that_contradict_each_other_in_most_videos_are_named():
    torn = weigh_teachers(np.stack([OBJECT, box(25, 35)]), OBJECT + box(25, 35))._asdict()
    calm = torn | {"agreement": 0.5}
    warning = describe_conflicts({"surf": torn, "calm": calm})
    assert "surf" in warning and "calm" not in warning
    assert describe_conflicts({"surf": torn, "calm": calm, "dog": calm}) is None


def test_good_teachers_leave_their_differences_open():
    lesson = weigh_teachers(np.stack([box(5, 15), box(4, 14)]), box(5, 14))
    assert lesson.labels[0, 10, [3, 4, 5, 14]].tolist() == [0, 0.5, 1, 0.5]
    assert describe_conflicts({"a": lesson._asdict()}) is None


def test_where_nothing_moves_an_empty_teacher_wins():
    assert not weigh_teachers(np.stack([WATER, NOTHING]), NOTHING).labels.any()
    assert weigh_teachers(np.stack([NOTHING, NOTHING]), NOTHING).agreement == 1


@pytest.mark.parametrize("most", [2, 16])
def test_training_frames_are_few_and_at_least_two(most):
    for count in range(2, 12 * most + 1):
        assert 2 <= len(frames := training_frames(count, most)) <= most + 1 and frames[-1] < count


@pytest.mark.long
@pytest.mark.parametrize("length", [400, 2000])
def test_the_clips_of_a_long_recording_have_its_visitor_and_empty_frames(tmp_path, length):
    draw = recording([visit := range(250, 310)])
    frames = ((f"{t:04}", encode_jpeg(draw(t))) for t in range(length))
    write_sequence(tmp_path / "a", "mine", "a", frames, [], {}, RATE)
    write_teaching_frames(tmp_path / "a", tmp_path / "clips", 8)
    write_teaching_frames(tmp_path / "clips", tmp_path / "frames", 8, thin=True)
    clips, taught = ([*map(int, Sequence.open(tmp_path / n).frames)] for n in ("clips", "frames"))
    assert len(clips) <= 8 * 24 and {*taught} <= {*clips}
    shown = sum(t in visit for t in taught)
    assert shown >= 4 and len(taught) - shown >= 4 and taught[-1] > length / 2


def test_a_teacher_that_marks_a_plain_floor_loses_its_vote_although_flow_spreads_there():
    mouse, floor = np.zeros((2, 6, 20, 40), np.float32)
    for t in range(6):
        mouse[t, 8:11, 4 * t + 6 : 4 * t + 9] = 1
    floor[:, 2:18, 2:38] = 1
    masks = np.stack([mouse, floor])
    assert weigh_teachers(masks, floor).weights == [0, 1]
    assert weigh_teachers(masks, floor, 0.6 - 0.5 * mouse).weights == [1, 0]
    moving_camera = np.random.default_rng(0).random(mouse.shape)
    assert weigh_teachers(masks, floor, moving_camera).weights == [0, 1]
