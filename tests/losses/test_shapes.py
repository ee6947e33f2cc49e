"""What losses say of tensors that do not fit."""

import pytest
import torch

from lrtl.losses import flow_loss, smoothness_loss, track_flow_loss, trajectory_loss

MASKS = torch.full((2, 4, 24, 40), 0.25)
POINTS = torch.zeros(2, 2, 50)
TRACKS = torch.zeros(2, 9, 2, 50)
VISIBLE = torch.ones(2, 50, dtype=torch.bool)


@pytest.mark.parametrize(
    ("loss", "tensors", "said"),
    [
        (flow_loss, (MASKS, torch.zeros(2, 480, 854, 2)), r"flow are \(2, 480, 854, 2\)"),
        (flow_loss, (MASKS[0], torch.zeros(2, 2, 480, 854)), r"expected \(B, K, h, w\)"),
        (trajectory_loss, (MASKS, POINTS, TRACKS[:1], 5), r"= \(2, T, 2, 50\)"),
        (trajectory_loss, (MASKS, POINTS.mT, TRACKS, 5), r"points are \(2, 50, 2\)"),
        (track_flow_loss, (MASKS, POINTS, TRACKS[..., 1:], "affine"), "tracks are"),
        (smoothness_loss, (MASKS, MASKS[:, :3], POINTS, POINTS, VISIBLE), "later are"),
        (smoothness_loss, (MASKS, MASKS, POINTS, POINTS, VISIBLE[0]), r"visible are \(50,\)"),
    ],
)
def test_tensors_that_do_not_fit_are_named_with_what_is_expected(loss, tensors, said):
    with pytest.raises(ValueError, match=said):
        loss(*tensors)
