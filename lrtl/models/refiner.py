"""Networks by which the good masks of a video make the others better.

Appearance-based refinement (Xie et al. 2024, Sec. 3): a selector judges the mask of every frame,
and a corrector makes those of all frames anew, from their looks, from what was proposed for them,
and from the best frames of each object, the exemplars. Both see features of frames beside these.
"""

from pathlib import Path
from typing import cast

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.losses.shapes import check_shapes
from lrtl.models.between import HIDDEN, Across, Ascent, Descent, convolutions
from lrtl.models.corrector import Correction, Corrector, PlaceCorrector, QueryCorrector
from lrtl.models.dino import ARCHITECTURES, DinoKeys, load_dino
from lrtl.models.draft import Draft, draft_for
from lrtl.models.inputs import Normalise
from lrtl.models.looks import Correspondence, Descriptors
from lrtl.models.votes import Exemplars
from lrtl.settings.stages import NetworkConfig

WRONG, RIGHT, MISSED = range(3)  # channels of an error map
PUBLISHED = {  # networks that learn by published features, and whose these are
    "refiner_dino": "dino_vits8",
    "refiner_dinov2": "dinov2_vits14",
    "refiner_mae": "mae_vitb16",
}
LARGE = 64  # the published width; narrower networks have little time, and begin with a draft
JUDGED = 3  # frames of a training clip for each exemplar, as the paper has 30 and 10
NARROWER, NARROWEST = 4, 8  # the selector's width by the corrector's, and at least


class Selector(nn.Module):
    """3.3 M parameters at width 16 and 384 features, as published.

    One that learns scores and not errors says how large a mask's overlap with the truth is. One
    that is `drafted` adds its logits to what a `Draft` would change, by the masks of all frames.
    """

    def __init__(
        self, width: int, features: int, scores: bool = False, drafted: bool = False
    ) -> None:
        super().__init__()
        self.scores = scores
        self.frame, self.mask = convolutions(3, width), convolutions(1, width)
        self.down = Descent(2 * width, width, 5)
        channels = self.down.sizes[-1]
        self.mix = nn.Linear(channels + features, channels)
        self.between = Across(channels)
        self.up = nn.Linear(channels, 1) if scores else Ascent(self.down.sizes, 3)
        self.draft = draft_for(self.up) if drafted and isinstance(self.up, Ascent) else None

    def forward(self, frames: Tensor, masks: Tensor, features: Tensor) -> Tensor:
        """Say where masks are wrong.

        Args:
            frames: (T, 3, H, W) normalised; sides are multiples of 16.
            masks: (K, T, H, W) of each object, 0 or 1.
            features: (T, C, H / 16, W / 16) of the frames.

        Returns:
            (K, T, 3, H, W) how probably a pixel is `WRONG`ly in the mask, `RIGHT` or `MISSED`; or
            logits of overlaps (K, T).
        """
        objects, length = masks.shape[:2]
        check_shapes(frames=(frames, "T 3 H W"), masks=(masks, "K T H W"))
        seen = self.frame(frames).repeat(objects, 1, 1, 1)  # (KT, w, H, W)
        drawn = self.mask(masks.flatten(0, 1)[:, None])
        *passed, smallest = self.down(torch.cat([seen, drawn], 1))  # (KT, C, h, w)
        known = torch.cat([smallest, features.repeat(objects, 1, 1, 1)], 1)
        mixed = self.mix(known.permute(0, 2, 3, 1)).permute(0, 3, 1, 2)
        tokens = self.between(mixed.unflatten(0, (objects, length)))  # (K, Thw, C)
        if self.scores:
            return self.up(tokens.unflatten(1, (length, -1)).mean(2)).squeeze(2)
        maps = tokens.transpose(1, 2).unflatten(2, (length, *smallest.shape[-2:]))
        logits = self.up(maps.transpose(1, 2).flatten(0, 1), passed).unflatten(0, (objects, length))
        if self.draft:
            logits = logits + drafted_errors(self.draft, frames, masks, features)
        return logits.softmax(2)


def drafted_errors(draft: Draft, frames: Tensor, masks: Tensor, features: Tensor) -> Tensor:
    """Logits (K, T, 3, H, W) of errors if every other frame is an exemplar; see `Selector`."""
    times, each = torch.arange(len(frames), device=frames.device), masks.transpose(0, 1)
    every = times.expand(len(masks), -1)
    known = Exemplars.of(frames, each, features, masks.new_ones(every.shape), every)
    inside = draft(frames, each, features, times, known).transpose(0, 1)
    wrong, missed = HIDDEN * (1 - masks) - inside, HIDDEN * masks + inside
    return torch.stack([wrong, torch.zeros_like(wrong), missed], 2)


def judge(errors: Tensor, masks: Tensor) -> Tensor:
    """How good the masks (K, T, H, W) of a video are by what a selector says.

    Returns:
        (K, T) logarithms of scores, whose sums are 1; as published the scores of most frames would
        be 0, and alike.
    """
    if errors.ndim == 2:
        return errors.log_softmax(1)
    wrong = errors[:, :, [WRONG, MISSED]].sum((2, 3, 4))  # (K, T)
    return (-wrong / (masks.sum((2, 3)) + 1)).log_softmax(1)


class Refiner(nn.Module):
    """The selector and the corrector, and the features that both look at."""

    def __init__(self, config: NetworkConfig, features: nn.Module, channels: int) -> None:
        super().__init__()
        self.objects, self.normalise, self.features = config.components - 1, Normalise(), features
        self.window, self.exemplars = config.window, config.exemplars
        narrow, scores = max(config.width // NARROWER, NARROWEST), config.judges_by == "scores"
        self.drafted = config.width < LARGE
        self.selector = Selector(narrow, channels, scores, self.drafted)
        about = (self.objects, config.width, channels, self.drafted)
        by_queries = (config.background, config.draws_by == "shares")
        self.corrector: Corrector = (
            PlaceCorrector(*about)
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
        """Judge the masks of a clip's first object, and correct those of all in some of its frames.

        Args:
            frames: (T, 3, H, W) in 0..255, sides multiples of 16.
            masks: (T, K, H, W) 0 or 1.
            window: (W,) which frames are corrected.
            exemplars: (K, E) which are the exemplars of each object.
            scores: (K, E) how good these are.
            told: whether the corrector sees the masks of what it corrects. If not, none are judged.

        Returns:
            What the selector says, the correction, and features (W, C, H / 8, W / 8).
        """
        (features, coarse), frames = self.look(frames), self.normalise(frames)
        errors = self.judge(frames, masks[:, :1], coarse) if told else None
        return errors, *self.correct(frames, masks, features, window, exemplars, scores, told)

    def look(self, frames: Tensor) -> tuple[Tensor, Tensor]:
        """Features of frames in 0..255 for the corrector, and coarser ones for the selector.

        These are the mean of four of those; as published they are those of another DINO.
        """
        features = self.features(frames)
        return features, F.avg_pool2d(features, 2)

    def judge(self, frames: Tensor, masks: Tensor, coarse: Tensor) -> Tensor:
        """What the selector says of masks (T, K, H, W), by features (T, C, H / 16, W / 16)."""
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
        """Correct some frames of a clip, see `forward`; and their features."""
        known = Exemplars.of(frames, masks, features, scores, exemplars)
        given, seen = masks[window] if told else None, features[window]
        return self.corrector(frames[window], given, seen, window, known), seen


class Tokens(nn.Module):
    """Features that are published: the paper's are tokens of DINO's ViT-S/8."""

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
    """The authors' networks of three objects, with the features that they learnt by."""

    RED = 0.228 * 255  # the deviation by which their frames are normalised, a slip of theirs

    def __init__(self, config: NetworkConfig) -> None:
        fine = DinoKeys("dino_vits8", stride=8)
        super().__init__(config, fine, fine.channels)
        self.coarse = DinoKeys("dino_vits16", stride=16)
        for module in self.modules():
            if isinstance(module, Normalise):
                module.std[0] = self.RED

    def look(self, frames: Tensor) -> tuple[Tensor, Tensor]:
        """Tokens of frames in 0..255, at every eighth pixel and at every sixteenth."""
        return cast(DinoKeys, self.features).tokens(frames), self.coarse.tokens(frames)


def build_correspondence_refiner(config: NetworkConfig) -> Refiner:
    """Build the network for short trainings, with features that it learns; see `NETWORKS`."""
    channels = 6 * config.width
    return Refiner(config, Correspondence(config.width, channels), channels)


def build_descriptor_refiner(config: NetworkConfig) -> Refiner:
    """Build the network on features that are neither learnt nor downloaded; see `NETWORKS`."""
    return Refiner(config, Descriptors(), Descriptors.channels)


def build_published_refiner(config: NetworkConfig) -> Refiner:
    """Build the network on features that are published, see `PUBLISHED`; see `NETWORKS`."""
    tokens = Tokens(PUBLISHED[config.network], config.backbone_weights)
    return Refiner(config, tokens, tokens.channels)
