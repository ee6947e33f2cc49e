"""Videos of real pictures with exact tracks, each drawn from a seed.

A camera pans over a frame of one of DAVIS's training videos, and then stops or turns. Cut-outs of
the objects of other videos move and rotate in front of it. The seed's remainder chooses one of the
`KINDS` of difficulty. Places and poses are complex numbers, so that a factor rotates and scales.
"""

from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

from bench.cut_outs import cut_out, read
from bench.markers import compressed
from lrtl.datasets import davis
from lrtl.tracker.fields import is_inside, sample

KINDS = (
    "stops",  # of the camera and the objects, which all other kinds have too
    "light",
    "focus",
    "shadow",
    "motion blur",
    "compression",
    "turning lookalikes",
    "passing lookalikes",
    "occlusion",
    "small objects",
    "leaving points",  # a fast pan carries them out of the frame, and back
    "repeating texture",  # the same, along tiles that differ only a little
)
FRAMES, HEIGHT, WIDTH = 21, 480, 854
TIMES = np.arange(FRAMES)
CENTRE = complex(WIDTH, HEIGHT) / 2
SCENES = sorted({*davis.SEQUENCES} - {*davis.SCORED})
OBJECTS = ("bear", "car-turn", "elephant", "hike", "lucia", "mallard-water", "rhino", "bus")


class Layer(NamedTuple):
    """A rigid picture on its path."""

    picture: np.ndarray  # (h, w, 4) float32, with colours multiplied by an alpha from 0 to 1
    centres: np.ndarray  # (T,) of the picture in the frames
    turns: np.ndarray  # (T,)
    points: int  # how many are tracked

    def drawn(self, time: float) -> np.ndarray:
        centre, turn = (np.interp(time, TIMES, one) for one in (self.centres, self.turns))
        shift = centre - turn * complex(*self.picture.shape[1::-1]) / 2
        matrix = [[turn.real, -turn.imag, shift.real], [turn.imag, turn.real, shift.imag]]
        return cv2.warpAffine(self.picture, np.array(matrix), (WIDTH, HEIGHT))

    def tracks(self, points: np.ndarray) -> np.ndarray:
        """Follow points (N, 2) of the first frame: (T, N, 2)."""
        offsets = (points @ (1, 1j) - self.centres[0]) / self.turns[0]
        places = self.centres[:, None] + self.turns[:, None] * offsets
        return np.stack([places.real, places.imag], 2)


class Scene(NamedTuple):
    kind: str
    frames: list[np.ndarray]
    tracks: np.ndarray  # (T, N, 2)
    visible: np.ndarray  # (T, N)


def draw_scene(archive: Path, seed: int) -> Scene:
    """Film a scene, with pictures from DAVIS-data.zip."""
    rng, kind = np.random.default_rng(seed), KINDS[seed % len(KINDS)]
    event = int(rng.integers(5, 10))  # the frame at which the camera and the picture change
    layers = [_background(archive, rng, event, kind), *_objects(archive, rng, kind)]
    exposure = np.linspace(-0.5, 0.5, 7) if kind == "motion blur" else [0]
    frames = [
        np.mean([_composite(layers, t + lag) for lag in (exposure if t >= event else [0])], 0)
        for t in TIMES
    ]
    tracks, visible = [], []
    for depth, layer in enumerate(layers):
        covers = [
            sum((one.drawn(t)[..., 3] for one in layers[depth + 1 :]), 0 * frames[0][..., 0])
            for t in TIMES
        ]
        tracks.append(layer.tracks(_choose_points(layer, covers[0], rng)))
        visible.append(
            [
                (sample(cover, places.T) < 0.5) & is_inside(*places.T, cover.shape)
                if len(places)
                else []
                for cover, places in zip(covers, tracks[-1], strict=True)
            ]
        )
    frames = _degraded(frames, rng, kind, event)
    return Scene(kind, frames, np.concatenate(tracks, 1), np.concatenate(visible, 1).astype(bool))


def _composite(layers: list[Layer], time: float) -> np.ndarray:
    frame = np.zeros((HEIGHT, WIDTH, 3), np.float32)
    for drawn in (layer.drawn(time) for layer in layers):
        frame = drawn[..., :3] + (1 - drawn[..., 3:]) * frame
    return frame


def _direction(rng: np.random.Generator) -> complex:
    return np.exp(2j * np.pi * rng.random())


def _path(rng: np.random.Generator, speed: float, event: int) -> np.ndarray:
    """Start at 0, and stop or turn in one frame."""
    before, after = speed * _direction(rng), speed * _direction(rng) * rng.integers(2)
    return before * TIMES.clip(max=event) + after * (TIMES - event).clip(0)


def _background(archive: Path, rng: np.random.Generator, event: int, kind: str) -> Layer:
    photo = read(archive, rng.choice(SCENES), rng.integers(20))[0]
    photo = np.pad(photo, ((200, 200), (200, 200), (0, 0)), "reflect")
    if kind == "repeating texture":
        tiles = np.tile(photo[400:490, 550:660], (10, 12, 1))[: len(photo), : photo.shape[1]]
        photo = 0.85 * tiles + 0.15 * photo
    picture = np.dstack([photo, np.ones(photo.shape[:2])]).astype(np.float32)
    turns = 1.2 * np.exp(complex(*rng.uniform(-0.003, 0.003, 2)) * TIMES)
    if kind in ("leaving points", "repeating texture"):
        way = rng.uniform(16, 26) * rng.choice([1, -1]) * np.exp(1j * rng.uniform(-0.3, 0.3))
        return Layer(picture, CENTRE + way * (event + 4 - abs(TIMES - event - 4)), turns, 60)
    return Layer(picture, CENTRE + _path(rng, rng.uniform(3, 9), event), turns, 30)


def _sprite(archive: Path, rng: np.random.Generator, side: float) -> np.ndarray:
    """Cut out an object, with the area of a square."""
    picture = cut_out(archive, rng.choice(OBJECTS), rng.integers(20))
    left, top, width, height = cv2.boundingRect(picture[..., 3])
    picture = picture[top : top + height, left : left + width] / np.float32([1, 1, 1, 255])
    picture[..., :3] *= picture[..., 3:]
    scale = side / picture[..., 3].sum() ** 0.5
    return cv2.resize(picture, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA)


def _objects(archive: Path, rng: np.random.Generator, kind: str) -> list[Layer]:
    if "lookalikes" in kind:  # the second one turns into the first one's first pose
        picture, spin = _sprite(archive, rng, rng.uniform(40, 70)), rng.uniform(0.04, 0.08)
        gap = rng.uniform(5, 9) * (10 - TIMES) + 1j * rng.uniform(12, 40)
        gap = gap * _direction(rng) if "passing" in kind else 150 + _path(rng, 2, 10)
        return [
            Layer(picture, CENTRE + side * gap, np.exp(1j * spin * (TIMES - delay)), 10)
            for side, delay in ((-1, 0), (1, rng.integers(7, 15)))
        ]
    count, sides, points = (6, (12, 26), 2) if kind == "small objects" else (3, (40, 110), 8)
    layers = []
    for x in np.linspace(-250, 250, count):
        path = _path(rng, rng.uniform(3, 12), rng.integers(5, 15))
        turns = np.exp(complex(rng.uniform(-0.01, 0.01), rng.uniform(-0.04, 0.04)) * TIMES)
        centres = CENTRE + complex(x, rng.uniform(-100, 100)) + path - path.mean()
        layers.append(Layer(_sprite(archive, rng, rng.uniform(*sides)), centres, turns, points))
    for hidden in layers[::2] if kind == "occlusion" else ():
        centres = hidden.centres[10] + rng.uniform(14, 22) * _direction(rng) * (TIMES - 10)
        layers.append(Layer(_sprite(archive, rng, 120), centres, np.ones(FRAMES, complex), 3))
    return layers


def _choose_points(layer: Layer, cover: np.ndarray, rng: np.random.Generator) -> np.ndarray:
    """Choose points (N, 2) in plain view in the first frame: half at corners, and half anywhere."""
    drawn = layer.drawn(0)
    clear = cv2.erode(np.uint8(drawn[..., 3] - cover > 0.99), np.ones((5, 5)), borderValue=0)
    grey = cv2.cvtColor(drawn[..., :3], cv2.COLOR_RGB2GRAY)
    corners = cv2.goodFeaturesToTrack(grey, 4 * layer.points, 0.02, 12, mask=clear)
    kinds = np.empty((0, 2)) if corners is None else corners[:, 0], np.argwhere(clear)[:, ::-1]
    return np.concatenate([rng.permutation(one)[: -(-layer.points // 2)] for one in kinds])


def _degraded(
    frames: list[np.ndarray], rng: np.random.Generator, kind: str, event: int
) -> list[np.ndarray]:
    """Change the light or the focus over up to three frames, add noise, and compress."""
    strengths = ((TIMES - event) / rng.integers(1, 4)).clip(0, 1)
    gain = rng.choice([0.5, 0.7, 1.4]) * rng.uniform(0.9, 1.1, 3)
    sigma, (y, x) = rng.uniform(2, 4), np.indices((HEIGHT, WIDTH))
    across = ((x + 1j * y - CENTRE) * _direction(rng)).real[..., None]
    result = []
    for t, (frame, strength) in enumerate(zip(frames, strengths, strict=True)):
        if kind == "light":
            frame = frame * gain**strength
        elif kind == "focus" and strength:
            frame = cv2.GaussianBlur(frame, (0, 0), sigma * strength)
        elif kind == "shadow":  # a band with soft edges crosses the frame
            frame = frame * (0.5 + (abs(across - 30 * (t - 12)) - 130).clip(0, 25) / 50)
        noise = 1.5 * rng.standard_normal((HEIGHT, WIDTH, 1))
        result.append((frame + noise).round().clip(0, 255).astype(np.uint8))
    return compressed(result, crf=38 if kind == "compression" else 20)
