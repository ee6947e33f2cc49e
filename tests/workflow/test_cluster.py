"""What jobs ask a cluster for, by dry runs with the Slurm profile."""

import re
import shutil
import subprocess
import venv

import pytest

from lrtl.workflow.conda import link
from tests.conftest import ROOT
from tests.dry_runs import dry_run
from tests.workflow.helpers import resources

TABLE = "results/davis_table.csv", "--config", "sequences=dog,goat", "seeds=0,1"


def with_groups(folder):
    """Copy the profile, and switch on the groups that its comments offer."""
    profile = shutil.copytree(ROOT / "slurm", folder / "site") / "config.yaml"
    profile.write_text(re.sub(r"(?m)^# (?=group\S*:$|  \w)", "", profile.read_text()))
    return profile.parent


@pytest.mark.long
def test_a_group_holds_a_gpu_only_if_all_of_its_jobs_use_one(tmp_path):
    run = dry_run(tmp_path, *TABLE, "--profile", with_groups(tmp_path))
    assert run.jobs["merge"] == (8 + 4) * 2 * 2  # four rows also have the paper's merging
    groups = re.findall(r"Group job (\w+).*\n((?:(?:    .*)?\n)*)", run.text)
    gpus = [{job.get("gpu", "0") for _, job in resources(jobs)} for _, jobs in groups]
    assert all(len(asked) == 1 for asked in gpus) and {"0"} in gpus and {"1"} in gpus
    assert [name for name, _ in groups].count("merge_lrtl") == 1  # four jobs share a submission
    minutes = {rule: int(job["runtime"]) for rule, job in resources(run.text)}
    assert minutes["train_synthetic"] <= 120 < minutes["train"] and max(minutes.values()) <= 1440


@pytest.mark.long
def test_training_on_masks_can_be_submitted_with_them(tmp_path):
    table = "results/tables/teaching.csv", "results/tables/refining.csv"
    run = dry_run(tmp_path, *table, *TABLE[1:], "--profile", with_groups(tmp_path))
    assert {"train", "merge", "paper_table"} <= run.jobs.keys()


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
