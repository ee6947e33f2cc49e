"""What several files of tests share."""

import numpy as np
import pytest
import torch

from bench.shared.cotracker import SEEN, small_model

LAYERS = 2  # of the six of the transformer


def real_model(tracker):
    reason = "cotracker is not installed: see docs/reproduce.md"
    pytest.importorskip("cotracker.models.core.cotracker.cotracker3_offline", reason=reason)
    model = small_model(tracker)
    for blocks in model.updateformer.children():
        if isinstance(blocks, torch.nn.ModuleList):
            del blocks[LAYERS:]
    return model


def predict(model, images, queries, both_ways):
    """Tracks of the real predictor over a whole clip, for `queries` (N, 3) in px.

    Returns:
        positions (T, 2, N) in px and visibility (T, N).
    """
    from cotracker.predictor import CoTrackerPredictor

    predictor = CoTrackerPredictor.__new__(CoTrackerPredictor)
    torch.nn.Module.__init__(predictor)
    predictor.model, predictor.interp_shape = model, SEEN
    video = torch.from_numpy(np.stack(images)).permute(0, 3, 1, 2)[None].float()
    queries = torch.tensor(queries, dtype=torch.float32)[None]
    with torch.no_grad():
        positions, visible = predictor._compute_sparse_tracks(
            video, queries, backward_tracking=both_ways
        )
    return positions[0].transpose(1, 2).numpy(), visible[0].numpy()
