"""Decide whether a stretch of a fixed camera is an arena, and at which size to segment it."""

import math
from collections.abc import Callable, Iterable

import numpy as np

from lrtl.fixed_camera.arena.clocks import cover, find_clocks
from lrtl.fixed_camera.arena.evidence import explains
from lrtl.fixed_camera.arena.fitting import fit_arena, refit_scene
from lrtl.fixed_camera.arena.kinds import with_all_kinds
from lrtl.fixed_camera.arena.light import in_one_light, log_light, to_grey
from lrtl.fixed_camera.arena.model import Arena
from lrtl.fixed_camera.arena.shake import aligned, stabiliser_if_shaking
from lrtl.fixed_camera.arena.still import with_still_animals
from lrtl.masks.pixels import reduce, reduced_size
from lrtl.media.spans import spread_over

Read = Callable[[list[int]], Iterable[np.ndarray]]  # frames (H, W, 3) uint8, by rising indices

SAMPLES = 48  # an animal may rest in all but a few of them
MIN_SAMPLES = 12  # frames of an arena; so many also measure its animals
MAX_AREA = 2 * 1080 * 1920  # pixels of an arena's model
PICTURE_AREA = 360 * 640  # pixels at which the samples keep their colours
MAX_SAMPLE_PIXELS = SAMPLES * 1080 * 1920  # bounds the memory; larger frames give fewer samples
BODY_PIXELS = 2000  # to which a larger animal is reduced; raising it keeps finer legs and tails


def find_arena(
    size: tuple[int, ...], numbers: np.ndarray, read: Read, max_body: float, count: int
) -> Arena | None:
    """Fit an arena to the frames of a fixed camera, or return None if they show none.

    Args:
        size: (H, W) of the frames.
        numbers: the rising indices of those that may be samples.
        read: yields them.
        max_body: the largest usual animal, as a fraction of the frame.
        count: the user-specified number of individuals, or 0.
    """
    if not max_body or len(numbers) < MIN_SAMPLES:
        return None
    area = min(math.prod(size), MAX_AREA)
    chosen = numbers[spread_over(len(numbers), min(SAMPLES, MAX_SAMPLE_PIXELS // area))]
    greys, pictures = [], []
    for frame in read(chosen.tolist()):
        greys.append(reduce(to_grey(frame), area))
        pictures.append(reduce(frame, PICTURE_AREA))
    clocks = find_clocks(greys)
    greys = [cover(one, greys[0], clocks) for one in greys]
    pictures = [cover(one, pictures[0], clocks) for one in pictures]
    stabiliser = stabiliser_if_shaking(pictures, greys[0].shape)
    if stabiliser:
        greys = [aligned(*pair, stabiliser) for pair in zip(greys, pictures, strict=True)]
        pictures = [aligned(one, one, stabiliser) for one in pictures]

    few = [greys[n] for n in spread_over(len(greys), MIN_SAMPLES)]
    rough = fit_arena(in_one_light([log_light(one, one.shape) for one in few]))
    body = rough.kinds[0].area if rough else 0
    if body > max_body * area:
        return None
    if body > BODY_PIXELS:
        area = round(area * BODY_PIXELS / body)
    samples = in_one_light([log_light(one, reduced_size(size, area)) for one in greys])
    del greys, few
    arena = fit_arena(samples)
    if arena is None:
        return None
    arena = with_all_kinds(refit_scene(arena, samples), samples)
    if not explains(arena, samples, pictures):
        return None
    arena = with_still_animals(arena, samples, count)
    return arena._replace(stabiliser=stabiliser, clocks=clocks, area=area)
