"""Call the public losses, and differentiate them by each of their inputs."""

from functools import partial
from itertools import product

import numpy as np
import torch

from lrtl import losses

STEP = 1e-6  # of finite differences
BINARY = ("visible", "valid", "truth", "certain", "amodal")


def inputs():
    random = np.random.RandomState(0)  # its numbers are the same in every version of NumPy

    def normal(*shape):
        return torch.tensor(random.standard_normal(shape))

    soft, points = (
        normal(1, 2, 6, 8).softmax(1),
        torch.tensor(random.uniform(-0.8, 0.8, (1, 2, 30))),
    )
    return {
        "soft": soft,
        "hard": soft.round(),
        "later": normal(1, 2, 6, 8).softmax(1),
        "flow": 5 * normal(1, 2, 6, 8),
        "trust": normal(1, 6, 8).sigmoid(),
        "points": points,
        "later_points": points + 0.02 * normal(1, 2, 30),
        "tracks": 100 * points[:, None] + 3 * normal(1, 7, 2, 30),
        "visible": normal(1, 30) > -1,
        "valid": normal(1, 6, 30) > -1,
        "targets": normal(1, 6, 8).sigmoid(),
        "logits": normal(1, 2, 6, 8),
        "truth": normal(1, 6, 8).sigmoid().round(),
        "certain": normal(1, 6, 8).sigmoid().round(),
        "layers": normal(1, 2, 3, 6, 8),
        "order": normal(1, 3),
        "amodal": normal(1, 2, 3, 6, 8).sigmoid().round(),
    }


def call(loss, names, *arguments, **options):
    """Give a loss's value, its gradient by the masks, and its other gradients that are right."""

    def value_of(tensors):
        value = getattr(losses, loss)(*tensors.values(), *arguments, **options)
        return value["loss"] if isinstance(value, dict) else value

    tensors = {name: inputs()[name] for name in names.split()}
    results = {"value": value_of(tensors).item()}
    for name, tensor in tensors.items():
        if name in BINARY:
            continue
        value = value_of(tensors | {name: (leaf := tensor.clone().requires_grad_())})
        if value.requires_grad:
            value.backward()
        if leaf.grad is None:
            continue
        direction = torch.arange(tensor.numel()).double().cos().view_as(tensor)
        ahead, behind = (value_of(tensors | {name: tensor + s * direction}) for s in (STEP, -STEP))
        slope = (ahead - behind) / (2 * STEP)
        if name == names.split()[0] or torch.isclose((leaf.grad * direction).sum(), slope, 1e-4):
            results[f"gradient by {name}"] = leaf.grad
    return results


CASES = {
    "flow_loss": partial(call, "flow_loss", "soft flow"),
    "flow_loss of hard masks": partial(call, "flow_loss", "hard flow"),
    "trajectory_loss": partial(call, "trajectory_loss", "soft points tracks", 5),
    "reconstruction_loss": partial(call, "reconstruction_loss", "soft points tracks", 3),
    "perspective_loss": partial(call, "perspective_loss", "soft points tracks"),
    "track_flow_loss": partial(call, "track_flow_loss", "soft points tracks", "affine"),
    "smoothness_loss": partial(call, "smoothness_loss", "soft later points later_points visible"),
    "target_loss": partial(call, "target_loss", "soft targets"),
    "foreground_loss": partial(call, "foreground_loss", "logits truth certain"),
    "layers_loss": partial(call, "layers_loss", "layers order amodal"),
} | {
    f"flow_loss of {masks} masks, {convention}": partial(
        call, "flow_loss", f"{masks} flow", "affine", convention=convention
    )
    for masks, convention in product(("soft", "hard"), ("released", "paper", "gwm_paper"))
}
