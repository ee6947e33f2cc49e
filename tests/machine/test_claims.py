"""Which GPU a process claims, on mock machines."""

import tempfile
from types import SimpleNamespace

import torch

from lrtl.machine.claims import free_gpu
from lrtl.machine.gpu import Card


def test_every_process_has_a_gpu_of_its_own_while_there_are_some(monkeypatch, tmp_path):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setattr(torch.cuda, "device_count", lambda: 2)
    monkeypatch.setattr(
        torch.cuda, "get_device_properties", lambda index: SimpleNamespace(uuid=f"GPU-{index}")
    )
    first, second, third = (free_gpu.__wrapped__() for _ in range(3))  # as three processes
    assert (first, second) == (0, 1) and third in (0, 1)


def test_a_gpu_that_another_program_fills_comes_last(monkeypatch, tmp_path):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setattr(torch.cuda, "device_count", lambda: 2)
    monkeypatch.setattr(torch.cuda, "get_device_properties", lambda i: SimpleNamespace(uuid=i))
    cards = [Card("T4", f"GPU-{index}", 580, 7.5, 15, free) for index, free in enumerate((1, 15))]
    monkeypatch.setattr("lrtl.machine.claims.list_cards", lambda: cards)
    assert (free_gpu.__wrapped__(), free_gpu.__wrapped__()) == (1, 0)
