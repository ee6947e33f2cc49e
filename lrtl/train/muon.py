"""Muon (Jordan et al. 2024): an optimiser that steps along orthogonalised momentum.

torch's implementation does not take convolution kernels. It also computes in bfloat16, which is ten
times slower on many processors.
"""

import torch
from torch import Tensor

MOMENTUM = 0.95
ROUNDS, QUINTIC = 5, (3.4445, -4.775, 2.0315)  # of the Newton-Schulz iteration
STEP_RMS = 0.2  # relative to the learning rate, as for AdamW (Liu et al. 2025)


class Muon(torch.optim.AdamW):
    """Muon for the first group of parameters, matrices and kernels; AdamW for the others."""

    def __init__(self, groups: list[dict], precision: str = "float32") -> None:
        super().__init__(groups)
        self.precision = getattr(torch, precision)  # of the iteration

    @torch.no_grad()
    def step(self, closure: None = None) -> None:  # ty: ignore[incompatible-method-override]
        """Take a step; the gradients of the first group are used up."""
        group = self.param_groups[0]
        for weights in (p for p in group["params"] if p.grad is not None):
            state = self.state[weights]
            if not state:
                state.update(step=torch.zeros(()), momentum=torch.zeros_like(weights))
            state["step"] += 1
            momentum = state["momentum"].lerp_(weights.grad, 1 - MOMENTUM)
            ahead = weights.grad.lerp(momentum, MOMENTUM)  # Nesterov's
            matrix = orthogonalised(ahead.flatten(1).to(self.precision))
            weights *= 1 - group["lr"] * group["weight_decay"]
            rate = group["lr"] * STEP_RMS * max(matrix.shape) ** 0.5
            weights.sub_(matrix.reshape(weights.shape), alpha=rate)
            weights.grad = None
        super().step(closure)


def orthogonalised(matrix: Tensor) -> Tensor:
    """Approximate U V^T of a matrix U S V^T."""
    if len(matrix) > matrix.shape[1]:
        return orthogonalised(matrix.T).T
    a, b, c = QUINTIC
    x = matrix / (matrix.norm() + 1e-7)
    for _ in range(ROUNDS):
        gram = x @ x.T
        x = torch.addmm(x, torch.addmm(gram, gram, gram, beta=b, alpha=c), x, beta=a)
    return x
