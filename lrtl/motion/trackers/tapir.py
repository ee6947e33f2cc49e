"""TAPIR and BootsTAPIR: every point on its own, over all frames of its window at once.

Doersch et al., "TAPIR: Tracking any point with per-frame initialization and temporal refinement",
ICCV 2023, and "BootsTAP", ACCV 2024. The model is the published one for torch; code and weights are
under the Apache License 2.0.
"""

from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import torch

from lrtl.datasets.layout import Sequence
from lrtl.machine.compute import Compute
from lrtl.motion.trackers.learned import Learned, import_code, with_weights
from lrtl.settings.stages import TracksConfig

QUERIES_AT_ONCE = 256  # of a call, whose cost volumes are held together


class Variant(NamedTuple):
    """A published model and the resolution it was published for."""

    build: dict  # arguments of the published constructor
    resolution: tuple[int, int]  # (h, w) in px


TAPIR_VARIANTS = {
    "tapir": Variant({"pyramid_level": 0, "extra_convs": False}, (256, 256)),
    # The temperature it was trained at; the constructor's default is TAPIR's.
    "bootstapir": Variant(
        {"pyramid_level": 1, "softmax_temperature": 10.0},
        (512, 512),
    ),
}


def open_tapir(source: Path, config: TracksConfig, compute: Compute | None = None) -> "Tapir":
    """Build a TAPIR for a prepared sequence.

    Raises:
        ValueError: TAPIR's code is not installed, or the weights are not of this model.
    """
    variant = TAPIR_VARIANTS[config.tracker]
    code = import_code("tapnet")
    model = code.TAPIR(**variant.build, initial_resolution=(256, 256))
    return Tapir(Sequence.distinct(source), config, with_weights(model, config), compute)


class Tapir(Learned):
    """Tracks points independently of each other, so that there are no auxiliary points."""

    def __init__(
        self, sequence: Sequence, config: TracksConfig, model: Any, compute: Compute | None = None
    ) -> None:
        seen = TAPIR_VARIANTS[config.tracker].resolution
        super().__init__(sequence, config, model, seen, compute)
        self.images = self.images.permute(0, 2, 3, 1) / 127.5 - 1  # (F, h, w, 3)

    def track(self, points, frame, first, last):
        """Track points through a range of frames; see `Tracker.track`."""
        count = points.shape[1]
        positions = np.empty((last - first + 1, 2, count), np.float32)
        visibility = np.empty((last - first + 1, count), bool)
        for start in range(0, count, self.config.points_per_call):
            part = np.s_[..., start : start + self.config.points_per_call]
            positions[part], visibility[part] = self._call(points[part], frame, first, last)
        positions[frame - first], visibility[frame - first] = points, True
        return positions, visibility

    def _call(self, points: np.ndarray, frame: int, first: int, last: int):
        """Track points (2, N) in one call of the model, whose pixel centres are at halves."""
        where = next(self.model.parameters()).device
        x, y = points * self.scale + 0.5
        queries = np.stack([np.full_like(x, frame - first), y, x], 1)  # (N, 3)
        with torch.inference_mode(), self.compute.autocast():
            out = self.model(
                self.images[None, first : last + 1].to(where),
                torch.from_numpy(queries)[None].to(where),
                query_chunk_size=QUERIES_AT_ONCE,
            )
        positions = out["tracks"][0].float().permute(1, 2, 0).cpu().numpy()  # (T, 2, N)
        hidden, far = (out[name][0].float().sigmoid() for name in ("occlusion", "expected_dist"))
        visible = (1 - hidden) * (1 - far) > 0.5  # (N, T)
        return (positions - 0.5) / self.scale, visible.T.cpu().numpy()
