"""CoTracker3 in blocks against the authors' models, where their code is installed."""

import pytest
import torch

from lrtl.motion.trackers import cotracker_blocks
from lrtl.motion.trackers.cotracker_blocks import in_blocks
from tests.motion.trackers.helpers import real_model


@pytest.mark.parametrize("tracker", ["cotracker3_offline", "cotracker3_online"])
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
