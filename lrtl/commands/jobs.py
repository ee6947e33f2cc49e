"""The workflow as a process that is started from here: what it is given, and why it failed."""

import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO

from lrtl.files.locks import locked
from lrtl.settings.layers import FROM_CHECKOUT, PACKAGE, ROOT
from lrtl.settings.subcommands import step_of

SNAKEMAKE = [sys.executable, "-m", "snakemake"]
LOCK = ".lrtl"  # in a folder of the workflow: who is at work
SPARE = ".snakemake/lrtl"  # in it: for what other folders do not take
ROOM = 2**20  # bytes that a folder of caches or temporary files must take
TOLD = "snakemake.txt"  # in a folder of the workflow: what Snakemake and its jobs say
SHOWN = 5  # last lines of a log
# The subcommands that are not named after their rules.
CALLS = {"teaching_clips": "teaching-frames", "predict": "predict-video"}


def activity_of(rule: str) -> str:
    """Say in plain words what a rule's jobs do."""
    return step_of(CALLS.get(rule, rule.removesuffix("_part").replace("_", "-"))).activity


class Stopped(ValueError):
    """The workflow was stopped, or a job of it failed."""


class Failed(Stopped):
    """A job of the workflow failed."""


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
    """Hold a lock on a folder of the workflow; Snakemake's own, left by a kill, is taken off."""
    work.mkdir(parents=True, exist_ok=True)
    with locked(work / LOCK, wait=False) as lock:
        shutil.rmtree(work / ".snakemake/locks", ignore_errors=True)
        yield lock


def run(arguments: list[str], work: Path, lock: IO, follow: Callable[[str], None]) -> None:
    """Run Snakemake in `work`, which holds the lock as long as it lives.

    What it and its jobs say goes into a file; `follow` is given all of that every second.

    Raises:
        Stopped: by Ctrl-C or SIGTERM.
        Failed: a job did; its activity, its log and that one's end are named.
    """
    command, descriptors = [*SNAKEMAKE, *arguments, "--rerun-incomplete"], [lock.fileno()]
    told, status = work / TOLD, None
    with (
        open(told, "w") as out,
        subprocess.Popen(
            command, pass_fds=descriptors, env=environment(work), stdout=out, stderr=out
        ) as process,
        ending_with(process.pid) as stopped,
    ):
        while status is None:
            try:
                follow(told.read_text(errors="replace"))
                status = process.wait(1)
            except subprocess.TimeoutExpired:
                pass
            except KeyboardInterrupt:
                stopped.set()  # Snakemake has it, too; to end its jobs takes a moment
    follow(told.read_text(errors="replace"))
    if status and stopped.is_set():
        raise Stopped("interrupted")
    if status:
        failures = dict.fromkeys(_failures(told, work))  # some are told twice
        raise Failed("\n".join(failures) or f"stopped, the end of {end_of_log(told)}")


@contextmanager
def ending_with(pid: int) -> Generator[threading.Event]:
    """Pass SIGTERM, which comes to this process alone, on to another and all that it started.

    What is yielded says that it came.
    """
    stopped = threading.Event()

    def interrupt(*_: object) -> None:
        stopped.set()
        import psutil  # which nobody else needs

        if not psutil.pid_exists(pid):
            return
        first = psutil.Process(pid)
        for process in (first, *first.children(recursive=True)):
            with suppress(psutil.NoSuchProcess):
                process.terminate()

    if threading.current_thread() is not threading.main_thread():  # it alone gets signals
        yield stopped
        return
    before = signal.signal(signal.SIGTERM, interrupt)
    try:
        yield stopped
    finally:
        signal.signal(signal.SIGTERM, before)


def _failures(told: Path, work: Path) -> Iterator[str]:
    """The rules that failed by what Snakemake told, each with its log and the end of that."""
    failed = r"^Error in rule (\w+):\n((?:    .*\n)*)"
    for rule, about in re.findall(failed, told.read_text(errors="replace"), re.MULTILINE):
        named = re.search(r"^    log: (.*) \(check log file", about, re.MULTILINE)
        log = work / named[1] if named else told
        yield f"{activity_of(rule)} failed, the end of {end_of_log(log if log.exists() else told)}"


def end_of_log(log: Path) -> str:
    """The name of a log, and its last lines."""
    lines = re.split(r"[\r\n]+", log.read_text(errors="replace"))
    lines = [line for line in lines if line and not line.startswith("Device: ")]
    return "\n    ".join([f"{log}:", *lines[-SHOWN:]])
