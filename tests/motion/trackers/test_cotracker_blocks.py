"""CoTracker in blocks against the authors' models, where their code is installed."""

from dataclasses import replace

import pytest
import torch

from bench.device import costs, tracker_costs
from bench.device.tracing import GIB
from lrtl.motion.trackers import cotracker_blocks
from lrtl.motion.trackers.cotracker import VARIANTS
from lrtl.motion.trackers.cotracker_blocks import BlockedCorrelations, in_blocks
from tests.motion.trackers.helpers import real_model

published = pytest.importorskip(
    "cotracker.models.core.cotracker.blocks",
    reason="cotracker is not installed: see docs/reproduce.md",
)


@pytest.mark.parametrize("points", [1, 64, 150])
def test_correlations_equal_the_authors(monkeypatch, points):
    monkeypatch.setattr(cotracker_blocks, "BLOCK_CORRELATIONS", 8 * 64)
    torch.manual_seed(0)
    features, targets = torch.randn(1, 8, 128, 24, 32), torch.randn(1, 8, points, 128)
    positions = 40 * torch.rand(1, 8, points, 2) - 4  # some are outside the frame
    options = {"radius": 3, "padding_mode": "border"}
    whole = published.CorrBlock(features, **options)
    blocked = BlockedCorrelations(published.CorrBlock, features, **options)
    for correlations in (whole, blocked):
        correlations.corr(targets)
    torch.testing.assert_close(blocked.sample(positions), whole.sample(positions))


@pytest.mark.parametrize("tracker", VARIANTS)
def test_tracks_equal_the_authors(monkeypatch, tracker):
    """Every kind of block is smaller than its axis here, and the last one is short."""
    limits = {"BLOCK_FRAMES": 3, "BLOCK_CORRELATIONS": 48, "BLOCK_TOKENS": 64}
    for name, limit in limits.items():
        monkeypatch.setattr(cotracker_blocks, name, limit)
    model, frames = real_model(tracker), 10
    for name in (*cotracker_blocks.ATTENTION_LAYERS, "space_virtual_blocks"):
        del getattr(model.updateformer, name)[1:]  # one layer of each kind, for speed
    video = 255 * torch.rand(1, frames, 3, 64, 64)
    queries = torch.rand(1, 13, 3) * torch.tensor([frames, 63, 63])
    queries[..., 0].floor_()
    with torch.inference_mode():
        with in_blocks(model):
            blocked = model(video=video, queries=queries, iters=2)[:-1]
        whole = model(video=video, queries=queries, iters=2)[:-1]
    assert (whole[0] - queries[:, None, :, 1:]).abs().max() > 0.1
    torch.testing.assert_close(blocked, whole, rtol=0, atol=1e-4)


@pytest.mark.long
def test_the_papers_tracks_fit_a_small_card():
    config = replace(costs.settings("tracks"), tracker="cotracker2")
    assert tracker_costs.peak_bytes(config) < 6 * GIB
