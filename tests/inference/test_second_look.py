"""The second look, with a network that sees brightness in coarse cells."""

import cv2
import numpy as np
import pytest
import torch
import torch.nn.functional as F

from lrtl.evaluate.metrics import jaccard
from lrtl.inference.components import soft_masks
from lrtl.inference.second_look import foreground_in_detail, look_again
from lrtl.masks.crops import Crop
from tests.small import NETWORK


class Coarse(torch.nn.Module):
    def forward(self, frames):
        bright = F.interpolate(F.max_pool2d(frames[:, :1], 4), scale_factor=4) / 16 - 8
        return torch.cat([-bright, bright, 0 * bright - 40], 1)


def looks(centre, radius):
    frame = cv2.circle(np.zeros((480, 800, 3), np.uint8), centre, radius, (255,) * 3, cv2.FILLED)
    (first,) = soft_masks(Coarse(), [frame], NETWORK)
    return first, look_again(Coarse(), NETWORK, frame, first), frame[5::10, 5::10, 0] > 0


@pytest.mark.parametrize("centre", [(300, 220), (700, 100)])
def test_a_small_object_gets_a_finer_mask(centre):
    first, second, truth = looks(centre, 45)
    before, after = (jaccard(one[1].numpy() > 0.5, truth) for one in (first, second))
    assert after > before + 0.25
    torch.testing.assert_close(second.sum(0), first.sum(0))


def test_a_frame_without_an_object_keeps_its_components():
    first, second, _ = looks((-99, -99), 5)
    assert second is first


def test_the_weight_fades_with_the_enlargement_and_towards_inner_edges():
    weights = [Crop(0, 0, side, side, (100, 100)).weight(0.25) for side in range(30, 60)]
    assert weights[0] == 1 and not any(weights[20:]) and np.abs(np.diff(weights)).max() < 0.12
    (blended,) = Crop(0, 30, 60, 90, (80, 100)).blend(np.zeros((1, 80, 100)), np.ones((1, 9, 9)), 1)
    assert blended[0, 60] == pytest.approx(1) and not blended[60:].any()
    assert max(np.abs(np.diff(blended, axis=axis)).max() for axis in (0, 1)) < 0.25


def test_distant_objects_of_a_photo_each_get_a_crop():
    frame = np.zeros((480, 800, 3), np.uint8)
    for centre in ((90, 100), (690, 380)):
        cv2.circle(frame, centre, 30, (255,) * 3, cv2.FILLED)
    coarse, truth = soft_masks(Coarse(), [frame], NETWORK)[0, 1], frame[..., 0] > 0
    fine = foreground_in_detail(Coarse(), NETWORK, lambda soft: soft[:, 1], frame, coarse)
    assert jaccard(cv2.resize(coarse.numpy(), (800, 480)) > 0.5, truth) < 0.5
    assert jaccard(fine.numpy() > 0.5, truth) > 0.7
