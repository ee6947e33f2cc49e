"""Keep a call from changing what another call in the same folder uses.

Snakemake's own lock does not suffice. It covers neither undeclared outputs nor restored ones, it is
taken after the outputs were judged, and a call that ends removes the locks of all others.
"""

import atexit
import json
import uuid
from collections.abc import Generator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NamedTuple

from lrtl.files.locks import locked
from lrtl.workflow.cache.records import read_json

CALLS = Path(".snakemake/lrtl/calls")  # a running call has a locked file here, with its paths


class OtherCall(NamedTuple):
    """A call that is running."""

    uses: set[str]  # with those that it writes
    writes: set[str]
    remedy: str


class PathLock:
    """The paths of this call. They are free again when its process ends, however it does."""

    def __init__(self) -> None:
        self._path = (CALLS / f"{uuid.uuid4().hex}.json").absolute()
        self._held: ExitStack | None = None

    @contextmanager
    def others(self) -> Generator[list[OtherCall]]:
        """Give the other calls, and let no further one begin until the block ends."""
        self._path.parent.mkdir(parents=True, exist_ok=True)
        with locked(self._path.with_name("planning"), wait=True):
            paths = {*self._path.parent.glob("*.json")} - {self._path}
            yield [call for path in paths if (call := _running(path))]

    def take(self, uses: set[str], writes: set[str], others: list[OtherCall]) -> None:
        """Lock some paths, within the block of `others`.

        Raises:
            ValueError: another call writes one that this call uses, or the other way round.
        """
        for other in others:
            if contested := (uses | writes) & other.writes | writes & other.uses:
                raise ValueError(
                    f"{min(contested)} cannot be locked, because another call needs it. "
                    f"--unlock does not help while {other.remedy}."
                )
        if not self._held:
            self._held = ExitStack()
            self._held.callback(self._path.unlink, missing_ok=True)
            self._held.enter_context(locked(self._path, wait=False))
            atexit.register(self.release)
        self._path.write_text(json.dumps({"uses": [*uses | writes], "writes": [*writes]}))

    def release(self) -> None:
        """Free the paths, if they are locked."""
        if self._held:
            self._held.close()
            self._held = None


def _running(path: Path) -> OtherCall | None:
    """Read the file of a call, or delete it if that call has ended."""
    try:
        with locked(path, wait=False):
            path.unlink(missing_ok=True)
            return None
    except ValueError as busy:
        stated = read_json(path) or {}
        return OtherCall({*stated.get("uses", ())}, {*stated.get("writes", ())}, str(busy))
