"""The cuts and scores of many snapshots at once, against those of one at a time."""

import cv2
import numpy as np
import pytest
import torch
import torch.nn.functional as F

from lrtl.datasets.layout import VOID
from lrtl.evaluate import batched
from lrtl.evaluate.batched import cut_components, score_components
from lrtl.evaluate.metrics import jaccard, soft_oracle_jaccard
from lrtl.masks.merge import normalised_cut


def cosines(count, components, spread):
    """Affinities of random features, from nearly equal ones to unrelated ones."""
    features = 1 + spread * np.random.default_rng(components).normal(size=(count, components, 6))
    features /= np.linalg.norm(features, axis=2, keepdims=True)
    return (features @ features.mT).clip(1e-12).astype(np.float32)


@pytest.mark.filterwarnings("ignore:Graph is not fully connected")
@pytest.mark.parametrize("components", [2, 3, 4, 5])
@pytest.mark.parametrize("spread", [0.003, 0.3, 3.0])
def test_cuts_are_those_of_scikit_learn(components, spread):
    affinity = cosines(12, components, spread)
    share, area = np.random.default_rng(0).random((2, 12, components))
    area[0, 0] = 0
    expected = np.stack([*map(normalised_cut, affinity, share, area, strict=True)])
    found = cut_components(affinity, share, area)
    np.testing.assert_array_equal(found == found[:, :1], expected == expected[:, :1])


def test_clear_cuts_need_no_scikit_learn(monkeypatch):
    monkeypatch.delattr(batched, "normalised_cut")
    groups = np.array([[0, 1, 0, 1], [0, 0, 1, 0]])
    affinity = np.where(groups[:, None] == groups[..., None], 0.9, 0.2)
    found = cut_components(affinity, *np.ones((2, 2, 4)))
    np.testing.assert_array_equal(found != found[:, :1], groups)


@pytest.mark.parametrize("components", [2, 4, 9])
@pytest.mark.parametrize("has_object", [True, False])
def test_scores_are_those_of_single_masks(components, has_object, block_sizes):
    generator = torch.Generator().manual_seed(components)
    logits = 4 * torch.randn(3, components, 3, 4, generator=generator)
    soft = F.interpolate(logits, (12, 20), mode="bilinear").softmax(1)
    ids = np.zeros((50, 90), np.uint8)
    ids[10:40, 20:60], ids[:20, 50:] = 2 * has_object, VOID
    sides = np.random.default_rng(0).random((3, components)) < 0.5
    seen, truth, expected = ids != VOID, ids == 2, []
    for own, side in zip(soft.numpy(), sides, strict=True):
        large = np.stack([cv2.resize(one, (90, 50)) for one in own]) * seen
        mask = large[side].sum(0) > 0.5
        better = max(jaccard(mask, truth), jaccard(~mask & seen, truth))
        expected.append((better, soft_oracle_jaccard(large, truth)))
    np.testing.assert_allclose(score_components(soft, sides, ids), expected, atol=1e-9)
