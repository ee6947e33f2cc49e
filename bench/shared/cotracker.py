"""CoTracker in miniature, and the queries of the authors' code."""

import numpy as np
import torch

SEEN = (96, 128)  # the resolution of the small models


def small_model(tracker: str) -> torch.nn.Module:
    """A small published model with random weights that move points by a px or more.

    The columns that take in the sines of CoTracker2's displacements are damped: random weights on
    frequencies up to 1000 per px let rounding errors grow a thousandfold at every update.
    """
    from cotracker.models.core.cotracker.cotracker import CoTracker2
    from cotracker.models.core.cotracker.cotracker3_offline import CoTrackerThreeOffline
    from cotracker.models.core.cotracker.cotracker3_online import CoTrackerThreeOnline

    torch.manual_seed(0)
    small = {"model_resolution": SEEN, "num_virtual_tracks": 8}
    with torch.no_grad():
        if tracker == "cotracker2":
            model = CoTracker2(window_len=8, **small)
            model.updateformer.input_transform.weight[:, :128] *= 1e-3
        elif tracker == "cotracker3_online":
            model = CoTrackerThreeOnline(window_len=16, **small)
            model.updateformer.flow_head.weight *= 3
        else:
            model = CoTrackerThreeOffline(window_len=60, **small)
            model.updateformer.flow_head.weight *= 3
    return model.eval()


def released_queries(points: np.ndarray, frame: int, frames: int, grid: np.ndarray) -> np.ndarray:
    """The queries (N, 3) of the released schedule: points, and a grid 7 frames before and after.

    A grid is queried at the clip's first or last frame where that is nearer, none at the query
    frame itself.
    """
    near = sorted({max(frame - 7, 0), min(frame + 7, frames - 1)} - {frame})
    parts = [(frame, points)] + [(t, grid) for t in near]
    return np.concatenate([np.vstack([np.full(p.shape[1], t), p]) for t, p in parts], axis=1).T
