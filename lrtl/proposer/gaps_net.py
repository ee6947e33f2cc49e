"""The proposer of `lrtl segment`: a U-Net on `gaps_input`, with attention at its coarsest level.

Attention lets a region compare its motion with that of the whole frame, which large objects and
scenes of water need.
"""

from lrtl.models.pyramid import Pyramid
from lrtl.proposer.gaps_input import CHANNELS
from lrtl.settings.stages import NetworkConfig

WIDTHS = (3, 4, 6, 12, 16)  # of the levels, in halves of `network.width`


class GapsNet(Pyramid):
    """Map inputs (B, CHANNELS, h, w), with sides in multiples of 16, to logits (B, K, h, w)."""

    def __init__(self, config: NetworkConfig) -> None:
        widths = [config.width * share // 2 for share in WIDTHS]
        super().__init__(CHANNELS, config.components, widths, side=1, last=8, attention=2)
