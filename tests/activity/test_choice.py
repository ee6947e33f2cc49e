"""Excerpts lie where something moves, whatever else changes in a recording."""

import json
from itertools import pairwise

import cv2
import numpy as np
import pytest

from lrtl.activity.cuts import find_cuts, mark_cuts
from lrtl.activity.excerpts import write_excerpts
from lrtl.activity.measure import Activity, stream_activity
from lrtl.activity.placing import place_excerpts
from lrtl.commands.show import show
from lrtl.datasets.layout import Sequence, write_sequence
from lrtl.files.images import encode_jpeg
from lrtl.motion.excerpts import first_frames
from tests.activity.helpers import BUSH, RATE, THREE, recording
from tests.recordings import yard


def clock(frame, t):
    frame[76:] = 0
    return cv2.putText(frame, f"21:14:{t // RATE:02d}", (70, 88), 0, 0.5, (255, 255, 255), 2)


def counter(frame, t):
    return clock(frame, RATE * t)


def leaves(frame, t):
    frame[5:35, 120:150] = BUSH[5:35, round(5 + 3 * np.sin(t / 2)) :][:, :30]
    return frame


def dimming(frame, t):
    return cv2.convertScaleAbs(frame, alpha=float(np.interp(t, (60, 75), (1, 0.5))))


def flashes(frame, t):
    return cv2.convertScaleAbs(frame, alpha=2.2 if t % 50 == 0 else 1)


def handling(frame, t):
    turn = cv2.getRotationMatrix2D((0, 0), 9 * np.sin(t / 3) * (t < 30), 1)
    return cv2.warpAffine(frame, turn, frame.shape[1::-1], borderMode=cv2.BORDER_REFLECT)


def measured(draw, count):
    return stream_activity(enumerate(map(draw, range(count))), RATE, find_cuts(draw, count))


def is_on(start, visit):
    return start + 1 in visit and start + 5 in visit


@pytest.mark.parametrize("trouble", [clock, counter, leaves, dimming, flashes, handling])
def test_all_excerpts_show_the_visitor(trouble):
    visit = range(203, 233)
    starts = place_excerpts(measured(recording([visit], trouble), 300), THREE)
    assert len(starts) == 3 and all(is_on(start, visit) for start in starts)


@pytest.mark.parametrize("first", [0, 1, 2, 3, 4, 43, 44, 45, 46, 47, 83, 85, 87])
def test_no_visit_of_half_a_second_is_missed(first):
    visit = range(first, first + 13)
    starts = place_excerpts(measured(recording([visit]), 100), THREE)
    assert len(starts) < 3 and any(is_on(start, visit) for start in starts)


def test_a_brief_small_visitor_gets_an_excerpt_beside_a_long_large_one():
    visits = range(10, 70), range(120, 135), range(170, 185)
    starts = place_excerpts(measured(recording(visits, radii=(20, 6, 8)), 200), THREE)
    assert all(is_on(start, visit) for start, visit in zip(starts, visits, strict=True))


def test_a_change_of_light_does_not_draw_the_excerpts_from_a_slow_speck():
    starts = place_excerpts(measured(recording([range(300)], dimming, (3,), 0.4), 300), THREE)
    assert [start // 100 for start in starts] == [0, 1, 2]


@pytest.mark.parametrize("trouble", [clock, dimming, flashes])
def test_nothing_moves_in_an_empty_scene(trouble):
    assert not measured(recording([], trouble), 120).levels.any()


def test_few_frames_suffice_to_find_the_cuts():
    decoded, scenes = [], [yard(160, 90, seed) for seed in range(4)]

    def draw(t):
        decoded.append(t)
        return scenes[np.searchsorted([9, 203, 216], t, "right")]

    cuts, read = find_cuts(draw, 400), len(decoded)
    assert cuts == [t for t, is_cut in mark_cuts(range(400), draw) if is_cut] == [9, 203, 216]
    assert read < 400 / 3


@pytest.mark.parametrize("seed", range(40))
def test_excerpts_neither_overlap_nor_span_a_cut(seed):
    rng = np.random.default_rng(seed)
    count, shape = int(rng.integers(7, 300)), THREE._replace(number=int(rng.integers(1, 12)))
    levels = (rng.random(count) * (rng.random(count) < rng.choice([0, 0.05, 1]))) ** 3
    cuts = sorted({*rng.integers(7, count + 1, 3).tolist()} - {count})
    starts = place_excerpts(Activity(levels, cuts), shape)
    assert 1 <= len(starts) <= shape.number and starts[0] >= 0 and starts[-1] + 7 <= count
    assert all(later - start >= 7 for start, later in pairwise(starts))
    assert not any(start < cut < start + 7 for start in starts for cut in cuts)


@pytest.mark.parametrize("number", [1, 3, 6, 8])
@pytest.mark.parametrize("level", [0, 1])
def test_even_motion_gets_the_stated_number_of_excerpts_evenly(number, level):
    for count in (*range(7 * number, 7 * number + 30), 20_000):
        starts = place_excerpts(Activity(np.full(count, level), []), THREE._replace(number=number))
        assert [number * (start + 3) // count for start in starts] == [*range(number)]


def written(folder, draw, count):
    frames = ((f"{t:03d}", encode_jpeg(draw(t))) for t in range(count))
    write_sequence(
        sequence := folder / "results/datasets/mine/a", "mine", "a", frames, [], {}, RATE
    )
    write_excerpts(sequence, out := folder / f"results/excerpts/mine/a/{THREE}.json", str(THREE))
    return Sequence.open(sequence), out


@pytest.mark.long
def test_the_positions_are_stored_logged_and_drawn(tmp_path, caplog):
    caplog.set_level("INFO")
    video, out = written(tmp_path, recording([range(30, 60)]), 80)
    starts = first_frames(video, str(THREE), out)
    assert len(starts) == 3 and starts == json.loads(out.read_text())["starts"]
    assert all(f"{t:03d} to {t + 6:03d}" in caplog.text for t in starts)
    sheet = cv2.imread(str(show(out, tmp_path / "sheet.png")))
    blobs = cv2.connectedComponentsWithStats((sheet.max(2) < 60).view(np.uint8))[2][1:]
    assert (blobs[:, cv2.CC_STAT_AREA] > 200).sum() == 12  # a disc in every frame
    with pytest.raises(ValueError, match=rf"{out.name} has the excerpts"):
        first_frames(video, "6x0-1-5-6", out)
    with pytest.raises(ValueError, match=rf"{out.name} was made from other frames"):
        first_frames(written(tmp_path / "other", recording([]), 80)[0], str(THREE), out)


def test_a_video_without_motion_says_so(tmp_path, caplog):
    out = written(tmp_path, recording([], clock), 40)[1]
    assert "a: nothing moves" in caplog.text and not json.loads(out.read_text())["moves"]
