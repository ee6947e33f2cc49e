"""What several files of tests share."""

import os
import re

import pytest

from lrtl.models.dino import ARCHITECTURES
from tests.dry_runs import dry_run
from tests.models.published import dinov2
from tests.workflow.projects import lay_out_project


def resources(text):
    """The rule and the resources of each job of a dry run."""
    jobs = re.findall(r"rule (\w+):\n(?:.+\n)*? +resources: (.*)", text)
    return [(rule, dict(re.findall(r"(\w+)=([^,]+)", line))) for rule, line in jobs]


SMALL = {
    "flow": {"estimator": "dis_fast", "size": [90, 160]},
    "network": {"width": 4, "input_size": [32, 48]},
    "training": {"steps": 4},
}


def save_random_dinov2(project):
    weights = project / "resources/weights"
    architecture = ARCHITECTURES["dinov2_vits14"]
    dinov2(architecture.channels, architecture.depth).save_pretrained(weights)
    (weights / "model.safetensors").rename(weights / "dinov2_small.safetensors")


ON_SLURM = "--profile=slurm", "--retries=0", "--slurm-init-seconds-before-status-checks=1"
SLURM = {
    "sbatch": """for word; do case $word in --wrap=*) printf %s "${word#--wrap=}" > job;; esac; done
        printf '%s\\n' "$@" > arguments; cp -r "$(dirname "$LRTL_SUBMISSION")" submitted
        printf %s "$LRTL_FETCH_MIRROR" > ../mirror; exit 1""",
    "scontrol": "echo 'MinJobAge = 300 sec'",
    "sinfo": "echo 'main*'",
    "squeue": "true",
    "sacct": "false",
}


@pytest.fixture
def project(tmp_path, monkeypatch):
    (tmp_path / "bin").mkdir()
    for name, text in SLURM.items():
        (tmp_path / "bin" / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / "bin" / name).chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path / 'bin'}:{os.environ['PATH']}")
    return lay_out_project(tmp_path / "project")


def call(project, *arguments):
    return dry_run(project, *arguments, snakefile=project / "Snakefile", really=True)
