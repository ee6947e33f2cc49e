"""A small network from a frame and the flow at it to what moves in it on its own.

It sees what no camera before a still scene explains: flow without that of the plane which most of
the frame agrees with, over its usual size. The plane's own flow tells parallax from an object that
the camera follows, and the frame says where things end and where flow is a guess.
"""

from functools import lru_cache

import cv2
import numpy as np

from lrtl.files.images import resize_frame, with_aspect
from lrtl.models.unet import UNet
from lrtl.settings.stages import NetworkConfig

MULTIPLE = 16  # px, of the sides of its input
LEAST = 0.4 / 854  # longer sides: less than this is noise, whose size is not brought to one
LARGEST = 4.0
FRAME = (240, 424)  # px: the area at which a frame's contrast is measured
CHANNELS = 12  # of `proposer_input`
ROUNDS, EVERY = 8, 4  # of the plane's fit, which looks at one px in so many, each way


def build_flow_unet(config: NetworkConfig) -> UNet:
    """Build the network; see `NETWORKS` in lrtl/settings/methods.py."""
    return UNet(config.components, config.width, inputs=CHANNELS)


def input_size(network: NetworkConfig, frame: tuple[int, int]) -> tuple[int, int]:
    """The size (h, w) at which flow is seen: the area of `input_size`, the aspect of the frames.

    The released network sees all flow at one size.
    """
    if network.network == "layered_released":
        return network.input_size
    return with_aspect(network.input_size, frame, MULTIPLE)


def proposer_input(flows: np.ndarray, looks: np.ndarray) -> np.ndarray:
    """What the network sees of a frame, (12, h, w) float32.

    Channels 0 to 3 are both flows less the plane's, in logarithmic lengths, so that a slow object
    shows beside wild guesses. 4 and 5 are the plane's flow, 6 and 7 the rest along and across that,
    8 to 10 standardised colours, 11 is the contrast.

    Args:
        flows: as for `flow_input`.
        looks: (4, h, w), see `looks_of`.
    """
    planes = np.stack([plane_flow(flow) for flow in flows]).astype(np.float32)
    own, least = flows - planes, LEAST * max(flows.shape[2:])
    speed = np.hypot(own[:, :1], own[:, 1:]) + 1e-9  # (2, 1, h, w)
    usual = max(np.median(speed[..., ::EVERY, ::EVERY]), least / 2)
    moving, camera = own / speed * np.log1p(speed / usual), planes.mean(0)
    size = max(np.sqrt(np.square(speed).mean((1, 2, 3)).max()), least)
    (u, v), (x, y) = moving.mean(0), camera / (np.hypot(*camera).mean() + 2 * size)
    colours = looks[:3] - looks[:3].mean((1, 2), keepdims=True)
    colours = (2 * colours - colours.mean(0)) / (colours.std() + 10)  # hues count twice
    parts = [*moving[0], *moving[1], x, y, u * x + v * y, np.abs(u * y - v * x), *colours]
    return np.stack([*parts, np.log(looks[3] + 0.5) - 1], dtype=np.float32)


def looks_of(frame: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Colours and contrast (4, h, w) float32 of a frame (H, W, 3) uint8, in grey levels."""
    frame = resize_frame(frame, with_aspect(FRAME, frame.shape[:2], 8))
    dx, dy = cv2.spatialGradient(cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY))
    looks = cv2.cvtColor(frame, cv2.COLOR_RGB2RGBA).astype(np.float32)
    looks[..., 3] = (np.abs(dx) + np.abs(dy)) / np.float32(8)
    return cv2.resize(looks, size[::-1], interpolation=cv2.INTER_AREA).transpose(2, 0, 1)


def flow_input(flows: np.ndarray) -> np.ndarray:
    """Flow less that of the plane, over its size: (4, h, w) float32, what `layered` sees.

    Args:
        flows: (2, 2, h, w) in px, to a later frame, and from an earlier one to this.
    """
    residuals = np.stack([flow - plane_flow(flow) for flow in flows])
    size = np.sqrt(np.square(residuals).sum(1).mean((1, 2)).max())
    moving = residuals / max(size, LEAST * max(flows.shape[2:]))
    return moving.clip(-LARGEST, LARGEST).astype(np.float32).reshape(4, *flows.shape[2:])


def plane_flow(flow: np.ndarray) -> np.ndarray:
    """The flow (2, h, w) of a plane before a moving camera that fits most of a flow.

    Least absolute residuals, by reweighting: what moves otherwise has little say.
    """
    basis, sparse = _plane_basis(*flow.shape[1:])
    target = flow[:, ::EVERY, ::EVERY].ravel().astype(np.float64)
    weights, parameters, ridge = np.ones(len(target) // 2), np.zeros(8), 1e-9 * np.eye(8)
    for _ in range(ROUNDS):
        weighted = (sparse.reshape(8, 2, -1) * weights).reshape(8, -1)
        parameters = np.linalg.solve(weighted @ sparse.T + ridge, weighted @ target)
        squares = np.square(target - parameters @ sparse).reshape(2, -1)
        weights = 1 / (np.sqrt(squares[0] + squares[1]) + 1e-4 * flow.shape[2])
    return (parameters @ basis).reshape(flow.shape)


@lru_cache(maxsize=8)
def _plane_basis(height: int, width: int) -> tuple[np.ndarray, np.ndarray]:
    """Return the flow (8, 2hw) of each parameter of a planar motion, and that at sparse pixels."""
    y, x = np.mgrid[:height, :width] / width - 0.5
    one, none = np.ones_like(x), np.zeros_like(x)
    u = [one, x, y, none, none, none, x * x, x * y]
    v = [none, none, none, one, x, y, x * y, y * y]
    basis = np.stack([np.stack(u), np.stack(v)], 1)  # (8, 2, h, w)
    return basis.reshape(8, -1), basis[..., ::EVERY, ::EVERY].reshape(8, -1)
