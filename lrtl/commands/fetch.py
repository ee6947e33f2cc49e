"""`lrtl fetch`: any file that a data set or a method is published in, by its name."""

import os
from pathlib import Path

from lrtl.datasets.registry import ARCHIVES
from lrtl.files.cache import fetch_weights
from lrtl.files.fetch import fetch_file
from lrtl.files.sources import recorded
from lrtl.files.whole import has_checksum
from lrtl.machine.cores import FETCH_MIRROR
from lrtl.settings.methods import WEIGHTS


def fetch(name: str, out: Path, mirror: str | None = None) -> None:
    """Fetch a published archive or checkpoint. Checkpoints go through the per-user cache.

    Args:
        name: the name of the archive or weights file, such as raft-small.pth.
        out: the file to write; its size, sha256 and source are recorded in OUT.json.
        mirror: a folder or URL that is searched first for a file of that name. The default is the
            environment variable LRTL_FETCH_MIRROR.

    Raises:
        ValueError: unknown name, or a file that lrtl did not fetch would be replaced.
    """
    mirror = mirror or os.environ.get(FETCH_MIRROR) or None
    _check_replaceable(out)
    if name in WEIGHTS:
        fetch_weights(name, WEIGHTS[name], out, mirror)
    elif name in ARCHIVES:
        fetch_file(name, ARCHIVES[name], out, mirror)
    else:
        raise ValueError(f"unknown file {name!r}; known: {', '.join(ARCHIVES | WEIGHTS)}")


def _check_replaceable(out: Path) -> None:
    checksum = recorded(out).get("sha256")  # which refuses another file in place of the record
    if os.path.lexists(out) and not has_checksum(out, checksum):
        raise ValueError(f"{out} is not as lrtl fetched it and is kept; move it, or change --out")
