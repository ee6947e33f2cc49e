"""A U-Net that takes a frame's colours and the tokens of a frozen DINOv2."""

from hashlib import blake2b

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.models.dino import DinoKeys
from lrtl.models.feature_encoder import FeatureEncoder
from lrtl.models.inputs import Normalise
from lrtl.models.unet import UNet
from lrtl.settings.stages import NetworkConfig

DOWNSAMPLING = 4  # from the network's input to the U-Net's
PATCHES = 3 / 32  # per px of the network's frames, along a side
TOKEN_CHANNELS = 32  # of the learnt projection


class DinoUNet(nn.Module):
    """A U-Net at a quarter of the input size, on colours and a projection of the tokens.

    In training, each frame's tokens are computed once and cached, at 0.9 MB for 256 x 512. A frame
    and its mirror image share an entry.
    """

    def __init__(self, dino: DinoKeys, components: int, width: int) -> None:
        super().__init__()
        self.normalise = Normalise()
        project = nn.Conv2d(dino.channels, TOKEN_CHANNELS, 1, bias=False)
        self.looks = nn.Sequential(project, nn.BatchNorm2d(TOKEN_CHANNELS))
        self.unet = UNet(components, width, 3 + TOKEN_CHANNELS)
        self.dino = (dino,)  # a tuple hides it: it is not trained, averaged or saved
        self.kept: dict[bytes, Tensor] = {}

    def forward(self, frames: Tensor) -> Tensor:
        """Map RGB frames (B, 3, H, W) in 0..255, sides multiples of 64, to logits (B, K, H, W).

        In training the logits stay at (B, K, H / 4, W / 4). The losses accept any size, and
        upsampling would take a quarter of a step.
        """
        kept = self.training
        tokens = torch.cat([*map(self._kept, frames)]) if kept else self._tokens(frames)
        small = self.normalise(F.avg_pool2d(frames, DOWNSAMPLING))
        looks = F.interpolate(self.looks(tokens.float()), small.shape[-2:], mode="bilinear")
        logits = self.unet(torch.cat([small, looks], 1))
        return logits if kept else F.interpolate(logits, frames.shape[-2:], mode="bilinear")

    def _tokens(self, frames: Tensor) -> Tensor:
        """Compute the tokens (B, C, h, w) of frames."""
        height, width = (round(side * PATCHES) for side in frames.shape[-2:])
        return self.dino[0].to(frames.device).patches(frames, height, width)

    def _kept(self, frame: Tensor) -> Tensor:
        """Return the cached tokens (1, C, h, w) float16 of a frame (3, H, W)."""
        seen = frame.byte().cpu().numpy()
        ways = [seen.tobytes(), seen[..., ::-1].tobytes()]
        mirrored = ways[1] < ways[0]
        key = blake2b(ways[mirrored]).digest()
        if key not in self.kept:
            self.kept[key] = self._tokens((frame.flip(2) if mirrored else frame)[None]).half()
        return self.kept[key].flip(3) if mirrored else self.kept[key]


def build_unet_dino(config: NetworkConfig) -> DinoUNet:
    """Build it on DINOv2's ViT-S/14; see `NETWORKS` in lrtl/settings/methods.py."""
    dino = FeatureEncoder(config.backbone_weights).dino
    return DinoUNet(dino, config.components, config.width)
