"""Locks between processes, also on file systems without `flock`, such as some Lustre and NFS."""

import errno
import logging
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
    import filelock  # slow to import

    with open(path, "w") as file, ExitStack() as held:
        busy = f"another lrtl process is using {path.parent}"
        try:
            if not filelock.lock_descriptor(file.fileno(), blocking=wait):
                raise ValueError(f"{busy}; wait for it")
        except OSError as error:
            if error.errno not in NO_LOCKS:
                raise
            marker = filelock.SoftFileLock(f"{path}.held")
            remedy = f"if none is running on any machine, delete {marker.lock_file}"
            try:
                held.enter_context(marker.acquire(timeout=PATIENCE))
            except filelock.Timeout:
                if not wait:
                    raise ValueError(f"{busy}; wait for it, or {remedy}") from None
                logger.warning(f"Waiting, because {busy}; {remedy}")
                held.enter_context(marker.acquire())
        yield file
