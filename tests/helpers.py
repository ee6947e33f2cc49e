"""What several files of tests share."""

import subprocess
import sys

from tests.conftest import ROOT

FLOW = ["--estimator", "dis", "--size", "180", "320", "--gaps", "-1", "1"]
FLOW += ["--updates", "1", "--precision", "float32"]


def lrtl(*arguments):
    command = [sys.executable, "-m", "lrtl", *map(str, arguments), "--threads", "1"]
    return subprocess.run(command, capture_output=True, text=True)


def install_wheel(tmp_path_factory):
    """Build the wheel, and return the folder that it is installed in."""
    wheels, site = (tmp_path_factory.mktemp(name) for name in ("wheels", "site"))
    pip = [sys.executable, "-m", "pip", "--quiet"]
    build = ["wheel", "--no-deps", "--no-build-isolation", "--wheel-dir", wheels, ROOT]
    subprocess.run([*pip, *build], check=True)
    (wheel,) = wheels.glob("lrtl-*.whl")
    subprocess.run([*pip, "install", "--no-deps", "--target", site, wheel], check=True)
    return site


def jobs(output: str) -> set[str]:
    """Rules of the job table of a dry run."""
    table = output.partition("Job stats:")[2].partition("\n\n")[0]
    rows = (line.split() for line in table.splitlines())
    return {row[0] for row in rows if len(row) == 2 and row[1].isdigit()} - {"total"}
