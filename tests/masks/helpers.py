"""What several files of tests share."""

import torch

from lrtl.datasets import demo


def scene(contrast, side=12):
    """An object in two components, water in a third, and proposals of its left two thirds."""
    labels = torch.zeros(5, 40, 60, dtype=torch.long)
    labels[:, 30:] = 3
    labels[:, 6 : 6 + side, 12 : 12 + side] = 1
    labels[:, 6 : 6 + side // 2, 12 : 12 + side] = 2
    noise = 0.03 * torch.randn(5, 40, 60, 4, generator=torch.Generator().manual_seed(0))
    soft = (contrast * (torch.eye(4)[labels] + noise)).softmax(3).movedim(3, 1)
    truth = (labels == 1) | (labels == 2)
    return soft, truth * (torch.arange(60) < 12 + 2 * side // 3) + 0.03 * (labels == 3), truth


def parts_of_duet(times: range) -> tuple[torch.Tensor, torch.Tensor]:
    """Both objects of `duet`, 1 and 2, halves of its background, 0 and 3; and its exact flow."""
    duet = demo.scene("duet")
    labels = torch.stack([torch.from_numpy(duet.mask(t)) for t in times]).long()
    right = torch.arange(labels.shape[-1]) > labels.shape[-1] // 2
    flow = torch.stack([torch.from_numpy(duet.flow(t, 1)) for t in times])
    return torch.where((labels == 0) & right, 3, labels), flow
