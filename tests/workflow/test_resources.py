"""A job uses the device and the threads that it has asked for, and no others."""

import re
import shlex

import pytest

from lrtl.commands import command_line as main
from lrtl.commands.plan import dry_run
from lrtl.machine import threads
from lrtl.machine.clock import Clock
from tests.conftest import ROOT
from tests.dry_runs import forked
from tests.workflow.helpers import ON_SLURM, call
from tests.workflow.projects import add_sequence


def test_every_rule_that_may_ask_for_a_gpu_names_its_device():
    text = "\n".join(path.read_text() for path in (ROOT / "workflow/rules").glob("*.smk"))
    rules = re.findall(r"^ *rule \w+:\n((?:(?: .*)?\n)*)", text, re.MULTILINE)
    asking = [body for body in rules if re.search(r"^ +gpu=", body, re.MULTILINE)]
    assert asking and all("{params.device}" in body for body in asking)


@pytest.mark.long
@pytest.mark.parametrize(
    ("preset", "device", "asks"),
    [("paper", "", True), ("laptop", "", False), ("laptop", "cuda", True)],
)
def test_a_job_asks_for_the_gpu_or_stays_off_it(tmp_path, monkeypatch, preset, device, asks):
    monkeypatch.setenv("LRTL_DEVICE", device)
    targets = ["results/davis_table.csv", "results/tracks/davis/dog/long_flow.zarr"]
    where = ["--snakefile", str(ROOT / "Snakefile"), "--directory", str(tmp_path)]
    config = ["--config", f"preset={preset}", "sequences=dog", "seeds=0", "split=2"]
    jobs = [job for job in dry_run([*targets, *where, *config], tmp_path) if "gpu" in job.resources]
    assert all(job.uses_gpu != (job.command.value("device") == "cpu") for job in jobs)
    large = [j for j in jobs if j.rule == "train" or j.command.value("tracker") == "long_flow"]
    assert {job.uses_gpu for job in large} == {asks}
    assert not any("device" in job.command.meaning() for job in jobs)


def test_a_pool_without_a_network_opens_no_device(monkeypatch):
    monkeypatch.setattr(threads, "device", lambda: pytest.fail("the device is opened"))
    with threads.open_pool(2, Clock()) as runner:
        assert [*runner.map("stage", abs, [-1, -2])] == [1, 2]


@pytest.mark.long
def test_a_node_takes_the_threads_that_its_job_asked_for(project):
    add_sequence(project, "one")
    assert call(project, "results/datasets/mine/one").status == 0
    job = "--target-jobs flow:dataset=mine,sequence=one,flow=dis_fast --allowed-rules flow"
    words = f"{job} --mode remote --force --cores 16 --dry-run --printshellcmds"
    assert "--threads 1 " in forked(project, shlex.split(words), together=True).stdout
    call(project, "results/flow/mine/one/dis_fast.zarr", *ON_SLURM)  # with --cores 1
    assert "--max-threads 1" in (project / "job").read_text()


def test_a_job_without_the_flag_has_the_threads_of_its_rule(monkeypatch):
    monkeypatch.setattr(main, "usable_cores", lambda: 64)
    monkeypatch.setenv("OMP_NUM_THREADS", "3")
    monkeypatch.delenv("LRTL_TIMINGS", raising=False)
    assert main._granted_cores() == 64
    monkeypatch.setenv("LRTL_TIMINGS", "benchmarks/timings")
    assert main._granted_cores() == 3
