"""What jobs ask a cluster for, by dry runs with the Slurm profile."""

import re
import subprocess
import venv

import pytest

from lrtl.workflow.conda import link
from tests.conftest import ROOT
from tests.dry_runs import dry_run
from tests.workflow.helpers import resources


@pytest.mark.long
def test_the_davis_table_takes_few_submissions(tmp_path):
    run = dry_run(tmp_path, "results/davis_table.csv", "--profile", ROOT / "slurm")
    counts = re.search(r"Submissions on Slurm: about (\d+), of which (\d+)", run.text).groups()
    submissions, on_gpu = map(int, counts)
    long_jobs = run.jobs["tracks"] + run.jobs["train"]
    assert long_jobs < on_gpu <= 200 and on_gpu < submissions <= 250
    assert run.jobs.total() <= 400
    minutes = {rule: int(job["runtime"]) for rule, job in resources(run.text)}
    assert minutes["train"] > 120 and max(minutes.values()) <= 1440


@pytest.mark.long
def test_a_password_of_the_mirror_is_in_no_command(tmp_path, nowhere):
    (tmp_path / "config.yaml").write_text(f"mirror: {nowhere.replace('//', '//me:secret@')}\n")
    run = dry_run(tmp_path, "resources/archives/DAVIS-data.zip", "--printshellcmds")
    assert run.jobs == {"fetch": 1} and "secret" not in run.text


def test_another_environment_gets_this_lrtl(tmp_path):
    venv.create(tmp_path / "env")
    link(tmp_path / "env/bin/python")
    script = "import lrtl, os; print(os.path.realpath(lrtl.__file__))"
    found = subprocess.check_output([tmp_path / "env/bin/python", "-I", "-c", script], text=True)
    assert found.strip() == str(ROOT.resolve() / "lrtl/__init__.py")
    run = subprocess.run([tmp_path / "env/bin/lrtl"], capture_output=True, text=True)
    assert "cyclopts" in run.stderr  # the command starts lrtl, and has the dependencies of its own
