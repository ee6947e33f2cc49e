"""The networks of appearance-based refinement (Xie et al. 2024, Sec. 3).

A selector scores the mask of every frame. A corrector then redraws all masks from the frames, the
input masks, and each object's best frames, the exemplars. Both also take patch features.
"""

from pathlib import Path
from typing import cast

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.losses.shapes import check_shapes
from lrtl.models.dino import ARCHITECTURES, DinoKeys, load_dino
from lrtl.models.inputs import Normalise
from lrtl.refinement.coarse_corrector import CoarseCorrector, coarse_corrector_for
from lrtl.refinement.corrector import Correction, Corrector, QueryCorrector, SpatialCorrector
from lrtl.refinement.label_propagation import Exemplars
from lrtl.refinement.oclr_blocks import (
    MASKED_SCORE,
    CrossFrameTransformer,
    UNetDecoder,
    UNetEncoder,
    convolutions,
)
from lrtl.refinement.patch_features import Correspondence, Descriptors
from lrtl.settings.stages import NetworkConfig

WRONG, RIGHT, MISSED = range(3)  # channels of an error map
PUBLISHED = {  # networks on pretrained features, and their backbones
    "refiner_dino": "dino_vits8",
    "refiner_dinov2": "dinov2_vits14",
    "refiner_mae": "mae_vitb16",
}
PUBLISHED_WIDTH = 64  # narrower networks train briefly, and get a coarse correction head
JUDGED = 3  # frames of a training clip for each exemplar, as the paper has 30 and 10
NARROWER, NARROWEST = 4, 8  # divisor and minimum of the selector's width


class Selector(nn.Module):
    """The selector: 3.3 M parameters at width 16 with 384 features, as published.

    It predicts error maps, or with `scores` each mask's IoU. With `drafted`, its logits are added
    to the changes that a `CoarseCorrector` would make.
    """

    def __init__(
        self, width: int, features: int, scores: bool = False, drafted: bool = False
    ) -> None:
        super().__init__()
        self.scores = scores
        self.frame, self.mask = convolutions(3, width), convolutions(1, width)
        self.down = UNetEncoder(2 * width, width, 5)
        channels = self.down.sizes[-1]
        self.mix = nn.Linear(channels + features, channels)
        self.between = CrossFrameTransformer(channels)
        self.up = nn.Linear(channels, 1) if scores else UNetDecoder(self.down.sizes, 3)
        self.draft = (
            coarse_corrector_for(self.up) if drafted and isinstance(self.up, UNetDecoder) else None
        )

    def forward(self, frames: Tensor, masks: Tensor, features: Tensor) -> Tensor:
        """Predict the errors of masks.

        Args:
            frames: (T, 3, H, W) normalised; sides are multiples of 16.
            masks: (K, T, H, W) binary masks of each object.
            features: (T, C, H / 16, W / 16) of the frames.

        Returns:
            Probabilities (K, T, 3, H, W) that a pixel is `WRONG`, `RIGHT` or `MISSED`, or logits
            (K, T) of the IoU.
        """
        objects, length = masks.shape[:2]
        check_shapes(frames=(frames, "T 3 H W"), masks=(masks, "K T H W"))
        seen = self.frame(frames).repeat(objects, 1, 1, 1)  # (KT, w, H, W)
        drawn = self.mask(masks.flatten(0, 1)[:, None])
        *skips, smallest = self.down(torch.cat([seen, drawn], 1))  # (KT, C, h, w)
        known = torch.cat([smallest, features.repeat(objects, 1, 1, 1)], 1)
        mixed = self.mix(known.permute(0, 2, 3, 1)).permute(0, 3, 1, 2)
        tokens = self.between(mixed.unflatten(0, (objects, length)))  # (K, Thw, C)
        if self.scores:
            return self.up(tokens.unflatten(1, (length, -1)).mean(2)).squeeze(2)
        maps = tokens.transpose(1, 2).unflatten(2, (length, *smallest.shape[-2:]))
        logits = self.up(maps.transpose(1, 2).flatten(0, 1), skips).unflatten(0, (objects, length))
        if self.draft:
            logits = logits + coarse_errors(self.draft, frames, masks, features)
        return logits.softmax(2)


def coarse_errors(
    draft: CoarseCorrector, frames: Tensor, masks: Tensor, features: Tensor
) -> Tensor:
    """Predict error logits (K, T, 3, H, W), with all other frames as exemplars."""
    times, each = torch.arange(len(frames), device=frames.device), masks.transpose(0, 1)
    every = times.expand(len(masks), -1)
    known = Exemplars.of(frames, each, features, masks.new_ones(every.shape), every)
    inside = draft(frames, each, features, times, known).transpose(0, 1)
    wrong, missed = MASKED_SCORE * (1 - masks) - inside, MASKED_SCORE * masks + inside
    return torch.stack([wrong, torch.zeros_like(wrong), missed], 2)


def judge(errors: Tensor, masks: Tensor) -> Tensor:
    """Score masks (K, T, H, W) by the selector's output.

    Returns:
        (K, T) log scores, normalised over frames. Without the logarithm, most would round to 0.
    """
    if errors.ndim == 2:
        return errors.log_softmax(1)
    wrong = errors[:, :, [WRONG, MISSED]].sum((2, 3, 4))  # (K, T)
    return (-wrong / (masks.sum((2, 3)) + 1)).log_softmax(1)


class Refiner(nn.Module):
    """The selector, the corrector, and the feature extractor that they share."""

    def __init__(self, config: NetworkConfig, features: nn.Module, channels: int) -> None:
        super().__init__()
        self.objects, self.normalise, self.features = config.components - 1, Normalise(), features
        self.window, self.exemplars = config.window, config.exemplars
        narrow, scores = max(config.width // NARROWER, NARROWEST), config.judges_by == "scores"
        self.drafted = config.width < PUBLISHED_WIDTH
        self.selector = Selector(narrow, channels, scores, self.drafted)
        about = (self.objects, config.width, channels, self.drafted)
        by_queries = (config.background, config.draws_by == "shares")
        self.corrector: Corrector = (
            SpatialCorrector(*about)
            if config.draws_by == "places"
            else QueryCorrector(*about, *by_queries)
        )
        self.corrector.composes = config.composes

    def forward(
        self,
        frames: Tensor,
        masks: Tensor,
        window: Tensor,
        exemplars: Tensor,
        scores: Tensor,
        told: bool = True,
    ) -> tuple[Tensor | None, Correction, Tensor]:
        """Score the masks of a clip's first object, and correct all masks in some frames.

        Args:
            frames: (T, 3, H, W) in 0..255, sides multiples of 16.
            masks: (T, K, H, W) 0 or 1.
            window: (W,) indices of the frames to correct.
            exemplars: (K, E) indices of each object's exemplars.
            scores: (K, E) their scores.
            told: whether the corrector takes the input masks. If not, the selector does not run.

        Returns:
            The selector's output, the correction, and features (W, C, H / 8, W / 8).
        """
        (features, coarse), frames = self.look(frames), self.normalise(frames)
        errors = self.judge(frames, masks[:, :1], coarse) if told else None
        return errors, *self.correct(frames, masks, features, window, exemplars, scores, told)

    def look(self, frames: Tensor) -> tuple[Tensor, Tensor]:
        """Compute features of frames in 0..255 for the corrector, and for the selector.

        The selector's are average-pooled here. In the paper they come from a second DINO.
        """
        features = self.features(frames)
        return features, F.avg_pool2d(features, 2)

    def judge(self, frames: Tensor, masks: Tensor, coarse: Tensor) -> Tensor:
        """Run the selector on masks (T, K, H, W) and features (T, C, H / 16, W / 16)."""
        return self.selector(frames, masks.transpose(0, 1), coarse)

    def correct(
        self,
        frames: Tensor,
        masks: Tensor,
        features: Tensor,
        window: Tensor,
        exemplars: Tensor,
        scores: Tensor,
        told: bool = True,
    ) -> tuple[Correction, Tensor]:
        """Run the corrector as in `forward`, and return the window's features too."""
        known = Exemplars.of(frames, masks, features, scores, exemplars)
        given, seen = masks[window] if told else None, features[window]
        return self.corrector(frames[window], given, seen, window, known), seen


class Tokens(nn.Module):
    """Tokens of a pretrained transformer; the paper uses DINO's ViT-S/8."""

    def __init__(self, architecture: str, weights: Path | None) -> None:
        super().__init__()
        dino = load_dino(architecture, weights, ARCHITECTURES[architecture].patch)
        self.channels = dino.channels
        self.dino = (dino,)  # a tuple hides it: it is not trained, averaged or saved

    def forward(self, frames: Tensor) -> Tensor:
        """Map frames (T, 3, H, W) in 0..255 to features (T, C, H / 8, W / 8)."""
        height, width = (side // 8 for side in frames.shape[-2:])
        return self.dino[0].to(frames.device).patches(frames, height, width)


class ReleasedRefiner(Refiner):
    """The authors' networks for three objects, with the features they were trained on."""

    RED = 0.228 * 255  # the authors normalise by this instead of ImageNet's 0.229

    def __init__(self, config: NetworkConfig) -> None:
        fine = DinoKeys("dino_vits8", stride=8)
        super().__init__(config, fine, fine.channels)
        self.coarse = DinoKeys("dino_vits16", stride=16)
        for module in self.modules():
            if isinstance(module, Normalise):
                module.std[0] = self.RED

    def look(self, frames: Tensor) -> tuple[Tensor, Tensor]:
        """Compute DINO tokens of frames in 0..255, at strides 8 and 16."""
        return cast(DinoKeys, self.features).tokens(frames), self.coarse.tokens(frames)


def build_correspondence_refiner(config: NetworkConfig) -> Refiner:
    """Build a refiner that learns its own features, for short training runs."""
    channels = 6 * config.width
    return Refiner(config, Correspondence(config.width, channels), channels)


def build_descriptor_refiner(config: NetworkConfig) -> Refiner:
    """Build a refiner on histogram features, which need no weights."""
    return Refiner(config, Descriptors(), Descriptors.channels)


def build_published_refiner(config: NetworkConfig) -> Refiner:
    """Build a refiner on the pretrained features that `PUBLISHED` names."""
    tokens = Tokens(PUBLISHED[config.network], config.backbone_weights)
    return Refiner(config, tokens, tokens.channels)
