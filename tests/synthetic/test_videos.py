"""Synthetic videos: their masks show what moves, and their geometry is consistent."""

import cv2
import numpy as np
import pytest

from lrtl.synthetic.coarse import coarse_mask, displaced, signed_distance
from lrtl.synthetic.videos import scene, scenery
from lrtl.synthetic.videos.paint import draw_surface, mapped, paint, turns

SIZE, TIMES = (96, 160), np.array([0.0, 1, -1, 4])


def test_a_seed_gives_one_video():
    first, again, other = (
        scene.draw_video(np.random.default_rng(n), SIZE, TIMES) for n in (1, 1, 2)
    )
    assert np.array_equal(first.frames, again.frames) and np.array_equal(first.mask, again.mask)
    assert not np.array_equal(first.frames, other.frames)
    assert (
        np.shape(first.frames) == (4, *SIZE, 3) and 0 <= first.mask.min() <= first.mask.max() <= 1
    )


def test_a_scene_without_moving_objects_has_an_empty_mask(monkeypatch):
    monkeypatch.setattr(scene, "OBJECTS", {0: 1.0})
    for seed in range(8):
        assert not scene.draw_video(np.random.default_rng(seed), SIZE, TIMES[:2], True).mask.any()


@pytest.mark.parametrize("seed", range(5))
def test_an_obstacle_moves_like_the_backdrop_at_its_depth(seed):
    """The two are rendered differently: by an affine map, and by resampling."""
    view = scenery.draw_view(np.random.default_rng(seed), SIZE, TIMES, 4.0, None)
    place, grid = np.array([70.0, 50.0]), scenery.coarse_grid(SIZE)
    y, x = np.mgrid[: SIZE[0], : SIZE[1]].astype(np.float32)
    spot = np.exp(-((x - place[0]) ** 2 + (y - place[1]) ** 2) / 8).astype(np.float32)
    moved = view.displacements(np.full(grid.shape[1:], 0.6), grid)
    for motion, displacement in zip(view.static(place, 0.6), moved, strict=True):
        seen = scenery.sample(spot, displacement, SIZE)
        centre = np.array([(seen * x).sum(), (seen * y).sum()]) / seen.sum()
        assert np.abs(mapped(motion, place) - centre).max() < 0.2


def test_a_camera_that_follows_keeps_its_object_in_place():
    path, place, left = TIMES[:, None] * np.array([5.0, -3.0]), np.array([80.0, 48.0]), []
    for seed in range(20):
        view = scenery.draw_view(np.random.default_rng(seed), SIZE, TIMES, 0.01, (path, 0.5))
        left.append(np.hypot(*(mapped(view.static(place, 0.5)[3], place) + path[3] - place)))
    assert np.median(left) < 0.3 * np.hypot(*path[3])


def test_a_texture_turns_with_its_outline():
    surface = draw_surface(np.random.default_rng(0), np.full(3, 128.0), 1, plain=0)
    square = np.array([(8.0, 8), (56, 8), (56, 56), (8, 56)])
    quarter = turns(np.array([32.0, 32]), np.pi / 2)
    upright, turned = np.zeros((2, 65, 65, 3), np.uint8)
    paint(upright, square, surface, surface.to_tile)
    paint(turned, mapped(quarter, square), surface, surface.to_tile @ np.linalg.inv(quarter))
    assert upright[12:52, 12:52].std() > 5
    assert cv2.absdiff(np.rot90(upright, -1).copy(), turned)[12:52, 12:52].mean() < 1


def test_coarse_masks_are_worse_with_a_larger_error():
    y, x = np.mgrid[:64, :64]
    radius = np.hypot(y - 30, x - 34)
    mask = (12.5 - radius).clip(0, 1).astype(np.float32)
    error, exact = np.abs(signed_distance(mask) - (12 - radius)), np.abs(12 - radius)
    assert (error < 0.5 + 0.05 * exact).all()  # half a pixel, and the error of a 3 x 3 chamfer

    def overlap(error, seed):
        rng = np.random.default_rng(seed)
        distance = displaced(rng, signed_distance(mask), error) if error else mask
        found = coarse_mask(rng, mask, distance, error) > 0.5
        return (found & (mask > 0.5)).sum() / (found | (mask > 0.5)).sum()

    perfect, good, poor = (np.mean([overlap(e, n) for n in range(30)]) for e in (0, 0.4, 2.5))
    assert perfect > 0.95 > good > poor + 0.05 > 0.5
