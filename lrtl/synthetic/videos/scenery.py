"""The camera, and what counts as background: the backdrop, obstacles, water, smoke and leaves."""

from typing import Any, NamedTuple

import cv2
import numpy as np

from lrtl.synthetic.fields import Camera, camera_flow
from lrtl.synthetic.shapes import blob, capsule, grid_of, log_uniform, smooth_noise
from lrtl.synthetic.videos.paint import (
    CLOUDS,
    TILE,
    TILES,
    coloured,
    draw_palette,
    draw_surface,
    mixed,
    paint,
    tile,
)

COARSE = 4  # pixels between the points at which smooth displacements are computed
MAX_ZOOM = 0.4  # of the frame, from the middle frame to any other


class View(NamedTuple):
    """The frames of a video, and the camera's displacement from the middle frame to each."""

    size: tuple[int, int]
    times: np.ndarray  # (T,) in frames; the first is the middle frame, at 0
    cameras: list[Camera]
    zooms: np.ndarray  # (T,)

    def displacements(self, depth: np.ndarray, grid: np.ndarray) -> np.ndarray:
        """Return how far (T, 2, ...) in pixels the static scene has moved at points (2, ...).

        `grid` is in frame widths from the centre, and `depth` is the inverse depth there.
        """
        moves = zip(self.cameras, self.zooms, strict=True)
        return self.size[1] * np.stack([camera_flow(c, depth, grid) + z * grid for c, z in moves])

    def static(self, place: np.ndarray, depth: float, slant: np.ndarray | float = 0) -> np.ndarray:
        """Return the motion (T, 3, 3) of a static plane that has an inverse depth at a point.

        `slant` is the change of inverse depth over a tenth of the frame's width, in x and y.
        """
        width = self.size[1]
        points = place + np.array([[0, 0], [width / 10, 0], [0, width / 10]])
        grid = (points + 0.5 - np.array(self.size[::-1]) / 2).T / width
        moved = self.displacements(depth + np.r_[0, np.zeros(2) + slant], grid)
        ones = np.ones((len(moved), 1, 3))
        return np.r_[points.T, ones[0]] @ np.linalg.inv(np.hstack([points.T - moved, ones]))


def wander(rng: np.random.Generator, times: np.ndarray, axes: int, rate: float) -> np.ndarray:
    """Sample an oscillation (T, axes) from 0, of about unit speed and `rate` radians a frame."""
    rates, phases = rate * np.exp(rng.normal(0, 0.4, (2, axes))), rng.uniform(0, 7, (2, axes))
    return ((np.sin(rates * times[:, None, None] + phases) - np.sin(phases)) / rates).sum(1)


def draw_view(
    rng: np.random.Generator,
    size: tuple[int, int],
    times: np.ndarray,
    pace: float,
    followed: tuple[np.ndarray, float] | None,
) -> View:
    """Sample a camera that stands, turns or travels at about `pace` pixels a frame.

    `followed` has the path (T, 2) in pixels and the inverse depth of an object to follow.
    """
    focal, kind = rng.uniform(0.7, 2.5), rng.choice(3, p=(0.22, 0.4, 0.38))
    unit = 1 / (size[1] * focal)  # radians that shift the image by a pixel
    speed = unit * pace * log_uniform(rng, 0.1, 2) * (kind > 0)
    turn = speed * times[:, None] * rng.uniform(-1, 1, 3) * (0.5, 1, 0.25)
    move = speed * times[:, None] * rng.uniform(-1, 1, 3) * (1.5, 0.4, 3) * (kind == 2)
    if rng.random() < (0.7 if kind else 0.25):
        shake = unit * log_uniform(rng, 0.03, 1.5)
        turn = turn + shake * wander(rng, times, 3, log_uniform(rng, 0.15, 2)) * (1, 1, 0.6)
        move = move + shake * wander(rng, times, 3, 0.3) * rng.uniform() * (kind == 2)
    if followed and kind:
        path = unit * followed[0] * rng.uniform(0.7, 1.1)
        if kind == 2 and rng.random() < 0.5:
            move[:, :2] += path / max(followed[1], 0.3)
        else:
            turn[:, :2] += path[:, ::-1] * (-1, 1)
    move[:, 2] = move[:, 2].clip(-MAX_ZOOM / 2, MAX_ZOOM / 2)
    zoom = rng.normal(0, 0.002 * pace**0.5) * (kind > 0 and rng.random() < 0.2)
    cameras = [Camera(*pair, focal) for pair in zip(turn, move, strict=True)]
    return View(size, times, cameras, (zoom * times).clip(-MAX_ZOOM / 2, MAX_ZOOM / 2))


class Ground(NamedTuple):
    """The inverse depth of a floor that ends at a wall."""

    horizon: float  # its row
    slope: float  # inverse depth per row below it
    wall: float

    def depth(self, row: Any) -> Any:
        """Return the inverse depth at rows."""
        return np.clip((row - self.horizon) * self.slope, self.wall, 1.5)


def draw_ground(rng: np.random.Generator, height: int) -> Ground:
    """Sample the ground of frames of a height."""
    slope = rng.uniform(0.3, 1.6) / height * (rng.random() < 0.8)
    return Ground(height * rng.uniform(-0.5, 0.7), slope, rng.uniform(0.01, 0.45))


def band(rng: np.random.Generator, size: tuple[int, int], row: float, far: float) -> np.ndarray:
    """Sample the outline of everything between a ragged line near one row and a far row."""
    x = np.linspace(-2, 3, 240) * size[1]
    noise = (smooth_noise(rng, (2, 240), 2)[0], np.cumsum(rng.normal(0, 1, 240)))
    line = rng.uniform(0, 1.5) ** 2 * (noise[0] + 2 * (noise[1] - noise[1][120]))
    line = row + line + rng.normal(0, 0.15) * (x - size[1] / 2)
    return np.stack([np.r_[x, x[-1], x[0]], np.r_[line, far, far]], 1)


def draw_clutter(rng: np.random.Generator, size: tuple[int, int], place: np.ndarray) -> np.ndarray:
    """Sample the outline of a box, a post, a line or a lump that stands at a place."""
    extent, kind = size[0] * log_uniform(rng, 0.03, 0.4), rng.integers(5)
    if kind == 0:
        corners = np.array([(-1, 0), (1, 0), (1, -2), (-1, -2)]) * np.exp(rng.normal(0, 0.5, 2))
        return place + extent * (corners + rng.normal(0, 0.06, (4, 2)))
    if kind <= 2:
        angle = rng.normal(0, 0.06) if kind == 1 else rng.uniform(-2, 2)
        top = place + size[0] * rng.uniform(0.2, 1.3) * np.array([np.sin(angle), -np.cos(angle)])
        return capsule(place, top, log_uniform(rng, 0.4, 12 if kind == 1 else 3))
    outline = blob(rng, place - (0, 0.7 * extent), extent)
    if kind == 3:
        outline = outline.repeat(3, 0) + rng.normal(0, 0.08 * extent, (3 * len(outline), 2))
    return outline


def draw_backdrop(rng: np.random.Generator, size: tuple[int, int], light: np.ndarray) -> np.ndarray:
    """Sample a still picture (h, w, 3) uint8 with many edges that belong to no object."""
    picture, kinship = np.zeros((*size, 3), np.uint8), rng.uniform(0, 1)
    rows = [-10 * size[0], *np.sort(rng.uniform(0, size[0], rng.integers(4)))]
    outlines = [band(rng, size, row, 10 * size[0]) for row in rows]
    count = int(log_uniform(rng, 2, 60)) * (rng.random() < 0.8)
    places = rng.uniform(0, 1, (count, 2)) * size[::-1]
    for outline in (*outlines, *(draw_clutter(rng, size, place) for place in places)):
        surface = draw_surface(rng, light, kinship * rng.uniform(0.6, 1))
        paint(picture, outline, surface, surface.to_tile)
    if rng.random() < 0.15:  # out of focus
        picture = cv2.GaussianBlur(picture, (0, 0), log_uniform(rng, 0.6, 3))
    return picture


def sample(
    image: np.ndarray, moved: np.ndarray, size: tuple[int, int], scale: Any = 1
) -> np.ndarray:
    """Sample an image at a frame's pixels minus coarse displacements (2, m, n), times a scale."""
    x, y = (cv2.resize(axis.astype(np.float32), size[::-1]) for axis in moved)
    sx, sy = np.float32(scale) * np.ones(2, np.float32)
    columns, rows = (np.arange(side, dtype=np.float32) for side in size[::-1])
    places = (columns - x) * sx, (rows[:, None] - y) * sy
    return cv2.remap(image, *places, cv2.INTER_LINEAR, None, cv2.BORDER_REFLECT)


def coarse_grid(size: tuple[int, int]) -> np.ndarray:
    """Return the points (2, m, n) of coarse displacements, in frame widths from the centre."""
    return grid_of((size[0] // COARSE, size[1] // COARSE))


def draw_sway(rng: np.random.Generator, view: View, speed: float, cells: int) -> np.ndarray:
    """Sample displacements (T, 2, m, n) that oscillate at about `speed` pixels a frame."""
    size = coarse_grid(view.size).shape[1:]
    modes = np.stack([smooth_noise(rng, size, cells) for _ in range(4)]).reshape(2, 2, *size)
    amounts = speed * wander(rng, view.times, 2, log_uniform(rng, 0.1, 1))
    return np.tensordot(amounts, modes, 1) * np.array([1, rng.uniform(0.3, 1)])[:, None, None]


def draw_fluid(
    rng: np.random.Generator, view: View, moved: np.ndarray, speed: float, stretch: float
) -> list[np.ndarray]:
    """Sample T textures (h, w) uint8 that drift, swirl and renew themselves.

    Args:
        rng, view: the random generator, and the frames.
        moved: (T, 2, m, n) the displacements of the static scene.
        speed: in pixels a frame.
        stretch: the ratio of the width of ripples to their height.
    """
    scale = np.array([1 / stretch, 1]) / log_uniform(rng, 0.35, 2.2)
    drift = speed * rng.normal(0, 0.6, 2) * rng.uniform() ** 0.5
    sway = draw_sway(rng, view, speed * rng.uniform(0.1, 0.8), int(log_uniform(rng, 3, 14)))
    angles = 0.8 + log_uniform(rng, 0.03, 0.9) * view.times
    layers = []
    for _ in range(2):
        texture = tile(int(rng.integers(CLOUDS if rng.random() < 0.8 else TILES)))
        own = drift + speed * rng.normal(0, 0.3, 2)
        path = (rng.uniform(0, TILE, 2) + view.times[:, None] * own)[..., None, None]
        layers.append([sample(texture, one, view.size, scale) for one in moved + sway + path])
    return [*map(mixed, *layers, angles)]


def add_water(
    rng: np.random.Generator,
    frames: list[np.ndarray],
    view: View,
    moved: np.ndarray,
    light: np.ndarray,
    speed: float,
) -> None:
    """Cover all or the lower part of frames with water, which may have a breaking wave."""
    size, stretch = view.size, log_uniform(rng, 1, 8)
    shore = size[0] * rng.uniform(-0.6, 0.7)
    rows = np.arange(size[0])[:, None] + rng.normal(0, 0.1) * np.arange(size[1])
    water = (rows - shore).clip(0, 1).astype(np.float32) * min(1, rng.uniform(0.6, 2))
    if rng.random() < 0.15:
        water = 1 - water
    palette = draw_palette(rng, light, log_uniform(rng, 4, 50), rng.uniform(0.5, 1))
    textures = draw_fluid(rng, view, moved, speed, stretch)
    for frame, values, one in zip(frames, textures, moved, strict=True):
        weights = sample(water, one, size)
        frame[:] = cv2.blendLinear(coloured(values, palette), frame, weights, 1 - weights)
    if rng.random() < 0.5:
        crest = rng.uniform(0, size[0]) + rng.uniform(0, 20) * smooth_noise(rng, size, 3)
        foam = np.exp(-np.square((rows - crest) / log_uniform(rng, 2, 25))).astype(np.float32)
        rolling = (view.times[:, None] * speed * rng.normal(0, 0.7, 2))[..., None, None]
        add_mist(rng, frames, view, moved + rolling, foam, speed)


def add_mist(
    rng: np.random.Generator,
    frames: list[np.ndarray],
    view: View,
    moved: np.ndarray,
    density: np.ndarray,
    speed: float,
) -> None:
    """Add smoke, spray or foam of a density (h, w) that follows displacements (T, 2, m, n)."""
    level = rng.uniform(150, 250) if rng.random() < 0.85 else rng.uniform(30, 150)
    palette = draw_palette(rng, level + rng.normal(0, 6, 3), log_uniform(rng, 3, 22), 1)
    ragged, textures = log_uniform(rng, 0.004, 0.03), draw_fluid(rng, view, moved, speed, 1)
    for frame, values, one in zip(frames, textures, moved, strict=True):
        thickness = 1 + ragged * (values - np.float32(128))
        weights = (sample(density, one, view.size) * thickness).clip(0, 1).astype(np.float32)
        frame[:] = cv2.blendLinear(coloured(values, palette), frame, weights, 1 - weights)
