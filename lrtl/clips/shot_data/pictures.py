"""The overlay and the sheets of a shot, and how they are told from a user's files of their names.

A shot's record has their checksums, by the ending of each name. A checksum is None if an earlier
release recorded none. Such a picture may be anyone's, so it is moved aside and never deleted.
"""

import logging
import os
from collections.abc import Iterable
from pathlib import Path

from lrtl.clips.clip_masks import (
    MOTION_SHEET,
    NO_MASKS,
    OBJECTS,
    OVERLAY,
    PICTURES,
    RECORD,
    SHEET,
    files_of_shot,
    has_results,
)
from lrtl.clips.records import read_json, read_record, write_record
from lrtl.clips.shot_data.manifest import staged_or_not
from lrtl.compat.outputs import PREDICTED
from lrtl.files.whole import has_checksum, sha256_of

KEY = "pictures"  # in a shot's record
RENAME = "To get lrtl's picture of that name, rename your file and repeat the command."

logger = logging.getLogger(__name__)


def picture_sums(out: Path, name: str, stage: Path | None = None) -> dict[str, str | None]:
    """Read the checksums of the pictures that lrtl has written for a shot."""
    record = read_record(staged_or_not(out, RECORD.format(name), stage)) or {}
    if KEY in record:
        return record[KEY]
    if not has_results(out, name):
        return {}
    if (out / name / NO_MASKS).exists():
        return {MOTION_SHEET: None}
    has_video = any((out / f"{name}{ending}").exists() for ending in (OBJECTS, OVERLAY))
    of_predict = (read_json(out / name / PREDICTED) or record).get("overlay")
    return dict.fromkeys(PICTURES) | {OVERLAY if has_video else SHEET: of_predict}


def users_pictures(out: Path, name: str, endings: Iterable[str] = PICTURES) -> set[str]:
    """Name the files that lie where a shot's pictures go, and that lrtl has not written."""
    sums = picture_sums(out, name)
    return {
        name + ending
        for ending in endings
        if os.path.lexists(path := out / f"{name}{ending}")
        if (checksum := sums.get(ending, "")) is not None and not has_checksum(path, checksum)
    }


def own_files(out: Path, name: str) -> list[str]:
    """List those of `files_of_shot` that exist, without the `users_pictures`."""
    users = users_pictures(out, name)
    return [file for file in files_of_shot(name) if file not in users and (out / file).exists()]


def record_pictures(out: Path, name: str, stage: Path, removed: tuple[str, ...] = ()) -> None:
    """Stage the checksums of a shot's pictures. A new one is dropped if a user's file is there.

    Args:
        out: the output folder.
        name: of the shot.
        stage: has any new pictures, and any new record.
        removed: the endings of the pictures that the stage removes.
    """
    drawn = [ending for ending in PICTURES if (stage / f"{name}{ending}").exists()]
    sums, users = picture_sums(out, name), users_pictures(out, name, drawn)
    for ending in PICTURES:
        new = stage / f"{name}{ending}"
        if new.name in users:
            logger.warning(f"{out / new.name} is a file of yours, and stays as it is. {RENAME}")
            new.unlink()
        if new.exists():
            sums[ending] = sha256_of(new)
        elif ending in removed or new.name in users or not (out / new.name).exists():
            sums.pop(ending, None)
    if record := read_record(staged_or_not(out, RECORD.format(name), stage)):
        write_record(stage / RECORD.format(name), record | {KEY: sums})
