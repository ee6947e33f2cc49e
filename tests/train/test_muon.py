"""Muon, against the singular value decomposition and against torch's for matrices."""

from copy import deepcopy
from dataclasses import replace
from threading import Event

import numpy as np
import pytest
import torch
from torch import nn

from lrtl.train.learner import parameter_groups
from lrtl.train.loop import fit
from lrtl.train.muon import Muon, orthogonalised
from lrtl.train.task import TrainingTask
from tests.small import TRAINING


@pytest.mark.parametrize("shape", [(8, 72), (72, 8)])
def test_singular_vectors_stay_and_values_come_near_one(shape):
    torch.manual_seed(0)
    left, _, right = torch.linalg.svd(torch.randn(shape).double(), full_matrices=False)
    found = left.T @ orthogonalised(left * torch.logspace(0, 2, 8) @ right) @ right.T
    torch.testing.assert_close(found, found.diag().diag())
    assert found.diag().min() > 0.65 and found.diag().max() < 1.25


def test_a_kernel_takes_the_steps_of_torchs_muon_for_its_matrix_and_a_bias_those_of_adamw():
    torch.manual_seed(0)
    layer = nn.Conv2d(4, 8, 3).to(memory_format=torch.channels_last)
    first = layer.weight.detach().flatten(1).clone()
    matrix, bias = nn.Parameter(first.clone()), deepcopy(layer.bias)
    optimizers = (
        Muon(parameter_groups(layer, 20.0)),
        torch.optim.Muon([matrix], weight_decay=20.0, adjust_lr_fn="match_rms_adamw"),
        torch.optim.AdamW([bias], weight_decay=0.0),
    )
    for _ in range(5):
        layer.weight.grad, layer.bias.grad = torch.randn_like(layer.weight), torch.randn(8)
        matrix.grad, bias.grad = layer.weight.grad.flatten(1).clone(), layer.bias.grad.clone()
        for optimizer in optimizers:
            optimizer.step()
    torch.testing.assert_close(layer.bias, bias)
    learnt = (matrix - 0.98**5 * first).norm()  # beside the decay
    assert (layer.weight.flatten(1) - matrix).norm() < 0.03 * learnt  # torch's is in bfloat16


def test_a_stopped_run_goes_on_to_the_same_bytes(tmp_path):
    model, stop = nn.Conv2d(2, 4, 3), Event()

    def batch(seed, step):
        return {"x": np.random.default_rng([seed, step]).random((2, 2, 5, 5), np.float32)}

    def objective(forward, batch, step):
        if step == 6:
            stop.set()
        return {"loss": forward(batch["x"]).square().mean()}

    def weights(name, optimizer, stop=None) -> bytes:
        training = replace(TRAINING, optimizer=optimizer)
        fit(
            deepcopy(model),
            TrainingTask(batch, objective),
            training,
            0,
            "a: 1\n",
            tmp_path / name,
            stop,
        )
        return (tmp_path / name / "weights.safetensors").read_bytes()

    with pytest.raises(InterruptedError, match="step 7"):
        weights("stopped", "muon", stop)
    assert weights("stopped", "muon") == weights("whole", "muon") != weights("other", "adamw")
