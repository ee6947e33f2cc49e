"""A training with workers that die, stall or fail ends, and with the same weights."""

import multiprocessing
import os
import signal
import time
from copy import deepcopy
from dataclasses import replace
from threading import Event, Timer

import numpy as np
import pytest
import torch
from torch import nn

from lrtl.train import loader, loop
from lrtl.train.loader import Steps, read_ahead
from lrtl.train.task import TrainingTask
from tests.conftest import repeatable_bytes
from tests.small import TRAINING

MODEL = nn.Linear(4, 1)


def draw(seed, step):
    return {"x": np.random.default_rng([seed, step]).random((8, 4), np.float32)}


def squares(forward, batch, _step):
    return {"loss": forward(batch["x"]).square().mean()}


def train(out, batch=draw, workers=2, stop=None, objective=squares):
    training = replace(TRAINING, workers=workers)
    loop.fit(deepcopy(MODEL), TrainingTask(batch, objective), training, 0, "a: 1\n", out, stop)
    return [repeatable_bytes(out / name) for name in ("weights.safetensors", "metrics.csv")]


def signalled(number):
    """Batches whose worker sends itself a signal at step 7."""

    def batch(seed, step):
        if step == 7 and multiprocessing.parent_process():
            os.kill(os.getpid(), number)
        return draw(seed, step)

    return batch


@pytest.fixture(autouse=True)
def no_worker_is_left(monkeypatch):
    monkeypatch.setattr(loader, "POLL_SECONDS", 0.02)
    before = set(multiprocessing.active_children())
    yield
    assert set(multiprocessing.active_children()) <= before


def test_batches_keep_their_values_and_strides_without_shared_memory():
    def batch(_seed, step):
        values = np.arange(3 * 2**18, dtype=np.float32).reshape(3, 512, 512) + step
        odd = {"none": np.zeros(0, np.int64), "scalar": np.array(True)}
        return {"permuted": values.transpose(1, 2, 0), "sliced": values[1:, ::2], **odd}

    batches = [list(read_ahead(Steps(batch, 0), range(2, 7), n, False)) for n in (0, 3)]
    assert len(batches[1]) == 5
    for here, sent in zip(*batches, strict=True):
        torch.testing.assert_close(sent, here, rtol=0, atol=0, check_stride=True)
        assert not any(value.is_shared() for value in sent.values())


@pytest.mark.long
@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGSTOP])
def test_a_lost_worker_changes_no_byte(tmp_path, monkeypatch, capsys, number):
    monkeypatch.setattr(loader, "TIMEOUT", 0.5)
    assert train(tmp_path / "lost", signalled(number)) == train(tmp_path / "whole", workers=0)
    assert "training.workers" in capsys.readouterr().err


def test_a_worker_killed_within_a_batch_loses_nothing(capsys):
    def batch(_seed, step):
        return {"x": np.full(2**21, step, np.float32)}  # more than a socket holds

    batches = read_ahead(Steps(batch, 0), range(4), 1, False)
    before = set(multiprocessing.active_children())
    next(batches)
    (worker,) = set(multiprocessing.active_children()) - before
    time.sleep(0.1)
    worker.kill()
    assert [each["x"].unique().tolist() for each in batches] == [[1], [2], [3]]
    assert "signal 9" in capsys.readouterr().err


def test_an_error_of_the_data_is_raised_as_it_is(tmp_path):
    def damaged(seed, step):
        if step == 3:
            raise ValueError("flow.zarr is damaged")
        return draw(seed, step)

    with pytest.raises(ValueError, match=r"^flow\.zarr is damaged$"):
        train(tmp_path / "run", damaged)


@pytest.mark.long
def test_a_stop_while_a_worker_is_stuck_saves_every_step(tmp_path):
    stop = Event()

    def objective(forward, batch, step):
        if step == 6:
            Timer(0.5, stop.set).start()  # while the loop waits for the next batch
        return squares(forward, batch, step)

    with pytest.raises(InterruptedError, match="step 7"):
        train(tmp_path / "run", signalled(signal.SIGSTOP), stop=stop, objective=objective)
    assert train(tmp_path / "run") == train(tmp_path / "whole", workers=0)


@pytest.mark.long
def test_sigterm_ends_a_training_whose_step_is_stuck(tmp_path, monkeypatch):
    monkeypatch.setattr(loop, "GRACE_SECONDS", 1)

    def stuck(*_):
        os.kill(os.getpid(), signal.SIGTERM)
        time.sleep(60)

    def job():
        train(tmp_path / "run", workers=0, stop=loop.stop_at_sigterm(), objective=stuck)

    process = multiprocessing.get_context("fork").Process(target=job)
    process.start()
    process.join(30)
    status = process.exitcode
    process.kill()
    assert status == -signal.SIGALRM


@pytest.mark.parametrize("diverged", [False, True])
def test_only_divergence_is_answered_by_a_lower_learning_rate(tmp_path, diverged):
    def objective(forward, batch, _step):
        forward(batch["x"] * (np.nan if diverged else 1))
        raise torch.linalg.LinAlgError("cusolver error: CUSOLVER_STATUS_INTERNAL_ERROR")

    with pytest.raises(FloatingPointError, match=r"step 0.*cusolver") as raised:
        train(tmp_path / "run", workers=0, objective=objective)
    assert ("training.learning_rate" in str(raised.value)) == diverged
