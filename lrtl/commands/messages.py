"""Show the log of the library on the terminal."""

import logging
import sys


class _Terminal(logging.Handler):
    """Prints progress to standard output, and warnings to standard error."""

    def emit(self, record: logging.LogRecord) -> None:
        stream = sys.stderr if record.levelno >= logging.WARNING else sys.stdout
        print(self.format(record), file=stream, flush=True)


def show_messages() -> None:
    """Print the records of the `lrtl` logger from the level INFO on."""
    logger = logging.getLogger("lrtl")
    if not any(isinstance(handler, _Terminal) for handler in logger.handlers):
        logger.addHandler(_Terminal())
    logger.setLevel(logging.INFO)
