"""Compare a finished expensive output with the command that would compute it again.

Sequences, stores and runs record the settings and inputs that determine their content. The records
travel with the data, so the comparison needs neither modification times nor Snakemake's metadata.
"""

import json
from collections.abc import Callable, Mapping
from functools import lru_cache
from pathlib import Path
from typing import Any

import yaml

from lrtl.compat.records import migrate_run
from lrtl.datasets.folder import FRAMES, folder_changes
from lrtl.datasets.layout import frames_sha256
from lrtl.files.formats import OLDEST_REUSED, check_format, fingerprint, store_attributes
from lrtl.files.sources import recorded_sha256
from lrtl.files.whole import sha256_of, sha256_of_folder
from lrtl.settings.comparing import TRAINED_BY, canonical, changed_settings, unread_settings
from lrtl.settings.methods import FOLLOW_FLOW
from lrtl.workflow.jobs import Command

Record = Mapping[str, Any]
Planned = Mapping[str, Command]  # the command that makes each path of the workflow

TRAINING = ("train", "train-synthetic", "adapt")
SOURCES = ("fetch", "prepare")
COMPUTED = ("flow", "tracks", "features", *TRAINING)


def changes(command: Command, planned: Planned) -> list[str]:
    """List why a command's finished output is out of date. The list is empty if it is not.

    An input that is missing is not compared. Deleting an archive or frames invalidates nothing.

    Raises:
        LaterFormatError: a later release wrote the output.
        OSError, KeyError, ValueError: its record is missing or damaged.
    """
    if command.verb == "fetch":
        return []
    out = Path(command.value("out"))
    if command.verb == "prepare":
        record, compare = json.loads((out / "sequence.json").read_text()), _sequence_changes
    elif command.verb in TRAINING:
        record, compare = read_run(out), _run_changes
    elif command.verb == "features":
        record, compare = store_attributes(out), _feature_changes
    else:
        record, compare = store_attributes(out), _store_changes
    version = check_format(record, out)
    if version < OLDEST_REUSED:
        return [f"format version {version} is no longer reused"]
    return compare(record, command, planned)


def read_run(run: Path) -> dict[str, Any]:
    """Read the settings of a finished run."""
    try:
        return dict(yaml.safe_load((run / "config.yaml").read_text()))
    except yaml.YAMLError as error:
        raise ValueError(f"{run} is damaged") from error


def _sequence_changes(record: Record, command: Command, _planned: Planned) -> list[str]:
    source, changed = record["source"], []
    if FRAMES in source:
        return folder_changes(source, *map(Path, command.flags["archive"]))
    for archive in filter(Path.exists, map(Path, command.flags.get("archive", []))):
        if archive.suffix == ".json":  # the description of a user's clip, which may have moved
            shot = json.loads(archive.read_text())
            same = all(
                source.get(key, value) == value for key, value in shot.items() if key != "clip"
            )
        else:
            was, now = source.get(archive.name, source.get("sha256")), recorded_sha256(archive)
            same = not was or not now or was == now
        changed += [] if same else [f"{archive} has changed"]
    return changed


def _feature_changes(record: Record, command: Command, _planned: Planned) -> list[str]:
    found = _changed_file(record["weights_sha256"], command.value("weights"))
    return found + _changed_frames(record["content"], Path(command.value("sequence")))


def _store_changes(record: Record, command: Command, planned: Planned) -> list[str]:
    """Compare the attributes of flow or tracks, or the copy of them that a run has."""
    flags, ignored = command.flags, []
    stored = dict(record)
    if "height" in record:
        stored["size"] = record["height"], record["width"]
    if command.verb == "flow":
        ignored += [] if "weights" in flags else ["updates", "precision"]
    elif command.value("tracker") in FOLLOW_FLOW:
        ignored += ["size", "auxiliary", "points_per_call", "precision"]
    elif command.value("tracker") == "rendered":  # these tracks have the size of their scene
        ignored += ["size"]
    if command.value("queries") == "every_frame":
        ignored += ["coverage"]
    found = changed_settings(command.verb, stored, flags, ignored)
    found += _changed_file(record.get("weights_sha256"), command.value("weights"))
    source = command.value("sequence") or command.value("source")
    if not source.endswith(".zarr"):
        return found + _changed_frames(record.get("content"), Path(source))
    if source in planned and "flow" in record:  # these tracks follow a flow, and have its size
        followed = record["flow"] | {key: record[key] for key in ("height", "width")}
        found += _store_changes(followed, planned[source], planned)
    return found


def _run_changes(record: Record, command: Command, planned: Planned) -> list[str]:
    record, flags = migrate_run(dict(record)), command.flags
    found = []
    for section in TRAINED_BY:
        stored = record.get(section) or {}
        # `adapt` takes its network from the run that it starts with.
        inherited = stored if (command.verb, section) == ("adapt", "network") else {}
        if stored:
            found += changed_settings(section, stored, inherited | flags, unread_settings(record))
    if canonical(record["seed"]) != canonical(flags["seed"]):
        found.append("the seed has changed")
    found += _changed_file(record["network"]["backbone_weights"], command.value("backbone_weights"))
    if bool(record.get("start")) != bool(command.value("start")):
        found.append("its initial weights have changed")
    found += _changed_file(record.get("start"), command.value("start"))
    if command.verb == "train-synthetic":
        return found
    sequences = [*map(Path, flags["sequences"])]
    if list(record["sequences"]) != [sequence.name for sequence in sequences]:
        return [*found, f"the sequences have changed, from {_listed(list(record['sequences']))}"]
    compare = _adaptation_inputs if command.verb == "adapt" else _training_inputs
    return found or compare(record, command, planned)


def _training_inputs(record: Record, command: Command, planned: Planned) -> list[str]:
    flags, found = command.flags, []
    for kind in ("flow", "tracks"):
        if record.get(kind) and command.value(kind) in planned:
            found += _store_changes(record[kind], planned[command.value(kind)], planned)
    if [",".join(map(str, gaps)) for gaps in record.get("gaps", [])] != flags.get("gaps", []):
        found.append("the gaps of its datasets have changed")
    stores = [*map(Path, [*flags["flow"], *flags.get("tracks", []), *flags.get("features", [])])]
    masks = [*map(Path, flags.get("targets", []))]
    if found or not all(path.exists() for path in (*stores, *masks)):
        return list(dict.fromkeys(found))
    if record.get("inputs"):
        same = record["inputs"] == fingerprint(stores, masks)
    else:  # earlier releases recorded nothing of their pseudo-labels that is quick to compare
        weights = Path(command.value("out"), "weights.safetensors")
        same = all(modified(folder) <= modified(weights) for folder in masks)
    return [] if same else ["its flow, tracks or pseudo-labels have changed"]


def _adaptation_inputs(record: Record, command: Command, planned: Planned) -> list[str]:
    flags, found = command.flags, []
    for sequence in map(Path, flags["sequences"]):
        found += _changed_frames(record["sequences"][sequence.name], sequence)
    if record["flow"] and command.value("flow") in planned:
        gap, attributes = record["flow"]
        found += _store_changes(attributes, planned[command.value("flow")], planned)
        found += ["its gap has changed"] if canonical(gap) != canonical(flags["gap"]) else []
    masks = [*map(Path, flags["masks"])]
    if all(map(Path.exists, masks)) and record["masks"] != [*map(sha256_of_folder, masks)]:
        found.append("its pseudo-labels have changed")
    return found


def _changed_frames(was: str | None, sequence: Path) -> list[str]:
    return _changed(was, sequence, frames_sha256, "its frames have changed")


def _changed_file(was: str | None, path: str) -> list[str]:
    return _changed(was, Path(path), _file_sha256, f"{path} has changed") if path else []


def _changed(was: str | None, path: Path, digest: Callable[[Path], str], text: str) -> list[str]:
    return [text] if was and path.exists() and digest(path) != was else []


def _file_sha256(path: Path) -> str:
    return recorded_sha256(path) or _hashed(path.absolute(), path.stat().st_mtime_ns)


@lru_cache
def _hashed(path: Path, _modified: int) -> str:
    """Hash a file once, however many jobs read it."""
    return sha256_of(path)


def modified(path: Path) -> float:
    """Find the modification time that Snakemake goes by. A folder has it in a file."""
    stamp = path / ".snakemake_timestamp"
    return (stamp if stamp.exists() else path).stat().st_mtime


def _listed(names: list[str]) -> str:
    return ", ".join(names) if len(names) <= 3 else f"{names[0]} and {len(names) - 1} more"
