"""The chain of `lrtl predict`, whose foreground comes from a trained network.

A network on DINOv2 takes far longer than optical flow. It therefore runs on key frames, and flow
carries its probabilities to the frames between. A frame becomes a key frame too if the masks from
either side disagree there, or if it shows something that neither side does. The proposer looks at a
few frames, only to tell whether the network has missed something.

Where the camera stands, a run's network for fixed cameras segments every frame instead.
"""

from collections.abc import Callable
from copy import deepcopy
from dataclasses import replace
from itertools import pairwise
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.files.images import with_aspect
from lrtl.fixed_camera.network.masks import FixedCameraNetwork
from lrtl.fixed_camera.step import FixedCamera
from lrtl.masks.pixels import disc, resize_by_halving, resize_flow
from lrtl.masks.regions import region_means
from lrtl.postprocess.boundaries import FINE_SIZE
from lrtl.postprocess.chain import Chain, Masks
from lrtl.postprocess.scene import CHECK_STRIDE, misses
from lrtl.postprocess.step import apply_steps
from lrtl.postprocess.temporal import carry, mix
from lrtl.postprocess.window import (
    NO_FOREGROUND,
    SERIAL,
    Mask,
    Proposer,
    Runner,
    Window,
    key_frames,
)
from lrtl.proposer.key_frames import agreement
from lrtl.proposer.proposals import FlowProposer
from lrtl.settings.stages import FlowConfig, MergeConfig

FULL_STRIDE = 16  # frames of which one is encoded in full, and guides the others
KEY_STRIDE = 8  # frames from one key frame to the next, at most
FOREGROUND_ODDS = 2  # factor on a key frame's odds; a network misses more than it adds
MIN_AGREEMENT = 0.7  # soft IoU of the masks that two key frames give a frame between them
NEW_LEVEL, MAX_NEW = 35, 0.002  # grey levels, and the fraction of a frame that may differ so much
OTHER_SCENE = 10  # median difference in grey levels that flow leaves between unrelated pictures
CLEAR = 0.85  # mean probability of a region of the proposer that clearly moves


# Maps a frame to probabilities. Given a guess (h, w) at them, it may save time in the background.
Soft = Callable[[np.ndarray, np.ndarray | None], np.ndarray]


class Network(NamedTuple):
    """The two uses of a trained network on a frame (H, W, 3) uint8."""

    mask: Callable[[np.ndarray], np.ndarray]
    """Computes the final mask (H, W) bool of a photo."""
    soft: Soft
    """Computes the probabilities of a key frame, at any size."""
    is_slow: bool
    """Whether a video needs key frames. Otherwise `mask` serves all its frames."""


class NetworkChain(Chain):
    """Segment the windows of a stream with a trained network."""

    network: Network
    """The driver sets it for each shot."""
    reads_proposals = False
    max_frames, max_lookahead = 3 * FULL_STRIDE + 1, 1  # windows begin and end at key frames

    def __init__(
        self, flow: FlowConfig, config: MergeConfig, propose: Proposer, keep_unrefined: bool
    ) -> None:
        super().__init__(config, propose, keep_unrefined)
        self.proposer = FlowProposer(flow)
        self.fresh = deepcopy({name: step.state() for name, step in self.steps.items()})
        self.last: tuple[np.ndarray, np.ndarray] | None = None  # a key frame and its probabilities

    def postprocess(self, window: Window, runner: Runner = SERIAL) -> Masks:
        """Give a window its masks, whatever foreground it has."""
        count, numbers = len(window) - window.lookahead, window.numbers or ()
        stands = [any(s.first <= n < s.end for s in window.stretches or ()) for n in numbers]
        background = self.steps.get("background")
        is_video = any(stands) or (window.has_flow and not _are_photos(window))
        small = background.methods.get("network") if isinstance(background, FixedCamera) else None
        if isinstance(small, FixedCameraNetwork):
            small.decoder = runner.on_device(lambda f: self.network.soft(f, NO_FOREGROUND))
        if background and all(stands):  # the network for fixed cameras needs no foreground
            self._forget("boundaries")
            later = [step for name, step in self.steps.items() if name != "boundaries"]
            masks = apply_steps(later, window, runner).masks
        elif is_video and (self.network.is_slow or background):
            soft = self._interpolate(window, self.network.soft, runner)
            masks = super().postprocess(replace(window, foreground=soft), runner).frames
        else:
            self._forget(*self.steps)
            alone = runner.on_device(self.network.mask)
            found = runner.map("network", alone, window.frames[:count])
            masks = (Mask(one.astype(np.float32)) for one in found)

        def finish(given: tuple[int, Mask]) -> Mask:
            t, mask = given
            if is_video and not mask.fixed_camera and (window.start + t) % CHECK_STRIDE == 0:
                soft = self.proposer.at(runner, window.frames, t)
                moving = region_means(soft > 0.5, soft) > CLEAR
                mask = mask._replace(missed=misses(mask.soft, moving))
            return mask._replace(fixed_camera=stands[t], is_photo=not is_video)

        return Masks(runner.map("proposals", finish, enumerate(masks)), None)

    def _forget(self, *names: str) -> None:
        """Reset the steps that miss the frames of a window."""
        for name in names:
            self.steps[name].restore(deepcopy(self.fresh[name]))

    def _interpolate(self, window: Window, network: Soft, runner: Runner) -> np.ndarray:
        """Compute the probabilities (F, h, w) of a window from those of its key frames."""
        frames = _KeyFrames(window, runner.on_device(network))
        indices = key_frames(len(window), FULL_STRIDE, window.start)
        if self.last and self.last[0] is window.frames[0]:
            frames.soft[0] = self.last[1]
        [*runner.map("network", frames.compute, [t for t in indices if t not in frames.soft])]
        gaps = [*pairwise(indices)]
        while gaps:
            gaps = [part for parts in runner.map("network", frames.fill, gaps) for part in parts]
        self.last = window.frames[-1], frames.soft[len(window) - 1]
        return np.stack([frames.soft[t] for t in range(len(window))])


class _KeyFrames:
    """The probabilities (h, w) of a window's frames, as far as they are known."""

    def __init__(self, window: Window, network: Soft) -> None:
        self.frames, self.network, self.soft = window.frames, network, dict[int, np.ndarray]()
        self.size = size = with_aspect(FINE_SIZE, window.frames[0].shape[:2], 8)
        self.flows = [
            [resize_flow(f, size) for f in way] for way in (window.forward, window.backward)
        ]
        self.pictures = [_grey(frame, size) / 255 for frame in window.frames]

    def compute(self, t: int, guess: np.ndarray | None = None) -> None:
        """Make a frame a key frame."""
        soft = resize_by_halving(self.network(self.frames[t], guess), self.size)
        self.soft[t] = FOREGROUND_ODDS * soft / (1 + (FOREGROUND_ODDS - 1) * soft)

    def fill(self, keys: tuple[int, int]) -> list[tuple[int, int]]:
        """Fill in the frames between two key frames, or add one and return the two new gaps."""
        (first, last), filled = keys, {}
        known = {t: np.stack([self.soft[t], self.pictures[t]]) for t in keys}
        for t in sorted(range(first + 1, last), key=lambda t: abs(2 * t - first - last)):
            sides = [carry(values, key, t, *self.flows) for key, values in known.items()]
            (before, after), filled[t] = (one.values for one in sides), mix(sides)[0]
            error = np.minimum(*(abs(one[1] - self.pictures[t]) for one in (before, after)))
            is_new = cv2.morphologyEx((255 * error > NEW_LEVEL).view("u1"), cv2.MORPH_OPEN, disc(1))
            guess = np.maximum(before[0], after[0])
            if (
                last - first > KEY_STRIDE
                or agreement(before[0], after[0]) < MIN_AGREEMENT
                or np.mean(is_new * (guess < 0.1)) > MAX_NEW
            ):
                self.compute(t, np.maximum(guess, is_new))
                return [(first, t), (t, last)]
        self.soft |= filled
        return []


def _are_photos(window: Window) -> bool:
    """Tell whether flow fails to lead from most frames of a window to the next."""
    size, forward, backward = window.forward[0].shape[1:], window.forward, window.backward

    def error(t: int) -> float:
        now, then = (_grey(frame, size) for frame in window.frames[t : t + 2])
        carried = carry(then / 255, t + 1, t, forward, backward).values
        change = 255 * carried - now
        return float(np.median(abs(change - np.median(change))))  # flicker does not count

    return bool(np.median([*map(error, range(0, len(forward), 3))]) > OTHER_SCENE)


def _grey(frame: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    small = resize_by_halving(frame, (size[0], size[1]))
    return cv2.blur(cv2.cvtColor(small, cv2.COLOR_RGB2GRAY), (3, 3)).astype(np.float32)
