"""One step of training: the optimiser, its learning rate, and the EMA of the weights."""

from contextlib import ExitStack, nullcontext
from typing import Any

import numpy as np
import torch
from torch import Tensor, nn
from torch.optim import AdamW

from lrtl.machine.compute import Compute
from lrtl.machine.precision import with_tf32
from lrtl.models.building import copy_network, start_training
from lrtl.models.interface import Objective
from lrtl.settings.stages import TrainConfig
from lrtl.train.muon import Muon
from lrtl.train.task import Tensors

WARMUP_START = 1e-6  # of the learning rate


class Learner:
    """A network on its device, with its optimiser and EMA weights, and the two halves of a step.

    In half precision, a GPU may use TF32 for what the network keeps in float32. The losses never
    do, in either direction. The parameters of a `loss` follow the network's learning rate, with an
    AdamW of their own and without weight decay.
    """

    def __init__(
        self,
        model: nn.Module,
        training: TrainConfig,
        compute: Compute,
        loss: nn.Module | None = None,
    ) -> None:
        self.model, self.training, self.compute = model, training, compute
        precision = compute.precision
        start_training(model).to(compute.device)
        would_copy = any(isinstance(part, nn.InstanceNorm2d) for part in model.modules())
        if not (would_copy or hasattr(model, "keeps_layout")):
            model.to(memory_format=torch.channels_last)
        self.average = copy_network(model) if training.ema_every else model
        groups = parameter_groups(model, training.weight_decay)
        self.optimizer = Muon(groups, precision) if training.optimizer == "muon" else AdamW(groups)
        self.parts = {"model": model, "average": self.average, "optimizer": self.optimizer}
        self.loss_optimizer = None
        if loss is not None:
            self.loss_optimizer = AdamW(parameter_groups(loss.to(compute.device), 0.0))
            self.parts |= {"loss": loss, "loss_optimizer": self.loss_optimizer}
        self.allows_tf32 = compute.is_gpu and precision != "float32"
        self.outputs: list[Any] = []  # of the network, in the current step

    def losses(self, objective: Objective, batch: Tensors, seed: int, step: int) -> Tensors:
        """Compute the terms of a step's objective."""
        # Dropout, too, depends on seed and step alone; a CPU takes 32 bits of a seed.
        torch.manual_seed(int(np.random.SeedSequence([seed, step]).generate_state(1)[0]))
        return objective(self._forward, batch, step)

    def descend(self, terms: Tensors, step: int) -> dict[str, Any]:
        """Update the weights and their average. Return the step's metrics, still on the device."""
        training, rate = self.training, learning_rate(step, self.training)
        with ExitStack() as tf32:
            for output in self.outputs if self.allows_tf32 else ():
                if isinstance(output, Tensor) and output.requires_grad:  # where the losses end
                    output.register_hook(lambda _: tf32.enter_context(with_tf32()))
            self.outputs.clear()
            taken = take_step(self.model, self.optimizer, terms["loss"], rate, training)
        if self.loss_optimizer:
            for group in self.loss_optimizer.param_groups:
                group["lr"] = rate
            self.loss_optimizer.step()
            self.loss_optimizer.zero_grad()
        if training.ema_every and step % training.ema_every == 0:
            update_average(self.average, self.model, ema_decay(step, training))
        return {"step": step, **{name: term.detach() for name, term in terms.items()}, **taken}

    def _forward(self, *inputs: Tensor) -> Any:
        tf32 = with_tf32() if self.allows_tf32 else nullcontext()
        with self.compute.autocast(), tf32:
            self.outputs.append(self.model(*inputs))
        return self.outputs[-1]


def take_step(
    model: nn.Module,
    optimizer: torch.optim.Optimizer,
    loss: Tensor,
    rate: float,
    training: TrainConfig,
) -> dict[str, float | Tensor]:
    """Go down the gradient of a loss, clipped; the learning rate and the norm before clipping."""
    for group in optimizer.param_groups:
        group["lr"] = rate
    optimizer.zero_grad()
    loss.backward()
    norm = nn.utils.clip_grad_norm_(model.parameters(), training.gradient_clip)
    optimizer.step()
    return {"rate": rate, "gradient_norm": norm}


def parameter_groups(model: nn.Module, weight_decay: float) -> list[dict]:
    """Weights of convolutions and linear layers decay; norms, biases and embeddings do not.

    Released, biases decay as well. Frozen parameters are in no group.
    """
    trained = {name: p for name, p in model.named_parameters() if p.requires_grad}
    embeddings = {p for m in model.modules() if isinstance(m, nn.Embedding) for p in m.parameters()}
    decayed, kept = [], []
    for name, p in trained.items():
        bare = p.ndim <= 1 or p in embeddings or name.endswith("relative_position_bias_table")
        (kept if bare else decayed).append(p)
    return [
        {"params": decayed, "weight_decay": weight_decay},
        {"params": kept, "weight_decay": 0.0},
    ]


def learning_rate(step: int, training: TrainConfig) -> float:
    """Linear warm-up from `WARMUP_START`, times polynomial decay towards zero at `decay_steps`."""
    done = min(1.0, step / training.warmup_steps) if training.warmup_steps else 1.0
    warmup = WARMUP_START + (1 - WARMUP_START) * done
    decay = (1 - step / training.decay_steps) ** training.decay_power
    return training.learning_rate * warmup * decay


def ema_decay(step: int, training: TrainConfig) -> float:
    """Decay 1 - (1 + step - warmup)^-power of the moving average after a step, counted from 0.

    0, a copy, during the warm-up and at the first update behind it, as in the released code.
    """
    after = step - training.ema_warmup
    first = after <= training.ema_every
    return 0.0 if first else min(1 - (1 + after) ** -training.ema_power, training.ema_cap)


@torch.no_grad()
def update_average(average: nn.Module, model: nn.Module, decay: float) -> None:
    """Move the averaged weights and batch statistics towards the model's, in place."""
    current = model.state_dict()
    for name, value in average.state_dict().items():
        if value.is_floating_point():
            value.lerp_(current[name], 1 - decay)
        else:
            value.copy_(current[name])
