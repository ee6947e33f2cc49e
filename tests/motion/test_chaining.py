"""Chaining with OpenCV against chaining with torch."""

import cv2
import numpy as np
import torch

from lrtl.motion.chaining import chain_flow, pixel_grid
from lrtl.motion.following import follow
from lrtl.motion.grids import query_grid


def test_points_and_visibility_are_those_of_the_trackers():
    rng, size = np.random.default_rng(0), (30, 44)
    coarse = rng.normal(0, 2, (8, 3, 4)).astype(np.float32)
    flows = np.reshape([cv2.resize(plane, size[::-1]) for plane in coarse], (4, 2, *size))
    opposites = np.float32(rng.normal(-flows, 0.3))
    tensors = (torch.from_numpy(part)[:, None] for part in (flows, opposites))
    expected = follow(torch.from_numpy(query_grid(size, 2, 0)), *tensors)
    found = chain_flow(pixel_grid(size, 2), flows, opposites)
    for (points, visible), (positions, seen) in zip(found, expected, strict=True):
        np.testing.assert_allclose(points.reshape(2, -1), positions, atol=1e-3)
        np.testing.assert_array_equal(visible.ravel(), seen)
        assert 0.1 < visible.mean() < 0.99
