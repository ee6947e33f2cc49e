"""Which GPU a process claims, on mock machines."""

import os
import tempfile
from types import SimpleNamespace

import pytest
import torch

from lrtl.machine import claims
from lrtl.machine.cards import VISIBLE, Card
from lrtl.machine.idle import NEED, Process, Survey

claim = claims.free_gpu.__wrapped__  # each call stands for a process


@pytest.fixture
def machine(monkeypatch, tmp_path):
    """Describe cards of 16 GB by their free memory, and by the owners of what is taken."""
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    for name in (VISIBLE, NEED):
        monkeypatch.delenv(name, raising=False)

    def properties(index):
        return SimpleNamespace(name="T4", uuid=index, total_memory=16 << 30)

    def describe(*free, strangers=(), is_listed=True):
        cards = [Card("T4", f"GPU-{n}", 580, 7.5, 16, size) for n, size in enumerate(free)]
        held = [Process(c.uuid, n not in strangers, 16 - c.free_gb) for n, c in enumerate(cards)]
        monkeypatch.setattr(claims, "take_survey", lambda: Survey(cards * is_listed, held))
        monkeypatch.setattr(torch.cuda, "device_count", lambda: len(cards))
        monkeypatch.setattr(torch.cuda, "get_device_properties", properties)

    return describe


@pytest.mark.parametrize("is_listed", [True, False])
def test_every_process_has_a_gpu_of_its_own_while_there_are_some(machine, is_listed):
    machine(16, 16, is_listed=is_listed)
    assert [claim() for _ in range(4)] == [0, 1, 0, 1]


def test_the_freest_gpu_comes_first_and_a_full_one_never(machine):
    machine(3, 5, 1)
    assert [claim() for _ in range(3)] == [1, 0, 1]
    with pytest.raises(ValueError, match="lrtl processes"):
        claim()


def test_another_users_gpu_is_taken_only_if_it_is_named(machine, monkeypatch):
    machine(14, 6, strangers=[0])
    assert [claim(), claim()] == [1, 1]
    machine(14, strangers=[0])
    with pytest.raises(ValueError, match=f"{VISIBLE}=GPU-0"):
        claim()
    monkeypatch.setenv(VISIBLE, "0")
    assert claim() == 0


def test_a_job_of_a_call_waits_for_its_memory(machine, monkeypatch, caplog):
    monkeypatch.setenv(NEED, "7.5")
    machine(5, 5)
    monkeypatch.setattr(claims, "time", SimpleNamespace(sleep=lambda _: machine(5, 9)))
    assert claim() == 1
    (message,) = caplog.messages
    assert "7.5 GB" in message


def test_a_job_does_not_wait_on_a_machine_without_cards(machine, monkeypatch):
    monkeypatch.setenv(NEED, "7.5")
    monkeypatch.setattr(claims, "time", None)
    machine()
    assert claim() == 0


def test_a_folder_that_takes_no_lock_leaves_a_suitable_gpu(machine, monkeypatch):
    monkeypatch.setattr(tempfile, "tempdir", os.devnull)
    machine(1, 16)
    assert claim() == 1
