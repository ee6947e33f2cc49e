"""The probe: its parts against scikit-learn and exact flow, the whole on damaged masks."""

from dataclasses import replace

import numpy as np
import pytest
import torch
import torch.nn.functional as F
from sklearn.decomposition import PCA
from sklearn.linear_model import LogisticRegression

from lrtl.evaluate.metrics import jaccard
from lrtl.files import journal
from lrtl.inference.sequences import read_window
from lrtl.models import regression
from lrtl.motion.store import FlowStore
from lrtl.postprocess import probe
from lrtl.postprocess.probe import KEY_STRIDE, Probe, propagate, refine_by_probe
from lrtl.postprocess.window import SERIAL, Window
from lrtl.settings.methods import REFINEMENTS
from tests.conftest import fetch_or_skip, first_frames, merge_config, write_labels
from tests.inference.helpers import merged
from tests.postprocess.helpers import BODY, GROUND, LEGS, SMOKE, STATUE, refined

PUBLISHED = REFINEMENTS["probe"].weights


def scene(length: int = 24) -> torch.Tensor:
    """What is where (F, 20, 60): a walker with smoke behind, and a statue that draws the eye."""
    kinds = torch.full((length, 20, 60), GROUND)
    kinds[:, 4:10, 10:18], kinds[:, 10:13, 10:18] = BODY, LEGS
    kinds[:, 4:10, 4:10], kinds[:, 4:10, 20:24] = SMOKE, STATUE
    return kinds


def walker(kinds: torch.Tensor) -> torch.Tensor:
    return (kinds == BODY) | (kinds == LEGS)


@pytest.mark.parametrize("length", [2, 3, 4, 24])
def test_true_masks_stay_however_salient_the_background_is(length):
    kinds = scene(length)
    assert torch.equal(refined(kinds, walker(kinds)), walker(kinds))


def test_good_frames_teach_those_that_miss_a_part_or_all():
    kinds = scene()
    masks = walker(kinds)
    masks[6:12], masks[12:] = kinds[6:12] == BODY, False
    assert torch.equal(refined(kinds, masks), walker(kinds))


def test_smoke_is_removed_although_every_mask_has_it():
    kinds = scene()
    assert torch.equal(refined(kinds, walker(kinds) | (kinds == SMOKE)), walker(kinds))


def test_what_has_stopped_stays_and_a_lookalike_that_never_moved_is_left_out():
    kinds = scene(60)
    truth = walker(kinds)
    kinds[:, 4:8, 50:54] = BODY
    masks = truth.clone()
    masks[24:] = False
    assert torch.equal(refined(kinds, masks), truth)


def test_the_bundled_network_completes_a_moving_object_and_adds_no_parked_one():
    kinds = scene()
    moving, objects = kinds == BODY, walker(kinds) | (kinds == STATUE)
    assert torch.equal(refined(kinds, moving), moving)
    assert torch.equal(refined(kinds, moving, objects=objects), walker(kinds))


def test_an_object_that_the_bundled_network_does_not_know_is_kept():
    kinds = scene()
    assert torch.equal(refined(kinds, walker(kinds), objects=kinds == STATUE), walker(kinds))


def test_tracks_protect_a_whole_region_from_the_bundled_network():
    masks, moving = torch.zeros(2, 1, 8, 16)
    masks[:, 2:6, 2:6] = masks[:, 2:6, 10:14] = moving[:, 3:5, 3:5] = 1
    logits = probe.confirmed_by_motion(torch.full_like(masks, -9), masks, moving)
    assert (logits[:, 2:6, 2:6] == 0).all() and (logits[:, :, 6:] < -1).all()


def test_the_mask_of_a_frame_decides_where_the_probe_is_unsure(monkeypatch):
    kinds = scene()
    unsure = torch.tensor([-6.0, 6.0, -0.5, -6.0, 1.0])  # of legs and statue
    monkeypatch.setattr(probe, "self_train", lambda *_: unsure[kinds[::KEY_STRIDE]])
    assert torch.equal(refined(kinds, walker(kinds)), walker(kinds))


@pytest.mark.parametrize("value", [False, True])
def test_nothing_is_learnt_from_masks_of_one_class(value):
    masks = torch.full_like(scene(), value, dtype=torch.bool)
    assert torch.equal(refined(scene(), masks), masks)


def test_a_speck_in_one_frame_becomes_no_object():
    masks = torch.zeros_like(scene())
    masks[0, 16, 30] = 1
    assert not refined(scene(), masks).any()


@pytest.mark.parametrize(("sharpness", "offset"), [(1, 0), (100, 2.5)], ids=["soft", "rare, apart"])
def test_the_regression_is_that_of_scikit_learn(sharpness, offset):
    """There a soft label is a sample of each class, and numbers are float64."""
    torch.manual_seed(0)
    keys, weights = 3 + torch.randn(4000, 48) * torch.linspace(2, 0.1, 48), torch.rand(4000)
    labels = (sharpness * ((keys[:, 0] - 3) / 2 - offset)).sigmoid()
    ours = probe.regress(probe.principal_components(keys), labels, weights)
    x = keys.double().numpy()
    x = PCA(regression.DIMENSIONS, svd_solver="full").fit_transform(x) / x.var(0).sum() ** 0.5
    shares = torch.cat([(1 - labels) * weights, labels * weights]) / weights.mean()
    model = LogisticRegression(
        C=1 / (regression.RIDGE * labels.sum().item()), tol=1e-12, max_iter=1000
    )
    model.fit(np.tile(x, (2, 1)), np.repeat([0, 1], len(x)), shares.numpy())
    np.testing.assert_allclose(ours, model.decision_function(x), atol=5e-3)


def test_masks_are_carried_along_the_flow_both_ways():
    """At a speed that changes, also before the first key frame and after the last."""
    speeds, square = [1, 3, 2, 4, 1, 2, 3], np.zeros((8, 40), np.float32)
    square[2:6, 5:10] = 1
    truth = np.stack([np.roll(square, x, 1) for x in np.cumsum([0, *speeds])])
    forward = [np.stack([0 * square + speed, 0 * square]) for speed in speeds]
    found = propagate({2: truth[2], 5: truth[5]}, forward, [-flow for flow in forward])
    np.testing.assert_allclose(found, truth, atol=1e-6)


def test_a_key_frame_counts_little_where_flow_does_not_lead_back():
    still = np.zeros((2, 8, 40), np.float32)
    keys = {0: still[0], 3: still[0] + 1}
    assert propagate(keys, [still] * 3, [still] * 3)[1].max() < 0.5
    assert propagate(keys, [still + 5, still, still], [still] * 3)[1].min() > 0.5


@pytest.mark.long
def test_a_long_sequence_is_refined_in_parts(
    comet, exact_flow, tiny_backbones, tmp_path, monkeypatch
):
    """Each part has its own frames and flow, and key frames are counted from the clip's start."""
    monkeypatch.setattr(probe, "MAX_FRAMES", 8)
    video = first_frames(comet, 14, tmp_path / "comet")
    labels = np.stack([video.mask(t)[::4, ::4] > 0 for t in range(14)])
    store = write_labels(tmp_path / "true.zarr", video.frames, labels)
    weights = tiny_backbones["unet_dino"]
    config = merge_config(affinity="proposals", proposals=store.path, refinement_weights=weights)
    window, step = read_window(store, video, FlowStore.open(exact_flow), 1, config), Probe(config)
    patches = {t - 7: step.encode(t, video.frame(t), window.foreground[t]) for t in (9, 12)}
    second = refine_by_probe(
        window.foreground[7:], patches, window.forward[7:], window.backward[7:]
    ).soft
    assert second.max() > 0.5 and not np.array_equal(second, window.foreground[7:])
    np.testing.assert_allclose(step(window, SERIAL).foreground[7:], second, atol=1e-5)


@pytest.mark.long
def test_the_next_window_reuses_the_key_frames_of_the_lookahead(tiny_backbones, monkeypatch):
    config = merge_config(refinement="probe", refinement_weights=tiny_backbones["unet_dino"])
    frames = np.random.default_rng(0).integers(0, 255, (12, 28, 42, 3), np.uint8)
    soft, still = np.zeros((12, 16, 24), np.float32), [np.zeros((2, 16, 24), np.float32)] * 11
    soft[:, 4:12, 6:16] = 1
    clip, step, resumed = Window(frames, soft, still, still), Probe(config), Probe(config)
    step(replace(clip.crop(0, 8), lookahead=4), SERIAL)
    resumed.restore(journal.decode(journal.encode(step.state())))
    encoded, encode = [], resumed.encode
    monkeypatch.setattr(resumed, "encode", lambda t, *rest: encoded.append(t) or encode(t, *rest))
    np.testing.assert_array_equal(
        *(one(clip.crop(4, 12), SERIAL).foreground for one in (resumed, step))
    )
    assert encoded == [9]


@pytest.mark.long
def test_published_weights_mend_damaged_masks(comet, exact_flow, mirror, tmp_path):
    """A third of the masks are empty, and another third have a patch of background."""
    weights = fetch_or_skip(tmp_path / PUBLISHED)
    frames = first_frames(comet, 18, tmp_path / "comet")
    truth = np.stack([frames.mask(t) > 0 for t in range(18)])
    damaged = truth[:, 1::3, 1::3].copy()
    damaged[6:12], damaged[12:, :15, -30:] = False, True
    store = write_labels(tmp_path / "its.zarr", frames.frames, damaged)
    usual = {"affinity": "proposals", "proposals": store.path, "outlines": "components"}

    def worst(**changes):
        masks = merged(store, frames, exact_flow, merge_config(**usual, **changes), tmp_path / "m")
        return min(map(jaccard, masks > 0, truth))

    assert worst() == 0
    assert worst(refinement="probe", refinement_weights=weights) > 0.7


def test_the_first_probe_takes_a_part_that_under_half_of_the_masks_have(monkeypatch):
    monkeypatch.setattr(probe, "salience", lambda *_: 0)
    monkeypatch.setattr(probe, "ROUNDS", 1)
    kinds = scene(5)
    masks = walker(kinds).float()
    masks[2:] = kinds[2:] == BODY
    logits = probe.self_train(F.one_hot(kinds, 48).half(), masks, masks, masks.logit(0.01))
    assert torch.equal(logits > 0, walker(kinds))
