"""Layers of clips put together: what a network calls its objects must not matter."""

import numpy as np
import pytest
import torch
from torch import nn

from lrtl.refinement.layered_inference import CLIP_FRAMES, predict_layers

SIZE, COUNT = (16, 32), 70


class Renaming(nn.Module):
    """It knows two squares that move, and calls them something else in every clip."""

    def __init__(self, ways):
        super().__init__()
        self.ways, self.start = iter(ways), 0

    def see(self, flow):
        """What it is given is a frame's number, in place of its flow."""
        return flow

    def forward(self, flow):
        masks = torch.zeros(1, flow.shape[1], 3, *SIZE)
        for t, frame in enumerate(flow[0, :, 0, 0, 0].round().int().tolist()):
            masks[0, t, 0, 2:8, frame % 20 : frame % 20 + 6] = 1
            masks[0, t, 1, 9:15, 20 - frame % 20 : 26 - frame % 20] = 1
        way = next(self.ways)
        return 40 * (masks[:, :, way] - 0.5), torch.zeros(1, 3)


def put_together(ways, count):
    flow = lambda t: np.full((4, *SIZE), t, np.float32)  # noqa: E731
    return torch.stack(list(predict_layers(Renaming(ways), flow, count)))


@pytest.mark.parametrize("count", [1, CLIP_FRAMES - 1, CLIP_FRAMES, CLIP_FRAMES + 1, COUNT])
def test_names_of_one_clip_go_on_in_the_next(count):
    same = put_together([[0, 1, 2]] * 9, count)
    assert same.shape == (count, 4, *SIZE)
    torch.testing.assert_close(same.sum(1), torch.ones(count, *SIZE))
    other = put_together([[0, 1, 2], [1, 2, 0], [2, 1, 0], [1, 0, 2], [0, 2, 1]], count)
    torch.testing.assert_close(same, other, atol=1e-4, rtol=0)
    assert same[-1, 1, 5, (count - 1) % 20 + 2] > 0.9
