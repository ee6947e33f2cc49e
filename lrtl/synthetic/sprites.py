"""Synthetic videos of sprites, with exact motion, amodal masks and depth order.

The videos follow Syn-Train of the refinement paper (Xie et al. 2024, appendix B.1). Its generator
is not public, so the details that the paper leaves open are our choices.

A camera rotates and translates through a scene of planes (Hartley and Zisserman 2004, Eq. 13.2).
The planes are a background, which may be tilted like the ground, and static objects at other
depths. Up to three independently moving objects are placed in front of or between them. These
objects bend, swing their limbs and pause.

Lengths are in px of a frame of size `lrtl.synthetic.render.SIZE`.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.synthetic.faults import draw_sight, estimated
from lrtl.synthetic.render import SIZE, Scene, apply, front_of, look_up
from lrtl.synthetic.shapes import blob, capsule, log_uniform
from lrtl.synthetic.textures import draw_texture

OBJECTS = 3  # maximum number of moving objects
FRAMES = 30  # minimum length of the video that a clip is taken from
CENTRE = np.array([SIZE[1] - 1, SIZE[0] - 1]) / 2
SOLVED = 12  # fixed-point iterations that invert a bend, accurate to 0.001 px
KNOTS = 5  # control points of a smooth path

Paint = Callable[[np.random.Generator, int], np.ndarray]  # samples a texture, like `draw_texture`


@dataclass(frozen=True)
class Sprite:
    """A textured plane, bounded or infinite, that moves by homographies and bends."""

    texture: np.ndarray  # (S, S, 3) float32 in 0..255, its centre at the sprite's origin
    distance: np.ndarray | None  # (S, S) signed distance to the boundary in px, positive inside
    motion: np.ndarray  # (T, 3, 3) from the sprite's coordinates to the frame's
    waves: np.ndarray  # (n, 2) wave vectors of the bends, in 1/px
    bends: np.ndarray  # (T, n, 2) amplitudes of the bends, in px

    def to_layer(self, t: int, points: np.ndarray) -> np.ndarray:
        """See `Layer`."""
        flat = apply(np.linalg.inv(self.motion[t]), points)
        return flat + self._bend(t, flat)

    def to_frame(self, t: int, points: np.ndarray) -> np.ndarray:
        """See `Layer`."""
        flat = points
        for _ in range(SOLVED if len(self.waves) else 0):
            flat = points - self._bend(t, flat)
        return apply(self.motion[t], flat)

    def inside(self, points: np.ndarray) -> np.ndarray:
        """See `Layer`. Points outside the distance map get minus infinity."""
        from scipy.ndimage import map_coordinates  # imported late: it takes half a second

        if self.distance is None:
            return np.full(points.shape[1], np.inf)
        places = points[::-1] + (len(self.distance) - 1) / 2
        near = ((places >= 0) & (places <= len(self.distance) - 1)).all(0)
        distance = np.full(points.shape[1], -np.inf, np.float32)
        distance[near] = map_coordinates(self.distance, places.compress(near, 1), order=1)
        return distance

    def colour(self, points: np.ndarray) -> np.ndarray:
        """See `Layer`."""
        return look_up(self.texture, points)

    def _bend(self, t: int, points: np.ndarray) -> np.ndarray:
        """Compute the displacement (2, N) of points by bending."""
        return self.bends[t].T @ np.sin(self.waves @ points, dtype=np.float32)


class Clip(NamedTuple):
    """The simulated flow estimates of a video, and the masks of its objects."""

    flow: np.ndarray  # (T, 2, 2, h, w), to the next frame and from the previous one, in px
    masks: np.ndarray  # (T, OBJECTS, h, w) 0 or 1: objects from back to front, then empty masks.
    # The masks are amodal, except where a static object occludes them.


def draw_clip(rng: np.random.Generator, length: int, size: tuple[int, int]) -> Clip:
    """Generate a clip of `length` evenly spaced frames, with flow and masks of `size` = (h, w)."""
    whole = max(length, FRAMES)
    scene, every = draw_scene(rng, whole + 2, _plain), rng.integers(whole // length) + 1
    first = 1 + rng.integers(whole - every * (length - 1))
    return see_clip(rng, scene, range(first, first + every * length, every), size)


def see_clip(rng: np.random.Generator, scene: Scene, times: range, size: tuple[int, int]) -> Clip:
    """Compute the simulated flow and the masks of some frames of a scene; see `see_flow`."""
    owners, points = np.array(scene.objects), points_of(size)
    flows, masks = [], np.zeros((len(times), OBJECTS, *size), np.float32)
    for frame, t in enumerate(times):
        covering = scene.covering(t, points)  # (layers, hw)
        flows.append(see_flow(rng, scene, t, front_of(covering), size))
        still = front_of(covering & (owners == 0)[:, None])  # the frontmost static layer
        covering &= np.arange(len(owners))[:, None] > still
        for thing in range(owners.max()):
            masks[frame, thing] = covering[owners == thing + 1].any(0).reshape(size)
    return Clip(np.array(flows, np.float32), masks)


def _plain(_rng: np.random.Generator, _size: int) -> np.ndarray:
    """Return a black texture. Flow needs none, and textures take as long as a short clip."""
    return np.zeros((1, 1, 3), np.float32)


def see_flow(
    rng: np.random.Generator, scene: Scene, t: int, front: np.ndarray, size: tuple[int, int]
) -> np.ndarray:
    """Simulate the estimated flow of a frame that has a previous and a next frame.

    Args:
        rng: the random generator for the estimator's errors.
        scene: the video.
        t: the index of the frame.
        front: (hw,) the visible layer at each of `points_of(size)`.
        size: (h, w) of the flow.

    Returns:
        The flow (2, 2, h, w) in px, to the next frame and from the previous one.
    """
    (height, width), points = size, points_of(size)
    scale = np.array([SIZE[1] / width, SIZE[0] / height])[:, None]
    moves = [scene.carry(front, points, t, t + 1), scene.carry(front, points, t, t - 1)]
    exact = np.stack([moves[0] - points, points - moves[1]]) / scale  # (2, 2, hw)
    objects = np.array(scene.objects)[front] > 0
    sight = draw_sight(rng, size, objects.reshape(size).astype(np.float32))
    exact = exact.reshape(2, 2, height, width)
    return np.stack([estimated(rng, flow / width, sight) * width for flow in exact])


def points_of(size: tuple[int, int]) -> np.ndarray:
    """Map the pixel centres of a frame of `size` = (h, w) to points (2, hw) in one of `SIZE`."""
    y, x = np.mgrid[: size[0], : size[1]]
    scale = np.array([SIZE[1] / size[1], SIZE[0] / size[0]])[:, None]
    return (np.stack([x.ravel(), y.ravel()]) + 0.5) * scale - 0.5


def draw_scene(rng: np.random.Generator, length: int, paint: Paint = draw_texture) -> Scene:
    """Sample a scene of `length` frames. One, two and three moving objects are equally likely."""
    camera = _draw_camera(rng, length)
    tilt = rng.uniform(-1, 1, 2) * (0.4, 1.2)
    ground = _plane(rng.uniform(0.2, 0.6), tilt)
    layers = [_sprite(rng, paint, None, camera.over(ground), 0.0)]
    objects = [0]
    things = [*range(1, rng.integers(OBJECTS) + 2), *[0] * rng.choice(4, p=(0.4, 0.3, 0.2, 0.1))]
    order = rng.permutation(things)
    order[order > 0] = np.sort(order[order > 0])  # higher ids are nearer
    for thing in order:
        centre = CENTRE + rng.uniform(-0.4, 0.4, 2) * SIZE[::-1]
        stands = camera.over(_plane(rng.uniform(0.3, 1.3))) @ _shift(centre)
        if thing:
            parts = _draw_object(rng, paint, stands, camera.pace)
        else:
            parts = [_sprite(rng, paint, blob(rng, np.zeros(2), _radius(rng)), stands, 0.0)]
        layers += parts
        objects += [int(thing)] * len(parts)
    return Scene(tuple(layers), tuple(objects), length)


@dataclass(frozen=True)
class Camera:
    """A camera's path, relative to its pose in the middle frame."""

    turned: np.ndarray  # (T, 3, 3) rotations
    moved: np.ndarray  # (T, 3) translations, in units of the distance at inverse depth 1
    focal: float  # px
    pace: float  # approximate speed in px per frame

    def over(self, plane: np.ndarray) -> np.ndarray:
        """Compute the homographies (T, 3, 3) of a plane (3,) from the middle frame to each one."""
        lens = np.array([[self.focal, 0, CENTRE[0]], [0, self.focal, CENTRE[1]], [0, 0, 1]])
        seen = self.turned @ (np.eye(3) - self.moved[:, :, None] * plane)
        return lens @ seen @ np.linalg.inv(lens)


def _plane(depth: float, tilt: np.ndarray | tuple[float, float] = (0, 0)) -> np.ndarray:
    """Build a plane (3,) from its inverse depth on the optical axis and its relative slope."""
    return depth * np.array([*tilt, 1])


def _draw_camera(rng: np.random.Generator, length: int) -> Camera:
    """Sample a camera's path. It is nearly static in 20% of the videos, and shakes in 10%."""
    focal = SIZE[1] * rng.uniform(0.8, 1.8)
    kind = rng.choice(3, p=(0.7, 0.2, 0.1))
    pace = 0.05 if kind == 1 else log_uniform(rng, 0.3, 0.03 * SIZE[1])
    steps = pace / focal * draw_path(rng, length, 6) * (0.4, 0.7, 0.3, 1, 0.3, 0.8)
    if kind == 2:
        steps += 0.5 * pace / focal * rng.normal(0, 1, steps.shape)
    path = sum_from_middle(steps)
    turned = np.stack([cv2.Rodrigues(turn)[0] for turn in path[:, :3]])
    return Camera(turned, path[:, 3:], focal, pace)


def _draw_object(
    rng: np.random.Generator, paint: Paint, stands: np.ndarray, pace: float
) -> list[Sprite]:
    """Sample the layers of an object: a body, and limbs that swing in front of it.

    Args:
        rng: the random generator.
        paint: samples the object's texture.
        stands: (T, 3, 3) the motion that the object would have if it were static.
        pace: the camera's speed in px per frame.
    """
    length, radius = len(stands), _radius(rng)
    awake = _awake(rng, length)
    speed = log_uniform(rng, 0.5, 0.05 * SIZE[1])
    if rng.random() < 0.5:
        speed = max(speed, pace * rng.uniform(0.5, 1.5))
    heading = rng.normal(0, 0.5) + np.pi * rng.integers(2)
    along = np.array([np.cos(heading), np.sin(heading), 0, 0])
    wander = draw_path(rng, length, 4) * (0.4, 0.4, 0.5 / radius, 0.3 / radius)
    x, y, turn, growth = sum_from_middle(speed * (along + wander) * awake[:, None]).T
    own = stands @ _similar(x, y, turn, np.exp(growth.clip(-0.5, 0.5)))
    parts = [_sprite(rng, paint, _outline(rng, radius), own, rng.uniform(0, 0.2), awake)]
    phase, rhythm = rng.uniform(0, 6), rng.uniform(0.2, 0.8)
    for limb in range(rng.choice(5, p=(0.4, 0.1, 0.2, 0.1, 0.2))):
        joint = radius * rng.uniform(-0.6, 0.6, 2)
        outline = capsule(np.zeros(2), np.array([0, radius]), radius * rng.uniform(0.1, 0.3))
        stride = np.sin(phase + limb * np.pi + rhythm * np.cumsum(awake))
        angle = rng.normal(0, 1.2) + rng.uniform(0.1, 0.7) * stride
        swing = _similar(joint[0], joint[1], angle, np.ones(length))
        parts.append(_sprite(rng, lambda *_: parts[0].texture, outline, own @ swing, 0.0))
    return parts


def _awake(rng: np.random.Generator, length: int) -> np.ndarray:
    """Sample the frames (T,), 0 or 1, in which an object moves. Half of all objects never pause."""
    awake, kind = np.ones(length), rng.choice(3, p=(0.5, 0.4, 0.1))
    if kind == 1:
        for _ in range(rng.integers(1, 3)):
            start = rng.integers(length)
            awake[start : start + rng.integers(4, 13)] = 0
    if kind == 2:
        start = rng.integers(length)
        awake[:start], awake[start + length // 4 :] = 0, 0
    return awake


def _outline(rng: np.random.Generator, radius: float) -> np.ndarray:
    """Sample the polygon (n, 2) of a body, either smooth or angular."""
    if rng.random() < 0.7:
        return blob(rng, np.zeros(2), radius)
    angle = np.sort(rng.uniform(0, 2 * np.pi, rng.integers(4, 11)))
    away = radius * rng.uniform(0.4, 1.3, len(angle))
    return away[:, None] * np.stack([np.cos(angle), np.sin(angle)], -1)


def _sprite(
    rng: np.random.Generator,
    paint: Paint,
    outline: np.ndarray | None,
    motion: np.ndarray,
    bend: float,
    awake: np.ndarray | None = None,
) -> Sprite:
    """Sample a sprite's texture and bending.

    Args:
        rng: the random generator.
        paint: samples the sprite's texture.
        outline: (n, 2) the polygon in px around the sprite's origin, or None for an infinite plane.
        motion: (T, 3, 3) homographies from sprite to frame coordinates.
        bend: the largest relative change of a length by bending.
        awake: (T,) 1 in the frames in which the bending changes. The default is all frames.
    """
    length, reach = len(motion), 2 * max(SIZE)
    distance = None
    if outline is not None:
        reach = 2 * int(np.abs(outline).max()) + 12
        inside = np.zeros((reach, reach), np.uint8)
        cv2.fillPoly(inside, [np.rint((outline + (reach - 1) / 2) * 16).astype(np.int32)], 1, 8, 4)
        inner, outer = (
            cv2.distanceTransform(side, cv2.DIST_L2, 5) for side in (inside, 1 - inside)
        )
        distance = inner - outer + np.where(inside, -0.5, 0.5).astype(np.float32)
    texture = paint(rng, reach)
    waves, bends = np.empty((0, 2)), np.empty((length, 0, 2))
    if bend:
        waves = rng.normal(0, 1, (3, 2)) * 4 / reach
        size = bend / 3 / np.linalg.norm(waves, axis=1).clip(1e-3)
        steps = 0.15 * draw_path(rng, length, 6) * (1 if awake is None else awake[:, None])
        bends = size[:, None] * np.sin(np.cumsum(steps, 0)).reshape(length, 3, 2)
    return Sprite(texture, distance, motion, waves, bends)


def draw_path(rng: np.random.Generator, length: int, count: int) -> np.ndarray:
    """Sample smooth random paths (T, count) of about unit variance."""
    knots = rng.standard_normal((KNOTS, count))
    return cv2.resize(knots, (count, length), interpolation=cv2.INTER_CUBIC)


def sum_from_middle(steps: np.ndarray) -> np.ndarray:
    """Accumulate steps (T, n) into positions relative to the middle frame."""
    path = np.cumsum(steps, 0)
    return path - path[len(path) // 2]


def _similar(x, y, angle, scale) -> np.ndarray:
    """Build transforms (T, 3, 3) that scale, rotate by `angle` in radians and move to (x, y)."""
    cosine, sine, zero, one = scale * np.cos(angle), scale * np.sin(angle), 0 * angle, 0 * angle + 1
    rows = [[cosine, -sine, x + zero], [sine, cosine, y + zero], [zero, zero, one]]
    return np.stack([np.stack(row, -1) for row in rows], -2)


def _shift(place: np.ndarray) -> np.ndarray:
    """Build the transform (3, 3) that translates by `place`."""
    return np.array([[1, 0, place[0]], [0, 1, place[1]], [0, 0, 1]])


def _radius(rng: np.random.Generator) -> float:
    """Sample an object's radius in px."""
    return log_uniform(rng, 0.05, 0.28) * SIZE[1]
