"""Drawn flow fields: a camera's motion against projected points."""

import numpy as np
import pytest

from lrtl.synthetic.fields import Camera, camera_flow
from lrtl.synthetic.shapes import grid_of

SIZE = (64, 112)


def turned(points, angles):
    """Points (3, N) in the axes of a camera that has turned by small angles about x, y and z."""
    for axis, angle in enumerate(angles):
        a, b = (axis + 1) % 3, (axis + 2) % 3
        rotation = np.eye(3)
        rotation[a, a] = rotation[b, b] = np.cos(angle)
        rotation[a, b], rotation[b, a] = np.sin(angle), -np.sin(angle)
        points = rotation @ points
    return points


@pytest.mark.parametrize("seed", range(5))
def test_a_cameras_flow_is_that_of_projected_points(seed):
    rng = np.random.default_rng(seed)
    grid, focal, small = grid_of(SIZE).astype(float), rng.uniform(0.7, 2), 1e-4
    turn, move = rng.uniform(-small, small, (2, 3))
    depth = rng.uniform(0.2, 1, SIZE)
    rays = np.concatenate([grid / focal, np.ones((1, *SIZE))]) / depth
    seen = turned(rays.reshape(3, -1) - move[:, None], turn)
    moved = (focal * seen[:2] / seen[2]).reshape(2, *SIZE) - grid
    flow = camera_flow(Camera(turn, move, focal), depth, grid)
    assert np.abs(moved).max() > 0.2 * small
    np.testing.assert_allclose(flow, moved, atol=20 * small**2)
