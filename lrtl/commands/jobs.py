"""The workflow as a process that is started from here: its environment, and its logs."""

import os
import re
import shutil
import sys
import tempfile
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path
from typing import IO

from lrtl.files.locks import locked
from lrtl.settings.layers import FROM_CHECKOUT, PACKAGE, ROOT
from lrtl.settings.subcommands import step_of

SNAKEMAKE = [sys.executable, "-m", "snakemake"]
LOCK = ".lrtl"  # in a work folder: who is at work
SPARE = ".snakemake/lrtl"  # in a folder of the workflow: for what other folders do not take
ROOM = 2**20  # bytes that a folder of caches or temporary files must take
SHOWN = 5  # last lines of a log
# The subcommands that are not named after their rules.
CALLS = {"teaching_clips": "teaching-frames", "predict": "predict-video"}


def activity_of(rule: str) -> str:
    """Say in plain words what a rule's jobs do."""
    return step_of(CALLS.get(rule, rule.removesuffix("_part").replace("_", "-"))).activity


def own_paths() -> dict[str, str]:
    """By which variables a command finds the `lrtl` of this Python, and a checkout."""
    paths = {"PATH": f"{Path(sys.executable).parent}:{os.environ.get('PATH') or os.defpath}"}
    paths["PYTHONSAFEPATH"] = "1"  # the folder of a call may hold modules of any name
    if FROM_CHECKOUT:
        given = os.environ.get("PYTHONPATH")
        paths["PYTHONPATH"] = f"{ROOT}:{given}" if given else str(ROOT)
    return paths


def environment(folder: Path) -> dict[str, str]:
    """The environment of Snakemake at work in a folder.

    Caches and temporary files go into that folder where their own cannot be written, or are full;
    that is printed.

    Raises:
        ValueError: its jobs would not find the command `lrtl`.
    """
    paths, spare = own_paths(), folder.resolve() / SPARE
    if shutil.which("lrtl", path=paths["PATH"]) is None:
        remedy = f"install the project, {sys.executable} -m pip install --editable {PACKAGE.parent}"
        raise ValueError(f"the command lrtl is not beside {sys.executable} or on PATH; {remedy}")
    moved = {}
    cache = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    if not _takes_files(f"{cache}/snakemake"):
        moved |= {"XDG_CACHE_HOME": spare / "cache", "MPLCONFIGDIR": spare / "matplotlib"}
    temporary = os.environ.get("TMPDIR") or "/tmp"
    if not _takes_files(temporary):
        moved["TMPDIR"] = spare / "tmp"
    for name, place in moved.items():
        if not place.exists():
            place.mkdir(parents=True)
            print(f"{name} is {place}: the usual folder is not writable", flush=True)
    return os.environ | paths | {name: str(place) for name, place in moved.items()}


def _takes_files(folder: str) -> bool:
    """Whether a folder is there, or can be made, and has room."""
    try:
        if not os.path.isabs(folder):  # ~ of a user that has no home
            return False
        os.makedirs(folder, exist_ok=True)
        with tempfile.TemporaryFile(dir=folder) as file:
            file.write(bytes(ROOM))
    except OSError:
        return False
    return True


@contextmanager
def alone(work: Path) -> Generator[IO]:
    """Hold a lock on a work folder."""
    work.mkdir(parents=True, exist_ok=True)
    with locked(work / LOCK, wait=False) as lock:
        yield lock


def end_of_log(log: Path) -> str:
    """The name of a log, and its last lines."""
    lines = re.split(r"[\r\n]+", log.read_text(errors="replace"))
    lines = [line for line in lines if line and not line.startswith("Device: ")]
    return "\n    ".join([f"{log}:", *lines[-SHOWN:]])
