"""Synthetic clips of fixed cameras and masked lenses, with the ids (F, H, W) of their objects."""

import cv2
import numpy as np

SIZE = HEIGHT, WIDTH = 180, 320
Y, X = np.mgrid[:HEIGHT, :WIDTH].astype(np.float32)


def texture(seed, low=60, high=200, size=SIZE, grain=1.5):
    rng = np.random.default_rng(seed)
    noise = sum(
        cv2.GaussianBlur(rng.normal(size=(*size, 3)), (0, 0), sigma) * sigma
        for sigma in (grain, 4 * grain)
    )
    noise = noise + noise.mean(2, keepdims=True)
    return cv2.normalize(noise, None, low, high, cv2.NORM_MINMAX).astype(np.float32)


def plain(colour):
    return np.full((*SIZE, 3), colour, np.float32)


def ellipse(centre, axes, angle=0.0):
    u, v = X - centre[0], Y - centre[1]
    along, across = u * np.cos(angle) + v * np.sin(angle), v * np.cos(angle) - u * np.sin(angle)
    return (along / axes[0]) ** 2 + (across / axes[1]) ** 2 < 1


def shifted(image, x, y):
    return cv2.remap(image, X - np.float32(x), Y - np.float32(y), 1, None, cv2.BORDER_REFLECT)


def film(floor, paths, skins, axes, effect=None, noise=1.0):
    """Draw ellipses on paths (n, F, 2) over a floor, and pass each frame through `effect`."""
    rng, frames = np.random.default_rng(0), []
    paths = np.asarray(paths, float)
    ids = np.zeros((paths.shape[1], *SIZE), np.uint8)
    for t, truth in enumerate(ids):
        frame = (floor(t) if callable(floor) else floor).copy()
        for number, (path, skin) in enumerate(zip(paths, skins, strict=False), 1):
            dx, dy = np.gradient(path, axis=0)[t]
            inside = ellipse(path[t], axes, np.arctan2(dy, dx) if dx or dy else 0)
            frame[inside], truth[inside] = shifted(skin, *path[t] - (160, 90))[inside], number
        frame = cv2.GaussianBlur(effect(frame, t) if effect else frame, (0, 0), 0.7)
        frames.append((frame + rng.normal(0, noise, frame.shape)).clip(0, 255).astype(np.uint8))
    return np.stack(frames), ids


def animals(count=16, floor=215, colour=40, axes=(9, 4), frames=24):
    """Like animals that circle on a floor, which is an image or a colour."""
    rng, t = np.random.default_rng(count), np.arange(frames)
    paths = []
    for i in rng.permutation(24)[:count]:
        angle = rng.uniform(0, 6.28) + t * rng.choice([-0.17, 0.17])
        centre = 45 + 46 * (i % 6), 30 + 40 * (i // 6)
        paths.append(centre + 11 * np.column_stack([np.cos(angle), np.sin(angle)]))
    return film(
        floor if np.ndim(floor) == 3 else plain(floor), paths, [plain(colour)] * count, axes
    )


def crossing(seed, floor=None, frames=36, axes=(20, 13), alike=False):
    """Two objects that pass through each other in the middle of the clip."""
    rng, t = np.random.default_rng(seed), np.linspace(-1, 1, frames)[:, None]
    ways = [
        (rng.uniform(60, 90), rng.uniform(-30, 30)),
        (-rng.uniform(60, 90), rng.uniform(-30, 30)),
    ]
    paths = [(160, 90) + rng.uniform(-4, 4, 2) + t * way for way in ways]
    tints = np.array([[1, 0.3, 0.2], [1, 0.3, 0.2] if alike else [0.2, 0.4, 1]], np.float32)
    skins = [texture(seed + 1 + i, 90, 255) * tint for i, tint in enumerate(tints)]
    return film(texture(seed) if floor is None else floor, paths, skins, axes)


def walker(effect=None, floor=None, frames=24, rests=(), present=True, noise=1.0):
    """One object that crosses a textured floor, and stands still in the frames `rests`."""
    steps = np.cumsum([t not in rests for t in range(frames)])
    path = np.column_stack([60 + 200 * steps / max(steps[-1], 1), np.full(frames, 120)])
    skins = [texture(5, 40, 255) * np.float32([1, 0.35, 0.2])] * present
    return film(texture(0) if floor is None else floor, [path], skins, (18, 12), effect, noise)


def flicker(frame, t):
    return frame * (1 + 0.12 * np.sin(2.3 * t))


def exposure(frame, t):
    return frame * (0.6 if t > 9 else 1.1) + t


def cloud(frame, t):
    return frame * (1 - 0.45 * np.exp(-((X - 14 * t) ** 2 + (Y - 60) ** 2) / 60**2))[..., None]


def shadow(frame, t):
    return frame * np.where(ellipse((280 - 9 * t, 50), (30, 18)), 0.55, 1)[..., None].astype("f4")


def leaves(frame, t):
    """Foliage in the upper left, which sways by two pixels."""
    foliage = texture(9, 0, 255, grain=1.0) * np.float32([0.4, 0.8, 0.3])
    sway = 2 * np.sin(0.8 * t + Y / 25 + X / 40)
    moved = cv2.remap(foliage, X + sway, Y + sway / 2, 1, None, cv2.BORDER_REFLECT)
    return np.where((np.hypot(X + sway - 60, Y - 30) < 60)[..., None], moved, frame)


def shake(frame, t):
    return shifted(frame, 1.5 * np.sin(1.7 * t), 1.2 * np.cos(2.9 * t))


def panning(seed=0, speed=3.0):
    wall = texture(seed)
    return lambda t: shifted(wall, -speed * t, 0)


APERTURES = {
    "disc": np.hypot(X - 160, Y - 90) < 88,
    "cut disc": np.hypot(X - 170, Y - 90) < 130,
    "octagon": (abs(X - 190) < 95) & (abs(Y - 90) < 84) & (abs(X - 190) + abs(Y - 90) < 150),
    "window": (abs(X - 160) < 100) & (abs(Y - 90) < 60),
    "binoculars": np.hypot(abs(X - 160) - 55, Y - 90) < 75,
    "vignette": np.clip((125 - np.hypot(X - 160, Y - 90)) / 45, 0, 1),
}


def through(aperture, colour=4, frames=10, present=True):
    """A camera that pans behind an aperture, and an object that moves the other way."""
    share, t = APERTURES[aperture].astype(np.float32)[..., None], np.arange(frames)
    path = np.column_stack([150 + 2 * t, np.full(frames, 90)])

    def mask(frame, _):
        return share * frame + (1 - share) * plain(colour)

    return film(panning(), [path], [texture(3, 120, 255)] * present, (20, 20), mask)


def ids_on(found, truth):
    """List the ids that cover each true object, in the frames that show most of it."""
    for number in range(1, truth.max() + 1):
        inside = truth == number
        areas = inside.sum((1, 2))
        shown = np.flatnonzero(areas > 0.7 * np.median(areas))
        ids = np.array([np.bincount(found[t][inside[t]]).argmax() for t in shown])
        yield ids[ids > 0]


def id_switches(found, truth):
    return sum(np.count_nonzero(np.diff(ids)) for ids in ids_on(found, truth))
