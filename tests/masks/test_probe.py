"""The probe: its parts against scikit-learn and exact flow, the whole on damaged masks."""

import shutil

import numpy as np
import pytest
import torch
import torch.nn.functional as F
from sklearn.decomposition import PCA
from sklearn.linear_model import LogisticRegression

import lrtl
from lrtl.commands.clip_masks import find_clips
from lrtl.commands.instant import UNREFINED
from lrtl.commands.segment import segment_clips
from lrtl.evaluate.metrics import jaccard
from lrtl.figures.videos import write_video
from lrtl.files.fetch import fetch_file
from lrtl.files.images import read_mask
from lrtl.masks import instant, probe
from lrtl.masks.probe import EVERY, Patches, carried, probed
from lrtl.media.bars import Bars
from lrtl.motion.store import FlowStore
from lrtl.settings.methods import REFINEMENTS, WEIGHTS
from tests.conftest import first_frames, merge_config, write_labels
from tests.masks.test_foreground import merged

GROUND, BODY, LEGS, SMOKE, STATUE = range(5)
ATTENTION = torch.tensor([0.0, 3.0, 3.0, -1.0, 6.0])  # of each, logits
PUBLISHED = REFINEMENTS["probe"].weights


def scene(length: int = 24) -> torch.Tensor:
    """What is where (F, 20, 60): a walker with smoke behind, and a statue that draws the eye."""
    kinds = torch.full((length, 20, 60), GROUND)
    kinds[:, 4:10, 10:18], kinds[:, 10:13, 10:18] = BODY, LEGS
    kinds[:, 4:10, 4:10], kinds[:, 4:10, 20:24] = SMOKE, STATUE
    return kinds


def refined(kinds: torch.Tensor, masks: torch.Tensor) -> torch.Tensor:
    """The masks (F, h, w) bool of a scene in which each kind has a key of its own, with noise."""
    noise = torch.randn(*kinds.shape, 48, generator=torch.Generator().manual_seed(0))
    keys = F.normalize(F.one_hot(kinds, 48) + 0.03 * noise, dim=3).half()
    patches = {t: Patches(keys[t], ATTENTION[kinds[t]]) for t in range(0, len(kinds), EVERY)}
    flow = [torch.zeros(1, 2, *kinds.shape[1:])] * (len(kinds) - 1)
    soft = probed(masks.float(), patches, flow, flow)
    assert soft.min() >= 0 and soft.max() <= 1
    return soft > 0.5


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


def test_the_mask_of_a_frame_decides_where_the_probe_is_unsure(monkeypatch):
    kinds = scene()
    unsure = torch.tensor([-6.0, 6.0, -0.5, -6.0, 1.0])  # of legs and statue
    monkeypatch.setattr(probe, "self_train", lambda *_: unsure[kinds[::EVERY]])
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
    x = PCA(probe.DIMENSIONS, svd_solver="full").fit_transform(x) / x.var(0).sum() ** 0.5
    shares = torch.cat([(1 - labels) * weights, labels * weights]) / weights.mean()
    model = LogisticRegression(C=1 / (probe.RIDGE * labels.sum().item()), tol=1e-12, max_iter=1000)
    model.fit(np.tile(x, (2, 1)), np.repeat([0, 1], len(x)), shares.numpy())
    np.testing.assert_allclose(ours, model.decision_function(x), atol=5e-3)


def test_masks_are_carried_along_the_flow_both_ways():
    """At a speed that changes, also before the first key frame and after the last."""
    speeds, square = [1, 3, 2, 4, 1, 2, 3], torch.zeros(8, 40)
    square[2:6, 5:10] = 1
    truth = torch.stack([square.roll(int(x), 1) for x in np.cumsum([0, *speeds])])
    there = [torch.tensor([v, 0.0]).view(1, 2, 1, 1).expand(1, 2, 8, 40) for v in speeds]
    found = carried({2: truth[2], 5: truth[5]}, there, [-flow for flow in there])
    torch.testing.assert_close(found, truth)


def test_a_key_frame_counts_little_where_flow_does_not_lead_back():
    keys, still = {0: torch.zeros(8, 40), 3: torch.ones(8, 40)}, torch.zeros(1, 2, 8, 40)
    assert carried(keys, [still] * 3, [still] * 3)[1].max() < 0.5
    assert carried(keys, [still + 5, still, still], [still] * 3)[1].min() > 0.5


@pytest.fixture
def tiny(tiny_backbones, tmp_path, monkeypatch):
    """A mirror whose DINOv2 is small and random."""
    monkeypatch.setitem(WEIGHTS, PUBLISHED, WEIGHTS[PUBLISHED]._replace(sha256=None))
    (tmp_path / "mirror").mkdir()
    shutil.copy(tiny_backbones["unet_dino"], tmp_path / "mirror" / PUBLISHED)
    return tmp_path / "mirror"


def test_a_long_sequence_is_refined_in_parts(comet, exact_flow, tiny, monkeypatch):
    """Each with its own frames and flow."""
    monkeypatch.setattr(probe, "LONGEST", 5)
    soft = torch.from_numpy(np.stack([comet.mask(t)[::4, ::4] > 0 for t in range(8)])).float()
    flow, encode = FlowStore.open(exact_flow), probe.Encoder(tiny / PUBLISHED)
    there, back = probe.steps_of(flow, 0, tuple(soft.shape[1:]))
    patches = {0: encode(comet.frame(4)), 3: encode(comet.frame(7))}
    second = probed(soft[4:], patches, there[4:7], back[4:7])
    assert second.max() > 0.5 and not torch.equal(second, soft[4:])
    torch.testing.assert_close(probe.by_probe(soft, comet, flow, tiny / PUBLISHED)[4:], second)


def test_a_clip_is_refined_and_keeps_its_masks_without_that(comet, tiny, tmp_path, monkeypatch):
    """Between black bars, and in blocks that begin between key frames."""
    for name, value in {"HELD": 0, "FEWEST": 8, "RESTS": 4}.items():
        monkeypatch.setattr(instant, name, value)
    clip, out = tmp_path / "clip.mp4", tmp_path / "out"
    write_video((Bars(0, 0, 60, 50).put_back(comet.frame(t)) for t in range(13)), clip, 25)

    def masks(folder):
        return np.stack([read_mask(path) for path in sorted(folder.glob("clip/*.png"))])

    segment_clips([clip], out=out)
    plain = masks(out)
    segment_clips([clip], out=out, refine=True, mirror=str(tiny))
    np.testing.assert_array_equal(masks(out / UNREFINED), plain)
    assert (masks(out) != plain).any() and [one.name for one in find_clips(out)] == ["clip"]
    found = lrtl.segment(clip, refine=True, mirror=str(tiny))
    np.testing.assert_array_equal(found.masks, masks(out))
    assert "refinement" in found.timings


def test_qualities_that_train_are_not_refined(tmp_path):
    with pytest.raises(ValueError, match=r"fast.*instant, raft, sam to refine"):
        segment_clips([tmp_path], out=tmp_path / "out", quality="fast", refine=True)


@pytest.mark.long
def test_published_weights_mend_damaged_masks(comet, exact_flow, mirror, tmp_path):
    """A third of the masks are empty, and another third have a patch of background."""
    weights = tmp_path / PUBLISHED
    try:
        fetch_file(PUBLISHED, WEIGHTS[PUBLISHED], weights, str(mirror))
    except (OSError, ValueError) as error:
        pytest.skip(f"DINOv2's weights are not to be had: {error}")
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
