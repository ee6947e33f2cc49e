"""The boundary network, which corrects a coarse mask by a frame's edges and a clip's colours.

It runs at a small size and predicts, for each pixel, the mask's logit as a linear function of the
colour. Interpolated and applied to the frame, these functions give a mask of any size, as in a
guided filter (He and Sun 2015; Wu et al. 2018).
"""

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.models.inputs import OPPONENTS
from lrtl.models.pyramid import Pyramid
from lrtl.settings.stages import NetworkConfig

CHANNELS = 8  # three of colour, the contrast, two of the mask and two colour likelihood ratios
WIDTHS = (1, 2, 3, 4)  # of the levels, in multiples of `network.width`
MULTIPLE = 2 ** (len(WIDTHS) - 1)  # of the input's sides
MAX_LOGIT = 5.0  # of a coarse mask
LOGIT_UNIT = 2.5  # of the input's logits


class BoundaryNet(nn.Module):
    """See the module."""

    def __init__(self, config: NetworkConfig) -> None:
        super().__init__()
        widths = [config.width * share for share in WIDTHS]
        self.pyramid = Pyramid(CHANNELS, 4, widths, side=3, last=config.width, attention=0)

    def functions(self, inputs: Tensor) -> Tensor:
        """Map inputs (B, CHANNELS, h, w) to three slopes and an offset (B, 4, h, w)."""
        slopes, change = self.pyramid(inputs).float().split([3, 1], 1)
        logits = change + LOGIT_UNIT * inputs[:, 4:5]
        return torch.cat([slopes, logits - (slopes * inputs[:, :3]).sum(1, keepdim=True)], 1)

    def forward(self, inputs: Tensor, colours: Tensor) -> Tensor:
        """Predict logits (B, 2, H, W) at the size of `standard_colours` (B, 3, H, W)."""
        functions = F.interpolate(self.functions(inputs), colours.shape[2:], mode="bilinear")
        logits = (functions[:, :3] * colours).sum(1) + functions[:, 3]
        return torch.stack([torch.zeros_like(logits), logits], 1)


def colour_map(picture: np.ndarray) -> np.ndarray:
    """Return the affine map (3, 4) from a picture's RGB to standardised brightness and hues."""
    sparse = picture[::4, ::4].reshape(-1, 3) @ OPPONENTS.T
    return np.c_[OPPONENTS, -sparse.mean(0)] / (sparse[:, 0].std() + 10)


def standard_colours(picture: np.ndarray) -> np.ndarray:
    """Apply its `colour_map` to a picture (H, W, 3) uint8, and return float32."""
    return cv2.transform(picture.astype(np.float32), colour_map(picture))


def boundary_input(colours: np.ndarray, soft: np.ndarray, ratios: np.ndarray) -> np.ndarray:
    """Build the input (h, w, CHANNELS) float32.

    Args:
        colours: (2h, 2w, 3) from `standard_colours`.
        soft: (h, w) the coarse probabilities.
        ratios: (2, h, w) the log likelihood ratios of a `ColourModel`.
    """
    size, brightness = soft.shape[::-1], np.ascontiguousarray(colours[..., 0])
    contrast = np.abs(brightness - cv2.blur(brightness, (3, 3)))
    small, contrast = (
        cv2.resize(one, size, None, 0, 0, cv2.INTER_AREA) for one in (colours, contrast)
    )
    soft = soft.clip(0, 1)  # a sum of rounded components can exceed 1
    logits = np.log((soft + 1e-6) / (1 + 1e-6 - soft)).clip(-MAX_LOGIT, MAX_LOGIT) / LOGIT_UNIT
    planes = np.log(contrast + 0.03) + 2.3, logits, 4 * soft - 2, *2 * np.tanh(ratios / 4)
    return cv2.merge([*cv2.split(small), *(plane.astype(np.float32) for plane in planes)])
