"""Note the files of a user that a job really runs, which reading the code cannot always foresee.

Code may change `sys.path`, or import a module by a computed name. The job lists such files beside
its output as it runs them. The workflow moves that list into the output's record.
"""

import json
import sys
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from traceback import walk_tb
from types import CodeType

from lrtl.files.user_code import file_digest, is_users_file
from lrtl.files.whole import whole_file


class _Watch:
    """The files that this process has run since it first loaded a user's code."""

    def __init__(self) -> None:
        self.out: Path | None = None
        self.pinned: set[Path] = set()  # the digest in a setting covers these
        self.others: dict[str, str] = {}
        self.is_on = False

    def __call__(self, event: str, arguments: tuple) -> None:
        if event == "exec" and self.out and isinstance(code := arguments[0], CodeType):
            path = Path(code.co_filename).absolute()
            if is_users_file(path) and path.resolve() not in self.pinned:
                name = path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path
                self.others.setdefault(name.as_posix(), file_digest(path))
                self.write()

    def write(self) -> None:
        """List the files beside the output."""
        if self.out and self.others:
            with suppress(OSError), whole_file(note_of(self.out), record=False) as temporary:
                temporary.write_text(json.dumps(read_note(self.out) | self.others), "utf-8")


_watch = _Watch()


def note_for(out: Path | None) -> None:
    """Name the output of this process's job, beside which its files are noted."""
    if out is None:
        _watch.others = {}
    _watch.out = out
    _watch.write()  # the next sequence of a joint job imports nothing again


def watch_files(pinned: set[Path]) -> None:
    """Begin to note the user's files that run, other than those that are `pinned` anyway."""
    _watch.pinned |= pinned
    if _watch.out and not _watch.is_on:
        _watch.is_on = True
        sys.addaudithook(_watch)


def note_of(out: Path) -> Path:
    """Find the file that lists what the job of an output has run."""
    return out.with_name(f".{out.name}.imported")


def read_note(out: Path) -> dict[str, str]:
    """Read the digests of the files that the job of an output has run so far, by their paths."""
    with suppress(OSError, ValueError):
        return dict(json.loads(note_of(out).read_bytes()))
    return {}


def edited_among(digests: Mapping[str, str] | None) -> list[str]:
    """Name the noted files whose statements have changed, or which are gone."""
    return [name for name, digest in (digests or {}).items() if file_digest(Path(name)) != digest]


def passes_user_code(error: BaseException) -> bool:
    """Tell whether an error was raised in a user's own code, or in something that it called."""
    files = {Path(frame.f_code.co_filename) for frame, _ in walk_tb(error.__traceback__)}
    return bool(_watch.pinned) and any(
        path.resolve() in _watch.pinned or is_users_file(path.absolute()) for path in files
    )
