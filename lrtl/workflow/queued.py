"""Cancel the Slurm jobs that an earlier call has left, before they are submitted again.

Snakemake gives all jobs of a call one random name. A call notes that name before its first
submission, so only jobs that this working folder has submitted are ever cancelled.
"""

import atexit
import logging
import os
import socket
import subprocess
import threading
import time
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import Any

import psutil

from lrtl.files.digests import hash_values
from lrtl.workflow.records import read_json, write_json

NOTES = Path(".snakemake/slurm_calls")
HEARTBEAT_SECONDS = 5  # a call touches its note this often, for calls on other login nodes
MAX_SILENT_SECONDS = 60  # a network file system may hide a heartbeat for a while
MAX_ENDING_SECONDS = 300  # for cancelled jobs to save their checkpoints and leave the queue
ENDED = {
    *("BOOT_FAIL", "CANCELLED", "COMPLETED", "DEADLINE", "FAILED", "NODE_FAIL"),
    *("OUT_OF_MEMORY", "PREEMPTED", "TIMEOUT"),
}

logger = logging.getLogger(__name__)


def note_call(name: str, running: Collection[Any]) -> None:
    """Note the name of this call's jobs. The note stays if any are `running` when the call ends."""
    note = NOTES.absolute() / f"{name}.json"
    owner = {"host": socket.gethostname(), "pid": os.getpid(), "command": _command(os.getpid())}
    write_json(note, owner | {"folder": str(Path.cwd())})
    threading.Thread(target=_beat, args=(note,), daemon=True).start()
    atexit.register(lambda: running or note.unlink(missing_ok=True))


def cancel_left_jobs() -> None:
    """Cancel the jobs of this folder's calls that have died, and wait until they have ended.

    Raises:
        ValueError: Slurm does not answer, or the jobs do not end.
    """
    for note in sorted(NOTES.glob("[!.]*.json")):
        owner, name = read_json(note) or {}, note.stem
        # A copy of a project has the notes of the original.
        if owner.get("folder") != str(Path.cwd()) or _is_alive(note, owner):
            continue
        try:
            _cancel(name)
        except FileNotFoundError:
            logger.warning(
                "An earlier call may have left jobs on Slurm, whose commands are missing here. "
                f"Run `scancel --name={name}` on the cluster, and delete {note}."
            )
        except (subprocess.SubprocessError, TimeoutError) as error:
            problem = (getattr(error, "stderr", None) or str(error)).strip()
            raise ValueError(
                f"Cannot end the Slurm jobs of an earlier call: {problem}\nNothing was started. "
                f"Call again later, or delete {note} if `squeue --name={name}` lists no job."
            ) from None
        else:
            note.unlink(missing_ok=True)


def _cancel(name: str) -> None:
    if not (ids := _queued(name)):
        return
    logger.warning(
        f"Cancelling the Slurm jobs that an earlier call has left: {', '.join(ids)}. "
        "Finished outputs, unfinished stores and checkpoints are kept."
    )
    with suppress(subprocess.CalledProcessError):  # a job may just have ended; the queue tells
        _slurm("scancel", f"--name={name}", *ids)
    deadline = time.monotonic() + MAX_ENDING_SECONDS
    while ids := _queued(name):
        if time.monotonic() > deadline:
            raise TimeoutError(f"{', '.join(ids)} did not leave the queue.")
        time.sleep(2)


def _queued(name: str) -> list[str]:
    """List the ids of the jobs with a name that wait, run or are still ending."""
    text = _slurm(
        "squeue", f"--name={name}", "--all", "--states=all", "--noheader", "--format=%i|%T"
    )
    jobs = (line.partition("|") for line in text.split())
    return [number for number, _, state in jobs if state and state not in ENDED]


def _slurm(*command: str) -> str:
    """Run a command of Slurm without the user's default filters."""
    env = {k: v for k, v in os.environ.items() if not k.startswith(("SQUEUE_", "SCANCEL_"))}
    return subprocess.run(command, env=env, capture_output=True, text=True, check=True).stdout


def _is_alive(note: Path, owner: dict[str, Any]) -> bool:
    """Tell whether a call still runs: by its process, or on another host by its heartbeat."""
    if owner.get("host") == socket.gethostname():
        return _command(owner["pid"]) == owner["command"]
    logger.info(f"Checking whether the call on {owner.get('host')} still runs.")
    before = _last_beat(note)
    for _ in range(MAX_SILENT_SECONDS):
        time.sleep(1)
        if _last_beat(note) != before:
            return True
    return False


def _command(pid: int) -> str | None:
    """Hash the command of a running process, which tells it from a later one with its id."""
    with suppress(psutil.Error):
        return hash_values(psutil.Process(pid).cmdline())  # it may have a password
    return None


def _beat(note: Path) -> None:
    while True:
        time.sleep(HEARTBEAT_SECONDS)
        with suppress(OSError):
            os.utime(note)


def _last_beat(note: Path) -> int | None:
    with suppress(OSError), note.open() as file:  # opening it bypasses the cache of NFS
        return os.fstat(file.fileno()).st_mtime_ns
    return None
