"""Judge outputs that have no record, such as those of earlier releases.

Sequences, stores and runs describe the settings and inputs that made them, and that description is
compared with the job. Other outputs are adopted if Snakemake's metadata has the same command, and
no input is newer. An adopted output gets a record, and is not judged here again.
"""

import json
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

import yaml

from lrtl.datasets.folder_rules import FRAMES
from lrtl.datasets.layout import frames_sha256
from lrtl.files.digests import digest_of
from lrtl.files.formats import (
    OLDEST_REUSED,
    LaterFormatError,
    check_format,
    data_digest,
    fingerprint,
    migrate_run,
    store_attributes,
)
from lrtl.files.runs import CORRECTED
from lrtl.files.sources import recorded_sha256
from lrtl.files.whole import STAMP, sha256_of_folder
from lrtl.files.yaml_files import load_yaml
from lrtl.settings.comparing import TRAINED_BY, canonical, changed_settings, unread_settings
from lrtl.settings.subcommands import step_of
from lrtl.workflow.cache.records import ignored_flags, read_json, unread_inputs
from lrtl.workflow.jobs import Command, Job, portable

Record = Mapping[str, Any]  # the description in an output
Planned = Mapping[str, Job]  # the job that makes each path of the workflow

READ_BY_PATH = ("start", "targets", "masks")  # inputs that another experiment may take the place of
TAUGHT_BY = (
    "targets",
    "proposals",
    "footage_masks",
    "corrections",
)  # in the order of a run's `data`
NEW_FLAGS = ("origins",)  # an output is adopted although its command lacked these
UNREADABLE = (OSError, KeyError, TypeError, ValueError, yaml.YAMLError)


class LastRun(NamedTuple):
    """How a job last ran, according to Snakemake's metadata."""

    command: Command
    inputs: list[str]
    checksums: Mapping[str, str | None]  # of small inputs


def objections(
    job: Job,
    home: Path,
    planned: Planned,
    place_of: Callable[[str], str],
    history: Callable[[Job], LastRun | None],
) -> list[str]:
    """List why the output at `home` cannot be adopted as a job's. A missing input is not compared.

    Args:
        job: the job that would compute the output.
        home: the output, or a kept copy of it.
        planned: the jobs of the workflow by their outputs.
        place_of: finds the data that an input is to have, which may be in a kept copy.
        history: finds how a job last ran.

    Raises:
        LaterFormatError: a later release wrote the output.
    """
    moved = {path: place for path in job.inputs if (place := place_of(path)) != path}
    if not job.step.describes_itself:
        return [f"{path} has changed" for path in moved] or _command_changes(job, history(job))
    if "folder" in job.command.flags:
        return ["nothing tells which files it was imported from"]
    flags = {flag: [moved.get(v, v) for v in values] for flag, values in job.command.flags.items()}
    command = Command(job.command.verb, flags | {"out": [str(home)]})
    if moved:
        planned = {**planned, **{place: planned[path] for path, place in moved.items()}}
    try:
        reasons = changes(command, planned)
    except LaterFormatError:
        raise
    except UNREADABLE:
        return [f"the settings in {home} cannot be read"]
    # A description cannot be compared with a file that is missing.
    missing = [f for f in READ_BY_PATH if not all(Path(p).exists() for p in flags.get(f, []))]
    if missing and not reasons and (before := history(job)):
        now, was = job.command.meaning(), before.command.meaning()
        reasons = [f"it reads other files as --{f}" for f in missing if now.get(f) != was.get(f)]
    return reasons


def changed_description(job: Job, planned: Planned) -> list[str]:
    """Name by their config keys the settings that differ from those that an output states."""
    if job.step.describes_itself:
        with suppress(*UNREADABLE):
            return [text for text in changes(job.command, planned) if ", is now " in text]
    return []


def refuse_later_format(job: Job, home: Path) -> None:
    """Raise `LaterFormatError` if a later release wrote an output."""
    try:
        check_format(description(job.command.verb, home), home)
    except LaterFormatError:
        raise
    except UNREADABLE:
        pass


def states_its_data(job: Job, home: Path) -> bool:
    """Tell whether an output is a run that states the digest of the data that it read."""
    with suppress(*UNREADABLE):
        return job.step.trains and bool(description("train", home).get("data"))
    return False


def changes(command: Command, planned: Planned) -> list[str]:
    """List how the description in a command's output differs from the command.

    Raises:
        LaterFormatError: a later release wrote the output.
        OSError, KeyError, ValueError: its description is missing or damaged.
    """
    out = Path(command.value("out"))
    record = description(command.verb, out)
    version = check_format(record, out)
    if version < OLDEST_REUSED:
        return [f"format version {version} is no longer reused"]
    if _lies_elsewhere(record, command):
        return ["its excerpts are at other frames"]
    if command.step.trains:
        return [*dict.fromkeys(_run_changes(record, command, planned))]
    compare = {"prepare": _sequence_changes, "features": _feature_changes}
    return compare.get(command.verb, _store_changes)(record, command, planned)


def is_newer(path: str, other: str) -> bool:
    """Compare the modification times that Snakemake goes by. A folder has it in a file."""
    stamps = [p / STAMP if (p / STAMP).exists() else p for p in map(Path, (path, other))]
    return stamps[0].exists() and stamps[0].stat().st_mtime > stamps[1].stat().st_mtime


def description(verb: str, out: Path) -> Record:
    """Read what a sequence, store or run states of itself."""
    if step_of(verb).trains:
        return dict(load_yaml(out / "config.yaml"))
    if step_of(verb).writes_frames:
        return json.loads((out / "sequence.json").read_bytes())
    return store_attributes(out)


def _lies_elsewhere(record: Record, command: Command) -> bool:
    """Compare the positions of the excerpts in a store or run with a command's files."""
    files = [read_json(Path(path)) for path in command.flags.get("positions", [])]
    if not (files and "starts" in record):
        return bool(files) != ("starts" in record)
    stated = record["starts"] if command.step.trains else [record["starts"]]
    return any(one and one["starts"] != own for one, own in zip(files, stated, strict=False))


def _command_changes(job: Job, before: LastRun | None) -> list[str]:
    if before is None:
        return ["nothing tells what made it"]
    now, was = job.command.meaning(), before.command.meaning()
    unread = {path for flag in unread_inputs(job.command) for path in was.pop(flag, ())}
    flags = sorted({*now, *was} - {flag for flag in NEW_FLAGS if flag not in was})
    found = [f"{flag} has changed" for flag in flags if now.get(flag) != was.get(flag)]
    read = (path for path in before.inputs if path not in unread)
    if sorted(map(portable, read)) != sorted(map(portable, job.inputs)):
        return [*found, "it reads other files"]
    checksums = {portable(path): value or "" for path, value in before.checksums.items()}
    for path in job.inputs:
        if portable(path) == path:
            same = not is_newer(path, job.name)
        else:  # a bundled run may be reinstalled; its checksum files stand for it
            digest = digest_of(Path(path)) if path.endswith(".sha256") else None
            same = not digest or checksums.get(portable(path), "").endswith(digest.data)
        found += [] if same else [f"{path} has changed"]
    if job.step.output == "components":  # a network that was moved here has kept its date
        with suppress(*UNREADABLE):
            was = store_attributes(job.home)["weights_sha256"]
            found += _changed_file(was, job.command.value("weights"))
    return found


def _sequence_changes(record: Record, command: Command, _planned: Planned) -> list[str]:
    source, changed = record["source"], []
    if FRAMES in source:
        from lrtl.datasets.folder import folder_changes

        folders = map(Path, command.flags["archive"])
        return folder_changes(source, *folders, prepared=Path(command.value("out")))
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
    stored = dict(record)
    if "height" in record:
        stored["size"] = record["height"], record["width"]
    found = changed_settings(command.verb, stored, command.flags, ignored_flags(command))
    found += _changed_file(record.get("weights_sha256"), command.value("weights"))
    source = command.value("source") or command.value("sequence")
    if not source.endswith(".zarr"):
        return found + _changed_frames(record.get("content"), Path(source))
    if source in planned and "flow" in record:  # these tracks follow a flow, and have its size
        followed = record["flow"] | {key: record[key] for key in ("height", "width")}
        found += _store_changes(followed, planned[source].command, planned)
    return found


def _run_changes(record: Record, command: Command, planned: Planned) -> list[str]:
    record, flags = migrate_run(dict(record)), command.flags
    found = []
    for section in TRAINED_BY:
        stored = record.get(section) or {}
        # `adapt` takes its network from the run that it starts with.
        is_inherited = command.step.learns_from == "refined masks" and section == "network"
        inherited = stored if is_inherited else {}
        if stored:
            found += changed_settings(section, stored, inherited | flags, unread_settings(record))
    if command.step.self_trains:
        found += changed_settings("self_training", record.get("self_training") or {}, flags)
        was = sorted(frame for frames in record.get(CORRECTED, {}).values() for frame in frames)
        if was != sorted(Path(mask).stem for mask in flags.get("corrections", [])):
            found.append("corrections were added or removed")
    if canonical(record["seed"]) != canonical(flags["seed"]):
        found.append(f"the seed was {record['seed']}, is now {command.value('seed')}")
    found += _changed_file(record["network"]["backbone_weights"], command.value("backbone_weights"))
    if bool(record.get("start")) != bool(command.value("start")):
        found.append("its initial weights have changed")
    found += _changed_file(record.get("start"), command.value("start"))
    if command.step.learns_from == "synthetic scenes":
        return found
    sequences = [*map(Path, flags["sequences"])]
    if list(record["sequences"]) != [sequence.name for sequence in sequences]:
        was, now = _listed([*record["sequences"]]), _listed([path.name for path in sequences])
        found.append(f"its list of sequences was {was}, is now {now}")
    compare = (
        _adaptation_inputs if command.step.learns_from == "refined masks" else _training_inputs
    )
    return found + compare(record, command, planned)


def _training_inputs(record: Record, command: Command, planned: Planned) -> list[str]:
    flags, found = command.flags, []
    for kind in ("flow", "tracks"):
        if record.get(kind) and command.value(kind) in planned:
            found += _store_changes(record[kind], planned[command.value(kind)].command, planned)
    if [",".join(map(str, gaps)) for gaps in record.get("gaps", [])] != flags.get("gaps", []):
        found.append("the gaps of its datasets have changed")
    stores = [*map(Path, [one for k in ("flow", "tracks", "features") for one in flags.get(k, [])])]
    masks = [Path(one) for flag in TAUGHT_BY for one in flags.get(flag, [])]
    if found or not all(path.exists() for path in (*stores, *masks)):
        return found
    if record.get("data"):
        same = record["data"] == data_digest([*stores, *masks])
    elif record.get("inputs"):
        same = record["inputs"] == fingerprint(stores, masks)
    else:  # earlier releases recorded nothing of their pseudo-labels that is quick to compare
        weights = f"{command.value('out')}/weights.safetensors"
        same = not any(is_newer(str(folder), weights) for folder in masks)
    return [] if same else ["its flow, tracks or pseudo-labels have changed"]


def _adaptation_inputs(record: Record, command: Command, planned: Planned) -> list[str]:
    flags, found = command.flags, []
    for sequence in map(Path, flags["sequences"]):
        found += _changed_frames(record["sequences"].get(sequence.name), sequence)
    if record["flow"] and command.value("flow") in planned:
        gap, attributes = record["flow"]
        found += _store_changes(attributes, planned[command.value("flow")].command, planned)
        found += ["its gap has changed"] if canonical(gap) != canonical(flags["gap"]) else []
    masks = [*map(Path, flags["masks"])]
    read = [*map(Path, flags.get("flow", [])), *masks]
    if record.get("data") and all(map(Path.exists, read)):
        return found + ["its flow or pseudo-labels have changed"] * (
            record["data"] != data_digest(read)
        )
    if all(map(Path.exists, masks)) and record["masks"] != [*map(sha256_of_folder, masks)]:
        found.append("its pseudo-labels have changed")
    return found


def _changed_frames(was: str | None, sequence: Path) -> list[str]:
    return _changed(was, sequence, frames_sha256, "its frames have changed")


def _changed_file(was: str | None, path: str) -> list[str]:
    return _changed(was, Path(path), recorded_sha256, f"{path} has changed") if path else []


def _changed(was: str | None, path: Path, digest: Callable[[Path], Any], text: str) -> list[str]:
    return [text] if was and path.exists() and digest(path) != was else []


def _listed(names: list[str]) -> str:
    return ", ".join(names) if len(names) <= 3 else f"{names[0]} and {len(names) - 1} more"
