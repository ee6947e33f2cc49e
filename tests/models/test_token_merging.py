"""Merged tokens against the full transformer."""

import numpy as np
import pytest
import torch

from lrtl.models.dino import DinoKeys
from lrtl.models.token_merging import attend_to


@pytest.fixture(scope="module")
def dino():
    torch.manual_seed(0)
    return DinoKeys("dinov2_vits14", stride=14)  # its positions are all zero


@pytest.mark.parametrize("grid", [(1, 1), (1, 3), (5, 8)])
def test_merging_equal_patches_changes_nothing(dino, grid):
    frame = torch.full((1, 3, 14 * grid[0], 14 * grid[1]), 90.0)
    frame[..., :14, :14] = 250
    found = attend_to(dino, frame, np.zeros((9, 9), np.float32))
    torch.testing.assert_close(found, dino.attended(frame), atol=1e-4, rtol=0)


def test_patches_of_the_foreground_keep_their_own_features(dino):
    frame = 255 * torch.rand(1, 3, 112, 112, generator=torch.Generator().manual_seed(0))
    soft = np.zeros((24, 24), np.float32)
    soft[0] = 1
    keys = attend_to(dino, frame, soft)[0][0].flatten(1).T
    copies = (torch.cdist(keys, keys, p=1) < 0.01).sum(1)
    assert (copies[:8] == 1).all() and copies[8:].median() > 2


def test_the_tokens_stay_on_their_device():
    with torch.device("meta"):
        model, frame = DinoKeys("dinov2_vits14", stride=14), torch.zeros(1, 3, 70, 112)
    keys, attention = attend_to(model, frame, np.zeros((5, 8), np.float32))
    assert keys.is_meta and (keys.shape, attention.shape) == ((1, 384, 5, 8), (1, 5, 8))
