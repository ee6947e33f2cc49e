"""Only a stretch that contrast explains is an arena, and its still animals are found or named."""

import cv2
import numpy as np
import pytest

from tests.fixed_camera.arena.helpers import PAIR, Animal, blob_counts, film, floor, segment, survey

STILL = Animal((40, 100), radius=0, turn=0)


def passers_by():
    def drive(frame, time):
        for row, start, height in ((10, 0.1, 20), (50, 0.3, 35), (95, 0.4, 15)):
            x = round((time - start) * 400)
            frame[row : row + height, max(x - 40, 0) : max(x, 0)] = 30

    return film([], under=drive)[0]


def walker_in_perspective():
    def walk(frame, time):
        x, side = round(10 + 110 * time), round(10 + 20 * time)
        frame[30 : 30 + 2 * side, x : x + side] = 30

    return film([], under=walk)[0]


def stepping(is_upright):
    """Draw a figure whose area varies as it crosses the frame."""

    def step(frame, time):
        x, length = round(10 + 100 * time), round(40 + 6 * np.sin(40 * time))
        frame[10 : 10 + length, x : x + 15] = 30

    frames = film([], under=step)[0]
    return frames if is_upright else frames.transpose(0, 2, 1, 3).copy()


def pale_visitor():
    def visit(frame, time):
        x = round(400 * time)
        frame[100:116, x : x + 16] = 255

    return film(ground=floor(100), under=visit)[0]


def robots_with_parts(colour):
    """Draw dark bodies, each of which carries a second part."""
    backs = [one._replace(radius=one.radius + 9, colour=colour) for one in PAIR]
    return film([*backs, *PAIR], floor(120))[0]


def herd_that_hardly_moves():
    """Draw large animals of which only the front ever leaves its place."""

    def lie(frame, time):
        for row in (10, 50, 90):
            x = round(10 + 22 * time) if row < 90 else round(32 - 22 * time)
            frame[row : row + 25, x : x + 110] = 230

    return film([], floor(60), under=lie)[0]


def water():
    def ripple(frame, time):
        frame[:] = floor(140, 30, seed=round(1000 * time))

    return film(under=ripple)[0]


REFUSED = {
    "passers-by": passers_by,
    "perspective": walker_in_perspective,
    "a person": lambda: stepping(is_upright=True),
    "a part that differs only in hue": lambda: robots_with_parts((20, 185, 20)),
    "a herd that hardly moves": herd_that_hardly_moves,
    "water": water,
    "nothing": lambda: film([])[0],
    "too few frames": lambda: film(count=8)[0],
}
VARIANTS = {
    "as it is": lambda frames: frames,
    "mirrored and reversed": lambda frames: frames[::-1, :, ::-1].copy(),
    "larger": lambda frames: np.stack([cv2.resize(one, None, fx=1.5, fy=1.5) for one in frames]),
}


@pytest.mark.parametrize("variant", VARIANTS)
@pytest.mark.parametrize("scene", REFUSED)
def test_other_scenes_are_left_to_the_background_model(scene, variant):
    assert survey(VARIANTS[variant](REFUSED[scene]())) is None


@pytest.mark.parametrize("variant", VARIANTS)
def test_an_arena_is_one_in_any_variant(variant):
    assert blob_counts(segment(VARIANTS[variant](film()[0]))) == {2}


def test_a_pale_visitor_among_dark_animals_is_found():
    frames = pale_visitor()
    assert all(mask[108, round(400 * t / 47) + 8] for t, mask in enumerate(segment(frames)[:16]))


def test_dark_and_bright_parts_are_one_animal():
    frames = robots_with_parts(255)
    masks = segment(frames)
    assert blob_counts(masks) == {2}
    assert masks[np.abs(frames[..., 0] - 120.0) > 60].mean() > 0.95


def test_an_animal_may_stretch_as_much_as_a_person_who_is_refused():
    assert survey(stepping(is_upright=False))


def test_an_animal_that_only_wriggles_is_found_whole():
    wriggler = STILL._replace(radius=3, turn=1.0)
    frames, _ = film([*PAIR, wriggler])
    masks = segment(frames)
    assert blob_counts(masks) == {3}
    assert masks[0][wriggler.body(0)].mean() > 0.9


def test_an_animal_that_never_moves_is_named_and_a_stated_count_finds_it():
    frames, _ = film([*PAIR, STILL])
    assert survey(frames).arena.lookalikes == 1
    assert blob_counts(segment(frames)) == blob_counts(segment(frames, count=2)) == {2}
    assert blob_counts(segment(frames, count=3)) == {3}


@pytest.mark.parametrize(
    "thing",
    [STILL._replace(length=5), STILL._replace(length=13), STILL._replace(colour=80)],
    ids=["smaller", "larger", "fainter"],
)
def test_a_stated_count_adds_nothing_that_looks_different(thing):
    frames, _ = film([*PAIR, thing])
    assert survey(frames).arena.lookalikes == 0
    assert blob_counts(segment(frames, count=3)) == {2}


def test_a_reflection_near_the_wall_is_no_further_kind():
    def mirror(frame, time):
        body = PAIR[0].body(time)
        if PAIR[0].pose(time)[0][1] > 45:
            frame[np.roll(body, 45, axis=0)] = 125

    assert len(survey(film(under=mirror)[0]).arena.kinds) == 1
