"""The proposer: a small U-Net that segments independent motion from a frame and its flow.

Its main input is the residual of the flow from a planar background motion, divided by its typical
size. The planar flow itself separates parallax from an object that the camera follows. The frame
shows boundaries, and where the flow is unreliable.
"""

import cv2
import numpy as np

from lrtl.files.images import resize_frame, with_aspect
from lrtl.models.unet import UNet
from lrtl.motion.planar import FIT_STRIDE, NOISE_FLOOR, fit_planar_flow
from lrtl.settings.stages import NetworkConfig

FRAME = (240, 424)  # the area at which a frame's contrast is measured
CHANNELS = 12  # of `proposer_input`


def build_flow_unet(config: NetworkConfig) -> UNet:
    """Build the network; see `NETWORKS` in lrtl/settings/methods.py."""
    return UNet(config.components, config.width, inputs=CHANNELS)


def proposer_input(flows: np.ndarray, appearance: np.ndarray) -> np.ndarray:
    """Build the proposer's input (12, h, w) float32.

    Channels 0 to 3 are both residual flows with logarithmic lengths, so that a slow object is
    visible beside outliers. 4 and 5 are the planar flow, and 6 and 7 the residual along and across
    it. 8 to 10 are standardised colours, and 11 is the contrast.

    Args:
        flows: (2, 2, h, w) in pixels, to a later frame and from an earlier one.
        appearance: (4, h, w) from `appearance_channels`.
    """
    planes = np.stack([fit_planar_flow(flow) for flow in flows]).astype(np.float32)
    residual, least = flows - planes, NOISE_FLOOR * max(flows.shape[2:])
    speed = np.hypot(residual[:, :1], residual[:, 1:]) + 1e-9  # (2, 1, h, w)
    typical = max(np.median(speed[..., ::FIT_STRIDE, ::FIT_STRIDE]), least / 2)
    moving, camera = residual / speed * np.log1p(speed / typical), planes.mean(0)
    size = max(np.sqrt(np.square(speed).mean((1, 2, 3)).max()), least)
    (u, v), (x, y) = moving.mean(0), camera / (np.hypot(*camera).mean() + 2 * size)
    colours = appearance[:3] - appearance[:3].mean((1, 2), keepdims=True)
    colours = (2 * colours - colours.mean(0)) / (colours.std() + 10)  # hues count twice
    parts = [*moving[0], *moving[1], x, y, u * x + v * y, np.abs(u * y - v * x), *colours]
    return np.stack([*parts, np.log(appearance[3] + 0.5) - 1], dtype=np.float32)


def appearance_channels(frame: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Compute colours and contrast (4, h, w) float32 of a frame (H, W, 3) uint8."""
    frame = resize_frame(frame, with_aspect(FRAME, frame.shape[:2], 8))
    dx, dy = cv2.spatialGradient(cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY))
    appearance = cv2.cvtColor(frame, cv2.COLOR_RGB2RGBA).astype(np.float32)
    appearance[..., 3] = (np.abs(dx) + np.abs(dy)) / np.float32(8)
    return cv2.resize(appearance, size[::-1], interpolation=cv2.INTER_AREA).transpose(2, 0, 1)
