"""The learned boundary step, on photographs that it was not trained on."""

import cv2
import numpy as np
import pytest
import torch
from sklearn.datasets import load_sample_image

from lrtl.inference.runs import WEIGHTS, load_run
from lrtl.models.boundary_net import (
    CHANNELS,
    BoundaryNet,
    boundary_input,
    colour_map,
    standard_colours,
)
from lrtl.postprocess import boundaries
from lrtl.postprocess.boundaries import BACKGROUND, BUNDLED_RUN, LearnedBoundaries, apply_functions
from lrtl.postprocess.window import SERIAL, Window
from lrtl.settings.stages import NetworkConfig
from tests.conftest import merge_config

CONFIG = NetworkConfig("boundary_net", 16, 2, (32, 48), "area", "paper")


def overlap(soft, mask):
    return ((soft > 0.5) & mask).sum() / ((soft > 0.5) | mask).sum()


def refined(frame, soft):
    window = Window([frame] * 2, np.stack([soft] * 2), [], [])
    return next(LearnedBoundaries(merge_config(outlines="learned")).draw(window, SERIAL))


@pytest.fixture(scope="module")
def star():
    """A star that is cut from one photograph and pasted on another."""
    scene, thing = (load_sample_image(name)[:360, :640] for name in ("china.jpg", "flower.jpg"))
    y, x = np.mgrid[:360, :640] - np.array([200, 310])[:, None, None]
    mask = np.hypot(y, x) < 75 + 30 * np.sin(7 * np.arctan2(y, x))
    return np.where(mask[..., None], thing, scene), mask


def reduced(mask, size):
    return cv2.resize(mask.astype(np.float32), size[::-1], interpolation=cv2.INTER_AREA)


def test_a_good_mask_is_not_spoilt(star):
    frame, mask = star
    soft = reduced(mask, (64, 112))
    assert overlap(refined(frame, soft), mask) > overlap(cv2.resize(soft, (640, 360)), mask) - 0.02


def test_a_blurred_mask_gets_its_outline_back(star):
    frame, mask = star
    soft = cv2.GaussianBlur(np.roll(reduced(mask, (64, 112)), 1, 1), (0, 0), 3)
    assert overlap(refined(frame, soft), mask) > overlap(cv2.resize(soft, (640, 360)), mask) + 0.08


def test_a_fine_mask_that_rounding_lifts_above_one_is_not_spoilt(star):
    frame, mask = star
    assert overlap(refined(frame, 1.004 * reduced(mask, (120, 216))), mask) > 0.93


def test_the_box_gives_the_mask_of_the_whole_frame(star, monkeypatch):
    frame, mask = star
    soft = cv2.GaussianBlur(reduced(mask, (64, 112)), (0, 0), 2)
    boxed = refined(frame, soft)
    monkeypatch.setattr(boundaries, "MARGIN", 1000)
    assert overlap(boxed, refined(frame, soft) > 0.5) > 0.98


def test_an_empty_mask_stays_empty(star):
    assert refined(star[0], np.zeros((64, 112), np.float32)).max() < 0.5


@torch.inference_mode()
def test_inference_computes_what_training_does(star):
    torch.manual_seed(0)
    model, picture = BoundaryNet(CONFIG).eval(), cv2.resize(star[0], (96, 64))
    model.pyramid.head.weight *= 30
    colours, ratios = standard_colours(picture), np.ones((2, 32, 48), np.float32)
    seen = boundary_input(colours, reduced(star[1], (32, 48)), ratios)
    seen, colours = (torch.from_numpy(one).permute(2, 0, 1)[None] for one in (seen, colours))
    functions = model.functions(seen)[0].permute(1, 2, 0).contiguous().numpy()
    found = apply_functions(functions, colour_map(picture), picture)
    np.testing.assert_allclose(found, model(seen, colours).softmax(1)[0, 1], atol=1e-4)


def test_the_network_stays_on_its_device():
    inputs = (
        torch.zeros(shape, device="meta") for shape in ((2, CHANNELS, 32, 48), (2, 3, 64, 96))
    )
    logits = BoundaryNet(CONFIG).to("meta")(*inputs)
    assert logits.is_meta and logits.shape == (2, 2, 64, 96)


def test_its_run_is_refused_as_a_segmenter():
    with pytest.raises(ValueError, match=r"only refines boundaries; set merge\.outlines"):
        load_run(BUNDLED_RUN / WEIGHTS)


@pytest.mark.parametrize("size", [(1, 1), (20, 31), (217, 333)])
def test_functions_in_a_box_give_the_mask_of_the_whole_frame(size):
    rng = np.random.default_rng(0)
    frame, functions = rng.integers(0, 255, (*size, 3), np.uint8), np.zeros((32, 48, 4), np.float32)
    functions[:], colours = BACKGROUND, colour_map(frame)
    functions[8:16, 24:] = rng.normal(size=(8, 24, 4))
    large = cv2.resize(functions, size[::-1])
    logits = (large[..., :3] * standard_colours(frame)).sum(2) + large[..., 3]
    found = apply_functions(functions, colours, frame)
    np.testing.assert_allclose(found, 1 / (1 + np.exp(-logits)), atol=1e-4)
