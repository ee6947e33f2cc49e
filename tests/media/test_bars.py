"""Black bars: where they are, and what only looks like some."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from lrtl.clips.survey import Selection, Surveys
from lrtl.media.bars import EVERY, NO_BARS, Bars, Lit, lit_lines

PAIRS = st.tuples(st.integers(0, 30), st.integers(0, 30))


def clip(picture: np.ndarray, bars: Bars) -> list[np.ndarray]:
    """Frames with noise in their bars, and a first one that is black."""
    rng = np.random.default_rng(0)
    frames = [bars.put_back(share * picture) for share in (0.0, 0.3, 1.0)]
    return [
        (frame + rng.integers(0, 9, frame.shape)).clip(0, 255).astype(np.uint8) for frame in frames
    ]


def bars_of(frames) -> Bars:
    lit = Lit()
    for frame in frames:
        lit.add(lit_lines(frame))
    return lit.bars()


@pytest.mark.long
@given(PAIRS.map(lambda pair: Bars(*pair, 1, 2)) | PAIRS.map(lambda pair: Bars(2, 0, *pair)))
def test_bars_are_found_and_put_back(bars):
    picture = np.full((80, 90, 3), 180.0)
    frames = clip(picture, bars)
    assert bars_of(frames) == bars_of(frames[::-1]) == bars
    cut = bars.cut_off(frames[-1])
    assert cut.shape == picture.shape
    assert bars.put_back(cut).shape == frames[-1].shape


@pytest.mark.parametrize(
    "thing",
    [(slice(20, 60), slice(30, 50)), (slice(15, 70), slice(30, 60)), (slice(0, 80), slice(0, 90))],
)
def test_what_stands_alone_before_black_has_no_bars(thing):
    """However large it is. Nor has what fills the frame, or a clip that is black."""
    picture = np.zeros((80, 90, 3))
    picture[thing] = 200
    picture[10, 5] = 255  # a speck
    assert bars_of(clip(picture, NO_BARS)) == bars_of([np.zeros_like(picture, np.uint8)]) == NO_BARS


def test_bars_are_those_of_a_shot_and_may_hold_letters(tmp_path):
    """A subtitle in a film's lower bar, and behind a cut a picture without bars."""
    film = Bars(16, 16, 0, 0).put_back(np.full((60, 100, 3), 120, np.uint8))
    film[82:88, 30:70:3] = 255
    frames = np.stack([film] * 9 + [np.full_like(film, 90)] * 9)
    shots = Surveys(Selection(), tmp_path).cut_array(frames)
    assert [shot.bars for shot in shots] == [Bars(16, 16, 0, 0), NO_BARS]
    assert bars_of(frames) == NO_BARS


def test_what_moves_before_black_is_no_letter_and_its_path_no_picture():
    """Something bright falls, before all black, and above a lit table."""
    frames = np.zeros((10, 80, 90, 3), np.uint8)
    for t, frame in enumerate(frames):
        frame[5 + 5 * t : 15 + 5 * t, 40:56] = 200
    assert bars_of(frames[::EVERY]) == NO_BARS
    frames[:, 64:] = 150
    assert bars_of(frames[::EVERY]) == NO_BARS


def night(sky: Bars, ground: int = 8) -> np.ndarray:
    """Make 12 frames of a still, lit picture with dark and noisy surroundings."""
    rng = np.random.default_rng(0)
    picture = rng.integers(90, 160, (60, 60, 3))
    frame = sky.put_back(picture - ground) + ground
    return (frame + rng.integers(-3, 4, (12, *frame.shape))).clip(0, 255).astype(np.uint8)


@pytest.mark.parametrize("turns", range(4))
@pytest.mark.parametrize("below", [0, 40], ids=["one side", "both sides"])
@pytest.mark.parametrize(("ground", "thing", "side"), [(8, 240, 2), (19, 1, 8)])
def test_a_dark_side_in_which_something_moves_is_no_bar(turns, below, ground, thing, side):
    frames = np.repeat(night(Bars(40, below, 0, 0), ground), 2, axis=2)

    def top_bar():
        top, bottom, left, right = bars_of(np.rot90(frames, turns, (1, 2))[::EVERY].copy())
        return (top, left, bottom, right)[turns]

    assert top_bar() == 40
    for t, frame in enumerate(frames):
        frame[15 : 15 + side, 10 + 2 * t :][:, :side] = thing
    assert top_bar() == 0


def test_a_night_sky_is_kept_and_the_letterbox_above_it_is_not():
    frames = np.repeat(night(Bars(50, 15, 0, 0)), 2, axis=2)
    for t, frame in enumerate(frames):
        frame[30:32, 10 + 2 * t : 12 + 2 * t] = 240
    assert bars_of(frames[::EVERY]) == Bars(15, 15, 0, 0)


def test_subtitles_that_come_and_go_leave_a_bar_a_bar():
    frames = np.tile(night(Bars(30, 30, 0, 0)), (4, 1, 2, 1))
    for first, end, left in ((3, 14, 30), (14, 26, 41), (30, 44, 20)):
        frames[first:end, 104:112, left : left + 50 : 4] = 255
    assert bars_of(frames[::EVERY]) == Bars(30, 30, 0, 0)
