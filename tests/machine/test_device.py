"""Which GPU a process computes on, by stand-ins for two."""

import os
import random

import cv2
import numpy as np
import pytest
import torch
from threadpoolctl import threadpool_info, threadpool_limits

from lrtl.machine.device import _opened, device, using_device
from lrtl.machine.gpu import Card
from lrtl.machine.state import preserved_state

CPU = torch.device("cpu")


@pytest.fixture
def card(monkeypatch):
    """Pretend that there is a GPU whose first kernel raises an error."""
    ones = torch.ones
    monkeypatch.delenv("LRTL_DEVICE", raising=False)
    monkeypatch.setattr(torch.cuda, "is_available", lambda: True)
    monkeypatch.setattr("lrtl.machine.device.free_gpu", lambda: 0)
    pascal = Card("GTX 1080", "GPU-0", 580, 6.1, 8, 8)
    monkeypatch.setattr("lrtl.machine.device.list_cards", lambda: [pascal])

    def fail_with(message):
        def mock(*shape, device="cpu", **options):
            if str(device).startswith("cuda"):
                raise RuntimeError(message)
            return ones(*shape, device=device, **options)

        monkeypatch.setattr(torch, "ones", mock)

    _opened.cache_clear()
    return fail_with


@pytest.mark.parametrize(
    ("error", "remedy", "useless"),
    [
        ("CUDA error: no kernel image is available", "+cu126", "nvidia-smi"),
        ("CUDA error: out of memory", "nvidia-smi", "pip install"),
    ],
)
def test_an_unusable_card_that_nobody_chose_gives_way_to_the_cpu(
    card, caplog, error, remedy, useless
):
    card(error)
    with using_device() as chosen:
        assert chosen == device() == CPU
        assert os.environ["LRTL_DEVICE"] == "cpu"  # for the jobs of a workflow
    assert "LRTL_DEVICE" not in os.environ
    (warning,) = caplog.messages
    assert error in warning and remedy in warning and useless not in warning


def test_a_job_that_asked_for_no_gpu_warns_once_and_uses_the_cpu(card, caplog):
    card("CUDA error: no kernel image is available")
    with preserved_state():
        assert device() == device() == CPU
    (warning,) = caplog.messages
    assert "LRTL_DEVICE=cpu" in warning


@pytest.mark.parametrize(
    "variables",
    [{}, {"LRTL_DEVICE": "cuda"}, {"LRTL_GPU_REQUIRED": "1"}, {"LRTL_GPU_FOUND": "1"}],
)
def test_an_unusable_card_that_was_asked_for_is_an_error(card, monkeypatch, variables):
    card("no kernel image")
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    before = dict(os.environ)
    with (
        pytest.raises(ValueError, match="--device cpu"),
        using_device(None if variables else "cuda"),
    ):
        pass
    assert dict(os.environ) == before


def test_overlapping_blocks_share_one_device(monkeypatch):
    monkeypatch.delenv("LRTL_DEVICE", raising=False)
    first, second = using_device("meta"), using_device("meta")
    first.__enter__(), second.__enter__()
    with pytest.raises(ValueError, match="meta"), using_device("cpu"):
        pass
    first.__exit__(None, None, None)
    assert device().type == "meta"
    second.__exit__(None, None, None)
    assert "LRTL_DEVICE" not in os.environ


def process_state():
    cudnn = torch.backends.cudnn
    return (
        random.getstate(),
        np.random.get_state()[1].tolist(),
        torch.get_rng_state().tolist(),
        (torch.get_num_threads(), cv2.getNumThreads()),
        [library["num_threads"] for library in threadpool_info()],
        (cudnn.conv.fp32_precision, cudnn.rnn.fp32_precision),
    )


@pytest.mark.parametrize("conv", ["tf32", "ieee"])
def test_the_state_of_the_process_is_restored_even_after_an_error(request, conv):
    request.addfinalizer(lambda: setattr(torch.backends.cudnn, "allow_tf32", True))
    torch.backends.cudnn.conv.fp32_precision = conv
    before = process_state()
    with pytest.raises(KeyError), preserved_state():
        random.seed(1), np.random.seed(1), torch.manual_seed(1)
        threadpool_limits(3), torch.set_num_threads(3), cv2.setNumThreads(3)
        torch.backends.cudnn.allow_tf32 = False
        raise KeyError
    assert process_state() == before
    assert conv == "ieee" or torch.backends.cudnn.allow_tf32


def test_each_block_selects_its_gpu_and_then_restores_the_callers(monkeypatch):
    current = [0]
    monkeypatch.setattr("lrtl.machine.device._opened", torch.device)
    monkeypatch.setattr(torch.cuda, "is_initialized", lambda: True)
    monkeypatch.setattr(torch.cuda, "current_device", lambda: current[-1])
    monkeypatch.setattr(torch.cuda, "set_device", lambda d: current.append(getattr(d, "index", d)))
    for _ in range(2):
        with using_device("cuda:1"):
            assert current[-1] == 1 and not torch.backends.cudnn.allow_tf32
        assert current[-1] == 0 and torch.backends.cudnn.allow_tf32
