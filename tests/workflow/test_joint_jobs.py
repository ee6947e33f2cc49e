"""One job for each stage of a benchmark's run, with the outputs of a job for each sequence."""

import re
import shlex
import shutil

import pytest
import snakemake.io
from hypothesis import given
from hypothesis import strategies as st

from lrtl.datasets import demo
from lrtl.files.digests import digest_of
from lrtl.workflow.cache.records import read_record
from lrtl.workflow.inputs.params import Wildcards
from lrtl.workflow.jobs import split_words
from lrtl.workflow.joint.inputs import PerSequence
from tests.conftest import ROOT
from tests.dry_runs import dry_run
from tests.workflow.projects import add_sequence, lay_out_project

NAMES = [*demo.SCORED[:2]]
SCORES = "results/scores/demo/proposals/seed0.csv"
MASKS = [f"results/masks/demo/proposals/seed0/{name}" for name in NAMES]
COMPONENTS = [f"results/components/demo/proposals/seed0/{name}.zarr" for name in NAMES]
CONFIG = f"""preset: instant
sequences: {NAMES}
flow: {{estimator: dis_fast, size: [96, 160]}}
"""
OTHER_MERGING = "experiments: {proposals: {merge: {steady: 1}}}\n"
OWN_READER = f"""
include: "{ROOT}/Snakefile"

rule mine:
    input: "{MASKS[-1]}"
    output: "results/mine.txt"
    shell: "ls {{input}} > {{output}}"
"""


@given(st.text("ab= \t'\"\\", max_size=12))
def test_words_are_those_of_a_shell(text):
    try:
        expected = shlex.split(text)
    except ValueError:
        with pytest.raises(ValueError):
            split_words(text)
    else:
        assert split_words(text) == expected


def test_an_input_function_is_called_once_for_the_sequences_of_a_subfolder():
    calls = []

    def flow(job):
        calls.append(job.sequence)
        return [f"flow/{job.seed}/{job.sequence}.zarr"]

    rule = PerSequence(lambda _job: [], flow=flow, weights=lambda _: snakemake.io.local("weights"))
    for sequence, seed in (("a", "0"), ("b", "0"), ("@annotated/a", "0"), ("b", "1")):
        found = rule.inputs(Wildcards(sequence=sequence, seed=seed))
        assert found == {"flow": [f"flow/{seed}/{sequence}.zarr"], "weights": "weights"}
        assert found["weights"].flags
    assert len(calls) == 3


def run(work, *arguments, **options):
    return dry_run(work, *arguments, really=True, **options)


def dates(work, outputs):
    return [(work / output / "SHA256SUMS").stat().st_mtime_ns for output in outputs]


def made(work):
    """The data of each sequence's outputs, with the settings and inputs in their records."""
    return [(digest_of(work / one), read_record(work / one)[:3]) for one in (*COMPONENTS, *MASKS)]


@pytest.fixture(scope="module")
def one_by_one(tmp_path_factory):
    """The masks of the demo, each made by its own jobs, as earlier releases made them."""
    work = tmp_path_factory.mktemp("one_by_one")
    (work / "config.yaml").write_text(CONFIG)
    assert run(work, *MASKS).jobs["merge"] == len(NAMES) > 1
    return work


@pytest.fixture
def work(one_by_one, tmp_path):
    return shutil.copytree(one_by_one, tmp_path / "work")


@pytest.mark.long
def test_outputs_of_single_jobs_stay_current(work):
    assert run(work, SCORES).jobs == {"score": 1}
    assert not dry_run(work, SCORES, *MASKS).jobs


@pytest.mark.long
@pytest.mark.parametrize("threads", [1, 2])
def test_a_joint_job_gives_the_same_data_and_records(work, one_by_one, threads, monkeypatch):
    monkeypatch.setattr("tests.dry_runs.CORES", threads)
    for stage in ("components", "masks"):
        shutil.rmtree(work / "results" / stage)
    call = run(work, SCORES)
    assert call.jobs == {"components": 1, "merge": 1, "score": 1}
    assert ("threads: 2" in call.text) == (threads == 2)
    assert made(work) == made(one_by_one)
    assert sorted(path.name for path in (work / MASKS[0]).parent.iterdir()) == sorted(NAMES)
    assert not dry_run(work, SCORES, *MASKS).jobs


@pytest.mark.long
def test_only_the_sequence_that_is_missing_or_forced_is_made_again(work):
    run(work, SCORES)
    before = dates(work, MASKS)
    shutil.rmtree(work / MASKS[0])
    assert run(work, SCORES, MASKS[0]).jobs == {"merge": 1}
    assert dates(work, MASKS)[1:] == before[1:]
    before = dates(work, MASKS)
    assert run(work, SCORES, "--forcerun", MASKS[-1]).jobs == {"merge": 1}
    assert dates(work, MASKS)[:-1] == before[:-1] and dates(work, MASKS)[-1] > before[-1]
    before = dates(work, MASKS)
    assert run(work, SCORES, "--forcerun", "merge").jobs == {"merge": 1}
    assert all(now > then for now, then in zip(dates(work, MASKS), before, strict=True))


@pytest.mark.long
@pytest.mark.parametrize("is_reverted", [False, True])
def test_an_interrupted_job_continues_unless_the_settings_change(work, one_by_one, is_reverted):
    (work / "config.yaml").write_text(CONFIG + OTHER_MERGING)
    (obstacle := work / f"{MASKS[-1]}.partial").touch()
    assert run(work, SCORES).status and not (work / MASKS[-1]).exists()
    before = dates(work, MASKS[:-1])
    obstacle.unlink()
    (work / "config.yaml").write_text(CONFIG + OTHER_MERGING * (not is_reverted))
    assert run(work, SCORES).jobs == {"merge": 1, "score": 1}
    assert (dates(work, MASKS[:-1]) != before) == is_reverted
    assert (made(work) == made(one_by_one)) == is_reverted
    assert not dry_run(work, SCORES, *MASKS).jobs
    assert not [*(work / MASKS[0]).parent.glob("[.@]*")]


@pytest.mark.long
def test_the_reader_of_one_sequence_waits_for_the_joint_job(work):
    (snakefile := work / "Snakefile").write_text(OWN_READER)
    shutil.rmtree(work / "results/masks")
    call = run(work, "results/mine.txt", SCORES, snakefile=snakefile)
    assert call.jobs == {"merge": 1, "mine": 1, "score": 1}
    assert "00000.png" in (work / "results/mine.txt").read_text()
    assert not dry_run(work, "results/mine.txt", SCORES, snakefile=snakefile).jobs


@pytest.mark.long
def test_deleting_all_outputs_reaches_those_of_joint_jobs(work):
    assert f"Would delete {MASKS[0]}" in dry_run(work, SCORES, "--delete-all-output").text
    assert (work / MASKS[0]).exists()
    assert not run(work, SCORES, "--delete-all-output").status
    assert not any((work / output).exists() for output in (*COMPONENTS, *MASKS))


@pytest.mark.long
def test_a_users_dataset_keeps_a_job_for_each_video(tmp_path):
    project = lay_out_project(tmp_path / "project")
    add_sequence(project, "other")
    plan = dry_run(project, "results/foreground/mine/proposals/seed0.csv")
    assert plan.jobs["merge"] == 2 and not re.search("@(un)?scored", plan.text)
