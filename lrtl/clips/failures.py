"""Collect the errors of single clips, so that one bad clip does not stop the others."""

import errno
import os
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

from lrtl.clips.references import without_folder

DISK_ERRORS = (errno.ENOSPC, errno.EDQUOT, errno.EROFS)  # would hit every further clip too


class Failures(list[Exception]):
    """The errors of a call so far."""

    def __init__(self) -> None:
        self.by_clip: dict[str, str] = {}  # the messages of some errors, by absolute path

    @contextmanager
    def caught(self, name: str | None = None, clip: Path | None = None) -> Generator[None]:
        """Keep the error of a `with` block and continue; `name` is put before its message."""
        try:
            yield
        except (ValueError, OSError) as error:
            if getattr(error, "errno", None) in DISK_ERRORS:
                raise
            if clip:
                self.by_clip[os.path.abspath(clip)] = without_folder(str(error), clip)
            # The traceback would keep the clip's frames in memory.
            self.append(ValueError(f"{name}: {error}") if name else error.with_traceback(None))

    def raise_any(self, succeeded: int = 0) -> None:
        """Raise a ValueError that lists all errors, if there are any."""
        if len(self) == 1 and not succeeded and isinstance(self[0], ValueError):
            raise self[0]
        if self:
            heading = f"{len(self)} of {len(self) + succeeded} failed:"
            raise ValueError("\n".join([heading, *map(str, self)]))
