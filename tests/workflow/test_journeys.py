"""Whatever a user does between calls, the same command ends with the results of a clean run."""

import random

import pytest

from tests.workflow.journeys import FINISHED, RUN, STAGES, Project, travel

pytestmark = pytest.mark.long

TRAINING_LOG = "logs/train/mine/lrtl/seed0.log"


def assert_like_a_clean_run(project, folder):
    clean = Project(folder, project.videos, project.variants)
    clean.run()
    expected = clean.results()
    assert [name for name, data in project.results().items() if data != expected[name]] == []


def test_a_short_journey(tmp_path):
    project = Project(tmp_path / "first")
    project.interrupt("flow", "kill", FINISHED)
    project.interrupt("train", "Ctrl-C")
    assert len(project.interruptions) == 2 and not any(project.folder.glob(f"{RUN}/*"))
    project.move(tmp_path / "second", keep_original=False)
    project.run()
    assert "resuming from step" in (project.folder / TRAINING_LOG).read_text()
    assert_like_a_clean_run(project, tmp_path / "clean")


def test_a_random_journey(tmp_path):
    """This runs the real steps. `test_model.py` draws many more histories, with stand-ins."""
    travel(project := Project(tmp_path / "first"), random.Random(0))
    print(project.interruptions)
    assert len(project.interruptions) >= len(STAGES) - 1  # a job may end between two looks
    assert_like_a_clean_run(project, tmp_path / "clean")


@pytest.mark.fresh_processes
def test_training_ends_with_a_killed_snakemake(tmp_path):
    project = Project(tmp_path / "project", steps=100_000)
    project.interrupt("train", "kill of Snakemake alone")
    assert "stopped; run again" in (project.folder / TRAINING_LOG).read_text()


def test_the_metrics_that_0_8_0_left_in_an_unfinished_run_stop_nothing(tmp_path):
    project = Project(tmp_path / "project")
    project.interrupt("train", "Ctrl-C")
    (project.folder / RUN).mkdir(exist_ok=True)
    (project.folder / f"{RUN}.metrics.csv").rename(project.folder / RUN / "metrics.csv")
    project.run()
    assert "resuming from step" in (project.folder / TRAINING_LOG).read_text()
    assert len((project.folder / RUN / "metrics.csv").read_text().splitlines()) == 1 + project.steps
