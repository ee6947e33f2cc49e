"""Keep a user's changes to the table or the page of a collection, before both are rewritten."""

import json
import logging
import shutil
from contextlib import suppress
from itertools import count
from pathlib import Path

from lrtl.files.outputs import EARLIER
from lrtl.files.whole import sha256_of, whole_file

TABLE = "objects.csv"  # of a collection, and of each of its videos
KEPT = (TABLE, "index.html")
LISTING = "videos.json"  # has their checksums

logger = logging.getLogger(__name__)


def keep_changes(collection: Path) -> None:
    """Copy each file that lacks its recorded checksum into a numbered folder of earlier results."""
    recorded, names = {}, (*KEPT, LISTING)
    with suppress(OSError, ValueError, KeyError, TypeError):
        listed = json.loads((collection / LISTING).read_bytes())
        if isinstance(listed["videos"], list):  # releases before 0.12.0 recorded no checksums
            recorded, names = listed.get("checksums", {}), KEPT
    for path in (collection / name for name in names):
        if not path.is_file() or (checksum := sha256_of(path)) == recorded.get(path.name):
            continue
        copies = (collection / EARLIER / str(number) / path.name for number in count(1))
        copy = next(one for one in copies if not one.exists() or sha256_of(one) == checksum)
        with whole_file(copy, record=False) as temporary:
            shutil.copyfile(path, temporary)
        changed = "was changed" if recorded else "may have been changed"
        logger.warning(f"{path} {changed} after lrtl wrote it, so a copy is kept as {copy}")
