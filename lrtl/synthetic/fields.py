"""Layered synthetic scenes, with their flow and the mask of the independently moving objects.

A pinhole camera rotates and translates through a static scene (Longuet-Higgins and Prazdny 1980).
The scene is described by its inverse depth, and has ground, walls, ledges and obstacles. These move
in the image by parallax, but count as background. So do water, leaves, and the smoke, spray,
shadows and reflections of moving objects. The objects consist of blobs and limbs, which swing and
flutter.

Lengths are in frame widths. The origin is the frame's centre; x points right and y down.
"""

from typing import NamedTuple

import cv2
import numpy as np

from lrtl.synthetic.shapes import (
    PIXEL,
    beyond,
    blob,
    capsule,
    filled,
    grid_of,
    log_triangular,
    log_uniform,
    smooth_noise,
    swirls,
    warps,
)

STILL = 0.5 * PIXEL  # an object with less independent motion is indistinguishable from background


class Camera(NamedTuple):
    """A camera's motion from one frame to the next."""

    turn: np.ndarray  # (3,) radians about x, y and z
    move: np.ndarray  # (3,) translation, in units of the distance at inverse depth 1
    focal: float


class Layer(NamedTuple):
    """A part of a scene, which occludes the layers that are listed before it."""

    inside: np.ndarray  # (h, w) opacity, 0 to 1
    flow: np.ndarray  # (2, 2, h, w), to the next frame and from the previous one, in frame widths
    moving: bool = False  # whether the layer belongs to an object instead of the background
    certain: float = 1.0  # 0 if the object moves too little to be distinguished
    churn: float = 0.0  # fraction of the texture that changes in every frame, as in water or smoke
    light: float = 1.0  # brightness factor; 0 for a shadow


def truth(layers: list[Layer]) -> tuple[np.ndarray, np.ndarray]:
    """Composite layers into the mask (h, w) of visible objects and its confidence (h, w)."""
    mask, certain = np.zeros_like(layers[0].inside), np.ones_like(layers[0].inside)
    for layer in (layer for layer in layers if layer.light):
        mask += layer.inside * (layer.moving - mask)
        certain += layer.inside * (layer.certain - certain)
    return mask, certain


def draw_things(rng: np.random.Generator, size: tuple[int, int]) -> list[list[Layer]]:
    """Sample a scene of `size` = (h, w): a list of layers per element, the background first."""
    grid, speed = grid_of(size), log_uniform(rng, 0.7 * PIXEL, 35 * PIXEL)
    cameras = _draw_cameras(rng, speed * (0.01 if rng.random() < 0.15 else 1))  # on a tripod
    background = _still(cameras, _draw_depth(rng, grid), grid)
    scene = [[Layer(np.ones(size, np.float32), background)]]
    if rng.random() < 0.3:
        scene[0].append(_draw_waves(rng, grid, background, speed))
    for _ in range(rng.choice(3, p=(0.65, 0.25, 0.1))):
        scene.append([_draw_ledge(rng, grid, cameras)])
    things = [True] * rng.choice(4, p=(0.1, 0.67, 0.16, 0.07))
    things += [False] * rng.choice(4, p=(0.4, 0.3, 0.2, 0.1))
    for moving in rng.permutation(things):
        if moving:
            scene += _draw_object(rng, grid, cameras, speed)
        else:
            scene.append([_draw_obstacle(rng, grid, cameras)])
    return scene


def camera_flow(camera: Camera, depth: np.ndarray | float, grid: np.ndarray) -> np.ndarray:
    """Compute the flow (2, h, w) of static points at an inverse depth (h, w)."""
    (a, b, c), (p, q, r), (x, y) = camera.turn.tolist(), camera.move.tolist(), grid / camera.focal
    u = a * x * y - b * (1 + x * x) + c * y + depth * (r * x - p)
    v = a * (1 + y * y) - b * x * y - c * x + depth * (r * y - q)
    return (camera.focal * np.stack([u, v])).astype(np.float32)


def _still(cameras: list[Camera], depth: np.ndarray | float, grid: np.ndarray) -> np.ndarray:
    """Compute the flow (2, 2, h, w) of static points for both camera steps."""
    return np.stack([camera_flow(camera, depth, grid) for camera in cameras])


def _draw_cameras(rng: np.random.Generator, speed: float) -> list[Camera]:
    """Sample two consecutive steps of a camera. In some scenes it shakes between them."""
    focal = rng.uniform(0.7, 2)
    turn = speed / focal * rng.uniform(-1, 1, 3) * (0.6, 1, 0.5)
    move = speed / focal * rng.uniform(-1, 1, 3) * (1, 0.4, 1.5) * rng.choice(3, p=(0.4, 0.4, 0.2))
    shake = 0.1 if rng.random() < 0.7 else 0.7
    change = [shake * speed / focal * rng.uniform(-1, 1, 3) * (0.5, 0.5, 0.2) for _ in range(2)]
    return [Camera(turn + step, move, focal) for step in change]


def _draw_depth(rng: np.random.Generator, grid: np.ndarray) -> np.ndarray:
    """Sample an inverse depth (h, w) from 0 to about 1: ground, a wall behind it, and hills."""
    depth = np.full(grid.shape[1:], rng.uniform(0, 0.5), np.float32)
    if rng.random() < 0.7:
        horizon = rng.uniform(-0.25, 0.15)
        ground = (grid[1] + rng.uniform(-0.2, 0.2) * grid[0] - horizon) * rng.uniform(0.8, 3)
        depth = np.maximum(depth, ground)
    return (depth + rng.uniform(0, 0.25) * smooth_noise(rng, depth.shape, 4)).clip(0, 1.5)


def _draw_waves(
    rng: np.random.Generator, grid: np.ndarray, still: np.ndarray, speed: float
) -> Layer:
    """Sample water or leaves that cover part of the frame, and may drift or move in gusts."""
    size, height = grid.shape[1:], max(speed, 2 * PIXEL) * log_uniform(rng, 0.05, 1.2)
    patches = smooth_noise(rng, size, 3) > rng.uniform(-0.5, 1)
    where = beyond(rng, grid) if rng.random() < 0.6 else patches
    waves = swirls(rng, size, int(log_uniform(rng, 5, 30)))
    if rng.random() < 0.5:
        waves = waves * (0.3 + np.abs(smooth_noise(rng, size, 4)))
    if rng.random() < 0.5:
        waves = waves + rng.uniform(0, 2) * rng.normal(0, 1, (2, 1, 1))
    return Layer(where.astype(np.float32), still + height * waves, churn=rng.uniform(0, 0.6))


def _draw_ledge(rng: np.random.Generator, grid: np.ndarray, cameras: list[Camera]) -> Layer:
    """Sample a ledge: near ground that ends at a depth discontinuity."""
    inside, steep = beyond(rng, grid), rng.uniform(0, 2) * rng.uniform()
    depth = rng.uniform(0.1, 1.2) + steep * (grid[1] - grid[1, 0, 0])
    depth = depth + rng.uniform(0, 0.25) * smooth_noise(rng, depth.shape, 6)
    return Layer(inside, _still(cameras, depth.clip(0, 2), grid))


def _draw_obstacle(rng: np.random.Generator, grid: np.ndarray, cameras: list[Camera]) -> Layer:
    """Sample a static object in front of the background."""
    centre = rng.uniform(-0.5, 0.5, 2) * (1, grid.shape[1] / grid.shape[2])
    if rng.random() < 0.4:  # a trunk or a post, which may extend beyond the frame
        foot = centre + np.array([rng.normal(0, 0.05), 0.8])
        outline = capsule(centre, foot, rng.uniform(0.01, 0.06))
    else:
        outline = blob(rng, centre, log_uniform(rng, 0.03, 0.25))
    return Layer(filled(outline, grid), _still(cameras, rng.uniform(0.1, 1.5), grid))


def _draw_object(
    rng: np.random.Generator, grid: np.ndarray, cameras: list[Camera], speed: float
) -> list[list[Layer]]:
    """Sample an independently moving object, with an optional shadow, reflection and plume."""
    height = grid.shape[1] / grid.shape[2]
    spread = 1 if rng.random() < 0.5 else 0.4  # people tend to centre their subject
    centre = spread * rng.uniform(-0.5, 0.5, 2) * (1, height)
    radius = log_triangular(rng, 0.02, 0.11, 0.5)
    still = _still(cameras, rng.uniform(0.1, 1.2), grid)
    pace = max(speed, 2.5 * PIXEL) * log_uniform(rng, 0.2, 4)
    angle = rng.normal(0, 0.5) + np.pi * rng.integers(2)
    own = pace * np.array([np.cos(angle), np.sin(angle)])
    if rng.random() < 0.45:  # the camera follows the object, which stays nearly fixed in the frame
        middle = still[:, :, grid.shape[1] // 2, grid.shape[2] // 2].mean(0)
        own = own * 0.2 - middle * rng.uniform(0.6, 1.1)
    size = float(np.hypot(*own))
    linear = rng.normal(0, 0.25, (2, 2)) * size / max(radius, 0.05)
    around = grid - centre[:, None, None]
    flow = still + own[:, None, None] + np.einsum("ij,jhw->ihw", linear, around)
    flow = flow + 0.1 * size * rng.normal(0, 1, (2, 2, 1, 1))  # acceleration and bouncing
    flow = flow + rng.uniform(0, 0.3) * size * warps(rng, grid.shape[1:], 5)
    churn = rng.uniform(0, 0.6) if rng.random() < 0.4 else 0.0  # fluttering or changing light
    if churn:
        flow = flow + 0.5 * churn * size * swirls(rng, grid.shape[1:], int(rng.integers(6, 20)))
    body = Layer(np.empty(0), flow.astype(np.float32), True, float(size > STILL), churn)
    parts = _draw_parts(rng, grid, body, still, centre, radius, size)
    stirred = []
    if rng.random() < 0.35:
        stirred.append([_draw_shadow(rng, parts)])
    if rng.random() < 0.12:
        parts.insert(0, _draw_reflection(rng, parts, size))
    if rng.random() < 0.25:
        tail = centre - radius * (rng.uniform(0.3, 3.5) * own / (size + 1e-9))
        tail = tail + radius * rng.normal(0, 0.4, 2)
        trail = capsule(centre, tail, radius * log_uniform(rng, 0.3, 1.6))
        stirred.append([_draw_plume(rng, filled(trail, grid), still, flow, size)])
    return [*stirred, parts]


def _draw_parts(
    rng: np.random.Generator,
    grid: np.ndarray,
    body: Layer,
    still: np.ndarray,
    centre: np.ndarray,
    radius: float,
    speed: float,
) -> list[Layer]:
    """Sample one to three blobs that move with `body`, and jointed limbs that swing or rest."""
    lumps = rng.integers(1, 4)
    places = centre + radius * rng.normal(0, 0.3 * np.sqrt(lumps - 1), (lumps, 2))
    outlines = (blob(rng, place, radius * rng.uniform(0.7, 1) / lumps**0.5) for place in places)
    parts = [body._replace(inside=filled(outline, grid)) for outline in outlines]
    for _ in range(rng.choice(7, p=(0.2, 0.1, 0.15, 0.15, 0.2, 0.1, 0.1))):
        hip = rng.choice(places) + radius * rng.uniform(-0.4, 0.4, 2)
        thigh = radius * rng.normal((0, 0.4), 0.55)
        knee, thick = hip + thigh, radius * log_uniform(rng, 0.05, 0.25)
        foot = knee + 0.7 * thigh + radius * rng.normal(0, 0.3, 2)
        limb = np.maximum(*(filled(capsule(end, knee, thick), grid) for end in (hip, foot)))
        swing = rng.normal(0, 0.5) * speed / max(radius, 0.05)
        turned = np.float32(swing) * np.stack([hip[1] - grid[1], grid[0] - hip[0]])
        rests = rng.random() < 0.15  # a foot on the ground
        parts.append(body._replace(inside=limb, flow=still if rests else body.flow + turned))
    return parts


def _draw_plume(
    rng: np.random.Generator, trail: np.ndarray, still: np.ndarray, flow: np.ndarray, size: float
) -> Layer:
    """Sample smoke, spray or dust in `trail` (h, w), with a fraction of the object's motion."""
    swirl = size * rng.uniform(0.1, 0.7) * swirls(rng, trail.shape, int(rng.integers(5, 20)))
    carried = still + rng.uniform(0, 0.9) * (flow - still)
    soft = cv2.blur(trail, (1 + round(log_uniform(rng, 0.015, 0.1) * trail.shape[1]),) * 2)
    ragged = 1 + rng.uniform(0.1, 0.6) * smooth_noise(rng, trail.shape, int(rng.integers(8, 60)))
    inside = (soft * ragged * np.float32(rng.uniform(0.5, 1.2))).clip(0, 1)
    return Layer(inside, carried + swirl, churn=rng.uniform(0, 0.6), light=rng.uniform(1, 2))


def _draw_shadow(rng: np.random.Generator, parts: list[Layer]) -> Layer:
    """Sample an object's shadow on the ground, starting at the object's lowest row."""
    inside, lowest = _silhouette(parts)
    lean, height = rng.normal(0, 0.8), rng.choice([-1, 1]) * rng.uniform(0.1, 0.5)
    foot = lowest - rng.uniform(0, 0.02) * inside.shape[1]
    cast = np.array([[1, lean, -lean * foot], [0, height, (1 - height) * foot]])
    shadow = cv2.warpAffine(inside, cast, inside.shape[::-1])
    shadow = cv2.GaussianBlur(shadow, (0, 0), log_uniform(rng, 0.001, 0.01) * inside.shape[1])
    return Layer(shadow * np.float32(rng.uniform(0.25, 0.8)), parts[0].flow, light=0.0)


def _silhouette(parts: list[Layer]) -> tuple[np.ndarray, int]:
    """Return the union (h, w) of an object's parts, and its lowest row."""
    inside = np.max([part.inside for part in parts], 0)
    return inside, int(np.flatnonzero(inside.max(1) > 0.5).max(initial=0))


def _draw_reflection(rng: np.random.Generator, parts: list[Layer], size: float) -> Layer:
    """Sample an object's reflection in water below it."""
    inside, lowest = _silhouette(parts)
    rows = np.arange(len(inside))
    above = 2 * lowest - rows
    image = np.where(((rows > lowest) & (above >= 0))[:, None], inside[above.clip(0, lowest)], 0)
    swirl = size * rng.uniform(0.1, 0.8) * swirls(rng, inside.shape, int(rng.integers(8, 30)))
    ripples = cv2.resize(smooth_noise(rng, (60, 20), 60), inside.shape[::-1])
    image = cv2.blur(image, (int(rng.integers(2, 20)), 2)) * (rng.uniform(0.3, 0.8) + 0.1 * ripples)
    return Layer(image.clip(0, 1), parts[0].flow + swirl, churn=rng.uniform(0, 0.5))
