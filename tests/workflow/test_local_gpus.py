"""A local call fills the idle cards of a mock of nvidia-smi."""

import os
import re
from pathlib import Path
from types import SimpleNamespace

import pandas as pd
import psutil
import pytest

from lrtl.machine import gpu
from lrtl.workflow.jobs import Command, Job
from lrtl.workflow.local_gpus import describe_use, find_gpus
from lrtl.workflow.planning import preflight
from lrtl.workflow.planning.duration import describe_duration
from lrtl.workflow.planning.graph import JobGraph
from lrtl.workflow.planning.rates import on_cards, rates_of
from tests.conftest import ROOT
from tests.dry_runs import dry_run, forked

PROGRAM = """#!/bin/sh
sleep {seconds} >&- 2>&-
case $1 in
-L) echo '{listing}' ;;
--query-gpu=*) echo '{cards}' ;;
*) echo '{processes}' ;;
esac
"""
SLICES = """GPU 0: NVIDIA A100 (UUID: GPU-0)
  MIG 3g.40gb     Device  0: (UUID: MIG-a)
  MIG 1g.10gb     Device  1: (UUID: MIG-b)
GPU 1: NVIDIA A100 (UUID: GPU-1)"""
HIDDEN_PID = 2**22 + 1  # no process has it
STRANGERS_PID = HIDDEN_PID + 1
VIDEOS = "bear", "bmx-bumps", "cows", "dog", "goat", "hockey", "kite-surf", "libby", "car-shadow"
FLOWS = [f"results/flow/davis/{name}/raft_large.zarr" for name in VIDEOS]


@pytest.fixture
def machine(tmp_path, monkeypatch):
    for name in ("LRTL_DEVICE", gpu.VISIBLE):
        monkeypatch.delenv(name, raising=False)
    (tmp_path / "bin").mkdir()
    monkeypatch.setenv("PATH", str(tmp_path / "bin"), prepend=os.pathsep)
    monkeypatch.setattr(gpu, "torch_build", lambda: ("2+cu132", True))
    monkeypatch.setattr(gpu, "probe", lambda _: (None, []))
    stranger, process = SimpleNamespace(username=lambda: "a stranger"), psutil.Process
    known = SimpleNamespace(Error=psutil.Error)
    known.Process = lambda pid=None: stranger if pid == STRANGERS_PID else process(pid)
    monkeypatch.setattr("lrtl.machine.idle.psutil", known)

    def describe(free, pids=(), listing="", name="NVIDIA A100", display=False, seconds=0):
        """`pids` has a card's index, a process id, and optionally its MiB."""
        cards = [f"{name}, GPU-{n}, 580.65, 81920, {mib}, 8.0" for n, mib in enumerate(free)]
        cards = display * ["NVIDIA T400, GPU-d, 580.65, 4096, 3700, 7.5"] + cards
        rows = "\n".join(f"{n}, {card}" for n, card in enumerate(cards))
        processes = "\n".join(f"GPU-{n}, {pid}, {(*mib, '[N/A]')[0]}" for n, pid, *mib in pids)
        text = PROGRAM.format(listing=listing, cards=rows, processes=processes, seconds=seconds)
        (tmp_path / "bin/nvidia-smi").write_text(text)
        (tmp_path / "bin/nvidia-smi").chmod(0o755)
        find_gpus.cache_clear()

    yield describe
    find_gpus.cache_clear()


def used():
    return [card.uuid for card in find_gpus().used]


def test_a_card_is_left_to_another_user_also_if_a_container_hides_the_process(machine):
    machine([80000, 80000, 20000, 20000, 70000], pids=[(1, HIDDEN_PID), (2, os.getpid())])
    assert used() == ["GPU-0", "GPU-2", "GPU-4"]


@pytest.mark.parametrize(("visible", "uuids"), [("0,1", ["GPU-0"]), ("1", ["GPU-1"]), ("", [])])
def test_the_variable_limits_the_cards_and_may_name_a_busy_one(
    machine, monkeypatch, visible, uuids
):
    monkeypatch.setenv(gpu.VISIBLE, visible)
    machine(3 * [80000], pids=[(1, HIDDEN_PID)])
    assert used() == uuids


def test_a_call_stops_if_all_cards_are_busy(machine):
    machine([80000], pids=[(0, STRANGERS_PID)])
    (finding,) = preflight._check_gpu([], conda=False)
    assert finding.fatal and f"{gpu.VISIBLE}=GPU-0" in finding.fix


@pytest.mark.parametrize(
    ("process", "is_assumed"), [((HIDDEN_PID, 9000), True), ((STRANGERS_PID, 30), False)]
)
def test_a_hidden_process_or_a_daemon_stops_no_call(machine, process, is_assumed):
    machine([70000], pids=[(0, *process)])
    assert used() == ["GPU-0"] and not [*preflight._check_gpu([job_of("a")], conda=False)]
    assert ("assumed" in describe_use(1)[0]) == is_assumed


def test_a_card_that_the_user_has_filled_is_left_and_alone_stops_a_call(machine):
    machine([1000, 80000], pids=[(0, os.getpid(), 80000)])
    assert used() == ["GPU-1"]
    machine([1000], pids=[(0, os.getpid(), 80000)])
    (finding,) = preflight._check_gpu([], conda=False)
    assert finding.fatal and "only 1.0" in finding.problem


def test_an_index_among_different_cards_is_one_card(machine, monkeypatch):
    monkeypatch.setenv(gpu.VISIBLE, "0")
    machine(4 * [80000], pids=[(2, STRANGERS_PID)], display=True)
    assert used() == ["GPU-0"] and "assumed" in describe_use(1)[0]


def test_a_call_waits_for_a_slow_nvidia_smi_and_says_if_that_fails(machine, monkeypatch):
    monkeypatch.setattr(gpu, "QUERY_SECONDS", 0.01)
    machine(8 * [80000], pids=[(2, STRANGERS_PID)], seconds=0.1)
    assert find_gpus().places == 7
    monkeypatch.setattr(gpu, "PATIENT_SECONDS", 0.01)
    monkeypatch.setenv(gpu.VISIBLE, "4,5,6")
    find_gpus.cache_clear()
    assert find_gpus().places == 3 and "assumes" in describe_use(3)[0]


@pytest.mark.parametrize(
    ("free", "mebibytes", "uuids"),
    [([0, 80000], 100, ["GPU-1"]), ([0], 100, ["MIG-a"]), ([0], 30000, ["MIG-b"]), ([0], 5000, [])],
)
def test_a_slice_is_left_if_it_can_hold_another_users_process(machine, free, mebibytes, uuids):
    machine(free, pids=[(0, STRANGERS_PID, mebibytes)], listing=SLICES)
    assert used() == uuids


def test_a_slice_has_its_own_memory(machine, monkeypatch):
    machine(2 * [80000], listing=SLICES)
    assert [card.memory_gb for card in gpu.list_cards()] == [40, 10, 80]
    monkeypatch.setenv(gpu.VISIBLE, "MIG-b")
    assert [(card.uuid, card.memory_gb) for card in gpu.list_cards()] == [("MIG-b", 10)]


@pytest.fixture
def first_round(tmp_path, monkeypatch):
    """Call Snakemake, and return what it prints until it has chosen jobs for all ready flow."""

    def choose(scheduler):
        jobs = [job for job in scheduler.workflow.dag.needrun_jobs() if job.rule.name == "flow"]
        scheduler.resources["_job_count"] = len(jobs)
        sizes = {file: 0 for job in jobs for file in job.input}
        chosen = scheduler._job_selector(jobs, jobs, scheduler.resources, sizes)
        print("chosen:", *sorted(f"{job.wildcards.sequence}/{job.threads}" for job in chosen))
        print("visible:", os.environ.get(gpu.VISIBLE))
        return True

    def call(*words):
        monkeypatch.setattr("snakemake.scheduling.job_scheduler.JobScheduler.schedule", choose)
        more = "--config", "preflight=false", "--cores", "8"
        return forked(tmp_path, [*FLOWS, "-s", str(ROOT / "Snakefile"), *more, *words], True).stdout

    return call


@pytest.mark.long
def test_eight_cores_run_a_job_on_each_of_eight_cards_and_the_shortest_video_waits(
    machine, first_round
):
    machine(8 * [80000])
    said = first_round()
    assert "Using 8 x NVIDIA A100 for up to 8 jobs at once." in said
    assert re.search("chosen: (.*)", said)[1].split() == [f"{name}/1" for name in VIDEOS[:-1]]


@pytest.mark.long
def test_jobs_see_only_idle_cards_and_a_limit_holds(machine, first_round):
    machine(4 * [80000], pids=[(1, HIDDEN_PID)])
    said = first_round("--resources", "gpu=2")
    assert re.search("chosen: (bmx-bumps/4 cows/4|cows/4 goat/4)", said)  # two have 90 frames
    assert "visible: GPU-0,GPU-2,GPU-3" in said and "leaving 1 to other users" in said


@pytest.mark.long
def test_a_display_card_gets_no_job_and_an_index_stays_as_it_is(machine, first_round, monkeypatch):
    machine(4 * [80000], display=True)
    said = first_round()
    assert len(re.search("chosen: (.*)", said)[1].split()) == 4
    assert "visible: GPU-0,GPU-1,GPU-2,GPU-3\n" in said and "leaving 1 with less than" in said
    monkeypatch.setenv(gpu.VISIBLE, "0")
    machine(4 * [80000], pids=[(2, STRANGERS_PID)], display=True)
    said = first_round()
    assert len(re.search("chosen: (.*)", said)[1].split()) == 1 and "visible: 0\n" in said


@pytest.mark.long
def test_a_plan_is_shorter_on_a_faster_card(machine, tmp_path):
    def minutes(name):
        machine([80000], name=name)
        said = dry_run(tmp_path, *FLOWS).text
        return float(re.search(r"about (\d+) GPU minutes", said)[1])

    assert minutes("NVIDIA A100") < minutes("Tesla T4") < minutes("Unknown")


def job_of(out, inputs=(), words="flow"):
    return Job("rule", {}, {}, Command.from_words(words.split()), inputs, (out,))


@pytest.mark.parametrize(
    ("cards", "cores", "hours"), [(1, 8, 16), (2, 8, 8), (8, 8, 7), (8, 1, 17)]
)
def test_a_call_takes_as_long_as_its_cards_its_cores_or_its_longest_chain(
    machine, cards, cores, hours
):
    machine(cards * [80000])
    jobs = [*(job_of(name) for name in "abcd"), job_of("e", ("a", "b"))]
    sources = ["measured here", *4 * ["estimated"]]
    devices = [*4 * ["GPU"], "CPU"]
    estimates = pd.DataFrame({"hours": [6, 4, 3, 3, 1], "device": devices, "known_from": sources})
    said = describe_duration(JobGraph(jobs), estimates, find_gpus(), cores)
    assert f"{hours}.0 hours. Its longest chain of jobs takes 7.0 hours. 35% " in said


def test_the_parts_of_a_store_are_no_chain():
    parts = [job_of("a", words=f"flow --part={n}/3") for n in (1, 2, 3)]
    assert JobGraph([*parts, job_of("a")]).longest_chain({0: 2, 1: 2, 2: 2}) == 2


def test_a_model_is_matched_by_whole_words():
    assert rates_of("NVIDIA A100-SXM4-80GB") != rates_of("NVIDIA A10")
    assert rates_of("NVIDIA L40S") != rates_of("NVIDIA L4")
    assert rates_of("NVIDIA H100 PCIe") != rates_of("NVIDIA H100 80GB HBM3")
    assert not on_cards(job_of("a"), [], Path())
