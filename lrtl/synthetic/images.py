"""Rendered frames of synthetic scenes, so that their flow has the errors of a real estimator."""

from collections.abc import Callable
from typing import Any, NamedTuple

import cv2
import numpy as np

from lrtl.synthetic.faults import draw_sight, estimated
from lrtl.synthetic.fields import Layer, draw_things, truth
from lrtl.synthetic.shapes import beyond, blob, filled, grid_of, log_uniform, smooth_noise
from lrtl.synthetic.textures import draw_surface

SOLVED = 2  # fixed-point iterations that invert the flow


class Field(NamedTuple):
    """A training sample: a frame, its estimated flow and its ground truth."""

    frame: np.ndarray  # (H, W, 3) uint8
    flow: np.ndarray  # (2, 2, h, w), to the next frame and from the previous one, in px
    mask: np.ndarray  # (h, w), the foreground fraction of each pixel
    certain: np.ndarray  # (h, w), 0 where an object does not move, else 1


def draw_field(
    rng: np.random.Generator,
    size: tuple[int, int],
    seen: tuple[int, int],
    see: Callable[[list[np.ndarray]], np.ndarray] | None = None,
) -> Field:
    """Render three frames of a random scene, and estimate the flow of the middle one.

    Args:
        rng: the random generator.
        size: (h, w) of the flow and the ground truth.
        seen: (H, W) of the rendered frames.
        see: estimates `Field.flow` from the previous, middle and next frame, each (H, W, 3) uint8.
            Without it, an estimator is simulated whose flow is as smooth as RAFT's.
    """
    scene = draw_things(rng, seen)
    frames, layers = draw_frames(rng, scene), [layer for thing in scene for layer in thing]
    mask, certain = (_smaller(part, size) for part in truth(layers))
    return Field(frames[1], see(frames) if see else _imitated(rng, layers, mask), mask, certain)


def _imitated(rng: np.random.Generator, layers: list[Layer], mask: np.ndarray) -> np.ndarray:
    """Simulate the estimated flow (2, 2, h, w) in px of layers with the object mask (h, w)."""
    size, bleeds = mask.shape, rng.random() < 0.6  # a layer's flow may bleed past its boundary
    flow = np.zeros((2, 2, *size), np.float32)
    for layer in layers:
        inside = _smaller(layer.inside, size)
        around = cv2.dilate(inside, np.ones((3, 3))) if bleeds else inside
        flow += around * ([[_smaller(axis, size) for axis in step] for step in layer.flow] - flow)
    texture = draw_sight(rng, size, mask)
    return size[1] * np.stack([estimated(rng, step, texture) for step in flow])


def _smaller(plane: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    return cv2.resize(plane.astype(np.float32), size[::-1], interpolation=cv2.INTER_AREA)


def draw_frames(rng: np.random.Generator, scene: list[list[Layer]]) -> list[np.ndarray]:
    """Render three frames (H, W, 3) uint8 of a scene. Its layers describe the middle frame."""
    size = scene[0][0].inside.shape
    frames = [np.zeros((*size, 3), np.float32) for _ in range(3)]
    light, shutter = rng.uniform(50, 190) + rng.normal(0, 15, 3), max(rng.uniform(-0.5, 0.5), 0)
    for thing in scene:
        texture = _patched(rng, size, light, 5 if thing is scene[0] else 1)
        for layer in thing:
            if layer is not thing[0] and rng.random() < 0.5:
                texture = draw_surface(rng, size, light)
            _paint(rng, frames, layer, texture, shutter)
    blur, noise = rng.uniform(0.3, 0.9), 1.5 * rng.uniform() ** 3
    seen = [cv2.GaussianBlur(frame, (0, 0), blur) * rng.normal(1, 0.001) for frame in frames]
    seen = [frame + noise * rng.standard_normal((*size, 1), np.float32) for frame in seen]
    return [frame.clip(0, 255).round().astype(np.uint8) for frame in seen]


def _patched(
    rng: np.random.Generator, size: tuple[int, int], light: np.ndarray, most: int
) -> np.ndarray:
    """Sample a texture (H, W, 3) of up to `most` surfaces, so that edges do not imply objects."""
    texture, grid = draw_surface(rng, size, light), grid_of(size)
    for _ in range(rng.integers(most)):
        outline = blob(rng, rng.uniform(-0.5, 0.5, 2) * (1, 0.5), log_uniform(rng, 0.04, 0.3))
        where = beyond(rng, grid) if rng.random() < 0.6 else filled(outline, grid)
        texture = cv2.blendLinear(draw_surface(rng, size, light), texture, where, 1 - where)
    return texture


def _paint(
    rng: np.random.Generator,
    frames: list[np.ndarray],
    layer: Layer,
    texture: np.ndarray,
    shutter: float,
) -> None:
    """Composite a layer over three frames (H, W, 3), blurred over `shutter` times its motion."""
    x, y, width, height = cv2.boundingRect((layer.inside > 0.01).view(np.uint8))
    if not width:
        return
    steps = layer.flow * layer.inside.shape[1]  # px
    way = np.abs(steps[..., y : y + height, x : x + width])
    far = int(way.max()) + 2
    box = np.s_[max(y - far, 0) : y + height + far, max(x - far, 0) : x + width + far]
    colours = texture[box] * np.float32(layer.light)
    drawn = np.dstack([colours, layer.inside[box].astype(np.float32)])
    drawn = cv2.blur(drawn, (1 + 2 * (shutter * way.mean((0, 2, 3)) / 2).astype(int)).tolist())
    for frame, step in zip(frames, (-steps[1], None, steps[0]), strict=True):
        seen = drawn if step is None else moved(drawn, step[:, *box])
        colours, inside = np.ascontiguousarray(seen[..., :3]), np.ascontiguousarray(seen[..., 3])
        if layer.churn:
            new = smooth_noise(rng, layer.inside.shape, 80)[box]
            colours += (layer.churn * drawn[..., 1].std() * new)[..., None]
        frame[box] = cv2.blendLinear(colours, frame[box], inside, 1 - inside)


def moved(image: np.ndarray, flow: np.ndarray) -> np.ndarray:
    """Warp an image (H, W, C) forward along a flow (2, H, W) in px."""
    remap: Any = cv2.remap  # OpenCV's type stubs lack the form with a single map of x and y
    place = np.dstack([*np.mgrid[: len(image), : image.shape[1]][::-1]]).astype(np.float32)
    steps = np.dstack([*flow]).astype(np.float32)
    source = place - steps
    for _ in range(SOLVED):
        source = place - remap(steps, source, None, cv2.INTER_LINEAR, None, cv2.BORDER_REPLICATE)
    return remap(image, source, None, cv2.INTER_LINEAR, None, cv2.BORDER_REFLECT)
