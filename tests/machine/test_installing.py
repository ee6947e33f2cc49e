"""The commands that install torch: for `make paper`, for conda environments and as advice."""

import os
import subprocess
import sys

import pytest

from lrtl.machine import gpu, packages
from lrtl.machine.gpu import Card, gpu_remedy, install_command, pip_install
from lrtl.workflow import conda
from tests.conftest import ROOT

CUDA_13 = {"pip": "25.3", "nvidia-cudnn-cu13": "9", "nvidia-cublas": "13", "nvidia-ml-py": "13"}


def card(name, driver, capability):
    return Card(name, name, driver, capability, 16, 16)


@pytest.mark.parametrize(
    ("installed", "build", "first"),
    [
        ({}, "cu126", []),
        (CUDA_13, "cu132", []),
        (CUDA_13, "cu126", ["pip uninstall --yes torch nvidia-cublas nvidia-cudnn-cu13"]),
    ],
)
def test_another_builds_libraries_go_first(monkeypatch, installed, build, first):
    monkeypatch.setattr(gpu, "installed_packages", lambda: installed)
    monkeypatch.setattr(gpu, "torch_build", lambda: (f"{gpu.TORCH}+cu132", True))
    assert install_command(build).split(" && ") == [*first, pip_install(build)]


def test_torchvision_changes_its_build_with_torch(monkeypatch):
    monkeypatch.setattr(gpu, "installed_packages", lambda: CUDA_13 | {"torchvision": "0.29.2"})
    monkeypatch.setattr(gpu, "torch_build", lambda: (f"{gpu.TORCH}+cu132", True))
    *_, removal, installation = install_command("cu126").split(" && ")
    assert removal == "pip uninstall --yes torchvision"
    assert "torchvision" in installation and installation.endswith("/whl/cu126")
    assert "torchvision" not in install_command("cu132")


def test_installed_packages_have_normalised_names():
    assert {"torch", "typing-extensions", "pyyaml"} <= gpu.installed_packages().keys()


@pytest.mark.parametrize(
    ("cards", "named", "misleading"),
    [
        ([card("V100", 470, 7.0)], "525", "580"),
        ([card("B200", 570, 10.0)], "580", "525"),
        ([card("P100", 580, 6.0), card("B200", 580, 10.0)], "CUDA_VISIBLE_DEVICES", "driver"),
        ([card("K80", 470, 3.7)], "5.0", "driver"),
    ],
)
def test_the_advice_names_the_limit_that_applies(cards, named, misleading):
    advice = gpu_remedy(cards)
    assert named in advice and misleading not in advice


def test_the_first_kernels_use_cudnn_cublas_and_cusolver():
    from torch.profiler import profile

    with profile() as run:
        gpu.run_kernels("cpu")
    called = {event.name for event in run.events()}
    assert {"aten::convolution", "aten::mm", "aten::_linalg_svd"} <= called


@pytest.mark.parametrize(
    ("cards", "installed", "build"),
    [
        ([], "2.16.0", "cu126"),
        ([], "2.16.0+cpu", "cu126"),
        ([], "2.16.0+cu132", "cu132"),
        ([card("V100", 580, 7.0)], "2.16.0+cu132", "cu126"),
    ],
)
def test_conda_environments_get_the_build_of_make_paper(monkeypatch, cards, installed, build):
    monkeypatch.setattr(conda, "version", lambda _: installed)
    assert conda.torch_build_for(cards) == build


@pytest.mark.parametrize(
    ("torch", "ending"), [("2.14.1+cu126", "/whl/cu126"), ("2.16.0", "torchvision")]
)
def test_the_advice_for_alltracker_takes_torchvision_from_torchs_build(monkeypatch, torch, ending):
    monkeypatch.setattr(packages, "version", lambda _: torch)
    commands = packages.TRACKER_CODE["alltracker"].install.split(" && ")
    (command,) = (command for command in commands if "torchvision" in command)
    assert f"torch=={torch}" in command and command.endswith(ending)


@pytest.mark.parametrize("has_index", [True, False])
def test_a_conda_environment_takes_torchvision_from_torchs_build(monkeypatch, tmp_path, has_index):
    (python := tmp_path / "bin/python").parent.mkdir()
    failure = "" if has_index else 'case "$*" in *--index-url*) exit 1;; esac'
    python.write_text(f'#!/bin/sh\necho "$@" >> "$0.calls"\n{failure}\n')
    python.chmod(0o755)
    monkeypatch.setattr(conda, "list_cards", lambda patient: [])
    monkeypatch.setattr(conda, "version", lambda _: gpu.TORCH)
    monkeypatch.setattr(conda, "link", lambda _: None)
    conda.install(tmp_path, with_torchvision=True)
    last = python.with_suffix(".calls").read_text().splitlines()[-1]
    torch = gpu.torch_version("cu126") if has_index else gpu.TORCH
    assert f"torch=={torch} torchvision" in last and ("/whl/cu126" in last) == has_index


@pytest.fixture
def make(tmp_path):
    """Call make in a checkout whose pip and lrtl only record their arguments."""
    for name in ("Makefile", "envs", "lrtl", "pyproject.toml"):
        (tmp_path / name).symlink_to(ROOT / name)
    programs = tmp_path / ".venv/bin"
    programs.mkdir(parents=True)
    (tmp_path / "calls").touch()
    scripts = {name: f'echo {name} "$@" >> calls' for name in ("pip", "lrtl")}
    scripts["pip"] += '; seq 500; test -z "$PIP_FAILS"'
    scripts |= {name: f'exec "{sys.executable}" "$@"' for name in ("python", "python3")}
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


@pytest.mark.parametrize(("value", "build"), [("/usr/local/cuda", "cu126"), ("cu132", "cu132")])
def test_only_a_build_is_taken_from_the_variable_cuda(make, value, build):
    status, errors, calls = make("paper", CUDA=value)
    assert status == 0 and f"torch=={gpu.torch_version(build)} " in calls, errors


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


@pytest.mark.parametrize(
    ("target", "has_tools"), [("demo", False), ("paper", False), (".venv/installed", True)]
)
def test_only_tests_get_their_tools_and_pip_prints_into_a_log(make, tmp_path, target, has_tools):
    status, said, calls = make(target)
    assert status == 0 and "--editable" in calls and ("[dev]" in calls) == has_tools, said
    assert len(said.splitlines()) < 15 and "499" in (tmp_path / ".venv/install.log").read_text()


def test_a_failed_installation_shows_the_end_of_its_log_and_is_repeated(make):
    status, said, _ = make(".venv/runtime", PIP_FAILS="1")
    assert status and "\n500\n" in said and "\n400\n" not in said and "install.log" in said
    assert "--editable" in make(".venv/runtime")[2]


def test_a_pyenv_without_the_version_of_the_checkout_gives_its_default(make):
    status, said, calls = make(".venv/runtime", "PYTHON=pyenv-shim")
    assert status == 0 and "--editable" in calls, said
