"""A first correction of masks, with which a network that has little time to learn begins.

It is of no paper. The published corrector takes days to learn how to compare frames. Here they are
compared by fixed rules, `lrtl.models.votes`, and a small network learns how far to believe each.
"""

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.models.between import Ascent
from lrtl.models.votes import Exemplars, colour_votes, propagation

TRUST = 3.0  # logits of a proposed mask, before anything is learnt
HINTS, WIDTH, COARSER = 9, 12, 4
DILATIONS = (1, 2, 4, 1)
QUIET = 0.01  # of the usual size, the last weights of a network that begins with a draft


class Draft(nn.Module):
    """One network for all objects. It sees votes and masks, and so no look of sprites."""

    def __init__(self) -> None:
        super().__init__()
        wide = 3 * WIDTH
        self.fine = nn.Conv2d(HINTS, WIDTH, 3, padding=1)
        self.down = nn.Conv2d(WIDTH, wide, COARSER, COARSER)
        self.around = nn.ModuleList(nn.Conv2d(wide, wide, 3, 1, d, d) for d in DILATIONS)
        self.up = nn.Conv2d(wide, 2 * WIDTH, 1)
        self.mix = nn.Conv2d(WIDTH, WIDTH, 3, padding=1)
        self.head = nn.Conv2d(WIDTH, 1, 1)

    def forward(
        self, frames: Tensor, masks: Tensor, features: Tensor, times: Tensor, known: Exemplars
    ) -> Tensor:
        """Logits (T, K, H, W); the arguments are those of a `Corrector`."""
        seen = hints(frames, masks, features, times, known).flatten(0, 1)
        fine = F.leaky_relu(self.fine(TRUST * seen.contiguous(memory_format=torch.channels_last)))
        coarse = self.down(fine)
        for layer in self.around:
            coarse = coarse + layer(F.leaky_relu(coarse))
        gain, shift = F.interpolate(self.up(coarse), fine.shape[2:], mode="bilinear").chunk(2, 1)
        change = self.head(F.leaky_relu(self.mix(fine * 2 * gain.sigmoid() + shift)))
        return TRUST * (2 * masks - 1 + change.reshape(masks.shape))


def draft_for(ascent: Ascent) -> Draft:
    """A draft for the network that ends in `ascent`, which is made to add little to it at first."""
    for weights in ascent.head.parameters():
        weights.data *= QUIET
    return Draft()


def hints(
    frames: Tensor, masks: Tensor, features: Tensor, times: Tensor, known: Exemplars
) -> Tensor:
    """What speaks for and against each object at each pixel: (T, K, HINTS, H, W), 0 to 1."""
    colours = colour_votes(frames, times, known)
    padded = torch.cat([masks[:1], masks, masks[-1:]])
    area = masks.sum((2, 3), keepdim=True)
    usual = (known.say(times) * known.masks.sum((2, 3))).sum(2)[..., None, None]
    maps = (
        masks,
        (masks.sum(1, keepdim=True) - masks).clamp(max=1),  # those of other objects
        (padded[:-2] + padded[2:]) / 2,  # of the frames either side
        masks.mean(0),
        propagation(features, times, known),
        colours,
        colours / (colours.amax((2, 3), keepdim=True) + 0.01),
        usual / (area + usual + 1),  # above a half where a part is missing
        (colours * masks)
        .sum((2, 3), keepdim=True)
        .div(area + 1)
        .amax(0),  # how telling colours are
    )
    return torch.stack(torch.broadcast_tensors(*maps), 2)
