"""The preflight check, with a mock of nvidia-smi and of torch's build."""

import os
from itertools import count
from types import SimpleNamespace

import pytest

from lrtl.machine import gpu
from lrtl.machine.cores import GPU_FOUND
from lrtl.machine.packages import Package
from lrtl.workflow.jobs import Command, Job
from lrtl.workflow.local_gpus import find_gpus
from lrtl.workflow.planning import preflight
from tests.conftest import ROOT
from tests.dry_runs import dry_run

TABLE = "results/davis_table.csv"
TRACKS = "results/tracks/davis/dog/cotracker2.zarr"
FEW = "--config", "sequences=dog,goat,bear", "seeds=0"
A100 = "0, NVIDIA A100, GPU-a, 580.65.06, 40960, 40000, 8.0"
PRODUCT_SECONDS = 0.004  # for the matrix product by which the check measures the CPU


@pytest.fixture
def machine(tmp_path, monkeypatch):
    """Describe a machine: what nvidia-smi prints, torch's build, its first kernel, CoTracker."""
    for name in ("LRTL_DEVICE", "CUDA_VISIBLE_DEVICES"):
        monkeypatch.delenv(name, raising=False)
    (tmp_path / "bin").mkdir()
    monkeypatch.setenv("PATH", f"{tmp_path / 'bin'}:{os.environ['PATH']}")
    # A job that starts in spite of a test looks for its downloads nowhere.
    monkeypatch.setenv("LRTL_FETCH_MIRROR", str(tmp_path / "no mirror"))
    monkeypatch.setattr(preflight.shutil, "disk_usage", lambda _: SimpleNamespace(free=1e12))
    monkeypatch.setattr(preflight.time, "thread_time", count(step=PRODUCT_SECONDS).__next__)

    def describe(cards="", cuda=True, error=None, installed=True):
        program = tmp_path / "bin/nvidia-smi"
        program.write_text(f"#!/bin/sh\necho '{cards}'\n")
        program.chmod(0o755)
        monkeypatch.setattr(gpu, "torch_build", lambda: (f"2+{'cu132' if cuda else 'cpu'}", cuda))
        monkeypatch.setattr(gpu, "probe", lambda _: (error, []))
        monkeypatch.setattr(Package, "is_installed", lambda _: installed)

    find_gpus.cache_clear()
    yield describe
    find_gpus.cache_clear()


@pytest.fixture
def no_jobs(monkeypatch):
    """A call that passes the check ends in place of its first job."""

    def stop(_):
        print("jobs would start")
        return True

    monkeypatch.setattr("snakemake.scheduling.job_scheduler.JobScheduler.schedule", stop)


@pytest.mark.long
def test_one_message_lists_all_that_is_missing_before_any_job(
    machine, no_jobs, tmp_path, monkeypatch
):
    machine(cuda=False, installed=False)
    monkeypatch.setattr(preflight.shutil, "disk_usage", lambda _: SimpleNamespace(free=6.4e7))
    run = dry_run(tmp_path, TABLE, *FEW, really=True)
    assert run.status and "jobs would start" not in run.text
    assert run.text.count("The preflight check") == 1
    assert "pip install" not in run.text and "python -m bench.device" in run.text
    fixes = (" paper\n", "preset=laptop", "--profile slurm", "LRTL_DEVICE=cpu")
    for text in (*fixes, "not for commercial use", "--directory"):
        assert text in run.text
    for flags in ([], ["preflight=false"]):
        run = dry_run(tmp_path, TABLE, *FEW, *flags, really=bool(flags))
        assert run.status == 0 and all(text in run.text for text in fixes)


@pytest.mark.long
def test_a_dry_run_ends_with_the_advice_and_the_cost(machine, tmp_path):
    machine(cuda=False)
    text = dry_run(tmp_path, TABLE, *FEW).text
    assert text.count("The preflight check") == 1
    assert text.index("The preflight check") > text.index("This was a dry-run")
    *_, advice, cost = filter(None, text.splitlines())
    assert "LRTL_DEVICE=cpu" in advice and "GPU hours" in cost


def test_the_time_without_a_gpu_ignores_the_wall_clock(monkeypatch):
    """Other programs made this estimate twice as long."""
    command = Command.from_words(["flow", "--estimator=raft_large", "--threads=1"])
    monkeypatch.setattr(preflight, "hours_without_gpu", lambda _job, gflops, _threads: 1 / gflops)
    monkeypatch.setattr(preflight.time, "thread_time", count(step=0.5).__next__)
    hours = preflight._cpu_hours([Job("flow", {}, {}, command)])
    assert hours == pytest.approx(0.5 / (preflight.NETWORK_EFFICIENCY * 2 * 512**3 / 1e9))


@pytest.mark.long
def test_a_small_run_goes_on_without_a_gpu(machine, no_jobs, tmp_path):
    machine(cuda=False)
    run = dry_run(tmp_path, "results/flow/davis/dog/raft_large.zarr", really=True)
    assert "Warning: " in run.text and "jobs would start" in run.text


@pytest.mark.long
def test_nothing_is_said_where_nothing_is_missing(machine, no_jobs, tmp_path, monkeypatch):
    machine(A100)
    assert "preflight check" not in dry_run(tmp_path, TRACKS, really=True).text
    machine(cuda=False, installed=False)
    assert "preflight check" not in dry_run(tmp_path, TABLE, *FEW, "preset=cpu").text
    machine(cuda=False)
    monkeypatch.setenv("LRTL_DEVICE", "cpu")
    assert "preflight check" not in dry_run(tmp_path, TRACKS).text


@pytest.mark.long
def test_an_old_driver_is_told_the_build_that_suits_it(machine, tmp_path, monkeypatch):
    machine(A100.replace("580.65.06", "550.54"), error="The NVIDIA driver is too old")
    assert "paper CUDA=cu126" in dry_run(tmp_path, TRACKS).text
    monkeypatch.setattr(preflight, "FROM_CHECKOUT", False)  # a wheel has no Makefile
    text = dry_run(tmp_path, TRACKS).text
    assert "driver is too old" in text and "torch==2.14.1+cu126" in text


@pytest.mark.long
def test_a_small_card_is_told_the_setting_to_lower(machine, tmp_path):
    machine(A100.replace("40960, 40000", "4096, 4000"))
    assert "tracks.points_per_call" in dry_run(tmp_path, TRACKS).text
    machine(A100.replace("40960, 40000", "12288, 12000"))
    assert "preflight check" not in dry_run(tmp_path, TABLE, *FEW).text
    machine(A100.replace("40000", "1000"))
    assert "Warning: " in dry_run(tmp_path, TRACKS).text


@pytest.mark.long
def test_a_login_node_checks_packages_and_the_build_alone(machine, tmp_path):
    on_cluster = TRACKS, "--profile", ROOT / "slurm"
    machine(error="no driver")
    assert "preflight check" not in dry_run(tmp_path, *on_cluster).text
    machine(cuda=False, installed=False)
    text = dry_run(tmp_path, *on_cluster).text
    assert "paper CUDA=cu126" in text and "cotracker" in text and "On this CPU" not in text


@pytest.mark.parametrize(
    ("driver", "capability", "build"),
    [
        ("580.65", "8.6", "cu132"),
        ("535.10", "8.6", "cu126"),
        ("580.65", "7.0", "cu126"),  # V100
        ("570.86", "12.0", None),  # Blackwell needs CUDA 13
        ("470.10", "[N/A]", None),
    ],
)
def test_the_build_suits_driver_and_architecture(machine, driver, capability, build):
    machine(A100.replace("580.65.06", driver).replace("8.0", capability))
    assert gpu.suitable_build(gpu.list_cards()) == build


def test_only_visible_cards_count(machine, monkeypatch):
    machine(f"{A100}\n{A100.replace('0, NVIDIA A100, GPU-a', '1, T4, GPU-b')}")
    monkeypatch.setenv("CUDA_DEVICE_ORDER", "PCI_BUS_ID")
    for visible, names in (("1", ["T4"]), ("GPU-a", ["NVIDIA A100"]), ("", []), ("-1", [])):
        monkeypatch.setenv("CUDA_VISIBLE_DEVICES", visible)
        assert [card.name for card in gpu.list_cards()] == names


def test_an_index_among_different_cards_chooses_no_build(machine, monkeypatch):
    """CUDA numbers the fastest card first, and nvidia-smi does not."""
    machine("0, GTX 1080, GPU-a, 580.1, 8192, 8000, 6.1\n1, B200, GPU-b, 580.1, 8192, 8000, 10.0")
    monkeypatch.delenv("CUDA_DEVICE_ORDER", raising=False)
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "0")
    with pytest.raises(SystemExit, match="UUID"):
        gpu._build_to_install(None)
    for visible, build in (("GPU-a", "cu126"), ("GPU-b", "cu132"), ("MIG-1234", "cu132")):
        monkeypatch.setenv("CUDA_VISIBLE_DEVICES", visible)
        assert gpu._build_to_install(None) == build
    machine(f"{A100}\n{A100.replace('0, NVIDIA A100, GPU-a', '1, NVIDIA A100, GPU-b')}")
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "1")
    assert [card.uuid for card in gpu.list_cards()] == ["GPU-b"]


def test_an_installation_waits_for_a_slow_nvidia_smi_and_never_guesses(
    machine, tmp_path, monkeypatch
):
    machine()
    (tmp_path / "bin/nvidia-smi").write_text(f"#!/bin/sh\nsleep 0.3 >&- 2>&-\necho '{A100}'")
    monkeypatch.setattr(gpu, "QUERY_SECONDS", 0.01)
    assert gpu.list_cards() == [] and gpu._build_to_install(None) == "cu132"
    monkeypatch.setattr(gpu, "PATIENT_SECONDS", 0.01)
    with pytest.raises(SystemExit, match="CUDA=cu132"):
        gpu._build_to_install(None)
    assert gpu._build_to_install("cu126") == "cu126"


@pytest.mark.long
@pytest.mark.parametrize(
    ("flow", "error", "may_use_cpu"),
    [("raft_large", None, False), ("raft_large", "no kernel", True), ("dis_fast", None, True)],
)
def test_jobs_leave_a_gpu_only_if_none_was_asked_for_or_the_user_was_warned(
    machine, tmp_path, monkeypatch, flow, error, may_use_cpu
):
    def stop(_):
        print(f"may use the CPU: {GPU_FOUND not in os.environ}")
        return True

    monkeypatch.setattr("snakemake.scheduling.job_scheduler.JobScheduler.schedule", stop)
    machine(A100, error=error)
    run = dry_run(tmp_path, f"results/flow/davis/dog/{flow}.zarr", really=True)
    assert f"may use the CPU: {may_use_cpu}" in run.text


@pytest.mark.long
def test_the_real_probe_tells_a_device_that_works_from_one_that_does_not():
    assert gpu.probe("cpu")[0] is None and gpu.probe("cuda:99")[0]


def test_a_package_is_found_without_importing_it():
    assert Package("lrtl.machine.gpu", "", "").is_installed()
    assert not Package("lrtl.machine.tpu", "", "").is_installed()
    assert not Package("no_such_package.module", "", "").is_installed()
