"""CoTracker2's sliding windows, over frames that were encoded before."""

from typing import Any

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.motion.trackers.cotracker2.correlation import Levels, correlate, pyramid_of
from lrtl.motion.trackers.cotracker2.transformer import Transformer

VISIBLE_LOGIT = 10.0  # with which a point starts
FREQUENCIES = 32  # of the sines and cosines that embed a displacement
FREQUENCY_STEP = 1000 / FREQUENCIES  # radians a cell


def encode(model: Any, image: Tensor) -> Tensor:
    """Encode an RGB image (3, h, w) in 0..255 as a float32 pyramid (cells, C)."""
    return pyramid_of(model.fnet(2 * (image[None] / 255) - 1)[0])


class Network:
    """A published CoTracker2 with products in `dtype`. Positions and features stay in float32.

    Args:
        model: the published module, on its device.
        dtype: the type of the factors of the large matrix products.
        block_bytes: of the correlations that are held at once.
    """

    def __init__(self, model: Any, dtype: torch.dtype, block_bytes: int) -> None:
        self.model, self.dtype, self.block_bytes = model, dtype, block_bytes
        self.device = model.pos_emb.device
        self.size: tuple[int, int] = tuple(model.pos_emb.shape[2:])  # of a feature map, in cells
        self.levels = Levels.of(self.size, self.device)
        self.transformer = Transformer(model.updateformer, model.window_len, dtype)
        self.frequencies = FREQUENCY_STEP * torch.arange(FREQUENCIES, device=self.device)

    def track(
        self, pyramids: list[Tensor], queries: np.ndarray, updates: int
    ) -> tuple[Tensor, Tensor]:
        """Track points forwards through a clip. All points attend to each other.

        A point takes part from the first window that holds its query frame.

        Args:
            pyramids: what `encode` made of the clip's T frames. T is more than half a window.
            queries: (N, 3), the index of a frame, and (x, y) in px of the model's resolution.
            updates: of each window.

        Returns:
            positions (T, N, 2) in those px, and logits of visibility (T, N).
        """
        length, stride = self.model.window_len, self.model.stride
        step = length // 2
        order = np.argsort(queries[:, 0], kind="stable")  # so a window's points are the first ones
        starts = queries[order, 0].astype(int)
        ordered = torch.tensor(queries[order], dtype=torch.float32, device=self.device)
        places = torch.tensor(np.argsort(order), device=self.device)
        points = ordered[:, 1:] / stride
        count = len(pyramids)
        pyramids = pyramids + step * pyramids[-1:]  # the last frame fills the last window
        features = self._query_features(pyramids, starts, points)
        positions = points[:, None].repeat(1, len(pyramids), 1)  # (N, T, 2)
        logits = torch.full_like(positions[..., 0], VISIBLE_LOGIT)
        times = torch.arange(len(pyramids), device=self.device)
        for begin in range(0, count - step, step):
            middle, end = begin + step, begin + length
            active = int((starts < end).sum())
            if not active:
                continue
            is_new = ordered[:active, :1] <= times[begin:end]
            if begin:  # the points of the last window go on from where it left them
                known = int((starts < middle).sum())
                positions[:known, middle:end] = positions[:known, middle - 1, None]
                logits[:known, middle:end] = logits[:known, middle - 1, None]
                is_new[:, :step] = False
            part = np.s_[:active, begin:end]
            flags = torch.stack([is_new.float(), logits[part]], 2)
            frames = torch.stack(pyramids[begin:end]).to(self.dtype)
            positions[part], logits[part] = self.window(
                frames, positions[part], features[:active], flags, updates
            )
        return stride * positions[places, :count].transpose(0, 1), logits[places, :count].T

    def window(
        self, pyramids: Tensor, positions: Tensor, features: Tensor, flags: Tensor, updates: int
    ) -> tuple[Tensor, Tensor]:
        """Refine the tracks in one window. Nothing here waits for the device, or copies to it.

        Args:
            pyramids: (S, cells, C) of the window's frames.
            positions: (N, S, 2) in cells.
            features: (N, C) at the queries.
            flags: (N, S, 2), whether a frame is new to a point, and its logit of visibility.
            updates: the number of refinements.

        Returns:
            positions (N, S, 2) in cells, and logits of visibility (N, S).
        """
        model = self.model
        positions = positions.contiguous()
        features = features[:, None].repeat(1, len(pyramids), 1)
        embedding = self._sample(model.pos_emb[0], positions[:, 0])[:, None], model.time_emb
        for _ in range(updates):
            correlations = correlate(features, positions, pyramids, self.levels, self.block_bytes)
            parts = positions, correlations, features, flags
            changes = self.transformer(inputs_of(*parts, *embedding, self.frequencies, self.dtype))
            positions = positions + changes[..., :2]
            norm = model.norm  # it has one group
            normed = F.layer_norm(changes[..., 2:], norm.weight.shape, norm.weight, norm.bias)
            features = features + model.track_feat_updater(normed)
        return positions, model.vis_predictor(features)[..., 0]

    def _query_features(self, pyramids: list[Tensor], starts: np.ndarray, points: Tensor) -> Tensor:
        """Sample the features (N, C) of points (N, 2), which are sorted by their query frames."""
        height, width = self.size
        frames, counts = np.unique(starts, return_counts=True)
        found = []
        for frame, some in zip(frames, points.split(counts.tolist()), strict=True):
            first_level = pyramids[min(frame, len(pyramids) - 1)][: height * width]
            found.append(self._sample(first_level.T.unflatten(1, self.size), some))
        return torch.cat(found)

    def _sample(self, maps: Tensor, points: Tensor) -> Tensor:
        """Sample maps (C, h, w) at points (N, 2) in cells: (N, C)."""
        height, width = self.size
        grid = torch.stack([points[:, 0] * (2 / (width - 1)), points[:, 1] * (2 / (height - 1))], 1)
        found = F.grid_sample(maps[None], grid[None, None] - 1, "bilinear", "border", True)
        return found[0, :, 0].T.contiguous()


def inputs_of(
    positions: Tensor,
    correlations: Tensor,
    features: Tensor,
    flags: Tensor,
    of_place: Tensor,
    of_time: Tensor,
    frequencies: Tensor,
    dtype: torch.dtype,
) -> Tensor:
    """Assemble the transformer's inputs (N, S, D), with the embeddings of place and time."""
    moved = positions - positions[:, :1]
    angles = moved[..., None] * frequencies
    waves = torch.stack([angles.sin(), angles.cos()], 4).flatten(2)
    inputs = torch.cat([moved, waves, correlations, features, flags], 2)
    return (inputs + of_place + of_time).to(dtype)
