"""No animal in plain view is lost, whatever has more contrast or is seen for longer."""

import cv2
import numpy as np
import pytest

from lrtl.fixed_camera import choice
from lrtl.fixed_camera.arena.changes import Change
from lrtl.fixed_camera.arena.clocks import find_clocks
from lrtl.fixed_camera.arena.fitting import _vacated
from lrtl.fixed_camera.arena.light import PALE
from lrtl.masks.blobs import find_blobs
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
from tests.fixed_camera.arena.random_arenas import failure

GOOD = 0.6  # IoU
# These have visitors, pale cables, a tether beside a person, unlike coats on a darker band, or a
# clock at dusk.
HARD_SEEDS = 56, 5000, 5004, 7027, 7087, 7113, 7176, 11097, 14062, 14109
LONE = Animal((80, 60), radius=35, turn=6.2)


@pytest.mark.long
@pytest.mark.parametrize("seed", [*range(12), *HARD_SEEDS])
def test_every_animal_of_a_random_arena_has_a_row(seed):
    assert failure(seed) is None


def test_an_animal_is_found_whole_on_a_darker_floor():
    ground = floor(215, 1)
    ground[:, :52] = 70
    frames, truth = film([LONE._replace(colour=26)], ground)
    assert worst_iou(segment(frames), truth) > GOOD


@pytest.mark.parametrize("colour", [245, 100])
def test_a_visitor_that_no_sample_shows_is_found(colour):
    stretch = survey(film(PAIR[:1], floor(150))[0])
    frames, truth = film([PAIR[0], PAIR[1]._replace(colour=colour)], floor(150), count=6)
    masks = masks_in(stretch, frames)
    assert worst_iou(masks, truth) > GOOD


def test_a_pale_animal_that_keeps_beside_a_dark_one_is_found():
    frames, truth = film([LONE, LONE._replace(radius=49, colour=230)], floor(170, 2))
    masks = segment(frames)
    assert blob_counts(masks) == {2}
    assert worst_iou(masks, truth) > GOOD


def test_a_hood_is_part_of_its_rat():
    def hood(frame, time):
        place, heading = LONE.pose(time)
        centre = place + 11 * np.array([np.cos(heading), np.sin(heading)])
        hoods.append(Animal(tuple(centre), radius=0)._replace(length=9).body(0))
        frame[hoods[-1]] = 25

    hoods = []
    frames, truth = film([LONE._replace(colour=225)], floor(58, 1), over=hood)
    masks = segment(frames)
    assert blob_counts(masks) == {1}
    assert worst_iou(masks, truth | hoods) > GOOD


def test_the_shadow_of_a_pale_animal_is_no_part_of_it():
    rat = LONE._replace(colour=225, length=12)
    frames, _ = film([rat._replace(centre=(86, 66), colour=40), rat], floor(58, 1))
    assert worst_iou(segment(frames), film([rat])[1]) > GOOD


@pytest.mark.parametrize("metal", [20, 170, 250])
@pytest.mark.parametrize("axis", [0, 1])
def test_an_animal_behind_bars_is_whole(metal, axis):
    def lid(frame, _time):
        frame[np.indices(SIZE)[axis] % 9 < 2] = metal

    frames, truth = film([LONE._replace(length=14)], over=lid)
    masks = segment(frames)
    assert blob_counts(masks) == {1} and worst_iou(masks, truth) > GOOD


def test_a_white_animal_with_a_shadow_is_whole_under_black_bars():
    rat, size = Animal((160, 120), 225, length=40, radius=65), (240, 320)

    def shadow(frame, time):
        frame[np.roll(rat.body(time, size), (5, 4), (0, 1))] *= 0.72

    def lid(frame, _time):
        frame[:, np.arange(size[1]) % 12 < 3] = 22

    frames, truth = film([rat], floor(165, 4, size), under=shadow, over=lid)
    masks = segment(frames)
    assert blob_counts(masks) == {1} and worst_iou(masks, truth) > GOOD


@pytest.mark.parametrize("metal", [30, 250])
def test_an_animal_is_whole_across_a_single_rail(metal):
    def rail(frame, _time):
        frame[59:62] = metal

    frames, _ = film([LONE._replace(length=20, radius=30)], over=rail)
    assert blob_counts(segment(frames)) == {1}


def test_a_long_pale_cable_does_not_make_the_animals_pale():
    def cable(frame, time):
        cv2.line(frame, (0, 112 + round(6 * np.sin(9 * time))), (159, 114), (250,) * 3)
        cv2.line(frame, (0, 8 + round(6 * np.cos(9 * time))), (159, 4), (250,) * 3)

    frames, truth = film([LONE], floor(100), under=cable)
    assert survey(frames).record["chosen"] == "dark animals"
    assert worst_iou(segment(frames), truth) > GOOD


def test_a_loose_cable_is_no_animal():
    def cable(frame, time):
        row = 112 + round(5 * np.sin(9 * time))
        cv2.line(frame, (20, row), (70, row), (30,) * 3, 2)

    frames, _ = film([LONE._replace(length=16, radius=25)], under=cable)
    assert blob_counts(segment(frames)) == {1}


def test_a_large_mover_does_not_reduce_the_frames_of_a_small_animal():
    small, large = Animal((45, 150), length=5), Animal((330, 150), length=90, radius=55)
    frames, truth = film([small, large], floor(size=(300, 480)), count=24)
    assert survey(frames).arena.scene.shape == (300, 480)
    assert worst_iou(segment(frames)[..., :100], truth[..., :100]) > GOOD


def test_animals_that_keep_their_distance_are_not_joined_as_if_behind_bars():
    frames, _ = film([LONE, LONE._replace(radius=49)])
    assert blob_counts(segment(frames)) == {2}


@pytest.mark.parametrize("colour", [30, 100, 250])
def test_a_small_animal_is_found_beside_a_far_larger_mover(colour):
    small, large = Animal((45, 75), colour, length=6), Animal((230, 75), length=42, radius=25)
    frames, truth = film([small, large], floor(size=(150, 320)))
    assert worst_iou(segment(frames)[..., :100], truth[..., :100]) > GOOD


def test_a_faint_front_is_part_of_its_dark_animal():
    rat = LONE._replace(length=20, colour=142)

    def rear(frame, time):
        place, heading = rat.pose(time)
        rows, columns = np.indices(SIZE)
        ahead = (columns - place[0]) * np.cos(heading) + (rows - place[1]) * np.sin(heading)
        frame[rat.body(time) & (ahead < 0)] = 30

    frames, truth = film([rat], floor(170, 1), over=rear)
    assert worst_iou(segment(frames), truth) > 0.7  # the rear alone has 0.5


def test_a_trail_is_no_tail():
    walker = LONE._replace(colour=60, turn=5)
    trail = np.zeros(SIZE, np.uint8)

    def mark(frame, time):
        cv2.circle(trail, np.rint(walker.pose(time)[0]).astype(int).tolist(), 1, 1, cv2.FILLED)
        frame[trail > 0] = 135

    frames, truth = film([walker], floor(170, 1), count=120, under=mark)
    assert worst_iou(segment(frames), truth) > GOOD


def test_a_faint_trail_is_taken_out_of_the_scene_and_a_pale_cable_is_not_put_in():
    (line,), (body,) = (find_blobs(np.ones(size, bool), 1) for size in ((2, 30), (12, 24)))
    trail = Change(0, line, PALE, in_sample=0, in_scene=15)
    cable = Change(0, line, PALE, in_sample=15, in_scene=0)
    assert [one.in_scene for one in _vacated([trail, cable], body, 18, has_bars=False)] == [15]


def test_a_lamp_leaves_an_arena_one():
    def light(frame, time):
        frame[100:118, 10:30] = 255 if 0.3 < time < 0.6 else 90

    assert survey(film(ground=floor(120), over=light)[0])


def test_a_rim_hides_nothing_inside_it():
    mask = cv2.circle(np.zeros((60, 80), np.uint8), (45, 30), 25, 1, 2)
    rim = np.count_nonzero(mask)
    mask[28:32, 40:45] = 1
    inner, outer = sorted(find_blobs(mask.view(bool), 3), key=lambda blob: blob.area)
    assert inner.box == np.s_[28:32, 40:45]
    assert (inner.area, outer.area) == (20, rim)


def test_a_count_prefers_a_late_animal_to_a_mark():
    def arrive(frame, time):
        if time > 0.93:
            frame[PAIR[1].body(time)] = 30

    frames, _ = film([PAIR[0], Animal((40, 100), radius=0, turn=0)], over=arrive)
    assert not segment(frames, count=2)[:, 100, 40].any()


def test_a_clock_beside_a_wall_covers_only_itself():
    def stamp(frame, time):
        text = f"10:{10 + round(40 * time)}"
        ink = cv2.putText(np.zeros(frame.shape, np.uint8), text, (4, 16), 0, 0.5, (255,) * 3)
        frame[:] = np.maximum(frame, ink)

    ground = floor(130, 1, (180, 240))
    ground[:10] = 20
    (box,) = survey(film([Animal((120, 90))], ground, over=stamp)[0]).record["covered"]
    assert box["x"][0] <= 4 and 40 < box["x"][1] < 80


def test_an_animal_beside_a_clock_is_no_part_of_its_text():
    greys = []
    for t in range(48):
        grey = np.full((180, 240), 130, np.uint8)
        cv2.ellipse(grey, (68 + 3 * t, 12), (9, 4), 0, 0, 360, 20, cv2.FILLED)
        greys.append(cv2.putText(grey, f"10:{10 + t}", (4, 16), 0, 0.5, 255))
    (clock,) = find_clocks(greys)
    assert clock.in_pixels(grey.shape)["x"][1] < 60


def test_the_choice_is_recorded_with_the_flaws_of_each_candidate():
    record = survey(film()[0]).record
    assert (record["first"], record["last"], record["chosen"]) == (0, 47, "dark animals")
    misfit, *flaws = record["candidates"]["dark animals"].values()
    assert misfit == pytest.approx(np.linalg.norm(flaws), abs=0.01)
    assert misfit < record["candidates"]["background"]["misfit"]


@pytest.mark.parametrize("has_cable", [False, True])
def test_the_background_model_is_charged_for_a_cable(has_cable, monkeypatch):
    def cable(frame, time):
        head = np.rint(PAIR[0].pose(time)[0]).astype(int).tolist()
        cv2.line(frame, head, (159, 10), (200,) * 3)

    monkeypatch.setattr(choice, "BACKGROUND_PRIOR", 0.0)
    frames, _ = film(PAIR[:1], floor(120), under=cable if has_cable else None)
    assert bool(survey(frames)) == has_cable
