"""A coarse correction head, which lets a narrow corrector learn in a short training run.

It is our addition. The published corrector takes days to learn to compare frames. Here fixed rules
compare them (`lrtl.refinement.label_propagation`), and a small network learns to weight the
results.
"""

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.refinement.label_propagation import Exemplars, colour_votes, propagate_labels
from lrtl.refinement.oclr_blocks import UNetDecoder

INITIAL_LOGIT = 3.0  # of an input mask, before training
CUES, WIDTH, DOWNSAMPLING = 9, 12, 4
DILATIONS = (1, 2, 4, 1)
HEAD_INIT_SCALE = 0.01  # of the last layer of the network that this is added to


class CoarseCorrector(nn.Module):
    """One network for all objects. It takes no RGB, so it cannot overfit to sprites."""

    def __init__(self) -> None:
        super().__init__()
        wide = 3 * WIDTH
        self.fine = nn.Conv2d(CUES, WIDTH, 3, padding=1)
        self.down = nn.Conv2d(WIDTH, wide, DOWNSAMPLING, DOWNSAMPLING)
        self.around = nn.ModuleList(nn.Conv2d(wide, wide, 3, 1, d, d) for d in DILATIONS)
        self.up = nn.Conv2d(wide, 2 * WIDTH, 1)
        self.mix = nn.Conv2d(WIDTH, WIDTH, 3, padding=1)
        self.head = nn.Conv2d(WIDTH, 1, 1)

    def forward(
        self, frames: Tensor, masks: Tensor, features: Tensor, times: Tensor, exemplars: Exemplars
    ) -> Tensor:
        """Predict logits (T, K, H, W); the arguments are those of a `Corrector`."""
        cues = input_cues(frames, masks, features, times, exemplars).flatten(0, 1)
        fine = F.leaky_relu(
            self.fine(INITIAL_LOGIT * cues.contiguous(memory_format=torch.channels_last))
        )
        coarse = self.down(fine)
        for layer in self.around:
            coarse = coarse + layer(F.leaky_relu(coarse))
        gain, shift = F.interpolate(self.up(coarse), fine.shape[2:], mode="bilinear").chunk(2, 1)
        change = self.head(F.leaky_relu(self.mix(fine * 2 * gain.sigmoid() + shift)))
        return INITIAL_LOGIT * (2 * masks - 1 + change.reshape(masks.shape))


def coarse_corrector_for(decoder: UNetDecoder) -> CoarseCorrector:
    """Build a coarse head, and scale down the decoder whose output is added to it."""
    for weights in decoder.head.parameters():
        weights.data *= HEAD_INIT_SCALE
    return CoarseCorrector()


def input_cues(
    frames: Tensor, masks: Tensor, features: Tensor, times: Tensor, exemplars: Exemplars
) -> Tensor:
    """Stack the evidence for each object at each pixel: (T, K, CUES, H, W), from 0 to 1."""
    colours = colour_votes(frames, times, exemplars)
    padded = torch.cat([masks[:1], masks, masks[-1:]])
    area = masks.sum((2, 3), keepdim=True)
    usual = (exemplars.weights_for(times) * exemplars.masks.sum((2, 3))).sum(2)[..., None, None]
    maps = (
        masks,
        (masks.sum(1, keepdim=True) - masks).clamp(max=1),  # those of other objects
        (padded[:-2] + padded[2:]) / 2,  # of the frames either side
        masks.mean(0),
        propagate_labels(features, times, exemplars),
        colours,
        colours / (colours.amax((2, 3), keepdim=True) + 0.01),
        usual / (area + usual + 1),  # above a half where a part is missing
        # How well colours separate the object.
        (colours * masks).sum((2, 3), keepdim=True).div(area + 1).amax(0),
    )
    return torch.stack(torch.broadcast_tensors(*maps), 2)
