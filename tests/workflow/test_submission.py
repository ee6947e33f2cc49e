"""What reaches a cluster's job, with an `sbatch` that only notes the job and fails."""

import json
import os
import shlex
import shutil
import subprocess
import sys
import time
from types import SimpleNamespace

import pytest
from snakemake.target_jobs import parse_target_jobs_cli_args
from snakemake_interface_executor_plugins import utils
from snakemake_interface_executor_plugins.executors import real

from lrtl.workflow import quoting
from lrtl.workflow.slurm.submission import SUBMISSION
from tests.conftest import edit
from tests.dry_runs import forked
from tests.workflow.helpers import (
    ON_SLURM,
    call,
)
from tests.workflow.projects import NAME, RUN, add_sequence

TEXTS = [NAME, "a\\b\\", "'quoted' $HOME", "a,b=c:d", "%41 & more; !*", "two\nlines"]
SEQUENCE, WEIGHTS = f"results/datasets/mine/{NAME}", f"{RUN.format('first')}/weights.safetensors"


@pytest.mark.parametrize("text", TEXTS)
def test_a_wildcard_and_a_path_pass_the_shells_of_slurm(text, tmp_path, monkeypatch):
    assert not quoting.install()
    (python := tmp_path / "my python's").symlink_to(sys.executable)
    monkeypatch.setattr(sys, "executable", str(python))
    (tmp_path / "echo.py").write_text("import json, sys; print(json.dumps(sys.argv[1:]))")
    targets = [utils.TargetSpec("flow", {"sequence": text, "seed": "0"})]
    words = utils.format_cli_arg(
        "--target-jobs", [*real.encode_target_jobs_cli_args(targets), text]
    )
    executor = type("Executor", (), {"__module__": quoting.SLURM})()
    command = quoting._format_command(executor, lambda *_: f"{python} -m echo {words}", None)
    sbatch = f'sh -c "{command} --appended"'
    _, target, *rest = json.loads(subprocess.check_output(sbatch, shell=True, cwd=tmp_path))
    assert quoting.decode_targets(parse_target_jobs_cli_args([target])) == targets
    assert rest == [text, "--appended"] and not (tmp_path / "ran").exists()


def test_a_plain_command_stays_readable():
    executor = type("Executor", (), {"__module__": quoting.SLURM})()
    command = "python -m snakemake --target-jobs 'flow:sequence=my dog'"
    assert quoting._format_command(executor, lambda *_: command, SimpleNamespace()) == command


@pytest.mark.long
def test_a_path_that_slurm_takes_for_a_pattern_is_refused_before_any_job(project):
    project = project.rename(project.with_name("100%juice"))
    run = call(project, SEQUENCE, *ON_SLURM)
    assert run.status and "100%juice" in run.text and "--slurm-logdir" in run.text
    assert not (project / "arguments").exists()


@pytest.mark.long
def test_a_password_reaches_jobs_only_through_the_environment(project, nowhere, monkeypatch):
    mirror = nowhere.replace("//", "//me:secret@")
    monkeypatch.setattr(sys, "argv", ["snakemake", "--config", f"mirror={mirror}"])
    run = call(project, "resources/archives/DAVIS-data.zip", *ON_SLURM, *sys.argv[1:])
    assert "fetch:" in (project / "job").read_text() and "secret" not in run.text
    assert not [p for p in project.rglob("*") if p.is_file() and b"secret" in p.read_bytes()]
    assert (project.parent / "mirror").read_text() == mirror


@pytest.mark.long
def test_a_job_keeps_its_settings_and_refuses_other_sequences(project, monkeypatch):
    other = add_sequence(project, "other")
    flow = [f"results/flow/mine/{name}/dis_fast.zarr" for name in (NAME, "other")]
    assert call(project, *flow).status == 0
    (project / "more.yaml").write_text("datasets: {mine: {training: {steps: 4}}}")
    call(project, WEIGHTS, *ON_SLURM, "--configfile=more.yaml")
    assert "more.yaml" not in (project / "job").read_text()

    monkeypatch.setenv(SUBMISSION, str(project / "submitted/settings.json"))
    job = "--target-jobs train:dataset=mine,experiment=first,seed=0 --allowed-rules train"
    words = shlex.split(f"{job} --mode remote --force --cores 1 --dry-run --printshellcmds")
    edit(project, "preset: short", "preset: [half an edit")
    on_node = forked(project, words, together=True)
    assert on_node.returncode == 0 and "--steps=4" in on_node.stdout, on_node.stdout
    shutil.rmtree(other)
    on_node = forked(project, words, together=True)
    assert on_node.returncode and f"{RUN.format('first')} have changed" in on_node.stdout


@pytest.mark.long
def test_inputs_may_be_dated_in_the_future(project):
    flow, later = f"results/flow/mine/{NAME}/dis_fast.zarr", (time.time() + 7200,) * 2
    for target in (SEQUENCE, flow):
        for path in project.rglob("*"):
            os.utime(path, later)
        assert call(project, target).jobs.total() == 1 and (project / target).exists()
    assert not call(project, flow).jobs
