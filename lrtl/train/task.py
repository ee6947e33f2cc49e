"""The batches and the objective of a training run, and the check of the trained network."""

from collections.abc import Callable
from typing import Any, NamedTuple

from torch import Tensor, nn

from lrtl.machine.compute import Compute
from lrtl.models.interface import Batch, Objective
from lrtl.train.loader import to_device

type Tensors = dict[str, Tensor]


def _move(drawn: Tensors, compute: Compute) -> Tensors:
    return to_device(drawn, compute.device)


class TrainingTask(NamedTuple):
    """All that `fit` needs to know of the data and the losses.

    Attributes:
        draw: reads the batch of a seed and a step, in any process.
        objective: what is minimised.
        build: turns a drawn batch, as tensors on the host, into one on the device.
        judge: describes the trained network for `config.yaml`. A `failure` there is a warning.
        loss: a module that the objective calls. It is trained and saved with the network.
        is_segmenter: whether the network maps `frames` to logits. Its run then keeps snapshots,
            and TensorBoard shows its masks.
    """

    draw: Callable[[int, int], Batch]
    objective: Objective
    build: Callable[[Tensors, Compute], Tensors] = _move
    judge: Callable[[nn.Module, Compute], dict[str, Any]] | None = None
    loss: nn.Module | None = None
    is_segmenter: bool = False
