"""Fit the candidate arenas of an interval to its samples, at the size that the animals need."""

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from lrtl.fixed_camera.arena.clocks import cover, find_clocks, relight_and_cover
from lrtl.fixed_camera.arena.evidence import FEW_SAMPLES, measure_flaws, measure_main_flaws
from lrtl.fixed_camera.arena.fitting import fit_arenas, refit_scene
from lrtl.fixed_camera.arena.kinds import with_all_kinds, with_small_kind
from lrtl.fixed_camera.arena.light import DARK, log_light, to_grey
from lrtl.fixed_camera.arena.model import Arena
from lrtl.fixed_camera.arena.shake import aligned, stabiliser_if_shaking
from lrtl.masks.pixels import reduce, reduced_size
from lrtl.media.spans import spread_over

Read = Callable[[list[int]], Iterable[np.ndarray]]  # frames (H, W, 3) uint8, by rising indices

SAMPLES = 48  # an animal may rest in all but a few of them
MAX_AREA = 2 * 1080 * 1920  # pixels of an arena's model
PICTURE_AREA = 360 * 640  # pixels at which the samples keep their colours
MAX_SAMPLE_PIXELS = SAMPLES * 1080 * 1920  # bounds the memory; larger frames give fewer samples
UNLIKELIER = 1.2  # the flaw of the second sign; lowering it takes half of a car for an animal
BODY_PIXELS = 2000  # to which the smallest kind is reduced; raising it keeps finer legs and tails


@dataclass
class Fit:
    """A candidate arena. Most clips are none, so it is completed only as its flaws are read."""

    first_kind: Arena  # the model with only its most conspicuous animals
    samples: np.ndarray  # (n, h, w), to which it was fitted
    pictures: Sequence[np.ndarray]  # their small images in colour
    is_likelier: bool  # whether most changes have the sign of its animals

    @property
    def name(self) -> str:
        """The name under which it is recorded."""
        return "dark animals" if self.first_kind.kinds[0].sign == DARK else "pale animals"

    @cached_property
    def arena(self) -> Arena:
        """The model with all kinds of animals."""
        if not self.is_likelier:  # it would only take the other's animals for a further kind
            return with_small_kind(self.first_kind, self.samples) or self.first_kind
        return with_all_kinds(self.first_kind, self.samples)

    def flaws(self) -> Iterator[tuple[str, float]]:
        """Yield each flaw in its unit, the cheap ones first."""
        if not self.is_likelier:
            yield "unlikelier sign", UNLIKELIER
        yield from measure_main_flaws(self.first_kind, self.samples)
        yield from measure_flaws(self.arena, self.samples, self.pictures)


def fit_candidates(
    size: tuple[int, ...], numbers: np.ndarray, read: Read, max_body: float
) -> Iterator[Fit]:
    """Fit dark animals and pale ones to the frames of a fixed camera, the likelier first.

    Args:
        size: (H, W) of the frames.
        numbers: the rising indices of those that may be samples.
        read: yields them.
        max_body: the largest usual animal, as a fraction of the frame.
    """
    if not max_body or len(numbers) < FEW_SAMPLES:
        return
    area = min(math.prod(size), MAX_AREA)
    chosen = numbers[spread_over(len(numbers), min(SAMPLES, MAX_SAMPLE_PIXELS // area))]
    greys, pictures = [], []
    for frame in read(chosen.tolist()):
        greys.append(reduce(to_grey(frame), area))
        pictures.append(reduce(frame, PICTURE_AREA))
    clocks = find_clocks(greys)
    pictures = [cover(one, pictures[0], clocks) for one in pictures]
    stabiliser = stabiliser_if_shaking(pictures, greys[0].shape)
    if stabiliser:
        greys = [aligned(*pair, stabiliser) for pair in zip(greys, pictures, strict=True)]
        pictures = [aligned(one, one, stabiliser) for one in pictures]

    few = [greys[n] for n in spread_over(len(greys), FEW_SAMPLES)]
    few = relight_and_cover([log_light(one, one.shape) for one in few], clocks)
    rough = next(fit_arenas(few), None)
    body = rough.kinds[0].area if rough else 0
    if body > max_body * area:
        return
    if rough and body > BODY_PIXELS:
        smallest = (with_small_kind(rough, few) or rough).smallest.area
        area = round(area * min(1, BODY_PIXELS / smallest))
    samples = relight_and_cover([log_light(one, reduced_size(size, area)) for one in greys], clocks)
    del greys, few
    for rank, arena in enumerate(fit_arenas(samples)):
        if arena.kinds[0].area <= max_body * samples[0].size:
            arena = refit_scene(arena, samples)
            arena = arena._replace(stabiliser=stabiliser, clocks=clocks, area=area)
            yield Fit(arena, samples, pictures, is_likelier=rank == 0)
