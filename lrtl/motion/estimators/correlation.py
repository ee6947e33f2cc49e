"""All-pairs correlations of RAFT (Teed and Deng 2020, Sec. 3.2) in bounded memory."""

import torch
import torch.nn.functional as F
from torch import Tensor

LEVELS = 4  # of the correlation pyramid
HELD_BYTES = 2**32  # of correlations held on a CPU
BLOCK_BYTES = 2**28  # of correlations made at once, unless all of them are held on a GPU
CUDNN_SOURCES = 196_605  # pixels in one look-up; cuDNN's grid sampler refuses more


class Correlations:
    """Correlations of each pixel of one frame with all of another, looked up around a flow.

    Their pyramid takes 16/3 (h w)^2 bytes a pair, 5.6 GB at 1080p. It is made in blocks of source
    pixels; blocks up to `budget` bytes are held, the others made anew at every look-up. It is
    float32. Features in float16 are multiplied in that type, and all others in float32.
    """

    def __init__(self, first: Tensor, second: Tensor, radius: int, budget: int) -> None:
        batch, channels, height, width = first.shape
        self.size, self.radius = (height, width), radius
        sources = first.float().flatten(2).transpose(1, 2) / channels**0.5  # (B, hw, C)
        self.targets = [second.float()]
        for _ in range(LEVELS - 1):  # correlation is linear, so pooling the features pools it
            self.targets.append(F.avg_pool2d(self.targets[-1], 2))
        if first.dtype == torch.float16:
            sources = sources.half()
            self.targets = [level.half() for level in self.targets]
        source_bytes = batch * pyramid_bytes(height * width)
        self.block = max(BLOCK_BYTES // source_bytes, 1)
        if not first.is_cpu and 2 * height * width * source_bytes <= budget:
            self.block = height * width
        if not first.is_cpu:
            self.block = min(self.block, max(CUDNN_SOURCES // batch, 1))
        self.sources = sources.split(self.block, 1)
        hold = budget // (self.block * source_bytes)
        self.held = [self._pyramid(block) for block in self.sources[:hold]]

    def around(self, flow: Tensor) -> Tensor:
        """Look up (2 radius + 1)^2 correlations per level around each target, x offset slowest.

        Args:
            flow: (B, 2, h, w) in pixels of the features.

        Returns:
            (B, LEVELS (2 radius + 1)^2, h, w)
        """
        ys, xs = (torch.arange(side, device=flow.device).to(flow) for side in self.size)
        grid = torch.stack(torch.meshgrid(ys, xs, indexing="ij")[::-1])  # (2, h, w)
        targets = (flow + grid).flatten(2).transpose(1, 2).split(self.block, 1)  # of (B, hw, 2)
        found = []
        for index, block in enumerate(targets):
            held = index < len(self.held)
            pyramid = self.held[index] if held else self._pyramid(self.sources[index])
            found.append(self._look_up(pyramid, block))
        return torch.cat(found, 1).unflatten(1, self.size).permute(0, 3, 1, 2)  # channels last

    def _pyramid(self, sources: Tensor) -> list[Tensor]:
        """Correlations of sources (B, n, C) with all targets, and their averages over 2x2."""
        with torch.autocast(sources.device.type, enabled=False):
            return [  # of (B n, 1, h, w)
                (sources @ level.flatten(2)).float().reshape(-1, 1, *level.shape[2:])
                for level in self.targets
            ]

    def _look_up(self, pyramid: list[Tensor], targets: Tensor) -> Tensor:
        """Sample the pyramid of n sources around their targets (B, n, 2)."""
        offset = torch.arange(-self.radius, self.radius + 1, device=targets.device).to(targets)
        samples = []
        for level, volume in enumerate(pyramid):
            # Each axis is normalised before the two are broadcast to a window of (x, y). A
            # one-pixel axis has no extent to normalise by; RAFT's clamp is ours too.
            x, y = (
                2 * (axis.reshape(-1, 1) / 2**level + offset) / max(side - 1, 1) - 1
                for axis, side in zip(targets.unbind(-1), volume.shape[:1:-1], strict=True)
            )
            points = torch.stack(torch.broadcast_tensors(x[:, :, None], y[:, None]), -1)
            sample = F.grid_sample(volume, points, align_corners=True)
            samples.append(sample.reshape(*targets.shape[:2], -1))
        return torch.cat(samples, -1)  # (B, n, levels (2r+1)^2)


def pyramid_bytes(targets: int) -> int:
    """Bytes of a source pixel's correlations with all targets and with their 2x2 averages."""
    return 16 * targets // 3  # float32, 1 + 1/4 + 1/16 + ... = 4/3
