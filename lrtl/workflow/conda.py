"""Install the running lrtl into a conda environment; the scripts in `envs/` call this.

The environment links to the package where it is installed. That works from a checkout and from a
wheel, in any working folder, and the jobs always run the code that planned them.
"""

import shlex
import subprocess
import sys
from importlib.metadata import requires
from pathlib import Path

from lrtl.machine.gpu import install_command, list_cards, suitable_build
from lrtl.settings.layers import PACKAGE, ROOT


def install(prefix: Path) -> None:
    """Install the pinned dependencies into an environment, and link lrtl and its command there."""
    python = prefix / "bin/python"
    cards = list_cards()
    if cards and (build := suitable_build(cards)):
        subprocess.run([python, "-m", *shlex.split(install_command(build))], check=True)
    needed = [line for line in requires("lrtl") or [] if "extra ==" not in line]
    pinned = ["--constraint", ROOT / "envs/constraints.txt"]
    subprocess.run([python, "-m", "pip", "install", *pinned, *needed], check=True)
    link(python)


def link(python: Path) -> None:
    """Make `import lrtl` and the command `lrtl` work for another Python."""
    where = "import sysconfig; print(sysconfig.get_path('purelib'))"
    packages = Path(subprocess.check_output([python, "-c", where], text=True).strip())
    (packages / "lrtl").symlink_to(PACKAGE, target_is_directory=True)
    command = python.with_name("lrtl")
    command.write_text(f'#!/bin/sh\nexec {shlex.quote(str(python))} -P -m lrtl "$@"\n')
    command.chmod(0o755)


if __name__ == "__main__":
    install(Path(sys.argv[1]))
