"""Excerpts show each subject of a recording, however long it moves."""

import cv2
import numpy as np
import pytest

from lrtl.activity.measure import Activity, stream_activity
from lrtl.activity.placing import place_excerpts
from lrtl.settings.excerpts import Excerpts
from tests.recordings import yard

THREE, CAGE = Excerpts.parse("3x0-1-5-6"), yard(160, 90)
FUR = cv2.blur(np.random.default_rng(0).integers(0, 110, (90, 160, 3), np.uint8), (3, 3))
GAITS = {
    "in place": lambda t: (9 * np.sin(0.9 * t), 6 * np.cos(0.7 * t)),
    "pacing": lambda t: (35 * np.sin(t / 6), 0),
    "belt": lambda t: (7 * t % 84 - 42, 0),
}


def subjects_shown(seed, length, number=3):
    """Film an animal for some frames, and a brief visitor before, beside or after it."""
    rng = np.random.default_rng(seed)
    gait, colour = [*GAITS.values()][seed % 3], (230, *map(int, rng.integers(90, 200, 2)))
    first = (2, length // 2, length + 4)[seed // 3 % 3]
    animal, visit = range(18 * (first == 2), length), range(first, first + 14)
    radius, row = int(rng.integers(4, 9)), int(rng.choice([12, 78]))

    def draw(t):
        frame = CAGE.copy()
        if t in animal:
            x, y = map(round, gait(t))
            body = cv2.ellipse(
                np.zeros((90, 160), np.uint8), (80 + x, 45 + y), (24, 13), 0, 0, 360, 1, -1
            )
            frame[body > 0] = np.roll(FUR, (y, x), (0, 1))[body > 0]
        if t in visit:
            cv2.circle(frame, (20 + 8 * (t - visit.start), row), radius, colour, -1)
        return frame

    activity = stream_activity(enumerate(map(draw, range(length + 22))), 5)
    starts = place_excerpts(activity, THREE._replace(number=number))
    spans = {"animal": animal, "visitor": visit}
    pairs = [({t, t + 1}, {t + 5, t + 6}) for t in starts]
    return {  # as in bench.visits, an excerpt shows a subject if one of its frame pairs does
        name: sum(any(pair <= {*span} for pair in both) for both in pairs)
        for name, span in spans.items()
    }


@pytest.mark.long
@pytest.mark.parametrize("seed", [0, 4, 8])  # each gait, and each time of the visit
def test_a_steady_part_ten_times_as_long_hides_no_subject(seed):
    brief, long = (subjects_shown(seed, length) for length in (50, 500))
    assert min(brief.values()) > 0 and min(long.values()) > 0 and long["animal"] > 1


@pytest.mark.long
def test_two_excerpts_suffice_for_a_visitor_and_an_animal():
    assert min(subjects_shown(0, 50, number=2).values()) == 1


def test_more_excerpts_go_to_fainter_motion():
    levels = np.r_[np.ones(10), np.zeros(40), np.full(200, 0.01)]
    starts = place_excerpts(Activity(levels, []), THREE._replace(number=12))
    assert len(starts) == 12 and not any(10 <= start < 50 for start in starts)
