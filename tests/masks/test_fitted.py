"""The foreground that is fitted to proposals."""

import numpy as np
import pytest
import torch

from lrtl.masks import foreground
from lrtl.masks.fitted import fit_foreground
from lrtl.masks.static_regions import weaken_static_pixels
from lrtl.models.components import ComponentStore
from tests.conftest import merge_config, write_exact_flow, write_labels
from tests.inference.helpers import merged
from tests.masks.helpers import scene


@pytest.mark.parametrize("contrast", [0.3, 3.0, 30.0])
@pytest.mark.parametrize("confidence", [0.2, 1.0])
@pytest.mark.parametrize("side", [6, 24])
def test_the_whole_object_is_found_however_faint_it_is(contrast, confidence, side):
    soft, proposals, truth = scene(contrast, side)
    assert torch.equal(fit_foreground(soft, confidence * proposals)(soft) > 0.5, truth)


@pytest.mark.parametrize("rows", [40, 400, 4000])
def test_a_tiny_object_in_hard_components_does_not_make_the_fit_diverge(rows):
    truth = torch.zeros(1, rows, 50, dtype=torch.bool)
    truth[:, :3, :3] = True
    soft = torch.stack([~truth, truth], 1).float()
    assert torch.equal(fit_foreground(soft, 0.6 * truth)(soft) > 0.5, truth)


def test_a_wide_haze_does_not_join_a_small_object():
    strength = torch.zeros(3, 60, 100)
    strength[:, 30:], strength[:, 5:9, 5:9] = 0.15, 0.95
    soft, truth = torch.stack([1 - strength, strength], 1), strength > 0.5
    assert torch.equal(fit_foreground(soft, 0.8 * truth + strength / 5)(soft) > 0.5, truth)


@pytest.mark.parametrize(
    ("place", "value"),
    [(np.s_[0, 12, 12], 0.95), (np.s_[0, 10:20, 10:20], 0.95), (np.s_[:, 0, 0], 0.0)],
)
def test_a_confident_pixel_or_frame_does_not_erase_a_faint_object(place, value):
    strength = torch.full((16, 30, 50), 0.2)
    strength[:, 10:20, 10:20] = 0.4
    strength[place] = value
    soft, truth = torch.stack([1 - strength, strength], 1), strength > 0.3
    assert torch.equal(fit_foreground(soft, 0.9 * truth)(soft) > 0.5, truth)


@pytest.mark.parametrize(("contrast", "confidence"), [(0.0, 1.0), (3.0, 0.0)])
def test_uniform_components_or_empty_proposals_give_no_foreground(contrast, confidence):
    soft, proposals, _ = scene(contrast)
    assert not fit_foreground(soft, confidence * proposals)(soft).any()


@pytest.mark.long
@pytest.mark.parametrize("affinity", ["fitted_proposals", "gap_proposals"])
def test_only_the_fit_merges_faint_components(affinity, short, tmp_path):
    truth = np.stack([short.mask(t) > 0 for t in range(6)])
    proposals = write_labels(tmp_path / "p.zarr", short.frames, truth.astype(int))
    store = ComponentStore.build(tmp_path / "c.zarr", short.frames, 2, short.size, {})
    for t, mask in enumerate(truth):
        store.write(t, np.stack([0.8 - 0.2 * mask, 0.2 + 0.2 * mask]))
    store.finish()
    write_exact_flow("comet", tmp_path / "f.zarr", 6)
    config = merge_config(affinity=affinity, proposals=proposals.path, outlines="components")
    masks = merged(store, short, tmp_path / "f.zarr", config, tmp_path / "masks")
    np.testing.assert_array_equal(masks > 0, truth & (affinity == "fitted_proposals"))


def test_a_static_halo_goes_and_a_resting_part_or_object_stays():
    soft = np.array([[0.0, 0.7, 0.95, 0.7, 0.95, 0.95]])
    motion = np.array([[1.0, 0.0, 1.0, 1.0, 1.0, 0.0]])
    assert (weaken_static_pixels(soft, motion) > 0.5).tolist() == [[0, 0, 1, 1, 1, 1]]
    np.testing.assert_array_equal(weaken_static_pixels(soft, 0 * motion), soft)
    assert not weaken_static_pixels(0 * soft, motion).any()


def test_merging_removes_a_halo_that_touches_its_object(short, tmp_path, monkeypatch):
    soft = torch.tensor([[[0.0, 0.7, 0.95, 0.95, 0.95]]])
    motion = (soft > 0.9).float()
    monkeypatch.setattr(foreground, "_fit_to_proposals", lambda *_: lambda _: soft.clone())
    monkeypatch.setattr(foreground, "read_salient_motion", lambda *_: motion)
    store = write_labels(tmp_path / "c.zarr", short.frames[:1], motion.int().numpy())
    config = merge_config(affinity="fitted_proposals", features=tmp_path, proposals=store.path)
    selected = foreground.select_foreground(store, short, None, 1, config)
    assert torch.equal(selected(range(1)) > 0.5, motion > 0)
