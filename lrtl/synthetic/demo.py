"""The three rendered scenes of the demo."""

import numpy as np

from lrtl.synthetic.render import MARGIN, SIZE, Rigid, Scene, noise_texture, similarity

MEADOW = np.array([[58, 70, 42], [110, 122, 70], [156, 150, 96], [92, 104, 60]])
STREET = np.array([[70, 74, 82], [122, 124, 128], [164, 160, 150], [96, 98, 104]])
SHORE = np.array([[62, 92, 112], [120, 150, 160], [190, 182, 152], [92, 122, 136]])
RED = np.array([[120, 24, 20], [200, 66, 40], [236, 150, 80]])
BLUE = np.array([[24, 36, 110], [56, 92, 190], [150, 180, 236]])
PINK = np.array([[110, 20, 84], [196, 60, 150], [244, 170, 220]])


def scene(sequence: str, seed: int, length: int) -> Scene:
    """The scene of a rendered sequence, always the same; motions are in px of the frame."""
    rng = np.random.default_rng([7, seed])
    t = np.arange(length)
    width = SIZE[1]
    wave = 2 * np.pi * t / length
    if sequence == "comet":
        pan = _background(rng, MEADOW, -1.1 * t, 0.25 * t, 0.001 * t, 1 + 0.0015 * t)
        x, y = 52 + 4.2 * t, 112 - 34 * np.sin(wave / 2) + 4 * np.sin(2 * wave)
        return _scene(length, pan, draw_shape(rng, RED, 34, x, y, 0.05 * t, 1 + 0.2 * np.sin(wave)))
    if sequence == "duet":
        pan = _background(rng, STREET, 0.8 * t, -0.3 * np.sin(wave) * 6, 0 * t, 1 + 0 * t)
        first = draw_shape(
            rng, BLUE, 30, 60 + 3.6 * t, 62 + 16 * np.sin(wave), -0.04 * t, 1 + 0 * t
        )
        x, y = width - 62 - 3.4 * t, 122 - 14 * np.sin(wave)
        return _scene(
            length, pan, first, draw_shape(rng, PINK, 27, x, y, 0.06 * t, 1 + 0.1 * np.sin(wave))
        )
    pan = _background(rng, SHORE, -0.7 * t, 0.2 * t, -0.0015 * t, 1 + 0 * t)
    # Frames 17 to 31 stand still on the background: the object moves with it alone.
    moving = np.concatenate([np.arange(17), np.full(15, 16), np.arange(17, 33)])
    x, y = 60 + 5.2 * moving - 0.7 * t, 56 + 2.0 * moving + 0.2 * t
    return _scene(length, pan, draw_shape(rng, RED[:, ::-1], 33, x, y, 0.045 * moving, 1 + 0 * t))


def _scene(length: int, *layers: Rigid) -> Scene:
    """Each of the layers is an object, but the first, the background."""
    return Scene(layers, tuple(range(len(layers))), length)


def _background(
    rng: np.random.Generator, colours: np.ndarray, x: np.ndarray, y: np.ndarray, *pose: np.ndarray
) -> Rigid:
    texture = noise_texture(rng, max(SIZE) + 2 * MARGIN, colours)
    height, width = SIZE
    return Rigid(texture, None, similarity(width / 2 + x, height / 2 + y, *pose))


def draw_shape(
    rng: np.random.Generator, colours: np.ndarray, radius: float, *pose: np.ndarray
) -> Rigid:
    """A lobed shape of about `radius` px; its outline has no symmetry."""
    amplitude = radius * np.array([1, 0, 0.16, 0.2, 0.08, 0.07])
    phase = rng.uniform(0, 2 * np.pi, len(amplitude))
    outline = amplitude[:, None] * np.stack([np.cos(phase), np.sin(phase)], -1)
    outline[0] = radius, 0
    texture = noise_texture(rng, 4 * round(radius), colours)
    return Rigid(texture, outline, similarity(*pose))
