"""Take a second look at small objects, in crops of the video's own pixels.

The first look shrinks every frame, so a small object is a few patches. A crop that follows it gets
its own flow, probe and boundaries. The proposer runs again only for specks; around a larger object,
it would add smoke and spray.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice
from math import ceil
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.inference.specks import MAX_AREA, find_specks, propose_closely, shows_object
from lrtl.machine.system import release_memory
from lrtl.masks.crops import MAX_CROPS, Crop, follow_groups, zoom_weight
from lrtl.masks.pixels import disc
from lrtl.media.spans import spread_over
from lrtl.postprocess.boundaries import LearnedBoundaries
from lrtl.postprocess.probe import KEY_STRIDE, Probe, refine_by_probe
from lrtl.postprocess.step import Step
from lrtl.postprocess.window import Mask, Runner, Window
from lrtl.proposer.proposals import FlowProposer
from lrtl.settings.stages import MergeConfig

PART_FRAMES = 32  # after which crops are chosen again, because objects grow, meet and part
MAX_SPECKS = 6  # that are screened in one such part
MIN_PRESENCE = 0.25  # fraction of its frames that a crop must last; briefer masks are mostly noise
INPUT_SIZE = (280, 280)  # DINOv2 takes crops at this area, in their own aspect ratio
BUDGET = 0.6  # detail of a crop relative to a frame: DINOv2 has 0.4, and the other steps have 1
FIRST_PIXELS = 240 * 424  # a frame of this area has no detail that the first look misses
SPECK_PIXELS = 480 * 854  # in a frame of this area or less, specks get no second look
WEIGHT = 0.8  # of a crop's masks, where it is enlarged enough
# A crop shows too little to tell what never moves, so it may not add what the first look ruled out.
MAX_GROWTH = 4.0  # factor by which it may raise a probability
REACH = 3  # pixels of its probabilities by which its boundaries may go beyond those


class Look(NamedTuple):
    """The crops that follow a group of objects."""

    crops: dict[int, Crop]  # by frame
    pictures: list[np.ndarray]  # their pixels, in order
    weight: float
    is_speck: bool = False


class CloseUp(NamedTuple):
    """The result for one crop, at its size."""

    frame: int
    soft: np.ndarray
    ceiling: np.ndarray  # the most that may be added to the first look's mask


class SecondLook(Step):
    """Blend the masks of crops into those of whole frames. It needs no state between windows."""

    def __init__(self, config: MergeConfig, probe: Probe) -> None:
        self.probe, self.proposer = probe, FlowProposer()
        self.boundaries = [LearnedBoundaries(config) for _ in range(MAX_CROPS)]

    def __call__(self, window: Window, runner: Runner) -> Window:
        """Replace the window's masks."""
        return replace(window, masks=self._masks(window, runner))

    def _masks(self, window: Window, runner: Runner) -> Iterator[Mask]:
        masks, count = iter(window.masks), len(window) - window.lookahead
        for indices in np.array_split(np.arange(count), ceil(count / PART_FRAMES)):
            release_memory()  # crops of varying shapes fragment the heap
            part = window.crop(int(indices[0]), int(indices[-1]) + 1)
            part = replace(part, frames=[*part.frames])  # the workflow decodes them at each access
            looks = [
                (look, self._segment(part, look, step, runner))
                for step, look in zip(self.boundaries, self.choose(part, runner), strict=False)
            ]
            largest = MAX_AREA * part.frames[0][..., 0].size
            for t, mask in enumerate(islice(masks, len(part))):
                if mask.interval and mask.interval.area > SPECK_PIXELS:  # its model resolves specks
                    yield mask
                    continue
                for look, results in looks:
                    # A background model already has enough detail for all but specks.
                    if t in look.crops and (look.is_speck or not mask.fixed_camera):
                        close = next(one for one in results if one.frame == t)
                        mask = mask._replace(soft=_blend(mask.soft, close, look))
                has_specks = any(look.is_speck for look, _ in looks)
                yield mask._replace(
                    only_specks=has_specks and bool(np.sum(mask.soft > 0.5) < largest)
                )

    def choose(self, part: Window, runner: Runner) -> Iterator[Look]:
        """Yield the looks at some frames: at their objects by size, and then at their specks."""
        objects, specks = part.foreground > 0.5, np.zeros(part.foreground.shape, bool)
        if part.from_motion is not None and _detail(part.frames, SPECK_PIXELS):
            specks = np.stack([*map(find_specks, np.maximum(part.foreground, part.from_motion))])
        yield from _looks(objects & ~specks, part.frames, FIRST_PIXELS)
        for look in islice(_looks(specks, part.frames, SPECK_PIXELS), MAX_SPECKS):
            if shows_object(look.pictures, self.proposer, runner):
                yield look._replace(is_speck=True)

    def _segment(
        self, part: Window, look: Look, boundaries: LearnedBoundaries, runner: Runner
    ) -> Iterator[CloseUp]:
        """Yield the result for each crop of a look."""
        clip = self._as_clip(part, look, runner)
        keys = spread_over(len(clip), ceil(len(clip) / KEY_STRIDE) + 1)
        describe = runner.on_device(partial(self.probe.describe, area=INPUT_SIZE))
        described = runner.map(
            "refinement", lambda t: describe(clip.frames[t], clip.foreground[t]), keys
        )
        patches = dict(zip(keys, described, strict=True))
        refine = runner.timed("refinement", refine_by_probe)
        soft = refine(clip.foreground, patches, clip.forward, clip.backward, runner).soft
        ceilings = MAX_GROWTH * clip.foreground
        masks = boundaries.draw(replace(clip, foreground=soft.clip(max=ceilings)), runner)
        for t, mask, ceiling in zip(look.crops, masks, ceilings, strict=True):
            yield CloseUp(t, mask, cv2.resize(cv2.dilate(ceiling, disc(REACH)), mask.shape[::-1]))

    def _as_clip(self, part: Window, look: Look, runner: Runner) -> Window:
        """Give the crops of a look their own flow, and probabilities to start from."""

        def first_look(size: tuple[int, ...]) -> np.ndarray:
            return np.stack([one.sample(part.foreground[t], size) for t, one in look.crops.items()])

        if look.is_speck:
            clip = propose_closely(look.pictures, self.proposer, runner)
            soft = np.maximum(clip.foreground, first_look(clip.foreground.shape[1:]))
            return replace(clip, foreground=soft)
        forward, backward = self.proposer.flows(look.pictures, runner)
        return Window(look.pictures, first_look(forward[0].shape[1:]), forward, backward)


def _blend(soft: np.ndarray, close: CloseUp, look: Look) -> np.ndarray:
    """Mix a crop's result into a soft mask (H, W). A crop that lost its object changes nothing."""
    crop = look.crops[close.frame]
    allowed = close.soft.clip(max=np.maximum(close.ceiling, crop.cut(soft)))
    return crop.blend(soft[None], allowed[None], look.weight * allowed.max())[0]


def _looks(masks: np.ndarray, frames: Sequence[np.ndarray], least_pixels: int) -> Iterator[Look]:
    """Yield the looks at the groups in masks (F, h, w) that last, and that a crop enlarges."""
    if not (detail := _detail(frames, least_pixels)):
        return
    for crops in follow_groups(masks, frames[0].shape[:2]):
        weight = WEIGHT * min(crops[min(crops)].weight(BUDGET), detail)
        if weight and len(crops) > max(MIN_PRESENCE * len(masks), 1):
            yield Look(crops, [crop.cut(frames[t]) for t, crop in crops.items()], weight)


def _detail(frames: Sequence[np.ndarray], least_pixels: int) -> float:
    return zoom_weight(frames[0][..., 0].size / least_pixels)
