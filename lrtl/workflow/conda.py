"""Install the running lrtl into a conda environment; the scripts in `envs/` call this.

The environment links to the package where it is installed. That works from a checkout and from a
wheel, in any working folder, and the jobs always run the code that planned them.
"""

import shlex
import subprocess
import sys
from importlib.metadata import requires, version
from pathlib import Path

from lrtl.machine.gpu import (
    MIN_DRIVER,
    TORCH,
    Card,
    list_cards,
    pip_install,
    pip_install_torchvision,
    suitable_build,
    torch_version,
)
from lrtl.settings.layers import PACKAGE, ROOT


def install(prefix: Path, with_torchvision: bool = False) -> None:
    """Install the pinned dependencies into an environment, and link lrtl and its command there."""
    python = prefix / "bin/python"
    cards = list_cards(patient=True)
    torch = TORCH
    if build := torch_build_for(cards):
        command = [python, "-m", *shlex.split(pip_install(build))]
        if subprocess.run(command, check=bool(cards)).returncode:  # a CPU runs any build
            print(f"The build {build} of torch is not available; using PyPI's", file=sys.stderr)
        else:
            torch = torch_version(build)
    needed = [line for line in requires("lrtl") or [] if "extra ==" not in line]
    pinned = ["--constraint", ROOT / "envs/constraints.txt"]
    subprocess.run([python, "-m", "pip", "install", *pinned, *needed], check=True)
    if with_torchvision:
        command = [python, "-m", *shlex.split(pip_install_torchvision(torch))]
        subprocess.run([*command, *pinned], check=True)
    link(python)


def torch_build_for(cards: list[Card]) -> str | None:
    """Choose the CUDA build of torch as `make paper` does.

    A login node has no card to ask. There, an earlier `make paper CUDA=...` decides.
    """
    chosen = version("torch").partition("+")[2]  # PyPI's build has no such suffix
    return chosen if not cards and chosen in MIN_DRIVER else suitable_build(cards)


def link(python: Path) -> None:
    """Make `import lrtl` and the command `lrtl` work for another Python."""
    where = "import sysconfig; print(sysconfig.get_path('purelib'))"
    packages = Path(subprocess.check_output([python, "-c", where], text=True).strip())
    (packages / "lrtl").symlink_to(PACKAGE, target_is_directory=True)
    command = python.with_name("lrtl")
    command.write_text(f'#!/bin/sh\nexec {shlex.quote(str(python))} -P -m lrtl "$@"\n')
    command.chmod(0o755)


if __name__ == "__main__":
    install(Path(sys.argv[1]), with_torchvision="--torchvision" in sys.argv[2:])
