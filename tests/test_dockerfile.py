"""An image gets no login from the checkout that it is built from."""

import re
import shutil
import subprocess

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
