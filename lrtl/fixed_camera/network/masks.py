"""Segment the windows of an interval with a run's network for fixed cameras."""

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch

from lrtl.activity.camera import Stabiliser, match_exposure
from lrtl.files.images import with_aspect
from lrtl.fixed_camera.background.estimation import MIN_BLOB, Background
from lrtl.fixed_camera.background.masks import UPDATE_FRAMES, UPDATE_SAMPLES
from lrtl.fixed_camera.network.empty_scene import KEY_FRAMES, EmptyScene, is_among
from lrtl.fixed_camera.stretches import SAMPLES
from lrtl.machine.device import device
from lrtl.masks.pixels import boxes_around, difference, disc, label, resize_by_halving
from lrtl.masks.regions import region_means
from lrtl.media.spans import spread_over
from lrtl.models.fixed_camera_net import MULTIPLE, load_fixed_camera_net
from lrtl.postprocess.scene import CHECK_STRIDE, misses
from lrtl.postprocess.window import Mask, Proposer, Runner, Stretch, Window

CONTEXT = 24  # pixels around a change that the network gets too
MIN_CHANGE = 0.6  # of a pixel's tolerance; the network runs only around such changes
MOTION_GAP = 3  # frames between the two that show the proposer a slow object
REST_GAP, MIN_STIRRED = 6, 0.1  # frames within which this fraction of a moving region changes
CONFIDENT = 0.8  # probability that `MIN_BLOB` pixels of a region must have


class FixedCameraNetwork:
    """Replace the masks of the stretches in which the camera stands."""

    decoder: Callable[[np.ndarray], np.ndarray] | None = None
    """Computes a key frame's probabilities. Without it, the window has the decoder's."""

    def __init__(self, weights: Path, propose: Proposer) -> None:
        self.propose = propose
        self.first = self.updated = 0  # the first frame of its stretch, and of its last update
        network = load_fixed_camera_net(weights)
        assert network
        self.area, self.layouts = int(network.area), network.layouts.numpy()
        self.network = network.to(device())
        self.scene: EmptyScene | None = None

    def reset(self) -> None:
        """Forget all earlier windows."""
        self.scene = None

    def segment(self, stretch: Stretch, window: Window, runner: Runner) -> Iterator[Mask]:
        """Give the masks of a window within a stretch."""
        assert window.numbers
        span = window.numbers[0], window.numbers[-1] + 1
        whole, predict = window.frames[0].shape[:2], runner.on_device(self._predict)
        chosen = spread_over(len(window), SAMPLES)
        keys = [chosen[n] for n in spread_over(len(chosen), KEY_FRAMES)]
        deque(window.masks, 0)  # the boundary step needs every frame
        if self.scene is None or self.first != stretch.first:
            decoded = [window.foreground[t] for t in keys]
            if self.decoder:
                decoded = [*runner.map("network", self.decoder, [window.frames[t] for t in keys])]
            scene = self._first_scene(window, chosen, dict(zip(keys, decoded, strict=True)), runner)
            if span != stretch[:2]:  # other times show what is behind an object that rests now
                scene = self._refit(scene, [pair[0] for pair in stretch.samples()], runner)
            self.scene = self._refit(scene, [window.frames[t] for t in chosen], runner)
            self.first, self.updated = stretch.first, span[0]
        elif span[0] >= self.updated + UPDATE_FRAMES and len(window) >= UPDATE_SAMPLES:
            frames = [window.frames[t] for t in spread_over(len(window), UPDATE_SAMPLES)]
            self.scene, self.updated = self._refit(self.scene, frames, runner), span[0]
        scene = self.scene
        is_new = len(self.layouts) > 0 and not is_among(scene.layout, self.layouts)

        def segment(t: int) -> Mask:
            seen = scene.input_for(window.frames[t])
            soft, missed = predict(seen), None
            if (window.start + t) % CHECK_STRIDE == 0:
                near = (n for n in (t - REST_GAP, t + REST_GAP) if 0 <= n < len(window))
                missed = misses(soft, _moving(seen, [window.frames[n] for n in near]))
            soft = cv2.resize(soft, whole[::-1])
            return Mask(soft, fixed_camera=True, missed=missed, new_scene=is_new)

        return runner.map("network", segment, range(len(window)))

    def _first_scene(
        self, window: Window, chosen: list[int], decoded: dict[int, np.ndarray], runner: Runner
    ) -> EmptyScene:
        """Estimate the scene from some frames of a window, given the decoder's masks of a few."""
        size = working_size(self.area, window.frames[0].shape)
        samples = [resize_by_halving(window.frames[t], size) for t in chosen]
        keys = {chosen.index(t): resize_by_halving(one, size) > 0.5 for t, one in decoded.items()}
        moving = [resize_by_halving(self._motion(window, t, runner), size) > 0.5 for t in chosen]
        return EmptyScene.from_keys(samples, keys, moving)

    def _refit(self, scene: EmptyScene, frames: Sequence[np.ndarray], runner: Runner) -> EmptyScene:
        """Fit a scene again, to frames outside the network's masks."""
        predict = runner.on_device(self._predict)
        samples = [resize_by_halving(frame, scene.size) for frame in frames]
        masks = runner.map("background", lambda one: predict(scene.input_for(one)) > 0.5, samples)
        return runner.timed("background", EmptyScene.fit)(samples, [*masks], scene)

    def _motion(self, window: Window, t: int, runner: Runner) -> np.ndarray:
        """Compute the proposer's probabilities of a frame."""
        if window.propose_at:
            return window.propose_at(window.frames, t)
        other = t + MOTION_GAP if t + MOTION_GAP < len(window) else max(t - MOTION_GAP, 0)
        return self.propose([window.frames[t], window.frames[other]], runner, None).foreground[0]

    @torch.inference_mode()
    def _predict(self, seen: np.ndarray) -> np.ndarray:
        """Compute the probabilities (h, w) of an input, without faint specks."""
        soft = np.zeros(seen.shape[:2], np.float32)
        changed = _change(seen) > MIN_CHANGE * seen[..., 6]
        for box in boxes_around(changed, changed, CONTEXT):
            box = tuple(
                slice(side.start // MULTIPLE * MULTIPLE, -(-side.stop // MULTIPLE) * MULTIPLE)
                for side in box
            )
            inputs = torch.from_numpy(seen[box]).permute(2, 0, 1)[None].to(device())
            own = self.network(inputs)[0].sigmoid().cpu().numpy()
            count, blobs = label(own > 0.5)
            is_speck = np.bincount(blobs[own > CONFIDENT], minlength=count) < MIN_BLOB
            soft[box] = np.maximum(soft[box], own * ~(is_speck[blobs] & (blobs > 0)))
        return soft

    def state(self) -> dict[str, Any]:
        """Return what the next window needs."""
        if self.scene is None:
            return {}
        parts = [self.scene.background, self.scene.stabiliser.reference, self.scene.shakes]
        return {"scene": parts, "first": self.first, "updated": self.updated}

    def restore(self, state: dict[str, Any]) -> None:
        """Continue from a result of `state`."""
        self.scene = None
        if state:
            background, reference, shakes = state["scene"]
            self.scene = EmptyScene(Background(*background), Stabiliser(reference), shakes)
            self.first, self.updated = state["first"], state["updated"]


def _change(seen: np.ndarray) -> np.ndarray:
    """Measure how much (h, w) uint8 the frame of an input differs from its empty scene."""
    frame, scene = (np.ascontiguousarray(seen[..., at : at + 3]) for at in (0, 3))
    return cv2.blur(difference(frame, scene), (3, 3))


def _moving(seen: np.ndarray, others: Sequence[np.ndarray]) -> np.ndarray:
    """Find the solid changes (h, w) of an input that rest in none of some other frames."""
    frame, noise = np.ascontiguousarray(seen[..., :3]), seen[..., 6]
    changed = cv2.morphologyEx((_change(seen) > noise).view(np.uint8), cv2.MORPH_OPEN, disc(2))
    changed = changed.view(bool)
    for other in others:
        other = match_exposure(resize_by_halving(other, noise.shape), frame)
        changed &= region_means(changed, difference(frame, other) > noise) > MIN_STIRRED
    return changed


def working_size(area: int, frame: tuple[int, ...]) -> tuple[int, int]:
    """Return the size (h, w) at which a network of some area takes frames (H, W)."""
    return with_aspect((area, 1), (frame[0], frame[1]), MULTIPLE)
