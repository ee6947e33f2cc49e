"""Compose and render a video: scenery, and figures that stand or move in it.

Standing figures are drawn like moving ones, so that shape alone does not show an object.
"""

from collections.abc import Callable
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.synthetic.shapes import capsule, log_triangular, log_uniform, smooth_noise
from lrtl.synthetic.videos import scenery
from lrtl.synthetic.videos.figures import Builder, draw_kind, person
from lrtl.synthetic.videos.paint import (
    Part,
    about,
    draw_surface,
    fill,
    mapped,
    paint,
    shifts,
    turns,
)
from lrtl.synthetic.videos.recording import record
from lrtl.synthetic.videos.scenery import Ground, View, wander

OBJECTS = {0: 0.07, 1: 0.5, 2: 0.19, 3: 0.1, 4: 0.06, 6: 0.05, 9: 0.03}  # number: probability
MIN_SPEED = 0.04  # pixels a frame


class Video(NamedTuple):
    """Frames and their ground truth."""

    frames: list[np.ndarray]  # (h, w, 3) uint8
    mask: np.ndarray  # (h, w) float32, the fraction of the first frame's pixels that moves
    ids: np.ndarray  # (T, h, w) uint8, the number of the moving object in each pixel, or 0


class Place(NamedTuple):
    """Where a figure stands in the middle frame, and how it moves against the static scene."""

    foot: np.ndarray  # (2,)
    height: float  # in pixels
    depth: float  # inverse
    speed: float  # pixels a frame; 0 for a figure that stands
    progress: np.ndarray  # (T,) frames of motion at that speed
    path: np.ndarray  # (T, 2)


class Thing(NamedTuple):
    """An object or an obstacle."""

    parts: list[Part]
    place: Place
    sliding: np.ndarray  # (T, 3, 3) moves textures within outlines, as a turning body does
    renewal: np.ndarray  # (T,) see `paint`


def draw_video(
    rng: np.random.Generator, size: tuple[int, int], times: np.ndarray, is_hard: bool = False
) -> Video:
    """Render frames of `size` = (h, w) at `times` (T,), in frames; the first time is 0.

    Speeds are meant for frames of about 160 x 288 pixels. A hard video more often has water,
    smoke or many obstacles, and objects that are slower than those.
    """
    pace = float(log_triangular(rng, 0.12, 3, 11))  # pixels a frame
    light, ground = rng.uniform(40, 190) + rng.normal(0, 14, 3), scenery.draw_ground(rng, size[0])
    is_wet, kind = rng.random() < (0.33 if is_hard else 0.25), draw_kind(rng)
    is_smoky = is_hard and rng.random() < 0.08
    height = log_triangular(rng, 0.09, 0.75, 1.7)  # in heights of the frame
    height *= rng.uniform(0.4, 1) if is_wet else 1
    if rng.random() < 0.22 and not is_wet:  # a close-up
        kind = person if rng.random() < 0.6 else kind
        height = rng.uniform(1.5, 4.5) if kind is person else rng.uniform(1, 1.9)
    is_slow = is_hard and rng.random() < (0.55 if is_wet or is_smoky else 0.12)
    own_pace = min(pace, log_uniform(rng, 0.12, 1.2)) if is_slow else pace
    places = _draw_places(rng, size, times, ground, own_pace, size[0] * height)
    followed = (places[0].path, places[0].depth) if places and rng.random() < 0.55 else None
    view = scenery.draw_view(
        rng, size, times, (pace * own_pace) ** 0.5 if is_slow else pace, followed
    )
    things = [
        _draw_figure(rng, view, light, place, kind if is_alike else draw_kind(rng))
        for place, is_alike in zip(places, np.r_[True, rng.random(9) < 0.6], strict=False)
    ]
    obstacles = rng.choice(6, p=(0.4, 0.2, 0.15, 0.1, 0.08, 0.07)) // (1 + 2 * is_wet)
    for _ in range(obstacles + 5 * (is_hard and not is_wet and rng.random() < 0.12)):
        things.append(_draw_obstacle(rng, view, light, ground, kind))
    things.sort(key=lambda thing: thing.place.depth)

    grid = scenery.coarse_grid(size)
    hills = rng.uniform(0, 0.2) * smooth_noise(rng, grid.shape[1:], 4)
    depth = (ground.depth(grid[1] * size[1] + size[0] / 2) + hills).clip(0, 1.5)
    moved = view.displacements(depth, grid) + rng.uniform(-0.5, 0.5, (2, 1, 1))
    frames = _draw_background(rng, view, moved, light, pace, is_wet, is_smoky)
    if rng.random() < 0.45:
        _add_shadows(rng, frames, things)
    mask, shutter = np.zeros(size, np.float32), max(rng.uniform(-0.4, 0.7), 0)
    video = Video(frames, mask, np.zeros((len(times), *size), np.uint8))
    for number, thing in enumerate(things, 1):
        if rng.random() < (0.45 if is_wet else 0.04):
            _add_reflection(rng, frames, thing)
        if thing.place.speed and rng.random() < (0.35 if is_wet else 0.1):
            _add_wake(rng, frames, view, moved, thing)
        _add_thing(video, thing, number if thing.place.speed else 0, view, shutter)
    if rng.random() < 0.05:
        haze = (rng.uniform(0, 0.4) + 0.2 * smooth_noise(rng, size, 3)).clip(0, 0.6)
        scenery.add_mist(rng, frames, view, moved, haze, log_uniform(rng, 0.3, 4))
    return video._replace(frames=record(rng, frames, times))


def _draw_places(
    rng: np.random.Generator,
    size: tuple[int, int],
    times: np.ndarray,
    ground: Ground,
    pace: float,
    usual: float,
) -> list[Place]:
    """Sample the places and paths of the moving objects; the first has the height `usual`."""
    count, places = rng.choice([*OBJECTS], p=[*OBJECTS.values()]), list[Place]()
    usual /= max(count, 1) ** 0.35
    for index in range(count):
        height = max(usual * np.exp(rng.normal(-0.2, 0.45) * (index > 0)), 5)
        spread = 0.5 if index or rng.random() < 0.35 else 0.2  # people centre their subject
        foot = (0.5 + spread * rng.uniform(-1, 1, 2) * (1, 0.75)) * size[::-1]
        foot[1] += max(0.4 * height, height - size[0] / 2) * rng.uniform(0.88, 1)
        speed = max(pace * log_uniform(rng, 0.15 if index else 0.4, 2.2), MIN_SPEED)
        speed = min(speed, 0.35 * height)
        angle = rng.normal(0, 0.3 if rng.random() < 0.65 else 2) + np.pi * rng.integers(2)
        progress = times + rng.uniform(0, 0.6) * wander(rng, times, 1, 0.12)[:, 0]
        if rng.random() < 0.07:  # it is about to start, or has just stopped
            sign = rng.choice([-1, 1])
            progress = sign * np.maximum(sign * times - rng.uniform(0, 3), 0)
        travel = 1 if rng.random() < 0.75 else rng.uniform(0, 0.3)  # or it stays about one place
        path = travel * progress[:, None] * np.array([np.cos(angle), np.sin(angle)])
        bobbing = rng.uniform(0, 0.3) if travel == 1 else rng.uniform(0.15, 0.6)
        path = path + bobbing * wander(rng, progress, 2, log_uniform(rng, 0.08, 0.6))
        depth = float(ground.depth(foot[1])) + rng.uniform(0, 0.6) * (rng.random() < 0.3)
        places.append(Place(foot, height, depth, speed, progress, speed * path))
    return places


def _draw_figure(
    rng: np.random.Generator,
    view: View,
    light: np.ndarray,
    place: Place,
    kind: Callable[[Builder], None],
) -> Thing:
    """Sample a figure that walks, turns and approaches, unless its speed is 0."""
    rate = place.speed / place.height
    stride = min(4 * rate * log_uniform(rng, 0.5, 2), 0.7)
    figure = Builder(rng, light, rng.uniform(0, 7) + stride * place.progress)
    kind(figure)
    tilt = rng.normal(0, 0.06 if rng.random() < 0.8 else 0.6)
    scales = place.height * np.array([rng.choice([-1, 1]) * rng.uniform(0.7, 1.25), 1])
    centre = place.foot - (0, 0.4 * place.height)
    placed = turns(centre, tilt) @ shifts(place.foot) @ np.diag([*scales, 1])
    growth = rng.normal(0, 1.2 if rng.random() < 0.3 else 0.15) * np.eye(2)
    change = rate * (growth + rng.normal(0, 0.2, (2, 2)))
    linear = np.eye(2) + 0.45 * np.tanh(place.progress[:, None, None] * change / 0.45) * (
        0.5 + 0.5 * np.eye(2)
    )
    whole = shifts(place.path) @ view.static(centre, place.depth) @ about(centre, linear) @ placed
    parts = [part._replace(motion=whole @ part.motion) for part in figure.parts]
    spin = place.speed * rng.normal(0, (0.3, 0.08)) * (rng.random() < 0.4)
    renewal = min(place.speed, 3) ** 0.5 * log_uniform(rng, 0.01, 0.15) * (rng.random() < 0.65)
    return Thing(parts, place, shifts(place.progress[:, None] * spin), renewal * place.progress)


def _draw_obstacle(
    rng: np.random.Generator,
    view: View,
    light: np.ndarray,
    ground: Ground,
    kind: Callable[[Builder], None],
) -> Thing:
    """Sample a static thing that stands on the ground or is nearer than the ground."""
    size, still = view.size, np.zeros((len(view.times), 2))
    foot = rng.uniform((0, 0.3), (1, 1.25)) * size[::-1]
    depth = float(ground.depth(foot[1])) + rng.uniform(0, 0.9) * (rng.random() < 0.35)
    place = Place(foot, size[0] * log_uniform(rng, 0.1, 0.9), depth, 0, still[:, 0], still)
    if rng.random() < 0.35:
        return _draw_figure(rng, view, light, place, kind if rng.random() < 0.5 else draw_kind(rng))
    outline, slant = scenery.draw_clutter(rng, size, foot), rng.normal(0, 0.03, 2)
    if rng.random() < 0.2:  # a hedge or a ledge
        outline = scenery.band(rng, size, size[0] * rng.uniform(0.6, 1), 10 * size[0])
    motion = view.static(foot, depth, slant)
    if rng.random() < 0.08:  # a plant in the wind
        motion = motion @ turns(foot, 0.001 * wander(rng, view.times, 1, 0.5)[:, 0])
    surface = draw_surface(rng, light, rng.uniform(0.1, 1))
    return Thing([Part(outline, surface, motion)], place, shifts(still), place.progress)


def _draw_background(
    rng: np.random.Generator,
    view: View,
    moved: np.ndarray,
    light: np.ndarray,
    pace: float,
    is_wet: bool,
    is_smoky: bool,
) -> list[np.ndarray]:
    """Render the backdrop in every frame, with leaves in the wind, water or smoke."""
    size, sway = view.size, 0
    if rng.random() < 0.2:
        where = (2 * smooth_noise(rng, moved.shape[2:], 3)).clip(0, 1)
        sway = where * scenery.draw_sway(
            rng, view, log_uniform(rng, 0.03, 0.7), int(rng.integers(8, 24))
        )
    backdrop = scenery.draw_backdrop(rng, size, light)
    frames = [scenery.sample(backdrop, one, size) for one in moved + sway]
    speed = pace**0.4 * log_uniform(rng, 0.15, 3)
    if is_wet:
        scenery.add_water(rng, frames, view, moved, light, speed)
    if is_smoky or rng.random() < 0.1:
        smoke = (rng.uniform(-0.3, 1.2) + smooth_noise(rng, size, 3)).clip(0, 1.5)
        rising = (view.times[:, None] * speed * rng.normal(0, 0.6, 2))[..., None, None]
        scenery.add_mist(rng, frames, view, moved + rising, smoke, speed)
    return frames


def _foot_row(thing: Thing, t: int) -> float:
    return float(max(mapped(part.motion[t], part.outline)[:, 1].max() for part in thing.parts))


def _add_shadows(rng: np.random.Generator, frames: list[np.ndarray], things: list[Thing]) -> None:
    """Darken the ground by the silhouettes of things, sheared about their lowest row."""
    squash = rng.choice([-1, 1]) * log_uniform(rng, 0.06, 0.6)
    cast = np.array([[1, rng.normal(0, 0.9)], [0, squash]])
    softness, darkness = log_uniform(rng, 0.4, 3), rng.uniform(0.15, 0.75)
    for t, frame in enumerate(frames):
        shadow = np.zeros(frame.shape[:2], np.uint8)
        for thing in things:
            ground = about(np.array([0, _foot_row(thing, t) - 0.02 * thing.place.height]), cast)
            for part in thing.parts:
                fill(shadow, mapped(ground @ part.motion[t], part.outline))
        lit = 255 - cv2.convertScaleAbs(cv2.GaussianBlur(shadow, (0, 0), softness), alpha=darkness)
        frame[:] = cv2.multiply(frame, cv2.cvtColor(lit, cv2.COLOR_GRAY2RGB), scale=1 / 255)


def _add_reflection(rng: np.random.Generator, frames: list[np.ndarray], thing: Thing) -> None:
    """Paint a thing upside down below itself, blurred and trembling."""
    opacity, smear = rng.uniform(0.15, 0.6), (2 * int(rng.integers(1, 6)) + 1, 3)
    for t, frame in enumerate(frames):
        flip = np.array([[1, rng.normal(0, 0.02)], [0, rng.normal(-0.9, 0.02)]])
        mirror = about(np.array([0, _foot_row(thing, t)]), flip)
        for outline, surface, motion in thing.parts:
            to_tile = surface.to_tile @ motion[0] @ np.linalg.inv(mirror @ motion[t])
            paint(frame, mapped(mirror @ motion[t], outline), surface, to_tile, smear, opacity)


def _add_wake(
    rng: np.random.Generator, frames: list[np.ndarray], view: View, moved: np.ndarray, thing: Thing
) -> None:
    """Add the spray or dust behind a moving object."""
    place = thing.place
    heading = place.path[view.times.argmax()] - place.path[view.times.argmin()]
    tail = -heading / (np.hypot(*heading) + 1e-6) * rng.uniform(0.3, 2) + rng.normal(0, 0.25, 2)
    radius = place.height * log_uniform(rng, 0.06, 0.45)
    start = place.foot - (0, radius / 2)
    trail = fill(np.zeros(view.size, np.uint8), capsule(start, start + place.height * tail, radius))
    density = cv2.blur(trail, (1 + int(radius),) * 2) * np.float32(rng.uniform(0.4, 1.2) / 255)
    carried = moved + rng.uniform(0.2, 1) * place.path[..., None, None]
    scenery.add_mist(rng, frames, view, carried, density, place.speed * rng.uniform(0.3, 1))


def _add_thing(video: Video, thing: Thing, number: int, view: View, shutter: float) -> None:
    """Paint a thing on every frame, and on the ground truth. A static one has number 0."""
    frames, mask, ids = video
    for outline, surface, motion in thing.parts:
        to_tile = surface.to_tile @ thing.sliding @ motion[0] @ np.linalg.inv(motion)
        step = mapped(motion[1] - motion[0], outline.mean(0)) / view.times[1]
        width, height = (1 + 2 * min(int(shutter * abs(axis) / 2 + 0.3), 7) for axis in step)
        for t, frame in enumerate(frames):
            moved, renewal = mapped(motion[t], outline), thing.renewal[t]
            painted = paint(frame, moved, surface, to_tile[t], (width, height), 1, renewal)
            if painted:
                box, weights = painted
                ids[t][box][weights > 0.5] = number
                if t == 0:
                    mask[box] += weights * ((number > 0) - mask[box])
