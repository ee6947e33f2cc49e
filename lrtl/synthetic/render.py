"""A small renderer of textured shapes in motion, with exact masks, flow and tracks.

A scene is a stack of layers, the background first. In each frame, a transform maps a layer's own
coordinates to frame coordinates. Both are (x, y) in px.
"""

from dataclasses import dataclass
from typing import Protocol

import cv2
import numpy as np

SIZE = (180, 320)  # H, W in px
MARGIN = 256  # px of background texture around the frame


class Layer(Protocol):
    """A moving textured surface with its own coordinates (x, y), in px."""

    def to_layer(self, t: int, points: np.ndarray) -> np.ndarray:
        """Map points (2, N) of frame t to layer coordinates."""

    def to_frame(self, t: int, points: np.ndarray) -> np.ndarray:
        """Map points (2, N) in layer coordinates to frame t."""

    def inside(self, points: np.ndarray) -> np.ndarray:
        """Return the signed distance (N,) in px of points (2, N) to the edge, positive inside."""

    def colour(self, points: np.ndarray) -> np.ndarray:
        """Return the RGB values (H, W, 3) float32 in 0..255 at layer points (2, H, W)."""


@dataclass(frozen=True)
class Rigid:
    """A star-convex shape that rotates, scales and moves; the background if `outline` is None."""

    texture: np.ndarray  # (S, S, 3) float32 in 0..255, its centre at the layer's origin
    outline: np.ndarray | None  # Fourier coefficients (n, 2) of the radius over the angle, in px
    motion: np.ndarray  # (T, 2, 3) from layer to frame coordinates

    def to_layer(self, t: int, points: np.ndarray) -> np.ndarray:
        """See `Layer`."""
        return apply(invert(self.motion[t]), points)

    def to_frame(self, t: int, points: np.ndarray) -> np.ndarray:
        """See `Layer`."""
        return apply(self.motion[t], points)

    def inside(self, points: np.ndarray) -> np.ndarray:
        """See `Layer`. The distance is measured along the ray from the origin."""
        if self.outline is None:
            return np.full(points.shape[1], np.inf)
        # The Fourier series is a polynomial in the complex direction, which needs no sines.
        position = points[0] + 1j * points[1]
        distance = np.abs(position)
        direction = np.divide(position, distance, out=np.ones_like(position), where=distance > 0)
        cosine, sine = self.outline[::-1].T
        return np.polyval(cosine - 1j * sine, direction).real - distance

    def colour(self, points: np.ndarray) -> np.ndarray:
        """See `Layer`."""
        return look_up(self.texture, points)


@dataclass(frozen=True)
class Scene:
    """Layers from back to front. `objects` has each layer's object id, or 0 for background."""

    layers: tuple[Layer, ...]
    objects: tuple[int, ...]
    length: int  # frames T

    def frame(self, t: int) -> np.ndarray:
        """Render frame t as RGB (H, W, 3) uint8, edges anti-aliased over a pixel."""
        points = _grid()
        image = np.zeros((*SIZE, 3), np.float32)
        for layer in self.layers:
            own = layer.to_layer(t, points)  # (2, HW)
            alpha = np.clip(layer.inside(own) + 0.5, 0, 1).reshape(*SIZE, 1)
            left, top, width, height = cv2.boundingRect((alpha > 0).view(np.uint8))
            if width:
                box = slice(top, top + height), slice(left, left + width)
                colour = layer.colour(own.reshape(2, *SIZE)[:, *box])
                image[box] += alpha[box].astype(np.float32) * (colour - image[box])
        return np.clip(np.rint(image), 0, 255).astype(np.uint8)

    def mask(self, t: int) -> np.ndarray:
        """Return the object ids (H, W) uint8 of frame t; 0 is the background."""
        return self.ids(t, _grid()).reshape(SIZE).astype(np.uint8)

    def ids(self, t: int, points: np.ndarray) -> np.ndarray:
        """Return the id (N,) of the visible object at points (2, N) of frame t."""
        return np.array(self.objects)[self.front(t, points)]

    def front(self, t: int, points: np.ndarray) -> np.ndarray:
        """Return the index (N,) of the frontmost layer at points (2, N) of frame t."""
        return front_of(self.covering(t, points))

    def covering(self, t: int, points: np.ndarray) -> np.ndarray:
        """Test which layers cover points (2, N) of frame t, even if occluded: (layers, N) bool."""
        return np.stack([one.inside(one.to_layer(t, points)) > 0 for one in self.layers])

    def flow(self, t: int, gap: int) -> np.ndarray:
        """Compute the exact flow (2, H, W) float32 in px from frame t to frame t + gap."""
        points = _grid()
        moved = self.carry(self.front(t, points), points, t, t + gap)
        return (moved - points).reshape(2, *SIZE).astype(np.float32)

    def tracks(self, t: int, points: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Compute the exact tracks of points (2, N) of frame t through all frames.

        Returns:
            Positions (T, 2, N) in px, and visibility (T, N). A point is visible if it is inside the
            frame and not occluded.
        """
        front = self.front(t, points)
        positions = np.stack([self.carry(front, points, t, s) for s in range(self.length)])
        positions[t] = points  # rounding could move a point on the border out of its own frame
        limit = np.array(SIZE[::-1])[:, None] - 1
        inside = ((positions >= 0) & (positions <= limit)).all(1)
        seen = np.stack([self.front(s, positions[s]) == front for s in range(self.length)])
        return positions, inside & seen

    def carry(self, front: np.ndarray, points: np.ndarray, t: int, s: int) -> np.ndarray:
        """Map points (2, N) on the layers `front` (N,) from frame t to frame s."""
        moved = np.empty(points.shape)
        for index in np.unique(front):
            layer, on = self.layers[index], np.flatnonzero(front == index)
            moved[0, on], moved[1, on] = layer.to_frame(s, layer.to_layer(t, points.take(on, 1)))
        return moved


def front_of(covering: np.ndarray) -> np.ndarray:
    """Find the last layer (N,) that covers each point, given (layers, N) bool.

    The first layer must cover every point.
    """
    return len(covering) - 1 - covering[::-1].argmax(0)


def look_up(texture: np.ndarray, points: np.ndarray) -> np.ndarray:
    """Sample colours (H, W, 3) from a texture (S, S, 3), which is mirrored at its borders.

    The points (2, H, W) are relative to the texture's centre.
    """
    x, y = (points + (texture.shape[0] - 1) / 2).astype(np.float32)
    return cv2.remap(texture, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REFLECT)


def apply(transform: np.ndarray, points: np.ndarray) -> np.ndarray:
    """Apply a (2, 3) affine transform, or a (3, 3) homography, to points (2, N)."""
    moved = transform[:, :2] @ points + transform[:, 2:]
    return moved if len(moved) == 2 else moved[:2] / moved[2]


def invert(transform: np.ndarray) -> np.ndarray:
    """Invert a (2, 3) affine transform."""
    inverse = np.linalg.inv(transform[:, :2])
    return np.concatenate([inverse, -inverse @ transform[:, 2:]], 1)


def similarity(x, y, angle, scale) -> np.ndarray:
    """Build transforms (T, 2, 3) that scale, rotate by `angle` in radians and move to (x, y)."""
    cosine, sine = scale * np.cos(angle), scale * np.sin(angle)
    return np.stack([np.stack([cosine, -sine, x], -1), np.stack([sine, cosine, y], -1)], -2)


def noise_texture(rng: np.random.Generator, size: int, colours: np.ndarray) -> np.ndarray:
    """Sample a cloudy texture (size, size, 3): octaves of noise mapped to `colours` (n, 3)."""
    total = np.zeros((size, size))
    for octave in range(2, 7):
        coarse = rng.standard_normal((2**octave, 2**octave))
        total += cv2.resize(coarse, (size, size), interpolation=cv2.INTER_CUBIC) / octave
    rank = (total - total.min()) / np.ptp(total) * (len(colours) - 1)
    channels = [np.interp(rank, np.arange(len(colours)), colours[:, c]) for c in range(3)]
    grain = 10 * rng.standard_normal((size, size, 1))
    fine = cv2.GaussianBlur(grain, (0, 0), 0.8)[..., None]
    return (np.stack(channels, -1) + 2 * fine).astype(np.float32)


def _grid() -> np.ndarray:
    ys, xs = np.mgrid[: SIZE[0], : SIZE[1]]
    return np.stack([xs.ravel(), ys.ravel()]).astype(np.float64)  # (2, HW)
