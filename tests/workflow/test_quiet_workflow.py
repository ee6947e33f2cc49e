"""A newcomer's targets print a few lines, and hide no warning or error."""

import re
import sys
from io import StringIO

import numpy as np
import pytest
from tqdm import tqdm

from lrtl.commands.init import init
from lrtl.commands.messages import RELAY_FILE, show_messages
from lrtl.figures.videos import write_video
from tests.conftest import snakemake


def test_a_job_relays_its_warnings_but_not_its_progress(tmp_path, monkeypatch):
    (relay := tmp_path / "relay").touch()
    monkeypatch.setenv(RELAY_FILE, str(relay))
    monkeypatch.setattr(sys, "stdout", out := StringIO())
    monkeypatch.setattr(sys, "stderr", errors := StringIO())
    monkeypatch.setattr("lrtl.commands.messages.logging.Logger.addHandler", lambda *_: None)
    monkeypatch.setattr("lrtl.commands.messages.logging.Logger.setLevel", lambda *_: None)
    show_messages()
    for _ in tqdm(range(1), "train"):
        print("routine\nWarning: altered")
        tqdm.write("collapsed,\n  so look", sys.stderr)
    assert relay.read_text() == "Warning: altered\ncollapsed,\n  so look\n"
    assert "routine" in out.getvalue() and "train: 100%" in errors.getvalue()


@pytest.fixture
def project(tmp_path):
    """A project with one video, in which nothing moves."""
    init(tmp_path / "project")
    (tmp_path / "project/config.yaml").write_text("datasets: {mine: {folder: videos}}")
    (tmp_path / "project/videos").mkdir()
    write_video(np.full((40, 48, 64, 3), 99, np.uint8), tmp_path / "project/videos/wall.mp4", 25)
    return tmp_path / "project"


def call(project, *flags):
    done = snakemake(project, "mine_excerpts", *flags, config=["preset=laptop"])
    return done.returncode, done.stdout + done.stderr


@pytest.mark.long
def test_the_terminal_has_the_estimate_warnings_and_advice_and_the_log_has_all(project):
    status, text = call(project)
    lines = [line for line in text.splitlines() if "% |" not in line]
    assert len(lines) <= 6, text  # Snakemake prints two lines of its own first
    *_, estimate, log, warning, advice = lines
    assert status == 0 and re.search("needs (about|under) .*CPU minute", estimate)
    assert "wall: nothing moves" in warning
    assert "results/pictures/mine/" in advice
    full = (project / log.split()[-1]).read_text()
    assert "rule excerpts:" in full and "mine/wall: 40 frames" in full and warning in full
    assert call(project)[1].splitlines()[-1].startswith("Nothing to be done")
    for flag in ("--printshellcmds", "--touch"):
        text = call(project, "--forcerun=excerpt_sheet", flag)[1]
        assert "SNAKEMAKE" in text and "rule excerpt_sheet:" in text, text


@pytest.mark.long
def test_a_failed_job_shows_its_error_and_its_log(project):
    with (project / "Snakefile").open("a") as file:
        file.write('\nshell.prefix("set -eo pipefail; lrtl() {{ command lrtl $1 --wrong; }}; ")\n')
    status, text = call(project)
    assert status and "Error in rule prepare" in text and "Job stats" not in text, text
    assert re.search(r"failed, the end of logs/prepare/.*:\n +lrtl prepare: .*--wrong", text), text
