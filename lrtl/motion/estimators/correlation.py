"""All-pairs correlations of RAFT (Teed and Deng 2020, Sec. 3.2) in bounded memory."""

from collections.abc import Sequence

import torch
import torch.nn.functional as F
from torch import Tensor

LEVELS = 4  # of the correlation pyramid
HELD_BYTES = 2**32  # of correlations held on a CPU
BLOCK_BYTES = 2**28  # of correlations made at once
BAND_ROWS = 8  # of source pixels that share a band of target rows
BAND_MARGIN = 1  # rows by which the flow may change before a band is made again


class Correlations:
    """Correlations of each pixel of one frame with all of another, looked up around a flow.

    Their pyramid takes 16/3 (h w)^2 bytes a pair, 5.6 GB at 1080p. It is made in blocks of source
    pixels; blocks up to `budget` bytes are held, the others made anew at every look-up.
    """

    def __init__(self, first: Tensor, second: Tensor, radius: int, budget: int) -> None:
        batch, channels, height, width = first.shape
        self.size, self.radius = (height, width), radius
        sources = first.float().flatten(2).transpose(1, 2) / channels**0.5  # (B, hw, C)
        self.targets = [second.float()]
        for _ in range(LEVELS - 1):  # correlation is linear, so pooling the features pools it
            self.targets.append(F.avg_pool2d(self.targets[-1], 2))
        self.block = max(BLOCK_BYTES // (batch * pyramid_bytes(height * width)), 1)
        self.sources = sources.split(self.block, 1)
        hold = budget // (self.block * batch * pyramid_bytes(height * width))
        self.held = [self._pyramid(block) for block in self.sources[:hold]]

    def around(self, flow: Tensor) -> Tensor:
        """Look up (2 radius + 1)^2 correlations per level around each target, x offset slowest.

        Args:
            flow: (B, 2, h, w) in pixels of the features.

        Returns:
            (B, LEVELS (2 radius + 1)^2, h, w)
        """
        height, width = self.size
        ys, xs = torch.arange(height).to(flow), torch.arange(width).to(flow)
        grid = torch.stack(torch.meshgrid(ys, xs, indexing="ij")[::-1])  # (2, h, w)
        targets = (flow + grid).flatten(2).transpose(1, 2).split(self.block, 1)  # of (B, hw, 2)
        found = [self._around(index, block) for index, block in enumerate(targets)]
        return torch.cat(found, 1).unflatten(1, self.size).permute(0, 3, 1, 2)  # channels last

    def _around(self, index: int, targets: Tensor) -> Tensor:
        """Look up the correlations of one block of sources around their targets (B, n, 2)."""
        held = index < len(self.held)
        pyramid = self.held[index] if held else self._pyramid(self.sources[index])
        return self._look_up(pyramid, targets)

    def _pyramid(self, sources: Tensor, levels: list[Tensor] | None = None) -> list[Tensor]:
        """Correlations of sources (B, n, C) with all targets, and their averages over 2x2."""
        with torch.autocast(sources.device.type, enabled=False):  # float32, as published
            return [
                (sources @ level.flatten(2)).reshape(-1, 1, *level.shape[2:])  # (B n, 1, h, w)
                for level in levels or self.targets
            ]

    def _look_up(
        self, pyramid: list[Tensor], targets: Tensor, tops: Sequence[int] = (0,) * LEVELS
    ) -> Tensor:
        """Sample the pyramid of n sources, from the rows `tops` on, around targets (B, n, 2)."""
        offset = torch.arange(-self.radius, self.radius + 1).to(targets)
        samples = []
        for level, volume in enumerate(pyramid):
            # Each axis is normalised before the two are broadcast to a window of (x, y). A
            # one-pixel axis has no extent to normalise by; RAFT's clamp is ours too.
            axes = zip(targets.unbind(-1), (0, tops[level]), volume.shape[:1:-1], strict=True)
            x, y = (
                2 * (axis.reshape(-1, 1) / 2**level + (offset - first)) / max(side - 1, 1) - 1
                for axis, first, side in axes
            )
            points = torch.stack(torch.broadcast_tensors(x[:, :, None], y[:, None]), -1)
            sample = F.grid_sample(volume, points, align_corners=True)
            samples.append(sample.reshape(*targets.shape[:2], -1))
        return torch.cat(samples, -1)  # (B, n, levels (2r+1)^2)


class BandCorrelations(Correlations):
    """The same look-ups, from correlations with only the rows near the flow's targets.

    That halves the work for a flow that changes little from one update to the next.
    """

    def __init__(self, first: Tensor, second: Tensor, radius: int) -> None:
        super().__init__(first, second, radius, budget=0)
        self.block = BAND_ROWS * self.size[1]
        self.sources = torch.cat(self.sources, 1).split(self.block, 1)
        self.bands: dict[int, tuple[range, list[int], list[Tensor]]] = {}

    def _around(self, index: int, targets: Tensor) -> Tensor:
        low, high = map(int, targets[..., 1].nan_to_num().clamp(0, self.size[0] - 1).aminmax())
        rows, tops, pyramid = self.bands.get(index, (range(0), [], []))
        if low not in rows or high not in rows:
            rows = range(low - BAND_MARGIN, high + BAND_MARGIN + 1)
            tops = [max((rows.start >> level) - self.radius, 0) for level in range(LEVELS)]
            levels = [
                features[:, :, tops[level] : (rows[-1] >> level) + self.radius + 2]
                for level, features in enumerate(self.targets)
            ]
            pyramid = self._pyramid(self.sources[index], levels)
            self.bands[index] = rows, tops, pyramid
        return self._look_up(pyramid, targets, tops)


def pyramid_bytes(targets: int) -> int:
    """Bytes of a source pixel's correlations with all targets and with their 2x2 averages."""
    return 16 * targets // 3  # float32, 1 + 1/4 + 1/16 + ... = 4/3
