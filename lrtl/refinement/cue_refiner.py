"""A selector and a corrector (Xie et al. 2024, Sec. 3) that a CPU trains in minutes.

Both take `exemplar_cues` of stored DINOv2 features, and treat all objects alike.
"""

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.models.dino_decoder import bilateral_upsample
from lrtl.models.feature_encoder import FeatureEncoder
from lrtl.refinement.exemplar_cues import CUES, TOKEN_SIDE
from lrtl.settings.stages import NetworkConfig

OBJECTS = 6  # of a video that are refined separately
NEARBY = 7  # side in tokens of the square in which a mask is near
COLOUR_UNIT = 40.0  # grey levels; upsampling hardly crosses a larger difference
LOCALITY = 1.5  # see `bilateral_upsample`
LOGIT_UNIT = 3.0


class MaskHead(nn.Module):
    """Predict each object's mask from its cues, and how far to trust its input mask."""

    def __init__(self, width: int) -> None:
        super().__init__()
        self.layers = nn.Sequential(
            nn.Conv2d(CUES + 3, width, 3, padding=1, padding_mode="replicate"),
            nn.GELU(),
            nn.Conv2d(width, width, 1),
            nn.GELU(),
            nn.Conv2d(width, 2, 1),
        )

    def forward(self, colours: Tensor, masks: Tensor, cues: Tensor) -> Tensor:
        """Predict logits (T, K, 4h, 4w).

        Args:
            colours: (T, 3, 4h, 4w) in 0..255.
            masks: (T, K, 4h, 4w) from 0 to 1.
            cues: (T, K, CUES, h, w).
        """
        own = F.avg_pool2d(masks, TOKEN_SIDE)
        others, nearby = own.sum(1, keepdim=True) - own, F.max_pool2d(own, NEARBY, 1, NEARBY // 2)
        inputs = torch.cat([cues, torch.stack([own, others, nearby], 2)], 2)
        coarse = self.layers(inputs.flatten(0, 1)).reshape(len(own), -1, *own.shape[2:])
        fine = bilateral_upsample(coarse, colours / COLOUR_UNIT, coarse.new_tensor(LOCALITY))
        logits, trust = fine.unflatten(1, (-1, 2)).unbind(2)
        return LOGIT_UNIT * (logits + trust.sigmoid() * (2 * masks - 1))


class CueRefiner(nn.Module):
    """The selector takes the cues of all frames' masks, and the corrector those of exemplars."""

    def __init__(self, config: NetworkConfig) -> None:
        super().__init__()
        self.objects, self.exemplars = config.components - 1, config.exemplars
        self.features = FeatureEncoder(config.backbone_weights)
        self.selector, self.corrector = MaskHead(config.width), MaskHead(config.width)

    def errors(self, colours: Tensor, masks: Tensor, cues: Tensor) -> Tensor:
        """Predict error maps (K, T, 3, 4h, 4w) like `Selector`, from the inputs of `MaskHead`."""
        inside = self.selector(colours, masks, cues).sigmoid()
        wrong, missed = masks * (1 - inside), (1 - masks) * inside
        return torch.stack([wrong, 1 - wrong - missed, missed], 2).transpose(0, 1)

    def forward(
        self, colours: Tensor, masks: Tensor, of_all: Tensor, of_exemplars: Tensor
    ) -> tuple[Tensor, Tensor]:
        """Return the selector's error maps and the corrector's logits, for training."""
        return self.errors(colours, masks, of_all), self.corrector(colours, masks, of_exemplars)
