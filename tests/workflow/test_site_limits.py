"""The limits of the user and of the site, with mocks of Slurm and of Snakemake's jobs."""

import asyncio
import re
from pathlib import Path
from types import SimpleNamespace as Namespace

import pytest
from snakemake.iocontainers import ResourceList

from lrtl.datasets import davis
from lrtl.workflow.slurm import site_limits
from lrtl.workflow.slurm.site_limits import Partitions, Refusals
from tests.conftest import ROOT
from tests.workflow.helpers import ON_SLURM, call
from tests.workflow.projects import add_sequence

SINFO = "short*|30:00\nlong|2-00:00:00\nopen|infinite\n"
REFUSAL = "sbatch: error: QOSMaxSubmitJobPerUserLimit"


class Node:
    def __init__(self, jobid, rule="merge", runtime=20, **resources):
        self.jobid, self.name, self.rule = jobid, rule, Namespace(name=rule)
        self.resources = ResourceList(fromdict={"runtime": runtime, "mem_mb": 1000} | resources)


@pytest.fixture(autouse=True)
def no_defaults(monkeypatch):
    for name in ("SBATCH_PARTITION", "SBATCH_CLUSTERS"):
        monkeypatch.delenv(name, raising=False)


@pytest.fixture
def sinfo(monkeypatch):
    monkeypatch.setattr(site_limits, "slurm", lambda *_: SINFO)


@pytest.mark.parametrize(
    ("resources", "minutes"),
    [
        ({}, 30),
        ({"slurm_partition": "long"}, 2880),
        ({"slurm_partition": "short,open"}, None),
        ({"clusters": "far"}, None),
    ],
)
def test_the_limit_is_that_of_the_jobs_partition(sinfo, resources, minutes):
    assert Partitions().max_minutes(Node(1, **resources)) == minutes


def test_the_default_partition_may_be_chosen_elsewhere(sinfo, monkeypatch):
    assert Partitions(is_chosen_by_plugin=True).max_minutes(Node(1)) is None
    monkeypatch.setenv("SBATCH_PARTITION", "long")
    assert Partitions().max_minutes(Node(1)) == 2880


def test_a_full_queue_for_one_rule_holds_up_no_other(sinfo, caplog):
    tried, errors, full = [], [], {"train", "merge"}

    def sbatch(job):
        tried.append(job.jobid)
        if job.name in full:
            refusals.report_job_error(
                errors.append, Namespace(job=job, external_jobid=None), REFUSAL
            )

    async def nothing(_active):
        for submitted in ():
            yield submitted

    async def check():
        tried.clear()
        assert not [job async for job in refusals.check_active_jobs(nothing, [])]
        return tried

    refusals = Refusals(sbatch)
    for number, rule in enumerate(["train", "train", "merge", "merge"]):
        sbatch(Node(number, rule))
    full.remove("merge")
    assert asyncio.run(check()) == [0, 2, 3]
    full.clear()
    assert asyncio.run(check()) == [0, 1]
    assert not asyncio.run(check()) and not errors and len(caplog.messages) == 1


@pytest.mark.parametrize(
    "message",
    [
        "QOSMaxWallDurationPerJobLimit\nJob violates accounting/QOS policy (job submit limit, ...)",
        "Invalid account.\n    sbatch call:\n    sbatch --comment MaxSubmitJob.mp4",
    ],
)
def test_a_refusal_that_waiting_cannot_cure_is_an_error(message):
    errors, submitted = [], Namespace(job=Node(1), external_jobid=None)
    Refusals(print).report_job_error(lambda _, text: errors.append(text), submitted, message)
    assert errors == [message]


def prepare(project, sbatch, *flags, sequences=3):
    """Submit short jobs to a mock, and return the call and the arguments of each submission."""
    (project.parent / "bin/sbatch").write_text(f'#!/bin/sh\necho "$@" >> calls\n{sbatch}\nexit 1\n')
    for number in range(sequences):
        add_sequence(project, f"s{number}")
    targets = [f"results/datasets/mine/s{number}" for number in range(sequences)]
    run = call(project, *targets, *ON_SLURM, *flags)
    calls = Path(project, "calls")
    return run, calls.read_text().splitlines() if calls.exists() else []


@pytest.mark.long
def test_a_refused_job_waits_and_keeps_its_attempt(project):
    refusing = f"test $(wc -l < calls) -lt 3 && echo {REFUSAL} >&2"
    run, calls = prepare(project, refusing, sequences=1)
    assert len(calls) == 3 and len({*calls}) == 1, run.text
    assert run.text.count("QOSMaxSubmitJobPerUserLimit") == 1


@pytest.mark.long
@pytest.mark.parametrize(
    "flags",
    [
        ["--set-resources", "prepare:runtime=10", "prepare:mem=0.7G"],
        ["--resources", "runtime=10", "mem_mb=700", "--set-resource-scopes", "runtime=local"],
    ],
    ids=["rule", "all"],
)
def test_no_attempt_asks_for_more_than_the_user_has_specified(project, flags):
    run, calls = prepare(project, "", "--retries=1", *flags)
    assert len(calls) == 2 * 3, run.text
    assert {re.search(r" -t (\d+) --mem (\d+) ", line).groups() for line in calls} == {
        ("10", "700")
    }


@pytest.mark.long
@pytest.mark.parametrize(
    ("flags", "minutes"),
    [([], "10"), (["--set-resources=prepare:runtime=200"], "200")],  # a QOS may allow more
)
def test_only_our_own_time_limit_gives_way_to_the_partition(project, flags, minutes):
    (project.parent / "bin/sinfo").write_text("#!/bin/sh\necho 'main*|10:00'\n")
    run, calls = prepare(project, "", *flags)
    assert [re.search(r" -t (\d+) ", line)[1] for line in calls] == [minutes] * 3, run.text
    assert run.text.count("that their partition allows") == (not flags)


@pytest.mark.long
@pytest.mark.parametrize(
    ("flags", "submissions", "minutes"),
    [([], 2, 25), (["--set-resources=prepare:runtime=7"], 12, 7)],
)
def test_a_benchmark_is_unpacked_in_groups_within_all_limits(project, flags, submissions, minutes):
    (project.parent / "bin/sinfo").write_text("#!/bin/sh\necho 'main*|25:00'\n")
    (project.parent / "bin/sbatch").write_text('#!/bin/sh\necho "$@" >> calls\nexit 1\n')
    (project / "resources/archives").mkdir(parents=True)
    (project / "resources/archives" / davis.ARCHIVE).touch()
    targets = [f"results/datasets/davis/{name}" for name in davis.SEQUENCES[:12]]
    run = call(project, *targets, *ON_SLURM, *flags, "--config", "preflight=false")
    asked = re.findall(r" -t (\d+) ", (project / "calls").read_text())
    assert len(asked) == submissions and max(map(int, asked)) == minutes, run.text


@pytest.mark.long
def test_the_partition_of_a_plain_sbatch_is_taken(project, monkeypatch):
    monkeypatch.setenv("SBATCH_PARTITION", "ours")
    run, calls = prepare(project, "", sequences=1)
    assert " -p ours " in calls[0], run.text


@pytest.mark.long
@pytest.mark.parametrize("name", ["running", "_executor.run_uuid"])
def test_a_missing_internal_stops_the_call_before_any_submission(project, name):
    (project / "Snakefile").write_text(
        f'include: "{ROOT}/Snakefile"\n'
        "from snakemake.scheduling.job_scheduler import JobScheduler as Scheduler\n"
        "def without(self, *arguments, start=Scheduler.__init__):\n"
        f"    start(self, *arguments)\n    del self.{name}\n"
        "Scheduler.__init__ = without\n"
    )
    run, calls = prepare(project, "", sequences=1)
    assert (
        run.status and not calls and name.split(".")[-1] in run.text and "pip install" in run.text
    )
