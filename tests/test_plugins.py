"""The suite's own plugins: the order of files, the record of durations, and forbidden skips."""

import os
import re
import subprocess
import sys

import pytest

from tests.conftest import ROOT

pytestmark = pytest.mark.long


def run_pytest(folder, files, *flags, **variables):
    for name, text in files.items():
        (folder / name).write_text(f"import pytest, time\n{text}\n")
    variables |= {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = [sys.executable, "-m", "pytest", "-v", *flags]
    done = subprocess.run(
        command, cwd=folder, env=os.environ | variables, capture_output=True, text=True
    )
    return done.stdout


def test_waiting_files_start_first_then_unknown_ones_then_the_longest(tmp_path):
    files = {
        "test_a.py": "def test(): pass",
        "test_b.py": "def test(): time.sleep(0.5)",
        "test_c.py": "@pytest.mark.slurm\ndef test(): pass",
    }
    run_pytest(tmp_path, files, "-p", "tests.durations")
    said = run_pytest(tmp_path, {"test_d.py": "def test(): pass"}, "-p", "tests.durations")
    assert re.findall(r"test_(\w).py::test PASSED", said) == [*"cdba"]


@pytest.mark.parametrize(
    ("strict", "outcome"), [("1", "2 failed, 2 skipped, 1 error"), ("0", "5 skipped")]
)
def test_only_a_listed_requirement_may_be_missing(tmp_path, strict, outcome):
    reasons = ["LRTL_LONG is not 1", "no LRTL_TAPVID", "no clip in LRTL_FOOTAGE", "needs g++"]
    files = {
        "test_a.py": f"@pytest.mark.parametrize('x', {reasons})\ndef test(x): pytest.skip(x)",
        "test_b.py": "pytest.importorskip('no_such_module')",
    }
    flags = "-p", "tests.skips", "--continue-on-collection-errors"
    variables = {"LRTL_FAIL_SKIPS": strict, "LRTL_TAPVID": "", "LRTL_FOOTAGE": "clips"}
    assert f"= {outcome} in" in run_pytest(tmp_path, files, *flags, **variables)
