"""RAFT and CoTracker2, called in the way of the papers' authors.

They leave torch's defaults alone: float32, with TF32 in convolutions only.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from PIL import Image
from torch import Tensor

from bench.device.comparing import tf32
from bench.raft import published_pair
from bench.shared.cotracker import released_queries
from lrtl.datasets.layout import Sequence
from lrtl.motion.estimators.raft import Raft
from lrtl.motion.trackers.cotracker import released_clip


@contextmanager
def torch_defaults() -> Iterator[None]:
    with torch.no_grad(), tf32(convolutions=True, products=False):
        yield


def flow_file(model: Raft, video: Sequence, pair: tuple[int, int], updates: int, out: Path) -> None:
    """Read two frames, estimate their flow with nothing shared, and write a .flo file."""
    where, (height, width) = next(model.parameters()).device, video.size
    images = (torch.tensor(video.frame(t)).permute(2, 0, 1)[None].float().to(where) for t in pair)
    padded = (F.pad(image, (0, -width % 8, 0, -height % 8), "replicate") for image in images)
    with torch_defaults():
        flow = published_pair(model, *padded, video.size, updates, budget=2**40)
    cv2.writeOpticalFlow(str(out), flow[0].permute(1, 2, 0).contiguous().cpu().numpy())


def read_clip(video: Sequence, frame: int, size: tuple[int, int]) -> tuple[Tensor, int]:
    """Read the clip (1, T, 3, H, W) that is tracked for a query frame, and its index there."""
    first, stop = released_clip(frame, len(video.frames))
    images = (Image.fromarray(video.frame(t)) for t in range(first, stop))
    resized = np.stack([image.resize(size[::-1], Image.Resampling.LANCZOS) for image in images])
    return torch.from_numpy(resized).permute(0, 3, 1, 2)[None].float(), frame - first


def tracks(
    model: Any, clip: Tensor, frame: int, points: np.ndarray, auxiliary: np.ndarray
) -> tuple[Tensor, Tensor]:
    """Track points (2, N) through a whole clip, both ways: (T, 2, N) and (T, N), on the host."""
    from cotracker.predictor import CoTrackerPredictor

    predictor = CoTrackerPredictor.__new__(CoTrackerPredictor)  # its constructor loads a file
    torch.nn.Module.__init__(predictor)
    predictor.model, predictor.interp_shape = model, model.model_resolution
    queries = released_queries(points, frame, clip.shape[1], auxiliary)
    queries = torch.tensor(queries, dtype=torch.float32, device=clip.device)
    with torch_defaults():
        positions, visible = predictor._compute_sparse_tracks(
            clip, queries[None], backward_tracking=True
        )
    tracked = np.s_[0, :, : points.shape[1]]
    return positions[tracked].transpose(1, 2).cpu(), visible[tracked].cpu()
