"""A call and its jobs on random machines, with mocks of nvidia-smi and of CUDA's numbering."""

import os
import random
import tempfile
from collections import Counter
from dataclasses import dataclass, field
from types import SimpleNamespace

import psutil
import pytest
import torch

from lrtl.machine import claims, gpu, idle
from lrtl.workflow import local_gpus
from lrtl.workflow.jobs import Command, Job
from lrtl.workflow.planning import gpus

VISIBLE = "CUDA_VISIBLE_DEVICES"
# GB and speed. CUDA puts the fastest card first, which is not always the largest.
MODELS = {"A100": (80, 3), "RTX 4090": (24, 4), "T4": (16, 2), "T400": (4, 1)}
OWN, STRANGER, HIDDEN = 11, 12, 13  # process ids
PROGRAMS = [(OWN, 0.2), (OWN, 0.97), (STRANGER, 0.2), (STRANGER, 0.97), (HIDDEN, 0.2), (0, 0.1)]
DAEMON_GB, MACHINES = 0.03, 400


@dataclass
class Device:
    name: str
    uuid: str
    memory_gb: float
    held: list = field(default_factory=list)  # process ids with their GB; 0 is a screen
    slices: list = field(default_factory=list)

    @property
    def free_gb(self):
        return self.memory_gb - sum(size for _, size in self.held)

    def has(self, pid):
        return any(one == pid and size > DAEMON_GB for one, size in self.held)


def draw_machine(rng):
    models = rng.sample([*MODELS], rng.choice([1, 1, 2, 3]))
    cards = []
    for n in range(rng.randint(1, 6)):
        name = rng.choice(models)
        cards.append(card := Device(name, f"GPU-{n}f0c", MODELS[name][0]))
        if name == "A100" and rng.random() < 0.15:
            card.slices = [Device(name, f"MIG-{n}a{size}", size) for size in (10, 20, 40)]
        for device in card.slices or [card]:
            if rng.random() < 0.5:
                pid, fraction = rng.choice(PROGRAMS)
                device.held.append((pid, fraction * device.memory_gb))
            if rng.random() < 0.2:
                device.held.append((rng.choice([STRANGER, HIDDEN]), DAEMON_GB))
    return cards


def draw_variable(rng, cards):
    named = rng.sample(range(len(cards)), rng.randint(1, len(cards)))
    slices = [one.uuid for card in cards for one in card.slices]
    indices = [*map(str, named)]
    return rng.choice(
        [
            *3 * [None, ",".join(indices)],
            ", ".join(indices),
            ",".join(cards[n].uuid for n in named),
            ",".join(cards[n].uuid[:6] for n in named),
            ",".join([indices[0], rng.choice(["-1", "9", "none"]), *indices[1:]]),
            rng.choice(["", "-1", "NoDevFiles"]),
            rng.choice(slices or [None]),
        ]
    )


def answer(cards, arguments):
    """Print like nvidia-smi."""
    lines = []
    for n, card in enumerate(cards):
        if arguments == ["-L"]:
            lines.append(f"GPU {n}: {card.name} (UUID: {card.uuid})")
            lines += [f"  MIG 1g.{s.memory_gb}gb  Device  0: (UUID: {s.uuid})" for s in card.slices]
        elif arguments[0].startswith("--query-gpu"):
            free = "[N/A]" if card.slices else int(1024 * card.free_gb)
            lines.append(f"{n}, {card.name}, {card.uuid}, 580, {1024 * card.memory_gb}, {free}, 8")
        else:
            held = (pair for device in card.slices or [card] for pair in device.held)
            lines += [f"{card.uuid}, {pid}, {int(1024 * size)}" for pid, size in held if pid]
    return "\n".join(lines)


def allowed(cards):
    """List the devices that the variable allows, as CUDA's manual describes it."""
    if "CUDA_DEVICE_ORDER" not in os.environ:
        cards = sorted(cards, key=lambda card: -MODELS[card.name][1])
    if VISIBLE not in os.environ:
        return [one for card in cards for one in card.slices or [card]]
    ids = {one.uuid: one for card in cards for one in card.slices}
    for n, card in enumerate(cards):
        ids |= dict.fromkeys([str(n), card.uuid, card.uuid[:6]], (card.slices or [card])[0])
    named = [ids.get(name.strip()) for name in os.environ[VISIBLE].split(",")]
    return named[: [*named, None].index(None)]


def process(pid=OWN):
    if pid == HIDDEN:
        raise psutil.NoSuchProcess(pid)
    return SimpleNamespace(username=lambda: str(pid))


def start_call(need_gb, monkeypatch):
    """Give the number of jobs that a call runs at once, and its line about the cards."""
    resources = {"gpu": SimpleNamespace(value=None)}
    workflow = SimpleNamespace(
        resource_settings=SimpleNamespace(nodes=None, cores=8),
        is_main_process=True,
        scheduler=None,
        global_resources=resources,
        register_resource=lambda name, value: setattr(resources[name], "value", value),
        dag=SimpleNamespace(needrun_jobs=lambda: [job]),
    )
    job = Job("flow", {}, {"gpu": 1}, Command("flow", {}))
    traced = SimpleNamespace(gpu_memory_gb=need_gb - gpus.CUDA_CONTEXT_GB)
    monkeypatch.setattr(gpus, "estimate_job", lambda _: traced)
    gpus.find_gpus.cache_clear()
    local_gpus.share_gpus(workflow, on_gpu=True)
    local_gpus.grant_cards(workflow, [job])
    return resources["gpu"].value, "".join(local_gpus.describe_use(resources["gpu"].value))


def start_jobs(count, devices, monkeypatch):
    """Give the devices that some jobs take. A job that waits takes none."""

    def properties(index):
        one = devices[index]
        return SimpleNamespace(name=one.name, uuid=one.uuid[4:], total_memory=one.memory_gb << 30)

    def wait(_):
        raise InterruptedError

    monkeypatch.setattr(torch.cuda, "device_count", lambda: len(devices))
    monkeypatch.setattr(torch.cuda, "get_device_properties", properties)
    monkeypatch.setattr(claims, "time", SimpleNamespace(sleep=wait))
    taken = []
    try:
        for _ in range(count):
            taken.append(devices[claims.free_gpu.__wrapped__()])
    except InterruptedError:
        pass
    while claims._claims:
        claims._claims.pop().release()
    return taken


@pytest.mark.long
def test_no_job_gets_an_excluded_or_full_card_and_no_suitable_idle_card_stays_unused(
    monkeypatch, tmp_path, request
):
    request.addfinalizer(gpus.find_gpus.cache_clear)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setattr(idle.psutil, "Process", process)
    seen = Counter()
    for seed in range(MACHINES):
        rng = random.Random(seed)
        cards, need = draw_machine(rng), rng.choice([2.5, 7.5, 20])
        variables = {VISIBLE: draw_variable(rng, cards)}
        variables["CUDA_DEVICE_ORDER"] = rng.choice([None, None, "PCI_BUS_ID"])
        monkeypatch.setattr(os, "environ", {k: v for k, v in variables.items() if v is not None})
        monkeypatch.setattr(gpu, "_ask", lambda words, _, cards=cards: answer(cards, words))
        usable = allowed(cards)
        places, line = start_call(need, monkeypatch)
        shown = allowed(cards)
        taken = start_jobs(places, shown, monkeypatch) if line else []  # or the preflight stops it

        assert all(one in usable for one in shown), seed
        largest = max((one.memory_gb for one in usable), default=0)
        for one in taken:
            is_best_try = one.memory_gb == largest and one.free_gb >= 0.75 * largest
            is_slice = one.uuid.startswith("MIG-")
            assert one.free_gb >= need or is_best_try or (is_slice and "assumed" in line), seed
            assert variables[VISIBLE] or not one.has(STRANGER), seed
        whole = [one for one in usable if one in cards and one.free_gb >= need]
        free = [one for one in whole if not one.has(STRANGER) and not one.has(HIDDEN)]
        is_right = {one.uuid for one in gpus.find_gpus().visible.likely} == {
            one.uuid for one in usable
        }
        if not is_right:
            assert gpus.GUESSED in (line or gpus.find_gpus().assumed), seed
        elif free and all(one in cards for one in shown):
            assert sorted(one.uuid for one in taken) == sorted(one.uuid for one in free), seed
            seen["several"] += len(taken) > 1
            seen["left"] += len(taken) < len(usable)
        elif any(not one.has(STRANGER) for one in whole):
            assert taken and (free or "assumed" in line), seed
            seen["hidden"] += not free
        seen["wrong guess"] += not is_right
        seen["slice"] += any(one not in cards for one in taken)
    assert len(seen) == 5 and min(seen.values()) >= 5, seen
