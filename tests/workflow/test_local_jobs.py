"""The job server forks only suitable jobs, changes no result, and ends with its call."""

import os
import shutil
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

import cv2
import numpy as np
import psutil
import pytest

if sys.platform != "linux":
    pytest.skip("needs Linux", allow_module_level=True)

from lrtl.commands.job_server import is_forkable
from lrtl.datasets.layout import write_sequence
from lrtl.workflow import local_jobs
from tests.conftest import ROOT, command_line, environment
from tests.helpers import FLOW
from tests.machine.helpers import assert_ends

pytestmark = [pytest.mark.long, pytest.mark.fresh_processes]

PROBE = """
import sys
def prepare():
    print("forked" if "lrtl.commands.job_server" in sys.orig_argv else "plain")
"""


@pytest.fixture
def package(tmp_path, monkeypatch):
    """Start a server for a copy of the package."""
    shutil.copytree(ROOT / "lrtl", tmp_path / "lrtl")
    (tmp_path / "lrtl/probe.py").write_text(PROBE)
    with open(tmp_path / "lrtl/settings/subcommands.py", "a") as file:
        file.write('RULES["prepare"] = FUNCTIONS["prepare"] = "lrtl.probe:prepare"\n')
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    monkeypatch.setenv("PYTHONSAFEPATH", "1")
    variables = environment() | local_jobs.ONE_THREAD
    monkeypatch.setattr(os, "environ", variables)  # pytest changes the real one during a test
    local_jobs.start_server(100, "unset PYTEST_CURRENT_TEST;")
    yield tmp_path / "lrtl"
    local_jobs.stop_server()


def shell(line):
    command = ["bash", "-c", f"unset PYTEST_CURRENT_TEST; {line}"]
    return subprocess.check_output(command, env=os.environ, text=True).strip()


def test_training_and_gpu_jobs_are_not_forked():
    for line in ("train --device=cpu", "flow", "flow --device cuda", "score /dev/fd/63", ""):
        assert not is_forkable(line.split())


def test_a_job_that_differs_from_the_server_is_a_plain_process(package):
    for before in ("ulimit -n 99;", "OMP_NUM_THREADS=2", "MKL_CBWR=AUTO", "LRTL_DEVICE=cuda"):
        assert shell(f"{before} lrtl prepare") == "plain"
    assert shell("lrtl prepare --threads 2") == "plain"
    assert shell("cd /; lrtl prepare --threads 1") == "forked"


def test_an_edit_during_a_call_takes_effect(package):
    assert shell("lrtl prepare") == "forked"
    (package / "probe.py").write_text(PROBE.replace("plain", "edited"))
    assert shell("lrtl prepare") == "edited"


def test_forks_write_the_same_bytes(package, tmp_path):
    noise = np.random.default_rng(0).integers(256, size=(3, 36, 64, 3), dtype=np.uint8)
    frames = [(f"{i}.jpg", cv2.imencode(".jpg", one)[1].tobytes()) for i, one in enumerate(noise)]
    write_sequence(tmp_path / "noise", "demo", "noise", frames, [], {})
    command = f"lrtl flow --sequence {tmp_path}/noise {' '.join(FLOW)} --threads 1 --device=cpu"
    sums = set()
    for index, before in enumerate(("LRTL_JOB_SERVER=", "", "")):
        shell(f"{before} {command} --out {tmp_path}/{index}.zarr")
        sums.add((tmp_path / f"{index}.zarr/SHA256SUMS").read_text())
    assert len(sums) == 1
    assert shell("lrtl prepare") == "forked"


def test_a_small_call_has_no_server():
    local_jobs.start_server(2, "")
    assert local_jobs.ADDRESS not in os.environ


def test_an_empty_variable_turns_the_server_off(package):
    assert shell("lrtl prepare") == "forked"
    local_jobs.stop_server()
    os.environ[local_jobs.ADDRESS] = ""
    local_jobs.start_server(100, "unset PYTEST_CURRENT_TEST;")
    assert shell("lrtl prepare") == "plain"


def await_worker(call):
    """Wait for a forked job, and return its worker, its supervisor and the server."""
    while call.poll() is None:
        with suppress(psutil.NoSuchProcess):
            for process in call.children(recursive=True):
                family = [process, *process.parents()[:2]]
                if all("lrtl.commands.job_server" in one.cmdline() for one in family):
                    return family
        time.sleep(0.05)
    pytest.fail("no job was forked")


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def test_nothing_is_left_of_a_stopped_call(checkout, number):
    with psutil.Popen(
        command_line("results/demo_table.csv"),
        cwd=checkout,
        env=environment(),
        process_group=0,
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
    ) as call:
        family = await_worker(call)
        address = Path(family[-1].environ()[local_jobs.ADDRESS])
        os.kill(-call.pid if number == signal.SIGINT else call.pid, number)
    assert number == signal.SIGKILL or not family[-1].is_running()
    for process in family:
        assert_ends(process)
    assert not address.parent.exists()
