"""The animals of an arena are found in every frame, whatever else happens in it."""

import cv2
import numpy as np
import pytest

from lrtl.fixed_camera.arena.clocks import find_clocks
from lrtl.fixed_camera.arena.masks import ArenaMasks
from lrtl.fixed_camera.arena.survey import BODY_PIXELS
from tests.fixed_camera.arena.helpers import (
    PAIR,
    SIZE,
    Animal,
    blob_counts,
    film,
    floor,
    masks_in,
    segment,
    survey,
    worst_iou,
)

GOOD = 0.7  # IoU of a body of 130 pixels with a mask whose outline is off by a pixel


@pytest.mark.parametrize(
    ("ground", "colours"),
    [(170, (30, 30)), (40, (200, 200)), (170, (30, 240)), (110, (230, 20)), (200, (20, 140))],
    ids=["dark", "pale", "dark and pale", "pale and dark", "dark and faint"],
)
def test_animals_of_any_contrast_are_found(ground, colours):
    animals = [one._replace(colour=colour) for one, colour in zip(PAIR, colours, strict=True)]
    frames, truth = film(animals, floor(ground))
    assert worst_iou(segment(frames), truth) > GOOD


@pytest.mark.parametrize("colour", [30, 250])
@pytest.mark.parametrize("moves", [(0.9, 1.0), (0.0, 0.1), (0.45, 0.55)])
def test_animals_that_rest_for_most_of_the_clip_are_found_in_all_of_it(colour, moves):
    animals = [one._replace(colour=colour, moves=moves, turn=4) for one in PAIR]
    frames, truth = film(animals, floor(120))
    assert worst_iou(segment(frames), truth) > GOOD


def test_a_pale_animal_that_mostly_rests_is_found_beside_a_dark_one():
    frames, truth = film([PAIR[0], PAIR[1]._replace(colour=250, moves=(0.8, 1), turn=4)])
    assert worst_iou(segment(frames), truth) > GOOD


def test_tiny_animals_along_the_dark_walls_of_wells_are_found():
    ground, centres = floor(25, 1), [(x, y) for x in (30, 80, 130) for y in (30, 90)]
    for centre in centres:
        cv2.circle(ground, centre, 21, (200,) * 3, cv2.FILLED)
    frames, _ = film([Animal(one, 60, length=3, radius=19) for one in centres], ground)
    assert blob_counts(segment(frames)) == {6}


def test_animals_in_a_dim_half_count_as_much_as_those_in_the_light():
    def shade(frame, time):
        frame[:, 80:] *= 0.35

    frames, truth = film(over=shade)
    assert worst_iou(segment(frames), truth) > GOOD


def test_light_that_drifts_unevenly_is_no_animal():
    def dim(frame, time):
        frame *= 1 - 0.5 * time * np.linspace(0, 1, SIZE[1])[:, None]

    frames, truth = film([one._replace(colour=90) for one in PAIR], over=dim)
    assert worst_iou(segment(frames), truth) > GOOD


def test_bedding_that_moves_is_no_animal():
    before, after = (floor(150, 28, seed=seed) for seed in (0, 1))
    stirred = cv2.resize(np.random.default_rng(2).random((12, 16)), SIZE[::-1], None, 0, 0, 0)

    def stir(frame, time):
        frame[:] = np.where((stirred < time)[..., None], after, before)

    frames, truth = film(
        [one._replace(colour=15, length=14) for one in PAIR], count=200, under=stir
    )
    masks = segment(frames)
    assert blob_counts(masks) == {2}
    assert worst_iou(masks, truth) > GOOD


def test_a_faint_tail_stays_and_a_shadow_as_faint_does_not():
    mouse = Animal((80, 60), length=16, radius=25, tail=125)
    shadow = mouse._replace(centre=(89, 69), colour=125, tail=0)
    frames, _ = film([shadow, mouse])
    mask, time = segment(frames)[0], 0
    assert mask[mouse.tail_at(time)].mean() > 0.6
    assert mask[shadow.body(time) & ~mouse.body(time)].mean() < 0.3


def test_a_bump_of_the_camera_is_cancelled():
    ground = floor()
    for x in range(5, 160, 14):
        ground[4:12, x : x + 7] = ground[108:116, x : x + 7] = 40
    frames, truth = film(ground=ground)
    frames[30:], truth[30:] = (np.roll(one[30:], 2, axis=2) for one in (frames, truth))
    assert worst_iou(segment(frames), truth) > GOOD


@pytest.mark.parametrize("level", [20, 250])
def test_a_hand_in_the_first_frames_spoils_no_others(level):
    def reach(frame, time):
        frame[70:, 10:60] = level if time < 0.05 else frame[70:, 10:60]

    frames, truth = film(over=reach)
    assert worst_iou(segment(frames)[3:], truth[3:]) > GOOD


def test_an_animal_may_hide_for_a_while():
    frames, truth = film(PAIR[:1])
    frames[20:32], truth[20:32] = film([])[0][20:32], False
    masks, shown = segment(frames), truth.any((1, 2))
    assert worst_iou(masks[shown], truth[shown]) > GOOD
    assert not masks[~shown].any()


def test_the_ghost_of_something_that_was_taken_away_fades():
    def lay_paper(frame, time):
        frame[95:110, 20:35] = 250

    animals = [one._replace(colour=10) for one in PAIR]
    stretch = survey(film(animals, floor(70, 2), under=lay_paper)[0])
    frames, _ = film(animals, floor(70, 2), count=150)
    masks = masks_in(stretch, frames)
    assert [blob_counts([masks[t]]) for t in (0, -1)] == [{3}, {2}]


def test_only_large_animals_are_reduced():
    ground = floor(size=(300, 400))
    small, _ = film([Animal((200, 150), length=4, radius=60)], ground, count=12)
    large, truth = film([Animal((200, 150), length=60, radius=80)], ground, count=12)
    assert survey(small).arena.scene.shape == (300, 400)
    assert survey(large).arena.kinds[0].area == pytest.approx(BODY_PIXELS, rel=0.1)
    assert worst_iou(segment(large), truth) > 0.9


def test_the_masks_do_not_depend_on_where_a_window_ends():
    frames, _ = film(count=80)
    stretch, first, second = survey(frames), ArenaMasks(), ArenaMasks()
    masks = [*masks_in(stretch, frames[:37], 0, first)]
    second.restore(first.state())
    masks += [*masks_in(stretch, frames[37:], 37, second)]
    np.testing.assert_array_equal(masks, segment(frames))


@pytest.mark.parametrize("row", [14, 174])
def test_a_clock_is_no_animal_and_hides_none(row):
    def stamp(frame, time):
        seconds = 3590 + round(40 * time)
        text = f"{seconds // 3600}:{seconds // 60 % 60:02d}:{seconds % 60:02d}"
        ink = cv2.putText(np.zeros(frame.shape, np.uint8), text, (4, row), 0, 0.5, (255,) * 3)
        frame[:] = np.maximum(frame, ink)

    animals = [Animal((60, 90), colour=25), Animal((170, 90), colour=25)]
    frames, truth = film(animals, floor(70, 1, (180, 240)), over=stamp)
    assert worst_iou(segment(frames), truth) > GOOD


@pytest.mark.parametrize("pitch", [6, 8])
def test_the_glints_that_a_pacing_animal_shades_on_a_grid_floor_are_no_clock(pitch):
    rows, columns = np.indices((200, 260))
    glints = (rows > 172) & ((columns + rows) % pitch < pitch / 2)
    places = 130 + 45 * np.sin(np.linspace(0, 25, 48))
    greys = [np.where(glints, np.where(abs(columns - x) < 20, 75, 255), 160) for x in places]
    assert find_clocks(np.uint8(greys)) == []


@pytest.mark.parametrize("seed", range(4))
def test_a_reflection_in_a_bright_floor_is_dropped_though_it_has_as_much_contrast(seed):
    random = np.random.default_rng(seed)
    length, coat, gap = random.integers([15, 20, 8], [20, 35, 14]).tolist()
    ground = floor(140, 1, (200, 240), seed)
    is_glossy = np.indices(ground.shape[:2])[1] > 120
    ground[is_glossy] = 255
    frames, truth = film([], ground)
    for frame, body in zip(frames, truth, strict=True):
        x, y = random.uniform([25, 20], [215, 140])
        cv2.ellipse(body.view(np.uint8), ((x, y), (2 * length, length), 0), 1, cv2.FILLED)
        frame[body] = coat
        frame[np.roll(body, length + gap, 0) & is_glossy] = 2 * coat + 15
    assert worst_iou(segment(frames), truth) > GOOD


def test_a_duller_animal_is_kept_while_it_passes_another():
    pair = [Animal((70, 100), 15, 17, 40), Animal((180, 100), 45, 17, 40, turn=-12)]
    frames, truth = film(pair, floor(190, 1, (200, 240)))
    assert worst_iou(segment(frames), truth) > GOOD


def test_the_noise_of_a_dark_room_is_no_animal():
    def switch_off(frame, time):
        if time > 0.9:
            frame[:] = 4

    frames, _ = film(over=switch_off)
    assert not segment(frames)[-4:].any()


def test_an_animal_that_paces_along_the_top_edge_is_no_clock():
    pacer = Animal((80, 9), length=7, radius=6, turn=40)
    frames, _ = film([pacer, PAIR[1]._replace(length=7)], floor(size=(160, 160)))
    assert blob_counts(segment(frames)) == {2}
