"""Singular values of weighted track matrices, from one call of an eigensolver for a whole batch.

Each call of an eigensolver waits for a GPU, and torch's SVD takes large matrices one by one there.
A plain Gram matrix G would lose small singular values twice: in its own rounding, and in that of
the eigensolver. So G is summed over whitened tracks, whose rows all have a similar size. The
eigensolver then gets the inverse of G + shift I, which has the same eigenvectors, and in which the
small singular values are the large ones. The whitening is that of shifted Cholesky QR.
"""

import torch
from torch import Tensor

from lrtl.losses.blocks import blocks, groups, in_float64

# Relative to the trace. Its square exceeds the rounding of float64, so no Cholesky factor fails.
SHIFT = 1e-7


def weighted_spectrum(weights: Tensor, tracks: Tensor) -> tuple[Tensor, Tensor]:
    """Decompose each track matrix (B, D, N), with its columns weighted by each segment (B, K, N).

    Returns:
        The left singular vectors (B, K, D, D) as columns, and the singular values (B, K, D), in
        float64 and largest first. They are resolved down to about 1e-11 of the largest.
    """
    identity = torch.eye(tracks.shape[1], dtype=torch.float64, device=tracks.device)
    plain = torch.cat([_plain_gram(*images) for images in groups(tracks)])
    factor, whitening = _factorise(plain / _trace(plain) + SHIFT * identity)
    grams = torch.cat([_whitened_grams(*images) for images in groups(weights, tracks, whitening)])
    factor, whitening = factor[:, None], whitening[:, None]  # G = factor grams factor^T
    shifted = grams / _trace(factor @ grams @ factor.mT) + SHIFT * whitening @ whitening.mT
    root = _factorise(shifted)[1] @ whitening
    vectors = torch.linalg.eigh(root.mT @ root).eigenvectors
    whitened = factor.mT @ vectors
    return vectors, (whitened * (grams @ whitened)).sum(-2).clamp(min=0).sqrt()


def _trace(grams: Tensor) -> Tensor:
    """Sum the diagonals, as divisors (..., 1, 1) that are never zero."""
    return grams.diagonal(0, -2, -1).sum(-1).clamp(min=1e-300)[..., None, None]


def _factorise(grams: Tensor) -> tuple[Tensor, Tensor]:
    """Compute Cholesky factors and their inverses, without waiting for a GPU."""
    factor = torch.linalg.cholesky_ex(grams).L
    identity = torch.eye(grams.shape[-1], dtype=grams.dtype, device=grams.device)
    return factor, torch.linalg.solve_triangular(factor, identity, upper=False)


def _plain_gram(tracks: Tensor) -> Tensor:
    """Compute P P^T (B, D, D)."""
    gram = tracks.new_zeros((), dtype=torch.float64)
    for (block,) in blocks(tracks, rows=tracks[..., 0].numel()):
        block = in_float64(block)
        gram = gram + (block @ block.mT).sum(0)
    return gram


def _whitened_grams(weights: Tensor, tracks: Tensor, whitening: Tensor) -> Tensor:
    """Compute Q diag(w^2) Q^T (B, K, D, D) of Q = whitening P. Symmetry saves a quarter."""
    size = tracks.shape[1]
    half, grams = size // 2, whitening.new_zeros(*weights.shape[:2], size, size)
    for block in blocks(tracks, weights, rows=grams[..., 0].numel()):
        columns, weight = map(in_float64, block)
        weighted = (whitening @ columns)[:, :, None] * weight[:, :, :, None]  # (pieces, B, K, D, C)
        top, bottom = weighted[..., :half, :], weighted[..., half:, :]
        grams[..., :half, :half] += (top @ top.mT).sum(0)
        grams[..., half:, :] += (bottom @ weighted.mT).sum(0)
    return grams.tril() + grams.tril(-1).mT
