"""A small decoder on the keys of a frozen DINOv2.

The papers train a decoder on frozen DINO features. This network has the same design at a size that
a CPU can train, because `lrtl.models.feature_store` computes the features only once.
"""

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.machine.precision import autocast
from lrtl.models.feature_encoder import INT8_STEP, FeatureEncoder
from lrtl.settings.stages import NetworkConfig

GUIDE_CHANNELS = 8  # of the learned embedding of colours
MAX_SHARPENING = 4.0  # so that the noise of a frame without an object does not become one


class DinoDecoder(nn.Module):
    """A perceptron classifies each patch, and the frame's colours guide the upsampling.

    Estimated flow spills over the boundary of an object. A convolutional decoder learns to copy
    that halo. This one learns less of it, because its boundaries follow colour edges.
    """

    def __init__(self, config: NetworkConfig) -> None:
        super().__init__()
        self.features = FeatureEncoder(config.backbone_weights)
        self.key_head = _perceptron(self.features.channels, 4 * config.width, config.components)
        self.embed = _perceptron(3 * 2 * 2, config.width, GUIDE_CHANNELS)
        self.log_locality = nn.Parameter(torch.zeros(()))
        self.key_noise, self.logit_range = config.key_noise, config.logit_range

    def forward(self, frames: Tensor, keys: Tensor | None = None) -> Tensor:
        """Predict logits (B, K, 4h, 4w) from frames, or from their stored features.

        Args:
            frames: RGB in 0..255, (B, 3, 14h, 14w); with `keys`, the colours (B, 3, 8h, 8w).
            keys: (B, C, h, w) int8; see `Features`.
        """
        if keys is None:
            frames, _, keys, _ = self.features(frames)
        guide = self.embed(F.pixel_unshuffle(frames / 64 - 2, 2))
        keys = INT8_STEP * keys.to(guide.dtype)
        if self.training and self.key_noise:  # hides the mean key, which tells videos apart
            keys = keys + self.key_noise * torch.randn_like(keys[..., :1, :1])
        logits = self.key_head(keys)
        with autocast(logits.device, "float32"):
            logits = bilateral_upsample(logits.float(), guide.float(), self.log_locality.exp())
        if self.training or not self.logit_range:
            return logits
        return sharpen(logits, self.logit_range)


def sharpen(logits: Tensor, least: float) -> Tensor:
    """Scale up each image's logits (B, K, h, w) until those of some pixel span a range."""
    spans = logits.amax(1, keepdim=True) - logits.amin(1, keepdim=True)
    return logits * (least / spans.amax((2, 3), keepdim=True)).clamp(1, MAX_SHARPENING)


def bilateral_upsample(values: Tensor, guide: Tensor, locality: Tensor) -> Tensor:
    """Upsample values (B, K, h, w) to the size of a guide (B, D, rh, rw), along its edges.

    This is joint bilateral upsampling. Each pixel averages the 3 x 3 cells around its own. A cell
    has the weight exp(-|g - m|^2 - locality d^2), where g is the pixel's guide, m is the cell's
    mean guide, and d is their distance in cells. Cells are replicated beyond the border.
    """
    batch, _, rows, columns = values.shape
    ratio = guide.shape[-1] // columns

    def neighbours(cells: Tensor) -> Tensor:
        windows = F.unfold(F.pad(cells, [1] * 4, mode="replicate"), 3)
        return windows.mT.unflatten(2, (-1, 9)).contiguous()  # (B, hw, channels, 9)

    means = neighbours(F.avg_pool2d(guide, ratio)).mT
    pixels = guide.reshape(batch, -1, rows, ratio, columns, ratio).permute(0, 2, 4, 1, 3, 5)
    pixels = pixels.reshape(batch, rows * columns, -1, ratio**2)
    within = (torch.arange(ratio).to(guide) + 0.5) / ratio - 0.5
    along = (torch.arange(-1, 2).to(guide)[:, None] - within).square()  # (3, r)
    distances = (along[:, None, :, None] + along[None, :, None, :]).reshape(9, ratio**2)
    # |g|^2 is the same for all cells, so the softmax cancels it.
    scores = 2 * means @ pixels - means.square().sum(3, keepdim=True) - locality * distances
    fine = neighbours(values) @ scores.softmax(2)  # (B, hw, K, r^2)
    return F.pixel_shuffle(fine.flatten(2).mT.unflatten(2, (rows, columns)), ratio).contiguous()


def _perceptron(inputs: int, hidden: int, outputs: int) -> nn.Module:
    first, last = nn.Conv2d(inputs, hidden, 1, bias=False), nn.Conv2d(hidden, outputs, 1)
    return nn.Sequential(first, nn.BatchNorm2d(hidden), nn.ReLU(inplace=True), last)
