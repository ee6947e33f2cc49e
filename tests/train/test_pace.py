"""A run's speed and its wait for data, by a clock that only the test moves."""

from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest
import torch
from torch import nn

from lrtl.files.runs import growing_metrics
from lrtl.machine import precision
from lrtl.machine.compute import Compute
from lrtl.train import metrics
from lrtl.train.learner import Learner
from lrtl.train.loop import fit
from lrtl.train.task import TrainingTask
from lrtl.train.watching import Watcher
from tests.small import TRAINING


@pytest.mark.parametrize(("reading", "is_warned"), [(1, False), (7, True)])
def test_a_run_reports_its_wait_and_warns_once(tmp_path, monkeypatch, capsys, reading, is_warned):
    clock = [0.0]
    monkeypatch.setattr(metrics, "time", SimpleNamespace(perf_counter=lambda: clock[0]))

    def draw(_seed, _step):
        clock[0] += reading
        return {"x": np.ones((1, 4), np.float32)}

    def objective(forward, batch, _step):
        clock[0] += 10 - reading
        return {"loss": forward(batch["x"]).square().mean()}

    training = replace(TRAINING, steps=12, checkpoint_every=3, workers=0)
    fit(nn.Linear(4, 1), TrainingTask(draw, objective), training, 0, "a: 1\n", tmp_path / "run")
    rows, (said, warned) = pd.read_csv(tmp_path / "run/metrics.csv"), capsys.readouterr()
    assert rows["steps_per_second"].tolist() == 12 * [0.1]
    assert rows["waiting"].tolist() == 12 * [reading / 10]
    assert "0.1 steps a second" in said and f"{reading}0%" in said
    assert warned.count("training.workers") == is_warned


def test_rows_of_a_checkpoint_without_timings_get_empty_cells(tmp_path):
    rows = [{"step": 0, "loss": 2.0}, {"step": 1, "loss": 1.0, "waiting": 0.5}]
    Watcher(tmp_path / "run", 5, {}).update(rows)
    pd.testing.assert_frame_equal(
        pd.read_csv(growing_metrics(tmp_path / "run")), pd.DataFrame(rows)
    )


class Probe(torch.autograd.Function):
    """The identity, which notes in both passes whether TF32 is allowed."""

    @staticmethod
    def forward(ctx, x, seen):
        ctx.seen = seen
        seen.append(bool(precision._tf32_blocks))
        return x.clone()

    @staticmethod
    def backward(ctx, gradient):
        ctx.seen.append(bool(precision._tf32_blocks))
        return gradient, None


@pytest.mark.parametrize("allows_tf32", [False, True])
def test_only_the_network_may_use_tf32(allows_tf32):
    model, in_network, in_loss = nn.Linear(4, 1), [], []
    learner = Learner(model, TRAINING, Compute(torch.device("cpu")))
    assert not learner.allows_tf32
    learner.allows_tf32 = allows_tf32
    model.register_forward_hook(lambda _model, _inputs, output: Probe.apply(output, in_network))

    def objective(forward, batch, _step):
        return {"loss": Probe.apply(forward(batch["x"]), in_loss).sum()}

    learner.descend(learner.losses(objective, {"x": torch.ones(1, 4)}, 0, 0), 0)
    assert (in_network, in_loss) == (2 * [allows_tf32], [False, False])
    assert not precision._tf32_blocks
