"""Run the published CoTracker3 models in blocks, which bounds the size of their temporaries.

The models correlate all points with the frames at once, which takes tens of GiB at 480 x 854.
Correlations are independent per point, the encoder per frame, and each attention layer per point or
per frame. Here the authors' own functions are called on blocks along these axes. All points still
attend to each other, so the tracks stay the same.
"""

from collections.abc import Callable, Generator
from contextlib import ExitStack, contextmanager
from functools import partial
from typing import Any, Self
from unittest.mock import patch

import torch
from torch import Tensor

# Each limit keeps the temporaries of a block below 1 GiB, and still fills a GPU.
BLOCK_FRAMES = 8  # encoded at once
BLOCK_CORRELATIONS = 2**13  # points times frames
BLOCK_TOKENS = 2**16  # points times frames in an attention layer
ATTENTION_LAYERS = ("time_blocks", "space_virtual2point_blocks", "space_point2virtual_blocks")


@contextmanager
def in_blocks(model: Any) -> Generator[None]:
    """Make a CoTracker3 work in blocks while the context lasts; batches hold one."""
    with ExitStack() as stack:

        def replace(owner: Any, name: str, wrapper: Callable) -> None:
            if hasattr(owner, name):
                wrapped = partial(wrapper, getattr(owner, name))
                stack.enter_context(patch.object(owner, name, wrapped))

        replace(getattr(model, "fnet", None), "forward", _encode)
        for name in ATTENTION_LAYERS:
            for layer in getattr(getattr(model, "updateformer", None), name, ()):
                replace(layer, "forward", _attend)
        if hasattr(model, "corr_mlp"):  # CoTracker2 lacks it, and comes here only as a reference
            replace(model, "get_track_feat", _support_only)
            replace(model, "get_correlation_feat", _DeferredCorrelations)
            replace(model.corr_mlp, "forward", _embed_correlations)
        yield


def _concatenated(compute: Callable[[slice], Tensor], length: int, block: int) -> Tensor:
    """Concatenate the results for blocks of `range(length)`, holding one block at a time."""
    block = max(block, 1)
    first = compute(slice(0, block))
    if length <= block:
        return first
    out = first.new_empty(length, *first.shape[1:])
    out[:block] = first
    del first
    for start in range(block, length, block):
        out[start : start + block] = compute(slice(start, start + block))
    return out


def _encode(encoder: Callable[[Tensor], Tensor], frames: Tensor) -> Tensor:
    return _concatenated(lambda part: encoder(frames[part]), len(frames), BLOCK_FRAMES)


def _attend(layer: Callable[..., Tensor], *tokens: Tensor, mask: Tensor | None = None) -> Tensor:
    """Apply an attention layer to blocks of the batch of its queries and keys (B, L, C)."""

    def compute(part: slice) -> Tensor:
        return layer(*(each[part] for each in tokens), mask=None if mask is None else mask[part])

    length = max(1, *(each.shape[1] for each in tokens))
    return _concatenated(compute, len(tokens[0]), BLOCK_TOKENS // length)


class _DeferredCorrelations:
    """CoTracker3's patches around all points, and their correlations, as a recipe.

    The model samples patches, correlates them by `torch.einsum`, reshapes the result and embeds it
    by `corr_mlp`. This object passes through these steps, and the last one runs them in blocks.
    """

    equation: str
    support: Tensor  # (1, N, 7, 7, C), the patches around the queries

    def __init__(self, sample: Callable[..., Tensor], features: Tensor, coords: Tensor) -> None:
        self.sample, self.features, self.coords = sample, features, coords  # coords: (T, N, 2)

    @classmethod
    def __torch_function__(
        cls, function: Callable, types: tuple, arguments: tuple, options: dict | None = None
    ) -> _DeferredCorrelations:
        if function is not torch.einsum:
            raise TypeError("this version of CoTracker is not supported; install the pinned commit")
        equation, self, support = arguments
        self.equation, self.support = equation, support
        return self

    def reshape(self, *_: int) -> Self:
        return self

    def of(self, points: slice) -> Tensor:
        """Compute the correlations (T, n, 7^4) of some points."""
        patches = self.sample(self.features, self.coords[:, points])
        return torch.einsum(self.equation, patches, self.support[:, points])[0].flatten(2)


def _embed_correlations(mlp: Callable[[Tensor], Tensor], volume: _DeferredCorrelations) -> Tensor:
    """Embed CoTracker3's correlations block by block: (T N, D)."""
    frames, points, _ = volume.coords.shape
    block = BLOCK_CORRELATIONS // frames
    out = _concatenated(lambda part: mlp(volume.of(part)).transpose(0, 1), points, block)
    return out.transpose(0, 1).flatten(0, 1)


def _support_only(sample: Callable, *arguments: Any, **options: Any) -> tuple[Tensor, Tensor]:
    """Drop the query features that CoTracker3 copies to every frame and never reads."""
    features, support = sample(*arguments, **options)
    return features[..., :0], support
