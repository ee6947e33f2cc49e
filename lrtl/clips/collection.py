"""Join the output folders of many videos, which separate jobs wrote, in one viewer and one table.

A collection has `videos/NAME/` for each video. Beside the files of `lrtl predict`, such a folder
has the video's rows of the table, and its entries in the viewer.
"""

import logging
from contextlib import suppress
from pathlib import Path
from typing import Any

from lrtl.clips.clip_masks import (
    COLLECTION,
    SUMMARY,
    VIDEOS,
    collection_around,
    read_collection,
    read_sources,
)
from lrtl.clips.export.request import Request
from lrtl.clips.export.table import COLUMNS, write_csv
from lrtl.clips.export.videos import DEFAULT_SUFFIX, find_videos
from lrtl.clips.folder import OutputFolder
from lrtl.clips.page import VIEWER, Summary, compact, write_page
from lrtl.clips.records import read_record, write_record
from lrtl.clips.references import without_folder
from lrtl.clips.shot_data.ownership import make_way
from lrtl.clips.shot_data.staging import ABOVE, holding, holding_collection
from lrtl.clips.summary import summarise
from lrtl.files.collections import KEPT, TABLE, keep_changes
from lrtl.files.formats import FORMAT
from lrtl.files.whole import has_checksum, sha256_of, whole_file

logger = logging.getLogger(__name__)


def describe_video(folder: Path, clip: Path, shots: list[str], error: str | None) -> str | None:
    """Write the `TABLE` and the `SUMMARY` of a video, and return a remark on any damage.

    Args:
        folder: its output folder.
        clip: the video.
        shots: the names of its finished shots.
        error: why it has none.
    """
    out = OutputFolder(folder, predicts=True)
    with holding(folder):
        entries = [compact(summarise(out, name)) | {"source": clip.name} for name in shots]
        damages = (f"{clip.name}: {one['damage']}" for one in entries if "damage" in one)
        damage = next(damages, error)
        make_way(folder, TABLE, SUMMARY)
        with whole_file(folder / TABLE, record=False) as path:
            if shots:
                write_csv(Request(find_videos(folder, [], DEFAULT_SUFFIX, False), path), path)
            else:
                path.write_text(f"{COLUMNS}\n", "utf-8", newline="")
        about = {"shots": entries, "damage": damage, "table": sha256_of(folder / TABLE)}
        write_record(folder / SUMMARY, {"format": FORMAT} | about)
    return damage


def stage_collection(out: OutputFolder, name: str, stage: Path) -> None:
    """Add the tables and pages of any collection around a video to a stage with its new ids."""
    if not (out.path / SUMMARY).exists():
        return
    about = _read_summary(out.path)
    entry = compact(summarise(out, name, stage))
    shots = [
        {"source": one["source"]} | entry if one["name"] == name else one for one in about["shots"]
    ]
    videos = find_videos(out.path, [], DEFAULT_SUFFIX, False, stage)
    write_csv(Request(videos, stage / TABLE), stage / TABLE)
    write_record(stage / SUMMARY, about | {"shots": shots, "table": sha256_of(stage / TABLE)})
    if (root := collection_around(out.path)) and (listed := read_collection(root)):
        keep_changes(root)
        folders = {one: root / VIDEOS / one for one in (*listed["videos"], *listed["damaged"])}
        _join(folders | {out.path.resolve().name: stage}, stage / ABOVE, listed.get("archived", []))


def collect(out: Path, names: list[str]) -> None:
    """Write the viewer and the table of a collection.

    Args:
        out: its folder, `results/predicted/{dataset}`.
        names: its videos, each of which has a finished folder in `videos/`. Videos that have left
            the dataset keep their rows.
    """
    with holding_collection(out):
        keep_changes(out)
        folders = {name: out / VIDEOS / name for name in names}
        archived = _archived(out, names)
        finished = _join(folders | archived, out, [*archived])
    logger.info(f"{finished} of {len(names) + len(archived)} videos have masks")


def _archived(out: Path, names: list[str]) -> dict[str, Path]:
    """Find the finished folders of the recordings that have left a collection."""
    listed, found = {*names}, dict[str, Path]()
    others = [folder for folder in sorted((out / VIDEOS).glob("*/")) if folder.name not in listed]
    present = (read_sources(out / VIDEOS / name) for name in names if others)
    seen = {content for sources in present for _, content in sources.values()}
    for folder in others:
        results, sources = OutputFolder(folder, predicts=True), read_sources(folder)
        sources = {n: s for n, s in sources.items() if s[1] not in seen and not results.lacking(n)}
        if not sources:
            continue
        if not _is_described(folder):
            describe_video(folder, Path(next(iter(sources.values()))[0]), [*sources], None)
        found[folder.name] = folder
        seen |= {content for _, content in sources.values()}
    return found


def _is_described(folder: Path) -> bool:
    about, table = read_record(folder / SUMMARY) or {}, folder / TABLE
    is_intact = has_checksum(table, about["table"]) if "table" in about else table.exists()
    return is_intact and bool(about.get("shots"))


def _read_summary(folder: Path) -> dict[str, Any]:
    if not (about := read_record(folder / SUMMARY)):
        raise ValueError(f"{folder / SUMMARY} is damaged; delete it, and run snakemake again")
    return about


def _current(entry: Summary, folder: Path) -> Summary:
    """Summarise a shot again if an earlier release described it, and its files can be read."""
    if "reasons" not in entry:
        with suppress(ValueError):
            out = OutputFolder(folder, predicts=True)
            return compact(summarise(out, entry["name"])) | {"source": entry["source"]}
    return entry


def _join(folders: dict[str, Path], out: Path, archived: list[str]) -> int:
    """Join the tables and summaries in the folders of some videos, and count those with masks."""
    shots, finished, damaged = list[Summary](), list[str](), dict[str, str]()
    with whole_file(out / TABLE, record=False) as path, path.open("wb") as table:
        table.write(f"{COLUMNS}\n".encode())
        for name, folder in folders.items():
            about = _read_summary(folder)
            if "table" in about and sha256_of(folder / TABLE) != about["table"]:
                raise ValueError(f"{folder / TABLE} is damaged; delete it, and run snakemake again")
            shots += [_current(one, folder) | {"folder": [VIDEOS, name]} for one in about["shots"]]
            finished += [name] * bool(about["shots"])
            if damage := without_folder(about["damage"] or ""):  # 0.10.0 stored whole paths
                is_named = damage.startswith(f"{name}.")  # else two files may have one name
                damaged[name] = damage if is_named else f"{name}: {damage}"
            with (folder / TABLE).open("rb") as rows:
                end = b"," * (COLUMNS.count(",") - rows.readline().count(b",")) + b"\n"
                table.writelines(row[:-1] + end for row in rows)  # 0.10.0 had fewer columns
    write_page(out / VIEWER, shots, [*damaged.values()])
    doubtful = {one["name"]: one["remark"] for one in shots if one["status"] == "doubtful"}
    empty = [one["name"] for one in shots if one["status"] == "empty"]
    remarks = {"damaged": damaged, "doubtful": doubtful, "empty": empty, "archived": archived}
    sums = {"checksums": {name: sha256_of(out / name) for name in KEPT}}
    write_record(out / COLLECTION, {"format": FORMAT, "videos": finished} | remarks | sums)
    return len(finished)
