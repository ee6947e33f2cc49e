"""Cancel the Slurm jobs that an earlier call has left, before they are submitted again.

Snakemake gives all jobs of a call one random name. A call notes that name before its first
submission, so only jobs that this working folder has submitted are ever cancelled.
"""

import atexit
import logging
import os
import socket
import threading
import time
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import IO, Any

import psutil

from lrtl.files.digests import hash_values
from lrtl.workflow.cache.records import read_json, write_json
from lrtl.workflow.slurm.job_states import ENDED, REVOKED, SlurmError, queue_states, slurm

NOTES = Path(".snakemake/slurm_calls")
HEARTBEAT_SECONDS = 5  # a call touches its note this often, for calls that cannot see its process
MAX_SILENT_SECONDS = 60  # a network file system may hide a heartbeat for a while
MAX_ENDING_SECONDS = 300  # for cancelled jobs to save their checkpoints and leave the queue
MAX_FAILED_CANCELS = 5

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
        except SlurmError as error:
            raise ValueError(
                f"Cannot end the Slurm jobs of an earlier call: {error}\nNothing was started. "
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
    deadline, failures = time.monotonic() + MAX_ENDING_SECONDS, 0
    while ids:
        try:
            slurm("scancel", f"--name={name}")
        except SlurmError as error:
            if (failures := failures + 1) == MAX_FAILED_CANCELS:
                raise
            logger.warning(f"scancel has failed, and is repeated: {error}")
        if ids := _queued(name):
            if time.monotonic() > deadline:
                raise SlurmError(f"{', '.join(ids)} did not leave the queue.")
            time.sleep(2)


def _queued(name: str) -> list[str]:
    """List the ids of the jobs with a name that wait, run or are still ending."""
    states = queue_states(name)
    return [number for number in states if states[number].state not in (*ENDED, REVOKED)]


def _is_alive(note: Path, owner: dict[str, Any]) -> bool:
    """Tell whether a call still runs, by its process, its lock or its heartbeat.

    A container hides the process, a suspended call has no heartbeat, and a lock may not reach
    other hosts. So any one of them counts.
    """
    is_here = owner.get("host") == socket.gethostname()
    if is_here and _command(owner["pid"]) == owner["command"]:
        return True
    with suppress(OSError, ImportError), note.open("r+") as file:
        if not _try_lock(file):
            return True
    logger.warning(f"Checking whether an earlier call on {owner.get('host')} still runs.")
    before = _last_beat(note)
    for _ in range(3 * HEARTBEAT_SECONDS if is_here else MAX_SILENT_SECONDS):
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
    """Hold the lock of a note and touch it, until the process ends."""
    with note.open("r+") as file:
        _try_lock(file)
        while True:
            time.sleep(HEARTBEAT_SECONDS)
            with suppress(OSError):
                os.utime(note)


def _try_lock(file: IO) -> bool:
    """Lock an open file. The result is false only if another process has locked it."""
    import fcntl  # Slurm runs only on Linux

    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:  # some file systems have no locks
        return not isinstance(error, BlockingIOError)
    return True


def _last_beat(note: Path) -> int | None:
    with suppress(OSError), note.open() as file:  # opening it bypasses the cache of NFS
        return os.fstat(file.fileno()).st_mtime_ns
    return None
