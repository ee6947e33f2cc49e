"""The commands that install torch: for `make paper`, for conda environments and as advice."""

import pytest

from lrtl.machine import gpu, packages
from lrtl.machine.gpu import Card, gpu_remedy, install_command, pip_install
from lrtl.workflow import conda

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
