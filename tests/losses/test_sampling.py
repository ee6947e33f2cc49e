"""Masks at tracks against bilinear interpolation written out in float64, in both conventions."""

import numpy as np
import pytest
import torch
import torch.nn.functional as F

from lrtl.losses.sampling import sample_masks, sample_segments
from lrtl.motion.reading import normalise_points

FRAME = (480, 854)


def interpolated(mask, x, y, outside):
    """A mask (H, W) at the place x, y in its own pixels; beyond it `outside`, or None: its edge."""
    padded = np.pad(
        mask, 2, **({"mode": "edge"} if outside is None else {"constant_values": outside})
    )
    x, y = np.clip(x, -1.5, mask.shape[1] + 0.5) + 2, np.clip(y, -1.5, mask.shape[0] + 0.5) + 2
    left, top = int(np.floor(x)), int(np.floor(y))
    a, b = x - left, y - top
    upper = (1 - a) * padded[top, left] + a * padded[top, left + 1]
    lower = (1 - a) * padded[top + 1, left] + a * padded[top + 1, left + 1]
    return (1 - b) * upper + b * lower


def frame_points(count=60, seed=0):
    """Points (2, N) in px of a frame, some at its very edges, some beyond."""
    rng = np.random.default_rng(seed)
    points = rng.uniform([[-20], [-20]], [[874], [500]], (2, count))
    corners = np.array([[0, 853, 0, 853, 400.25], [0, 0, 479, 479, 200.75]])
    return np.concatenate([points, corners], 1)


def released_point(x, size):
    """Where the released code reads: its `loc`, read by grid_sample without aligned corners."""
    loc = x / (np.array(FRAME[::-1]) - 1) * 2 - 1
    return ((loc + 1) * size - 1) / 2


@pytest.mark.parametrize("convention", ["exact", "released"])
@pytest.mark.parametrize("size", [(6, 9), (24, 44), FRAME])
def test_masks_are_read_where_points_are(size, convention):
    masks = torch.rand(1, 2, *size, generator=torch.Generator().manual_seed(0)).double()
    points = frame_points()
    own = np.array(size[::-1])  # w, h
    expected = []
    for point in points.T:
        exact = (point + 0.5) * own / FRAME[::-1] - 0.5  # pixel centres at halves, in both
        x, y = exact if convention == "exact" else released_point(point, own)
        outside = None if convention == "exact" else 0.0
        expected.append([interpolated(mask, x, y, outside) for mask in masks[0].numpy()])
    given = normalise_points(torch.from_numpy(points))[None]
    found = sample_masks(masks, given.double(), convention)[0].numpy()
    np.testing.assert_allclose(found, np.transpose(expected), atol=1e-6)


def test_tracks_and_flow_see_the_same_mask():
    """At the centres of the frame's pixels: what upsampling gives, which the flow loss has."""
    masks = torch.rand(1, 3, 24, 44, generator=torch.Generator().manual_seed(1)).double()
    upsampled = F.interpolate(masks, FRAME, mode="bilinear", align_corners=False).flatten(2)
    y, x = np.mgrid[: FRAME[0], : FRAME[1]]
    points = normalise_points(torch.from_numpy(np.stack([x.ravel(), y.ravel()])).double())
    found = sample_masks(masks, points[None])
    torch.testing.assert_close(found, upsampled, rtol=0, atol=1e-5)


def test_weights_of_tracks_are_away_from_0_and_1():
    masks = torch.tensor([0.0, 1.0]).view(1, 2, 1, 1)
    sampled = sample_segments(masks, torch.zeros(1, 2, 3))
    torch.testing.assert_close(sampled[0, :, 0], torch.tensor([1e-6, 1 - 1e-6]), rtol=0, atol=0)
