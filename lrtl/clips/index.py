"""Which clip each shot of an output folder was made of, in a folder of any release."""

import re
from collections import Counter
from contextlib import suppress
from pathlib import Path
from unicodedata import normalize

from lrtl.clips.clip_masks import RECORD, WORK, has_shots, read_sources, recorded_names
from lrtl.clips.records import read_record
from lrtl.clips.references import GONE
from lrtl.compat.outputs import first_release_clips
from lrtl.media.decoding import content_of
from lrtl.media.paths import folded

type Index = dict[str, list[str]]  # a shot's name to its clip and checksum, which may be empty


def read_index(out: Path) -> Index:
    """Read the index of an output folder, and complete it from the records of its shots."""
    if has_shots(out):
        indexed = read_sources(out)
        return _without_overwritten(out, indexed | _lost_entries(out, indexed))
    index = {}
    for name, clip in first_release_clips(out / WORK).items():
        index[name] = [clip, ""]
        with suppress(ValueError, OSError):
            index[name][1] = content_of(Path(clip))
    return index


def _lost_entries(out: Path, indexed: Index) -> Index:
    """Find the shots that a damaged index lacks. Their clips are then known as moved ones are."""
    intact = {(_without_number(name), source[1]): source for name, source in indexed.items()}
    lost = {}
    for name in (name for name in recorded_names(out) if name not in indexed):
        if shot := (read_record(out / RECORD.format(name)) or {}).get("shot"):
            clip, content = _without_number(name), shot["content"]
            gone = GONE / clip / Path(shot["clip"]).name
            lost[name] = intact.get((clip, content), [str(gone), content])
    return lost


def _without_number(shot: str) -> str:
    return re.sub(r"_\d+$", "", shot)


def _without_overwritten(out: Path, index: Index) -> Index:
    """Drop the shots that an earlier release overwrote with one of the same `folded` name."""
    counts = Counter(map(folded, index))
    if not (twins := [name for name in index if counts[folded(name)] > 1]):
        return index
    listed = {normalize("NFC", path.name) for path in out.iterdir()}
    lost = {name for name in twins if name not in listed and (out / name).exists()}
    return {name: source for name, source in index.items() if name not in lost}
