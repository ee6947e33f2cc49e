"""An image gets no login from its checkout, and no packages from the host that runs it."""

import re
import shlex
import shutil
import subprocess
import sys

import pytest

from tests.conftest import ROOT


@pytest.mark.parametrize(
    ("url", "status"), [("https://host/a@b", 0), ("https://ada:secret@host/data", 1)]
)
def test_the_build_stops_before_it_copies_a_login(tmp_path, url, status):
    for folder in ("profiles", "slurm"):
        shutil.copytree(ROOT / folder, tmp_path / folder)
    config = (ROOT / "config.yaml").read_text()
    (tmp_path / "config.yaml").write_text(f"{config}\nmirror: {url}\n")
    before_copy = (ROOT / "Dockerfile").read_text().split("\nCOPY ")[0]
    check = re.search(r"cd /source \\\n +&& (.*)", before_copy, re.DOTALL)[1]
    run = subprocess.run(check, shell=True, cwd=tmp_path, capture_output=True, check=False)
    assert run.returncode == status
    assert b"secret" not in run.stdout


def image_variables():
    lines = re.findall(r"(?m)^ENV (.*)", (ROOT / "Dockerfile").read_text())
    return dict(word.split("=", 1) for line in lines for word in shlex.split(line))


def test_the_hosts_packages_stay_out_of_the_image(tmp_path):
    """Apptainer gives a process the host's variables, under those of the image."""
    site = ".local/lib/python{}.{}/site-packages".format(*sys.version_info)
    for folder in (site, "modules"):
        (tmp_path / folder).mkdir(parents=True)
    host = {"HOME": str(tmp_path), "PYTHONPATH": str(tmp_path / "modules")}
    python = sys._base_executable  # a virtual environment would ignore the home folder
    command = [python, "-c", "import sys; print(*sys.path)"]

    def count_host_folders(variables):
        return subprocess.check_output(command, env=variables, text=True).count(str(tmp_path))

    assert count_host_folders(host) == 2 and count_host_folders(host | image_variables()) == 0


def test_the_image_finds_the_driver_that_kubernetes_mounts():
    variables = image_variables()
    assert "/usr/local/nvidia/lib64" in variables["LD_LIBRARY_PATH"].split(":")
    assert variables["PATH"].split(":") == ["$PATH", "/usr/local/nvidia/bin"]
