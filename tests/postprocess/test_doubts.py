"""The warning about doubtful masks."""

import numpy as np
import pytest

import lrtl
from bench.shared import scenes
from lrtl.evaluate.metrics import jaccard
from lrtl.postprocess.doubts import find_doubts
from lrtl.postprocess.scene import Scene
from lrtl.postprocess.window import Mask


@pytest.mark.parametrize(
    ("stability", "scene", "area", "named"),
    [
        (0.9, {"agreement": 0.8}, 0.1, []),
        (None, {}, 0.0, []),
        (0.2, {"agreement": 0.0, "only_specks": [[0, 8]]}, 0.001, ["very small"]),
        (0.2, {"agreement": 0.8, "only_specks": [[0, 2]]}, 0.1, ["stability"]),
        (0.9, {"agreement": 0.3}, 0.1, ["water"]),
        (None, {"agreement": 0, "retained": 0, "fixed_camera": [[0, 8]]}, 0.0, ["missing"]),
        (0.9, {"retained": 0.6, "pinned": 0.8}, 0.1, ["watermark"]),
        (0.2, {"agreement": 0.8}, 0.1, ["stability"]),
        (0.9, {"unmoved": 0.5, "fixed_camera": [[0, 8]]}, 0.1, ["parked"]),
        (0.9, {"continuity": 0.05}, 0.1, ["between frames"]),
        (0.9, {"agreement": 0.3}, 0.6, ["agreement", "60%"]),
        (0.9, {"continuity": 0.6, "matched": 0.3}, 0.1, ["between frames"]),
        (0.9, {"agreement": 0.8}, 0.45, []),
        (0.2, {"agreement": 0.8, "matched": 0.3, "fixed_camera": [[0, 8]]}, 0.1, []),
        (0.9, {"agreement": 0.3, "fixed_camera": [[0, 8]]}, 0.1, []),
        (None, {"agreement": 0.3, "fixed_camera": [[0, 8]]}, 0.1, []),
        (0.5, {"agreement": 0.3, "fixed_camera": [[0, 8]]}, 0.1, ["water"]),
    ],
)
def test_each_reason_is_named(stability, scene, area, named):
    doubts = find_doubts(stability, scene, 10, area)
    assert len(doubts) == len(named)
    assert all(word in doubt for word, doubt in zip(named, doubts, strict=True))


def test_only_clear_motion_counts_as_retained_or_lost():
    scene, (motion, kept, speck, empty) = Scene(), np.zeros((4, 40, 40), np.float32)
    motion[:20] = kept[15:] = speck[:3, :3] = 1
    scene.add(Mask(kept, given=motion))
    scene.add(Mask(empty, given=speck))
    assert scene.summary()["retained"] == 0.25


@pytest.mark.parametrize(("spacing", "is_doubted"), [(4, True), (20, False)])
def test_a_shattered_mask_is_doubted_although_it_covers_the_motion(spacing, is_doubted):
    scene, motion = Scene(), np.pad(np.ones((40, 40), np.float32), 20)
    mask = motion.copy()
    mask[::spacing] = mask[:, ::spacing] = 0
    for _ in range(10):
        scene.add(Mask(mask, fixed_camera=True, given=motion))
    assert bool(find_doubts(0.9, scene.summary(), 10, 0.2)) == is_doubted


@pytest.mark.long
@pytest.mark.parametrize(("pan", "step"), [(0, 3), (3, 3), (0, 70), (25, 70)])
def test_a_burst_is_called_doubtful_exactly_if_its_masks_are_wrong(pan, step, caplog):
    path = np.column_stack([80 + step * np.arange(3), np.full(3, 100)])
    skin = scenes.texture(5, 40, 255) * np.float32([1, 0.35, 0.2])
    frames, truth = scenes.film(scenes.panning(speed=pan), [path], [skin], (26, 18))
    masks = np.asarray(lrtl.segment(frames, cores=1).masks)
    is_wrong = jaccard(masks, truth > 0) < 0.8
    # A fixed camera's background model finds the object at any step.
    assert ("doubtful" in caplog.text) == is_wrong == (step == 70 and pan > 0)
