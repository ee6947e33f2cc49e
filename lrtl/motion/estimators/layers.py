"""RAFT's encoders and its recurrent update, with the names of the published state dicts."""

from collections.abc import Callable
from functools import partial
from typing import NamedTuple, cast

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.motion.estimators import winograd

type Convolution = Callable[[Tensor], Tensor]

NORMS = {
    "batch": nn.BatchNorm2d,
    "instance": nn.InstanceNorm2d,
    "none": lambda _channels: nn.Identity(),
}


def widened(maps: Tensor) -> Tensor:
    """Turn float16 into float32, for a state that later layers or updates add to."""
    return maps.float() if maps.dtype == torch.float16 else maps


class ResidualBlock(nn.Module):
    """Two 3x3 convolutions with a skip connection (raft_large)."""

    def __init__(self, inputs: int, outputs: int, norm: str, stride: int) -> None:
        super().__init__()
        self.conv1 = nn.Conv2d(inputs, outputs, 3, stride, padding=1)
        self.conv2 = nn.Conv2d(outputs, outputs, 3, padding=1)
        self.norm1, self.norm2 = NORMS[norm](outputs), NORMS[norm](outputs)
        self.downsample = None
        if stride > 1:
            # The published state dict lists this norm twice: as norm3 and as downsample.1.
            self.norm3 = NORMS[norm](outputs)
            self.downsample = nn.Sequential(nn.Conv2d(inputs, outputs, 1, stride), self.norm3)

    def forward(self, x: Tensor) -> Tensor:
        """Map (B, inputs, H, W) to (B, outputs, H/stride, W/stride)."""
        y = F.relu_(self.norm1(self.conv1(x)))
        y = F.relu_(self.norm2(self.conv2(y)))
        return F.relu_(widened(y).add_(x if self.downsample is None else self.downsample(x)))


class BottleneckBlock(nn.Module):
    """1x1, 3x3, 1x1 convolutions with a skip connection (raft_small)."""

    def __init__(self, inputs: int, outputs: int, norm: str, stride: int) -> None:
        super().__init__()
        self.conv1 = nn.Conv2d(inputs, outputs // 4, 1)
        self.conv2 = nn.Conv2d(outputs // 4, outputs // 4, 3, stride, padding=1)
        self.conv3 = nn.Conv2d(outputs // 4, outputs, 1)
        self.norm1, self.norm2 = NORMS[norm](outputs // 4), NORMS[norm](outputs // 4)
        self.norm3 = NORMS[norm](outputs)
        self.downsample = None
        if stride > 1:
            self.norm4 = NORMS[norm](outputs)
            self.downsample = nn.Sequential(nn.Conv2d(inputs, outputs, 1, stride), self.norm4)

    def forward(self, x: Tensor) -> Tensor:
        """Map (B, inputs, H, W) to (B, outputs, H/stride, W/stride)."""
        y = F.relu_(self.norm1(self.conv1(x)))
        y = F.relu_(self.norm2(self.conv2(y)))
        y = F.relu_(self.norm3(self.conv3(y)))
        return F.relu_(widened(y).add_(x if self.downsample is None else self.downsample(x)))


class Encoder(nn.Module):
    """Feature or context encoder at 1/8 of the input size."""

    def __init__(self, block: type[nn.Module], widths: tuple, outputs: int, norm: str) -> None:
        super().__init__()
        first, second, third = widths
        self.conv1 = nn.Conv2d(3, first, 7, stride=2, padding=3)
        self.norm1 = NORMS[norm](first)
        self.layer1 = nn.Sequential(block(first, first, norm, 1), block(first, first, norm, 1))
        self.layer2 = nn.Sequential(block(first, second, norm, 2), block(second, second, norm, 1))
        self.layer3 = nn.Sequential(block(second, third, norm, 2), block(third, third, norm, 1))
        self.conv2 = nn.Conv2d(third, outputs, 1)

    def forward(self, x: Tensor) -> Tensor:
        """Map (B, 3, H, W) to (B, outputs, H/8, W/8)."""
        x = F.relu_(self.norm1(self.conv1(x)))
        return self.conv2(self.layer3(self.layer2(self.layer1(x))))


class LargeMotionEncoder(nn.Module):
    """Correlation and flow to 128 motion features."""

    def __init__(self, correlations: int) -> None:
        super().__init__()
        self.convc1 = nn.Conv2d(correlations, 256, 1)
        self.convc2 = nn.Conv2d(256, 192, 3, padding=1)
        self.convf1 = nn.Conv2d(2, 128, 7, padding=3)
        self.convf2 = nn.Conv2d(128, 64, 3, padding=1)
        self.conv = nn.Conv2d(64 + 192, 128 - 2, 3, padding=1)

    def forward(self, flow: Tensor, correlation: Tensor) -> Tensor:
        """Map flow (B, 2, h, w) and correlation to (B, 128, h, w)."""
        c = F.relu_(self.convc2(F.relu_(self.convc1(correlation))))
        f = F.relu_(self.convf2(F.relu_(self.convf1(flow))))
        return torch.cat([F.relu_(self.conv(torch.cat([c, f], 1))), flow.to(c.dtype)], 1)


class SmallMotionEncoder(nn.Module):
    """Correlation and flow to 82 motion features."""

    def __init__(self, correlations: int) -> None:
        super().__init__()
        self.convc1 = nn.Conv2d(correlations, 96, 1)
        self.convf1 = nn.Conv2d(2, 64, 7, padding=3)
        self.convf2 = nn.Conv2d(64, 32, 3, padding=1)
        self.conv = nn.Conv2d(32 + 96, 80, 3, padding=1)

    def forward(self, flow: Tensor, correlation: Tensor) -> Tensor:
        """Map flow (B, 2, h, w) and correlation to (B, 82, h, w)."""
        c = F.relu_(self.convc1(correlation))
        f = F.relu_(self.convf2(F.relu_(self.convf1(flow))))
        return torch.cat([F.relu_(self.conv(torch.cat([c, f], 1))), flow.to(c.dtype)], 1)


class GatedPass(NamedTuple):
    """The convolutions of one pass of the GRU and what the context adds to its gates."""

    update_reset: Convolution  # from hidden + motion channels to 2 hidden
    candidate: Convolution  # from as many to hidden
    context: tuple[Tensor, Tensor]  # (B, 2 hidden, h, w) and (B, hidden, h, w)


class GRU(nn.Module):
    """Convolutional gated recurrent unit of hidden state, context and motion features.

    `passes` maps the suffix of a pass's convolutions in the published state dict to their kernel.
    Convolutions are linear and the context stays as it is from update to update, so its share of
    the gates is computed once a pair: a third of the unit's work in raft_large.
    """

    def __init__(self, hidden: int, context: int, motion: int, passes: dict) -> None:
        super().__init__()
        self.splits, self.passes = [hidden, context, motion], passes
        for suffix, size in passes.items():
            for gate in "zrq":
                padding = (size[0] // 2, size[1] // 2)
                convolution = nn.Conv2d(sum(self.splits), hidden, size, padding=padding)
                self.add_module(f"conv{gate}{suffix}", convolution)

    def prepare(self, context: Tensor) -> list[GatedPass]:
        """The passes' kernels without the context's channels, and its share (B, context, h, w)."""
        prepared = []
        for suffix, size in self.passes.items():
            gates = [cast(nn.Conv2d, self.get_submodule(f"conv{gate}{suffix}")) for gate in "zrq"]
            weight = torch.cat([gate.weight for gate in gates])
            bias = torch.cat([cast(Tensor, gate.bias) for gate in gates])
            hidden, of_context, motion = weight.split(self.splits, 1)
            share = F.conv2d(context, of_context, bias, padding=(size[0] // 2, size[1] // 2))
            halves = [2 * self.splits[0], self.splits[0]]
            kernels = torch.cat([hidden, motion], 1).to(share.dtype)
            kernels = kernels.contiguous(memory_format=torch.channels_last).split(halves)
            convolutions = (_convolution(kernel, context.shape[2:]) for kernel in kernels)
            prepared.append(GatedPass(*convolutions, share.split(halves, 1)))
        return prepared

    def forward(self, hidden: Tensor, motion: Tensor, prepared: list[GatedPass]) -> Tensor:
        """Return the next hidden state (B, hidden, h, w)."""
        for kernels in prepared:
            factor = hidden.to(motion.dtype)
            gates = kernels.update_reset(torch.cat([factor, motion], 1))
            update, reset = torch.sigmoid(gates + kernels.context[0]).chunk(2, 1)
            state = torch.cat([reset * factor, motion], 1)
            candidate = kernels.candidate(state) + kernels.context[1]
            hidden = (1 - update) * hidden + update * torch.tanh(candidate)
        return hidden


def _convolution(kernel: Tensor, size: tuple[int, ...]) -> Convolution:
    """Choose how to convolve maps of a size with a kernel (outputs, inputs, kh, kw)."""
    if winograd.is_faster(kernel, size):
        return winograd.Winograd(kernel)
    return partial(F.conv2d, weight=kernel, padding=(kernel.shape[2] // 2, kernel.shape[3] // 2))


class FlowHead(nn.Module):
    """Hidden state to a flow update."""

    def __init__(self, inputs: int, hidden: int) -> None:
        super().__init__()
        self.conv1 = nn.Conv2d(inputs, hidden, 3, padding=1)
        self.conv2 = nn.Conv2d(hidden, 2, 3, padding=1)

    def forward(self, x: Tensor) -> Tensor:
        """Map (B, inputs, h, w) to (B, 2, h, w)."""
        return self.conv2(F.relu_(self.conv1(x)))


class UpdateBlock(nn.Module):
    """One recurrent refinement: motion encoder, GRU, flow head and, in raft_large, mask head."""

    def __init__(self, small: bool, correlations: int, hidden: int, context: int) -> None:
        super().__init__()
        if small:
            self.encoder = SmallMotionEncoder(correlations)
            self.gru = GRU(hidden, context, 82, {"": (3, 3)})
            self.flow_head = FlowHead(hidden, 128)
        else:
            self.encoder = LargeMotionEncoder(correlations)
            self.gru = GRU(hidden, context, 128, {"1": (1, 5), "2": (5, 1)})
            self.flow_head = FlowHead(hidden, 256)
            self.mask = nn.Sequential(
                nn.Conv2d(hidden, 256, 3, padding=1), nn.ReLU(), nn.Conv2d(256, 64 * 9, 1)
            )

    def forward(self, hidden: Tensor, passes: list[GatedPass], correlation: Tensor, flow: Tensor):
        """Return the next hidden state and the flow update (B, 2, h, w)."""
        hidden = self.gru(hidden, self.encoder(flow, correlation), passes)
        return hidden, self.flow_head(hidden)
