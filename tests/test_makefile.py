"""How the Makefile installs: its calls of a mock of uv, and the settings that uv gets from pip."""

import os
import runpy
import subprocess
import sys
from pathlib import Path

import pytest

from lrtl.machine import gpu
from lrtl.machine.packages import TRACKER_CODE
from tests.conftest import ROOT

uv_pip = runpy.run_path(str(ROOT / "envs/uv_pip.py"))
PYTHON = f"""[ "$1" = envs/uv_pip.py ] && shift && exec uv pip "$@"
exec "{sys.executable}" "$@"
"""


@pytest.fixture
def make(tmp_path):
    """Call make in a checkout whose pip, uv and lrtl only record their arguments."""
    for name in ("Makefile", "envs", "lrtl", "pyproject.toml"):
        (tmp_path / name).symlink_to(ROOT / name)
    programs = tmp_path / ".venv/bin"
    programs.mkdir(parents=True)
    (tmp_path / "calls").touch()
    scripts = {name: f'echo {name} "$@" >> calls' for name in ("pip", "lrtl")}
    scripts["pip"] += "; cp .venv/bin/mock-uv .venv/bin/uv"
    scripts["mock-uv"] = 'echo uv "$@" >> calls; seq 500; test -z "$UV_FAILS"'
    scripts |= dict.fromkeys(("python", "python3"), PYTHON)
    scripts |= {"nvidia-smi": "exit 1", "python3.13": "exit 1", "snakemake": "true"}
    scripts["python3.99"] = 'case "$*" in *executable*) echo "$0";; *) echo 3.99;; esac'
    scripts["pyenv-shim"] = f'test ! -e .python-version && exec "{sys.executable}" "$@"'
    (tmp_path / ".python-version").write_text("3.14")
    for name, script in scripts.items():
        (programs / name).write_text(f"#!/bin/sh\n{script}\n")
        (programs / name).chmod(0o755)

    def call(*words, **variables):
        variables = os.environ | {"MAKEFLAGS": "", "PYTHON": "python3"} | variables
        done = subprocess.run(
            ["make", *words], cwd=tmp_path, env=variables, capture_output=True, text=True
        )
        return done.returncode, done.stdout + done.stderr, (tmp_path / "calls").read_text()

    return call


@pytest.mark.long
@pytest.mark.parametrize(("value", "build"), [("/usr/local/cuda", "cu126"), ("cu132", "cu132")])
def test_only_a_build_is_taken_from_the_variable_cuda(make, value, build):
    status, errors, calls = make("paper", CUDA=value)
    assert status == 0 and f"torch=={gpu.torch_version(build)} " in calls, errors


@pytest.mark.long
def test_make_paper_installs_the_pinned_versions_with_uv(make):
    _, said, calls = make("paper", "CUDA=cu126")
    fetch_uv, *torch, lrtl, tracker, check = calls.splitlines()
    assert fetch_uv == "pip install --constraint envs/constraints.txt uv"
    commands = gpu.install_command("cu126").replace("'", "").split(" && ")
    assert torch == [f"uv {command}" for command in commands]
    pinned = f"torch>={gpu.LAST_TORCH['cu126']},<={gpu.TORCH} "
    assert pinned in (ROOT / "envs/constraints.txt").read_text()
    assert lrtl.startswith("uv pip install --constraint envs/constraints.txt --editable")
    assert tracker == "uv " + TRACKER_CODE["cotracker"].install.replace("'", "")
    assert check == "lrtl plan results/davis_table.csv" and "not for commercial use" in said


@pytest.mark.long
@pytest.mark.parametrize(
    ("words", "named"),
    [
        (["paper", "CUDA=12.6"], "cu126"),
        (["paper", "PYTHON=python3.13"], "3.14"),
        (["demo", "PYTHON=python3.13", "--always-make"], "3.14"),
        (["demo", "PYTHON=python3.99"], "another version"),
    ],
)
def test_a_wrong_build_or_python_is_refused_before_anything_is_installed(make, words, named):
    status, errors, calls = make(*words)
    assert status and named in errors and not calls


@pytest.mark.long
@pytest.mark.parametrize(
    ("target", "has_tools"), [("demo", False), ("paper", False), (".venv/installed", True)]
)
def test_only_tests_get_their_tools_and_uv_prints_into_a_log(make, tmp_path, target, has_tools):
    status, said, calls = make(target)
    assert status == 0 and "--editable" in calls and ("[dev]" in calls) == has_tools, said
    assert len(said.splitlines()) < 15 and "499" in (tmp_path / ".venv/install.log").read_text()


@pytest.mark.long
def test_a_failed_installation_shows_the_end_of_its_log_and_is_repeated(make):
    status, said, _ = make(".venv/runtime", UV_FAILS="1")
    assert status and "\n500\n" in said and "\n400\n" not in said and "install.log" in said
    assert make(".venv/runtime")[2].count("--editable") == 2


@pytest.mark.long
def test_a_pyenv_without_the_version_of_the_checkout_gives_its_default(make):
    status, said, calls = make(".venv/runtime", "PYTHON=pyenv-shim")
    assert status == 0 and "--editable" in calls, said


@pytest.mark.long
def test_uv_gets_the_indexes_wheels_and_certificates_of_pip(tmp_path, monkeypatch):
    (tmp_path / "own.pem").write_text("our authority")
    (tmp_path / "pip.conf").write_text(
        "[global]\nindex-url = https://global.example/simple\n"
        "extra-index-url =\n  https://a.example/simple?x=1\n  file:///b\n"
        "trusted-host = a.example\n"
        "[install]\nindex-url = https://install.example/simple\ntrusted-host = b.example\n"
        "[download]\nno-index = true\n"
    )
    for name in [name for name in os.environ if name.startswith("PIP_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("PIP_CONFIG_FILE", str(tmp_path / "pip.conf"))
    monkeypatch.setenv("PIP_TRUSTED_HOST", "c.example")
    monkeypatch.setenv("PIP_CERT", str(tmp_path / "own.pem"))
    monkeypatch.setenv("PIP_FIND_LINKS", f"{tmp_path} {tmp_path}/missing https://d.example/")
    settings = uv_pip["pip_settings"]()
    monkeypatch.setattr(sys, "prefix", str(tmp_path))
    variables = uv_pip["uv_variables"](settings)
    assert variables["UV_INDEX_URL"] == "https://install.example/simple"
    assert variables["UV_EXTRA_INDEX_URL"] == "https://a.example/simple?x=1 file:///b"
    assert variables["UV_INSECURE_HOST"] == "c.example"
    assert Path(variables["SSL_CERT_FILE"]).read_text().startswith("our authority\n")
    links = [f"--find-links={tmp_path}", "--find-links=https://d.example/"]
    assert uv_pip["install_flags"](settings) == links
