"""CoTracker2's transformer: attention over a point's frames, and among points by virtual tracks.

Tokens are (points, frames, channels) throughout. The residual streams are float32. Their
normalised copies, which the matrix products read, have the type of the weights.
"""

from copy import deepcopy
from typing import Any, NamedTuple

import torch
import torch.nn.functional as F
from torch import Tensor, nn

HEAD_CHANNELS = 48
EPSILON = 1e-6  # of the norms without parameters
PACKED_POINTS = 8  # attend over their frames together, because 8 frames fill no tile of a kernel


class Tokens(NamedTuple):
    """A residual stream, and the input of its next layer."""

    stream: Tensor  # (N, S, C) float32
    normed: Tensor  # (N, S, C)


class Transformer:
    """The published `updateformer` for windows of `frames` frames, with products in `dtype`."""

    def __init__(self, published: Any, frames: int, dtype: torch.dtype) -> None:
        self.published, self.dtype = published, dtype
        self.cast = published if dtype == torch.float32 else deepcopy(published).to(dtype)
        self.virtual = published.virual_tracks[0].expand(-1, frames, -1)  # (V, S, C)
        point = torch.arange(PACKED_POINTS * frames, device=self.virtual.device) // frames
        self.own_frames = (point[:, None] == point).to(dtype).log()  # 0, or else minus infinity

    def __call__(self, inputs: Tensor) -> Tensor:
        """Map inputs (N, S, D) to float32 changes (N, S, 2 + F) of positions and features."""
        cast = self.cast
        points = _start(cast.input_transform(inputs), self.dtype)
        virtual = _start(self.virtual, self.dtype)
        for index, in_time in enumerate(cast.time_blocks):
            points = self._attend_in_time(in_time, points)
            virtual = self._attend_in_time(in_time, virtual)
            virtual = self._read("space_virtual2point_blocks", index, virtual, points)
            among = cast.space_virtual_blocks[index]
            virtual = _attend_in_frames(among.attn, among.mlp, virtual, virtual.normed)
            points = self._read("space_point2virtual_blocks", index, points, virtual)
        return self.published.flow_head(points.stream)

    def _attend_in_time(self, block: Any, tokens: Tokens) -> Tokens:
        found = over_time(*_project(block.attn, tokens.normed, tokens.normed), self.own_frames)
        return _finish(block.attn, block.mlp, tokens, found)

    def _read(self, blocks: str, index: int, tokens: Tokens, context: Tokens) -> Tokens:
        """Let tokens attend to the other kind of tokens in their frame."""
        block = getattr(self.cast, blocks)[index]
        norm = getattr(self.published, blocks)[index].norm_context
        normed = scaled_norm(context.stream, norm.weight, norm.bias, norm.eps, self.dtype)
        return _attend_in_frames(block.cross_attn, block.mlp, tokens, normed)


def add_and_norm(stream: Tensor, change: Tensor) -> tuple[Tensor, Tensor]:
    """Add a layer's output to a stream, and normalise the sum in the type of that output."""
    stream = stream + change
    return stream, F.layer_norm(stream, stream.shape[-1:], eps=EPSILON).to(change.dtype)


def scaled_norm(
    stream: Tensor, weight: Tensor, bias: Tensor, epsilon: float, dtype: torch.dtype
) -> Tensor:
    """Apply a layer norm with parameters in float32, and cast the result."""
    return F.layer_norm(stream, stream.shape[-1:], weight, bias, epsilon).to(dtype)


def over_time(queries: Tensor, keys: Tensor, values: Tensor, own_frames: Tensor) -> Tensor:
    """Attend among the frames of each point. All three, and the result, are (N, S, C)."""
    points, frames, channels = queries.shape
    packed = []
    for tokens in (queries, keys, values):
        if missing := -points % PACKED_POINTS:
            tokens = F.pad(tokens, (0, 0, 0, 0, 0, missing))
        packed.append(tokens.view(-1, PACKED_POINTS * frames, channels))
    return _attention(*packed, mask=own_frames).view(-1, frames, channels)[:points]


def _attend_in_frames(attention: Any, mlp: Any, tokens: Tokens, context: Tensor) -> Tokens:
    """Attend to a context (M, S, C) within each frame, by taking the frames for further heads."""
    found = _attention(*(x.flatten(1)[None] for x in _project(attention, tokens.normed, context)))
    return _finish(attention, mlp, tokens, found.view(tokens.normed.shape))


def _attention(queries: Tensor, keys: Tensor, values: Tensor, mask: Tensor | None = None) -> Tensor:
    """Attend with tensors (B, L, heads x channels) in a fused kernel, which stores no weights."""
    by_head = (x.unflatten(2, (-1, HEAD_CHANNELS)).transpose(1, 2) for x in (queries, keys, values))
    found = F.scaled_dot_product_attention(*by_head, attn_mask=mask)
    return found.transpose(1, 2).flatten(2).contiguous()


def _project(attention: Any, tokens: Tensor, context: Tensor) -> tuple[Tensor, Tensor, Tensor]:
    """Compute queries, keys and values, each contiguous."""
    weights = attention.to_kv.weight.chunk(2)
    biases = attention.to_kv.bias.chunk(2)
    keys = F.linear(context, weights[0], biases[0])
    values = F.linear(context, weights[1], biases[1])
    return attention.to_q(tokens), keys, values


def _finish(attention: Any, mlp: Any, tokens: Tokens, found: Tensor) -> Tokens:
    """Add the result of an attention to a stream, and then that of the block's MLP."""
    stream, normed = add_and_norm(tokens.stream, attention.to_out(found))
    return Tokens(*add_and_norm(stream, mlp.fc2(_with_gelu(mlp.fc1, normed))))


def _with_gelu(layer: nn.Linear, tokens: Tensor) -> Tensor:
    if tokens.is_cpu or tokens.dtype == torch.float32:
        return torch.ops.aten.gelu_(layer(tokens), approximate="tanh")  # in place, for small cards
    # On a GPU, the product's own kernel applies this GELU. On a CPU, it would apply the exact one.
    hidden = torch._addmm_activation(
        layer.bias, tokens.flatten(0, 1), layer.weight.T, use_gelu=True
    )
    return hidden.unflatten(0, tokens.shape[:2])


def _start(tokens: Tensor, dtype: torch.dtype) -> Tokens:
    stream = tokens.float().contiguous()
    return Tokens(stream, F.layer_norm(stream, stream.shape[-1:], eps=EPSILON).to(dtype))
