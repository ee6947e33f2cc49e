"""Locks between processes, also on file systems without `flock`, such as some Lustre and NFS."""

import errno
import logging
import os
import socket
from collections.abc import Generator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import IO

NO_LOCKS = (errno.ENOSYS, errno.ENOLCK, errno.EOPNOTSUPP, errno.ENOTSUP)
PATIENCE = 0.3  # seconds between two looks at the holder of a marker

logger = logging.getLogger(__name__)


@contextmanager
def locked(path: Path, wait: bool) -> Generator[IO]:
    """Hold the lock of a file, and give that file. A child that inherits it holds an `flock` too.

    Without `flock`, a marker file beside it names the holder. A later process on the same machine
    takes over the marker of a killed one. On another machine the user has to delete it.

    Raises:
        ValueError: another process has the lock, and `wait` is false.
    """
    import filelock  # slow to import

    with open(path, "a") as file, ExitStack() as held:
        busy = f"another lrtl process is using {path.parent}"
        try:
            if not filelock.lock_descriptor(file.fileno(), blocking=False):
                if not wait:
                    raise ValueError(f"{busy}; wait for it")
                logger.info(f"Waiting, because {busy}")
                filelock.lock_descriptor(file.fileno(), blocking=True)
        except OSError as error:
            if error.errno not in NO_LOCKS:
                raise
            marker = Path(f"{path}.held")
            remedy = f"if none is running on any machine, delete {marker}"
            if not _take_marker(marker, held):
                if not wait:
                    raise ValueError(f"{busy}; wait for it, or {remedy}") from None
                logger.warning(f"Waiting, because {busy}; {remedy}")
                while not _take_marker(marker, held):
                    pass
        yield file


def _take_marker(marker: Path, held: ExitStack) -> bool:
    """Try for a moment to hold a marker file until a stack closes."""
    import filelock

    with suppress(OSError, ValueError):
        _remove_if_orphaned(marker)
    with suppress(filelock.Timeout):
        held.enter_context(filelock.SoftFileLock(marker).acquire(timeout=PATIENCE))
        return True
    return False


def _remove_if_orphaned(marker: Path) -> None:
    """Remove the marker of a process that has ended on this machine.

    filelock does so only by an atomic exchange of names, which NFS and Lustre lack.
    """
    import psutil

    content = marker.read_text("utf-8")
    pid, host, *_ = content.splitlines()
    if host != socket.gethostname():
        return
    with suppress(psutil.NoSuchProcess):
        if psutil.Process(int(pid)).status() != psutil.STATUS_ZOMBIE:
            return
    # Of several processes that have read this content, one must not remove the next holder's.
    claim = marker.with_name(f"{marker.name}.{int(pid)}")
    os.mkdir(claim)
    try:
        if marker.read_text("utf-8") == content:
            marker.unlink()
    finally:
        claim.rmdir()
