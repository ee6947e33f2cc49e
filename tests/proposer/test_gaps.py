"""The proposer of `lrtl segment`: its input, its augmentation, and its bundled weights."""

import cv2
import numpy as np
import pytest
import torch
from sklearn.datasets import load_sample_image

from lrtl.motion.neighbours import FlowStep
from lrtl.postprocess.window import SERIAL
from lrtl.proposer.blending import likely_parallax, missed_objects
from lrtl.proposer.gaps_input import (
    CHANNELS,
    COLOURS,
    PER_GAP,
    Neighbour,
    distant_neighbour,
    flow_advantage,
    gaps_input,
    mirrored,
    nearest_speeds,
    time_reversed,
)
from lrtl.proposer.gaps_net import GapsNet
from lrtl.proposer.gaps_task import LEVELS, varied
from lrtl.proposer.inference import (
    REACH,
    Side,
    compare_sides,
    load_bundled_proposer,
    propose_by_gaps,
)
from lrtl.proposer.proposals import FlowProposer
from lrtl.settings.stages import NetworkConfig

SIZE = (32, 48)
SCENE, THING = (load_sample_image(name) for name in ("china.jpg", "flower.jpg"))


def shifted(image, x, y, size):
    matrix = np.array([[1, 0, x], [0, 1, y]], np.float32)
    return cv2.warpAffine(image, matrix, size[::-1], borderMode=cv2.BORDER_REFLECT)


def panned(t):
    """A picture whose scene moves by (2, 0) pixels of the input in each frame."""
    return shifted(SCENE, 4 * t - 150, -200, (64, 96))


def step(x, same_scene=True):
    return FlowStep(
        np.stack([np.full(SIZE, x), np.zeros(SIZE)], dtype=np.float32), same_scene, abs(x)
    )


def test_a_camera_that_pans_leaves_no_residual_and_no_error():
    sides = ([Neighbour(panned(t), step(2 * t).flow) for t in (way, 4 * way)] for way in (1, -1))
    seen = gaps_input(panned(0), *sides)
    assert seen.shape == (*SIZE, CHANNELS) and seen.dtype == np.float32
    for gap in seen[1:-1, 9:-9, : 3 * PER_GAP].reshape(-1, 3, PER_GAP).swapaxes(0, 1):
        assert np.abs(gap[:, [0, 1, 4, 5]]).max() < 0.01
        np.testing.assert_allclose(gap[:, [2, 3, 6, 7]], np.log(0.7) - 1, atol=0.01)


def test_augmentation_equals_filming_the_scene_mirrored_and_backwards():
    rng = np.random.default_rng(0)
    flows = [step(2 * t).flow for t in (1, 4, -1, -4)]
    for flow in flows:
        flow[:, 10:18, 12:20] += rng.normal(0, 2, (2, 1, 1)).astype(np.float32)
    others = [*map(Neighbour, map(panned, (1, 4, -1, -4)), flows)]
    flip = np.array([-1, 1], np.float32)[:, None, None]
    opposite = [Neighbour(one[:, ::-1].copy(), flip * flow[..., ::-1]) for one, flow in others]
    stored = np.rint(LEVELS * gaps_input(panned(0), others[:2], others[2:]))
    expected = gaps_input(panned(0)[:, ::-1].copy(), opposite[2:], opposite[:2])

    class Both:
        random, uniform = staticmethod(lambda: 0.3), staticmethod(lambda low, _: float(low > 0))
        normal = staticmethod(lambda *_: 0.0)

    mask = rng.integers(255, size=SIZE, dtype=np.uint8)
    seen, flipped = varied(Both(), stored, mask)
    np.testing.assert_allclose(255 * flipped, mask[:, ::-1], atol=1e-3)
    assert np.abs(seen - expected).mean((0, 1)).max() < 0.06
    assert np.abs(mirrored(time_reversed(stored / LEVELS)) - expected).mean((0, 1)).max() < 0.06


@pytest.mark.long
def test_the_network_answers_alike_for_a_mirrored_or_reversed_video():
    pictures = [cv2.resize(frame, (288, 160)) for frame in film((2,), 0)[0]]
    sides = ([distant_neighbour(pictures[6], pictures[6 + t])] for t in (1, -1))
    seen, nothing = gaps_input(pictures[6], *sides), np.zeros((12, *SIZE), np.float32)
    model = load_bundled_proposer()[0]
    soft, backward, flipped = (
        propose_by_gaps(model, one, nothing) for one in (seen, time_reversed(seen), mirrored(seen))
    )
    assert soft.std() > 0.05
    np.testing.assert_allclose(backward, soft, atol=0.01)
    np.testing.assert_allclose(flipped[:, ::-1], soft, atol=0.01)
    assert np.abs(propose_by_gaps(model, seen, nothing, averaged=False) - soft).max() > 0.05


def test_neighbours_are_neither_copies_nor_past_a_cut():
    black = np.zeros_like(panned(0))
    clean = Side([step(2)] * 2, [panned(1), panned(2)])
    steps = [step(0), step(2), step(2), step(30, same_scene=False), *[step(0)] * (REACH - 4)]
    spoilt = Side(steps, [panned(0), panned(1), panned(2), *[black] * (REACH - 3)])
    seen = [compare_sides(panned(0), side, Side([], [])) for side in (clean, spoilt)]
    assert np.array_equal(*seen)


def test_a_single_frame_has_a_finite_input_without_motion():
    seen = compare_sides(panned(0), Side([], []), Side([], []))
    assert np.isfinite(seen).all() and not seen[..., :2].any() and seen[..., COLOURS].std() > 0.5


def test_the_network_stays_on_its_device():
    config = NetworkConfig("gaps_net", 16, 2, SIZE, "area", "paper")
    logits = GapsNet(config).to("meta")(torch.zeros(2, CHANNELS, *SIZE, device="meta"))
    assert logits.is_meta and logits.shape == (2, 2, *SIZE)


def film(speeds, pan, change=lambda frame: frame):
    """Film discs that move over a scene at some speeds; return 13 frames and the middle masks."""
    y, x = np.mgrid[:240, :432]
    frames, masks = [], []
    for t in range(-6, 7):
        frame, masks_now = shifted(SCENE, pan * t - 100, -150, (240, 432)), []
        for index, speed in enumerate(speeds):
            centre = 110 + 210 * index + (speed + pan) * t
            inside = (45.5 - np.hypot(y - 130, x - centre)).clip(0, 1).astype(np.float32)
            thing = shifted(THING, centre - 320, -90, (240, 432))
            frame = cv2.blendLinear(thing, frame, inside, 1 - inside)
            masks_now.append(inside > 0.5)
        frames.append(change(frame))
        masks = masks_now if t == 0 else masks
    return frames, masks


CHANGES = {
    "colour": lambda frame: frame,
    "grey and faint": lambda frame: frame[..., [1, 1, 1]] // 3 + 80,
}


@pytest.mark.long
@pytest.mark.parametrize("change", CHANGES)
def test_the_bundled_weights_find_a_slow_object_beside_a_fast_one(change):
    frames, masks = film((6, -0.25), 1.5, CHANGES[change])
    found = cv2.resize(FlowProposer()(frames, SERIAL, None).foreground[6], (432, 240)) > 0.5
    fast, slow = (found[mask].mean() for mask in masks)
    assert fast > 0.85 and slow > 0.85
    assert found[~np.any(masks, 0)].mean() < 0.02


@pytest.mark.long
def test_the_bundled_weights_find_nothing_in_a_panned_scene():
    assert (FlowProposer()(film((), 3)[0], SERIAL, None).foreground > 0.5).mean() < 0.002


def square(value=1.0, left=10):
    soft = np.zeros(SIZE, np.float32)
    soft[10:20, left : left + 10] = value
    return soft


def test_the_one_gap_proposer_adds_a_missed_object_only_if_the_pixels_confirm_its_flow():
    confirmed, noise = np.ones(SIZE, np.float32), np.full(SIZE, 0.1, np.float32)
    slow, fast = square(left=30), square(0.9)
    np.testing.assert_allclose(missed_objects(slow, fast, confirmed), fast)
    assert not missed_objects(slow, fast, noise).any()


def test_the_one_gap_proposer_does_not_widen_an_object_that_both_found():
    blended = square() + missed_objects(square(), square(0.9, left=12), np.ones(SIZE, np.float32))
    assert np.array_equal(blended > 0.5, square() > 0)


@pytest.mark.parametrize(
    ("found", "speed", "camera", "is_kept"),
    [(1, 1, 1, False), (0, 1, 1, True), (1, 0.05, 1, True), (1, 1, 0, True)],
    ids=["parallax", "faint video", "slow object", "fixed camera"],
)
def test_a_region_is_dropped_only_if_one_gap_could_have_shown_it(found, speed, camera, is_kept):
    soft = square() + square(left=35)
    left = soft - likely_parallax(soft, square(found), np.full(SIZE, float(speed)), camera)
    assert np.array_equal(left > 0.5, square() + square(is_kept, left=35))


def test_speeds_are_recovered_from_the_input():
    flow = step(2).flow
    flow[1] = square(0.7)
    speed, camera = nearest_speeds(gaps_input(panned(0), [Neighbour(panned(1), flow)], []))
    np.testing.assert_allclose(speed, square(0.7), atol=0.01)
    assert camera == pytest.approx(2, abs=0.01)


def test_flow_has_an_advantage_only_where_it_follows_an_object():
    now, then, flow = panned(0), panned(0), step(0).flow
    now[20:40, 20:40] = then[20:40, 26:46] = THING[200:220, 300:320]
    flow[0] = square(3) + square(3, left=30)  # the second square is an error of the flow
    advantage = flow_advantage(gaps_input(now, [Neighbour(then, flow)], []))
    assert advantage[11:19, 11:19].mean() > 1 and advantage[11:19, 31:39].mean() < -1
