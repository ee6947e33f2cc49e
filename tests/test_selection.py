"""Which tests `.ci/run` selects, and that it fails when a step fails."""

import os
import shutil
import subprocess
import sys

import pytest

from tests.conftest import ROOT, fetch_or_skip
from tests.selection import changed_paths, describe_left_out, expand, long_files, members, select
from tests.tiers import GROUPS


def test_each_long_file_has_a_group():
    assert not long_files().difference(*map(members, GROUPS)), "list these in tests/tiers.py"


@pytest.mark.parametrize("name", GROUPS)
def test_a_group_names_only_what_exists(name):
    for source in GROUPS[name].sources:
        assert (ROOT / source).exists(), source
    for entry in GROUPS[name].tests:
        file, _, test = entry.partition("::")
        assert expand(file), entry
        assert not test or f"def {test}(" in (ROOT / "tests" / file).read_text(), entry


@pytest.mark.parametrize(
    "path",
    [
        *("lrtl/new/module.py", "lrtl/__main__.py", "workflow/defaults.yaml", ".ci/run"),
        *("tests/conftest.py", "tests/clips/fakes.py", "pyproject.toml", "envs/constraints.txt"),
    ],
)
def test_an_unlisted_path_selects_all(path):
    assert select([path]) == long_files()


def test_a_path_adds_its_groups_to_the_core():
    assert select(["README.md", "docs/clips.md"]) == members("core")
    assert "tests/test_extending.py" in select(["docs/extending.md"])
    selected = select(["lrtl/train/loop.py"])
    assert selected == members("core") | members("training") | members("faults") | members("stored")
    left_out = describe_left_out(selected)
    assert "test_slurm.py" in left_out and "faults" not in left_out
    assert "preset_laptop" not in left_out and "preset_laptop" in describe_left_out(select([]))


@pytest.mark.parametrize(
    ("paths", "tests"),
    [
        ("files/store.py motion/store.py datasets/layout.py", "compat/test_stored.py"),
        (
            "tracker/long_dis.py motion/excerpts.py settings/excerpts.py",
            "train/test_excerpts.py test_accuracy.py::test_the_preset_laptop_begins_as_recorded",
        ),
    ],
)
def test_code_selects_the_tests_of_what_it_stores_or_trains(paths, tests):
    for path in paths.split():
        assert {f"tests/{test}" for test in tests.split()} <= select([f"lrtl/{path}"]), path


@pytest.mark.long
def test_an_edited_test_selects_itself_and_a_benchmark_its_importers():
    assert "tests/test_footage.py" in select(["bench/guard.py"])
    added = select(["tests/train/test_loop.py", "tests/test_deleted.py"]) - members("core")
    assert added == {"tests/train/test_loop.py"}


@pytest.mark.skipif(not shutil.which("git"), reason="needs git")
def test_changes_are_those_of_the_branch_and_the_working_tree(tmp_path):
    script = """
        git init -b main; git config user.name a; git config user.email a@example.org
        echo a > old; touch edited kept; git add .; git commit -m first; git branch topic
        touch upstream; git add .; git commit -m second
        git switch topic; git mv old moved; git commit -m third; echo b > edited; touch 'new é'
    """
    subprocess.run(["bash", "-ec", script], cwd=tmp_path, env={"PATH": os.environ["PATH"]})
    assert changed_paths("main", tmp_path) == {"old", "moved", "edited", "new é"}


@pytest.fixture
def ci(tmp_path):
    """Call a copy of `.ci/run` with a mock of make, which fails on one target."""
    shutil.copytree(ROOT / ".ci", tmp_path / ".ci")
    shutil.copy(ROOT / ".python-version", tmp_path)
    (tools := tmp_path / ".venv/bin").mkdir(parents=True)
    python = f'[ "$2" = "import cotracker" ] && exit; cd "{ROOT}"; "{sys.executable}" "$@"'
    scripts = {"make": '[ "$1" != "$FAILING" ]', "python": python}
    scripts |= {name: f"echo /bin/{name}" for name in ("python3.14", "python3.15")}
    (tmp_path / ".venv/3.15").symlink_to(".")
    for name, script in (
        scripts | dict.fromkeys(["chromium", "firefox", "g++", "pdflatex", "slurmctld"], "")
    ).items():
        (tools / name).write_text(f"#!/bin/sh\n{script}\n")
        (tools / name).chmod(0o755)

    def call(*arguments, failing=""):
        env = os.environ | {"PATH": f"{tools}:{os.environ['PATH']}", "FAILING": failing}
        command = [tmp_path / ".ci/run", *arguments]
        return subprocess.run(command, env=env, capture_output=True, text=True)

    return call


@pytest.mark.long
@pytest.mark.skipif(sys.platform != "linux", reason="needs Linux")
def test_the_script_runs_the_selection_and_fails_with_any_step(ci):
    core, whole, tiers = ci(), ci("all"), ci("lint", "faults")
    assert core.returncode == whole.returncode == tiers.returncode == 0
    assert "tests/parity/test_network.py" in core.stdout
    assert describe_left_out(select([])) in core.stdout
    assert "TESTS=tests " in whole.stdout and "TIER=faults" in tiers.stdout
    assert "make demo PYTHON=/bin/python3.15 " in core.stdout
    assert ["make test PYTHON=/bin/python3.15 " in run.stdout for run in (core, whole)] == [0, 1]
    for target in (".venv/installed", ".venv/3.15/runtime", "lint", "test", "test-long", "demo"):
        assert ci(failing=target).returncode, target
    assert ci("changed").returncode == ci("changed", "no-such-commit").returncode == 2


@pytest.mark.parametrize(("required", "stop"), [("1", pytest.fail), ("", pytest.skip)])
def test_missing_weights_fail_only_where_they_are_required(tmp_path, monkeypatch, required, stop):
    def refuse(*_arguments):
        raise OSError("refused")

    monkeypatch.setattr("tests.conftest.fetch", refuse)
    monkeypatch.setenv("LRTL_REQUIRE_WEIGHTS", required)
    with pytest.raises((pytest.fail.Exception, pytest.skip.Exception)) as raised:
        fetch_or_skip(tmp_path / "dinov2_small.safetensors")
    assert raised.type is stop.Exception
