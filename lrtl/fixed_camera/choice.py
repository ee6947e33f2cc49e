"""Choose the method for each interval of a fixed camera. Both drivers do so here.

The candidates are an arena with dark animals, one with pale animals, and the background model. The
one with the least misfit wins. A misfit is the root of the sum of squared flaws, all measured on
the same samples. An arena is charged for animals that it loses or distorts. The background model
is charged for clutter that it takes for objects, and a fixed prior for shadows, ghosts and time.
"""

import math
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

import numpy as np

from lrtl.fixed_camera.arena.evidence import measure_clutter
from lrtl.fixed_camera.arena.still import with_still_animals
from lrtl.fixed_camera.arena.survey import Fit, Read, fit_candidates
from lrtl.fixed_camera.background.detail import in_detail
from lrtl.fixed_camera.stretches import find_stretches
from lrtl.postprocess.window import Stretch
from lrtl.settings.methods import BY_LABELS
from lrtl.settings.stages import MergeConfig

BACKGROUND_PRIOR = 1.3  # raising it takes people for the animals of an arena
CLUTTER = 0.7  # the fraction from `measure_clutter` that counts as a flaw of 1
WORST_BACKGROUND = math.hypot(BACKGROUND_PRIOR, 1 / CLUTTER)  # if all that it finds is clutter
GOOD_MISFIT = 0.7  # below which no further arena is fitted
MAX_RECORDED = 99.0  # of a flaw, which may be infinite
MAX_REFINED_BODY = 0.001  # fraction of the frame; DINOv2's patches resolve a larger animal


class Candidates(NamedTuple):
    """The methods that an interval may get."""

    max_body: float = 0.0  # of an arena's usual animal, as a fraction of the frame; 0 admits none
    count: int = 0  # the user-specified number of individuals, or 0
    has_network: bool = False  # whether a run's network replaces the background model

    @classmethod
    def of(cls, config: MergeConfig, count: int = 0, is_trained: bool = False) -> Candidates:
        """Leave large animals to a refinement, and all to a network that `is_trained` on images."""
        max_body = 1.0 if config.refinement == "none" else MAX_REFINED_BODY
        if is_trained or config.fixed_camera != "detect" or config.affinity == BY_LABELS:
            max_body = 0.0
        return cls(max_body, count, has_network=config.fixed_camera_weights is not None)

    def survey(self, frames: Sequence[np.ndarray]) -> list[Stretch]:
        """Find the intervals of a sequence whose frames can be read in any order, and `choose`."""

        def read(indices: list[int]) -> Iterable[np.ndarray]:
            return (frames[t] for t in indices)

        return [
            self.choose(one, frames[0].shape[:2], np.arange(one.first, one.end), read)
            for one in find_stretches(frames)
        ]

    def choose(
        self, stretch: Stretch, size: tuple[int, ...], numbers: np.ndarray, read: Read
    ) -> Stretch:
        """Give an interval its method, and the resolution that its objects need.

        Args:
            stretch: the interval.
            size: (H, W) of its frames.
            numbers: the rising indices of those that may be samples.
            read: yields them.
        """
        general = "network" if self.has_network else "background"
        scores: dict[str, dict[str, float]] = {}
        best, least = None, WORST_BACKGROUND
        for fit in fit_candidates(size, numbers, read, self.max_body):
            scores[fit.name] = _score(fit.flaws(), least)
            if scores[fit.name]["misfit"] < least:
                best, least = fit, scores[fit.name]["misfit"]
            if least < GOOD_MISFIT:
                break
        scores[general] = _score(_background_flaws(best), least)
        if scores[general]["misfit"] <= least:
            best = None
        record: dict[str, Any] = {"first": stretch.first, "last": stretch.end - 1}
        record |= {"chosen": best.name if best else general, "candidates": scores}
        if best is None:
            stretch = in_detail(stretch, size[0] * size[1], numbers, read)
            return stretch._replace(method=general, record=record)
        arena = with_still_animals(best.arena, best.samples, self.count)
        if arena.clocks:
            record["covered"] = [one.in_pixels(size) for one in arena.clocks]
        return stretch._replace(method="arena", arena=arena, area=arena.area, record=record)


def _background_flaws(best: Fit | None) -> Iterator[tuple[str, float]]:
    """Yield the flaws of the background model. Only an arena that fits can tell its clutter."""
    yield "prior", BACKGROUND_PRIOR
    if best:
        yield "clutter", measure_clutter(best.arena, best.samples) / CLUTTER


def _score(measured: Iterable[tuple[str, float]], rival: float) -> dict[str, float]:
    """List a candidate's flaws and its misfit, until that exceeds the misfit of a rival."""
    flaws: dict[str, float] = {}
    for name, flaw in measured:
        flaws[name] = round(min(float(flaw), MAX_RECORDED), 2)
        if math.hypot(*flaws.values()) > rival:
            break
    return {"misfit": round(math.hypot(*flaws.values()), 2), **flaws}
