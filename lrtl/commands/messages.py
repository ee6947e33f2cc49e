"""Show the log of the library on the terminal."""

import logging
import os
import sys
from contextlib import suppress
from typing import Any, TextIO

RELAY_FILE = "LRTL_RELAY"  # this variable names a file that gets a copy of standard error
APPEND = os.O_WRONLY | os.O_APPEND  # a job that outlives its call must not create that file


class _Terminal(logging.Handler):
    """Prints progress to standard output, and warnings to standard error."""

    def emit(self, record: logging.LogRecord) -> None:
        stream = sys.stderr if record.levelno >= logging.WARNING else sys.stdout
        print(self.format(record), file=stream, flush=True)


class _Relayed:
    """Copies a stream's lines, but not its progress bars, to a file that a quiet call shows."""

    def __init__(self, stream: TextIO, path: str, start: str = "") -> None:
        """Copy only the lines that begin with `start`."""
        self.stream, self.path, self.start, self.unfinished = stream, path, start, ""

    def write(self, text: str) -> int:
        if not text.startswith(("\r", "\x1b[A")):
            *lines, self.unfinished = (self.unfinished + text).split("\n")
            lines = [line for line in lines if line and line.startswith(self.start)]
            if copied := "".join(f"{line}\n" for line in lines):
                with suppress(OSError), open(os.open(self.path, APPEND), "wb") as file:
                    file.write(copied.encode(errors="backslashreplace"))
        return self.stream.write(text)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.stream, name)


def show_messages() -> None:
    """Print the records of the `lrtl` logger from the level INFO on."""
    logger = logging.getLogger("lrtl")
    if not any(isinstance(handler, _Terminal) for handler in logger.handlers):
        logger.addHandler(_Terminal())
    logger.setLevel(logging.INFO)
    if (path := os.environ.get(RELAY_FILE)) and not isinstance(sys.stderr, _Relayed):
        sys.stdout, sys.stderr = _Relayed(sys.stdout, path, "Warning"), _Relayed(sys.stderr, path)
