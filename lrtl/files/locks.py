"""Locks between processes, also on file systems without `flock`, such as some Lustre and NFS."""

import errno
import logging
import os
from collections.abc import Generator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import IO

NO_LOCKS = (errno.ENOSYS, errno.ENOLCK, errno.EOPNOTSUPP, errno.ENOTSUP)
PATIENCE = 0.3  # seconds; taking over the marker of a killed process needs a second attempt

logger = logging.getLogger(__name__)


@contextmanager
def locked(path: Path, wait: bool) -> Generator[IO]:
    """Hold the lock of a file, and give that file. A child that inherits it holds an `flock` too.

    Without `flock`, a marker file beside it names the holder. A later process on the same machine
    takes over the marker of a killed one. On another machine the user has to delete it.

    Raises:
        ValueError: another process has the lock, and `wait` is false.
    """
    with open(path, "w") as file, ExitStack() as held:
        busy = f"another lrtl process is using {path.parent}"
        try:
            if not _flock(file, wait):
                _hold_marker(Path(f"{path}.held"), wait, held, busy)
        except BlockingIOError:
            raise ValueError(f"{busy}; wait for it") from None
        yield file


def _flock(file: IO, wait: bool) -> bool:
    """Lock an open file; return False if the system or the file system has no `flock`."""
    try:
        import fcntl

        fcntl.flock(file, fcntl.LOCK_EX | (0 if wait else fcntl.LOCK_NB))
    except ImportError:
        return False
    except OSError as error:
        if error.errno not in NO_LOCKS:
            raise
        return False
    return True


def _hold_marker(marker: Path, wait: bool, held: ExitStack, busy: str) -> None:
    from filelock import FileLock, SoftFileLock, Timeout  # slow to import

    lock = FileLock(marker) if os.name == "nt" else SoftFileLock(marker)  # Windows has own locks
    remedy = f"if none is running on any machine, delete {marker}"
    try:
        held.enter_context(lock.acquire(timeout=PATIENCE))
    except Timeout:
        if not wait:
            raise ValueError(f"{busy}; wait for it, or {remedy}") from None
        logger.warning(f"Waiting, because {busy}; {remedy}")
        held.enter_context(lock.acquire())
