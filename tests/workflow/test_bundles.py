"""The limits of the user and of the site, with mocks of Slurm and of Snakemake's jobs."""

import asyncio
import random
import re
from pathlib import Path
from types import SimpleNamespace as Namespace

import pytest
from snakemake.iocontainers import ResourceList

from lrtl.workflow.slurm import site_limits
from lrtl.workflow.slurm.bundles import MAX_JOBS, Bundler
from lrtl.workflow.slurm.site_limits import Partitions, Refusals
from tests.conftest import ROOT
from tests.workflow.helpers import ON_SLURM, call
from tests.workflow.projects import add_sequence

SINFO = "short*|30:00\nlong|2-00:00:00\nopen|infinite\n"
REFUSAL = "sbatch: error: QOSMaxSubmitJobPerUserLimit"


class Node:
    def __init__(self, jobid, rule="merge", runtime=20, priority=0, **resources):
        self.jobid, self.name, self.rule = jobid, rule, Namespace(name=rule)
        self.attempt, self.priority = 1, priority
        self.resources = ResourceList(fromdict={"runtime": runtime, "mem_mb": 1000} | resources)


@pytest.fixture(autouse=True)
def no_defaults(monkeypatch):
    for name in ("SBATCH_PARTITION", "SBATCH_CLUSTERS"):
        monkeypatch.delenv(name, raising=False)


@pytest.fixture
def sinfo(monkeypatch):
    monkeypatch.setattr(site_limits, "slurm", lambda *_: SINFO)


def submit(bundler, nodes):
    submitted = []
    bundler.run_jobs(submitted.extend, bundler.admit(nodes))
    return submitted


def nodes_of(submission):
    return getattr(submission, "nodes", [submission])


@pytest.mark.parametrize("seed", range(10))
def test_no_history_of_failures_exceeds_the_places_or_the_users_time(sinfo, seed):
    rng = random.Random(seed)
    places, limits = rng.choice([1, 2, 5]), {"a": None, "b": 20, "c": 3}
    rules = rng.choices([*limits], k=120)
    ready = [Node(n, rule, limits[rule] or 20) for n, rule in enumerate(rules)]
    seconds = {node: rng.choice([None, 16, 60, 135]) for node in ready}
    running, queue, finished = set(), [], []
    bundler = Bundler(seconds, places, running, lambda node: limits[node.name], Partitions())
    while ready or queue:
        for submission in submit(bundler, ready):
            assert submission.resources.runtime <= (limits[submission.name] or 30)
            queue.append([*nodes_of(submission)])
            assert len(queue[-1]) == 1 or {node.attempt for node in queue[-1]} == {1}
            running.update(queue[-1])
        ready = [node for node in ready if node not in running]
        assert len(queue) == places if ready else len(queue) <= places
        ending = rng.choice(queue)  # its jobs are reported one by one
        running.remove(node := ending.pop())
        queue = [members for members in queue if members]
        if rng.random() < 0.3:
            node.attempt += 1
            ready.append(node)
        else:
            finished.append(node)
    assert len(finished) == len(seconds)


def test_one_place_takes_a_whole_bundle_unless_another_job_has_priority(sinfo):
    nodes = [Node(n, slurm_partition="long", mem_mb=n) for n in range(2 * MAX_JOBS)]
    bundler = Bundler(dict.fromkeys(nodes, 20), 1, set(), lambda _: None, Partitions())
    (bundle,) = submit(bundler, nodes)
    assert bundle.nodes == nodes[:MAX_JOBS] and bundle.resources.mem_mb == MAX_JOBS - 1
    assert bundle.resources.runtime == 47  # a quarter of an hour, and three times 640 seconds
    urgent = Node(99, "train", priority=1)
    assert submit(bundler, [*nodes, urgent]) == [urgent]


@pytest.mark.parametrize(
    ("resources", "user_minutes", "minutes"),
    [
        ({}, None, 30),
        ({}, 200, 200),  # a QOS may allow more than the partition
        ({"slurm_partition": "long"}, None, 200),
        ({"slurm_partition": "short,open"}, None, 200),
        ({"clusters": "far"}, None, 200),
    ],
)
def test_only_our_own_time_limit_gives_way_to_the_partition(
    sinfo, caplog, resources, user_minutes, minutes
):
    nodes = [Node(n, "train", 200, **resources) for n in range(2)]
    bundler = Bundler(dict.fromkeys(nodes), 2, set(), lambda _: user_minutes, Partitions())
    assert [job.resources.runtime for job in submit(bundler, nodes)] == [minutes] * 2
    assert len(caplog.messages) == (minutes < 200)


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
def test_a_refused_bundle_waits_and_keeps_its_attempt(project):
    run, calls = prepare(project, f"test $(wc -l < calls) -lt 3 && echo {REFUSAL} >&2", "--jobs=1")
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
    assert len(calls) == 1 + 3, run.text  # a bundle, and each job again
    assert {re.search(r" -t (\d+) --mem (\d+) ", line).groups() for line in calls} == {
        ("10", "700")
    }


@pytest.mark.long
def test_the_partition_of_a_plain_sbatch_is_taken(project, monkeypatch):
    monkeypatch.setenv("SBATCH_PARTITION", "ours")
    run, calls = prepare(project, "", sequences=1)
    assert " -p ours " in calls[0], run.text


@pytest.mark.long
@pytest.mark.parametrize("name", ["_job_selector", "_executor.run_uuid"])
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
