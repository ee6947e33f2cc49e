"""What a network that sees flow is given: nothing of a camera's motion, at any speed."""

import numpy as np
import pytest
from sklearn.datasets import load_sample_image

from lrtl.inference.runs import WEIGHTS, load_run
from lrtl.models.inputs import input_size
from lrtl.motion.planar import fit_planar_flow
from lrtl.proposer.flow_unet import appearance_channels, proposer_input
from lrtl.proposer.inference import propose
from lrtl.refinement.layered import flow_input
from lrtl.settings.methods import SHIPPED
from lrtl.synthetic.fields import Camera, camera_flow
from lrtl.synthetic.shapes import grid_of
from tests.small import NETWORK

SIZE = (64, 112)


def moving_plane(rng, speed=0.01):
    """Flow (2, h, w) in px of a slanted plane before a moving camera."""
    grid = grid_of(SIZE)
    depth = 0.5 + 0.4 * grid[1] + 0.2 * grid[0]
    camera = Camera(speed * rng.uniform(-1, 1, 3), speed * rng.uniform(-1, 1, 3), 1.0)
    return SIZE[1] * camera_flow(camera, depth, grid)


@pytest.mark.parametrize("seed", range(4))
def test_the_flow_of_a_plane_is_taken_off_whatever_else_moves(seed):
    rng = np.random.default_rng(seed)
    flow = moving_plane(rng)
    np.testing.assert_allclose(fit_planar_flow(flow), flow, atol=1e-3)
    disturbed = flow.copy()
    disturbed[:, 10:50, 20:60] += rng.uniform(1, 5, 2)[:, None, None]  # a quarter of it
    np.testing.assert_allclose(fit_planar_flow(disturbed), flow, atol=0.05)


def test_speed_does_not_matter_and_noise_is_not_enlarged():
    rng = np.random.default_rng(0)
    flow = np.stack([moving_plane(rng), moving_plane(rng)])
    flow[:, :, 20:40, 30:50] += 3
    seen = flow_input(flow)
    assert seen.shape == (4, *SIZE) and seen.dtype == np.float32
    for factor in (0.2, 5):
        np.testing.assert_allclose(flow_input(factor * flow), seen, atol=0.02)
    noise = 0.01 * rng.standard_normal(flow.shape)
    assert np.abs(flow_input(noise)).max() < 1
    upright = flow_input(noise.swapaxes(2, 3))  # the same noise of a camera that is turned
    assert upright.std() == pytest.approx(flow_input(noise).std(), rel=0.05)


def test_flow_is_seen_at_the_aspect_of_the_frames():
    network = NETWORK.__class__(**vars(NETWORK) | {"network": "flow_unet", "input_size": SIZE})
    assert input_size(network, (480, 854)) == SIZE
    assert input_size(network, (854, 480)) == SIZE[::-1]
    assert input_size(network, (480, 480)) == (80, 80)
    assert min(input_size(network, (100, 9000))) == 16


def test_looks_are_colours_and_the_slope_of_brightness():
    ramp = np.tile(np.arange(424) // 2, (240, 1)).astype(np.uint8)
    looks = appearance_channels(np.dstack([ramp] * 3), SIZE)
    np.testing.assert_allclose(looks[:3].mean((1, 2)), ramp.mean(), atol=0.1)
    np.testing.assert_allclose(looks[3, :, 1:-1], 0.5, atol=0.01)


def test_parallax_goes_with_the_background_and_what_is_followed_against_it():
    flow = np.zeros((2, 2, *SIZE), np.float32)
    flow[:, 0] = 2
    flow[:, 0, :16, :16], flow[:, 0, -16:, :16], flow[:, 1, :16, -16:] = 3, 0, 1
    along, across = proposer_input(flow, np.ones((4, *SIZE)))[6:8]
    assert along[8, 8] > 1 and along[-8, 8] < -1 and across[8, -8] > 1
    assert max(across[8, 8], across[-8, 8], abs(along[8, -8])) < 0.05


def mirrored(frame, flow, mask):
    return frame[:, ::-1], flow[..., ::-1] * np.array([-1, 1])[:, None, None], mask[:, ::-1]


CHANGES = {
    "slower": lambda frame, flow, mask: (frame, 0.2 * flow, mask),
    "faster": lambda frame, flow, mask: (frame, 5 * flow, mask),
    "cropped": lambda frame, flow, mask: (frame[:288, :480], flow[..., :48, :80], mask[:48, :80]),
    "mirrored": mirrored,
    "turned": lambda frame, flow, mask: (frame[::-1, ::-1], -flow[..., ::-1, ::-1], np.flip(mask)),
    "grey": lambda frame, flow, mask: (frame[..., [1, 1, 1]], flow, mask),
    "dark": lambda frame, flow, mask: (frame // 4, flow, mask),
}


@pytest.mark.parametrize("change", CHANGES)
def test_the_shipped_network_finds_an_object_however_it_is_filmed(change):
    rng, (y, x) = np.random.default_rng(0), np.mgrid[:64, :112]
    mask = np.hypot(y - 28, x - 45) < 14
    bleeding = np.hypot(y - 28, x - 45) < 15  # as an estimator's flow does
    flow = moving_plane(rng) + bleeding * np.array([1, -1])[:, None, None]
    flow = flow + 0.02 * rng.standard_normal((2, 2, *SIZE))
    scene, thing = (load_sample_image(name)[:384, :640] for name in ("china.jpg", "flower.jpg"))
    inside = np.hypot(*(np.mgrid[:384, :640] / [[[6]], [[640 / 112]]] - [[[28.5]], [[45.5]]])) < 14
    frame, flow, mask = CHANGES[change](np.where(inside[..., None], thing, scene), flow, mask)
    found = (
        propose(load_run(SHIPPED / "proposals/seed0" / WEIGHTS)[0], [flow], [frame])[0, 1].numpy()
        > 0.5
    )
    assert (found & mask).sum() > 0.8 * (found | mask).sum()
