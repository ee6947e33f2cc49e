"""Scenes on which a tiny network learns from motion in seconds, to compare losses of tracks.

Two rigid shapes wander, spin and occlude each other before a panning camera. Their colours differ
from the background's, so a network of any size can draw them once its loss asks for them.

The camera has a wide angle, so the background's tracks use up the five singular values that Eq. 4
does not penalise. An affine background has rank 3, and would take in an object almost for free.

Lengths are in px of a frame of size `lrtl.synthetic.render.SIZE`.
"""

import cv2
import numpy as np

from lrtl.synthetic.demo import MEADOW, PINK, RED, STREET, draw_shape
from lrtl.synthetic.render import SIZE, Rigid, Scene, noise_texture
from lrtl.synthetic.sprites import CENTRE, Camera, Sprite, draw_path, sum_from_middle

FOCAL_LENGTH = 250.0  # px, for a field of view of 65 degrees
PAN_SPEED = 6.0  # px per frame, in the middle of the frame
CAMERA_WANDER = (0.0, 0.3, 0.1)  # of the tilt, the pan and the roll, relative to `PAN_SPEED`
RADII = (28.0, 40.0)  # the least and the most px of a shape
SHAPE_SPEEDS = (4.0, 2.4, 0.06, 0.015)  # per frame: px along x and y, radians and relative growth
MAX_OFFSET = (70.0, 35.0)  # px from the frame's centre to the shapes' midpoint, along x and y
DISTANCES = (50.0, 110.0)  # the least and the most px between the shapes along x


def draw_scene(rng: np.random.Generator, length: int) -> Scene:
    """Sample a scene of `length` frames."""
    background = _draw_background(rng, length)
    midpoint = CENTRE + rng.uniform(-1, 1, 2) * MAX_OFFSET
    reach = np.array([rng.choice([-1, 1]) * rng.uniform(*DISTANCES) / 2, 0])
    shapes = [_draw_moving_shape(rng, length, midpoint + side * reach) for side in (-1, 1)]
    return Scene((background, *shapes), (0, 1, 2), length)


def _draw_background(rng: np.random.Generator, length: int) -> Sprite:
    """Sample a distant, textured plane, and the camera that pans across it."""
    turns = draw_path(rng, length, 3) * CAMERA_WANDER
    turns[:, 1] += rng.choice([-1, 1])
    angles = sum_from_middle(turns * PAN_SPEED / FOCAL_LENGTH)
    rotations = np.stack([cv2.Rodrigues(angle)[0] for angle in angles])
    camera = Camera(rotations, np.zeros((length, 3)), FOCAL_LENGTH, PAN_SPEED)
    texture = noise_texture(rng, 2 * max(SIZE), rng.choice([MEADOW, STREET]))
    no_bends = np.empty((0, 2)), np.empty((length, 0, 2))
    return Sprite(texture, None, camera.over(np.zeros(3)), *no_bends)


def _draw_moving_shape(rng: np.random.Generator, length: int, place: np.ndarray) -> Rigid:
    """Sample a shape that is at `place` (2,) in the middle frame."""
    x, y, angle, growth = sum_from_middle(draw_path(rng, length, 4) * SHAPE_SPEEDS).T
    colours = RED + rng.uniform() * (PINK - RED)
    pose = place[0] + x, place[1] + y, angle, np.exp(growth)
    return draw_shape(rng, colours, rng.uniform(*RADII), *pose)
