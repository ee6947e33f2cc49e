"""The record of a job: its settings, the digests of the data that it read, and those of its own.

The record is a hidden JSON file in the output's folder, or beside an output that is a file. It
therefore moves with the data. docs/reference/formats.md describes its keys.
"""

import json
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from lrtl.datasets.decoding import decoding_of
from lrtl.datasets.folder_rules import READER
from lrtl.datasets.registry import DATASETS
from lrtl.files.code import Code
from lrtl.files.digests import hash_values
from lrtl.files.formats import FORMAT, check_format, store_attributes
from lrtl.files.precisions import OUTCOMES
from lrtl.files.whole import RECORD, whole_file
from lrtl.settings.comparing import canonical, unread_settings
from lrtl.settings.custom import KEYS, upgraded
from lrtl.settings.methods import FOLLOW_FLOW, IMPORTED
from lrtl.workflow.cache.imported_motion import motion_label
from lrtl.workflow.jobs import Command, Job, portable

Settings = dict[str, str]
Digests = dict[str, str]


class Record(NamedTuple):
    """What made the outputs of a job."""

    settings: Settings
    inputs: Digests  # by the labels of `inputs_of`
    outputs: Digests  # by `output_label`
    # The digests upstream, by `lineage_key`. With them, an input that was deleted need not be made
    # again to find out whether this output is current. Those of training runs are in `runs`.
    lineage: Digests
    code: Code | None = None
    # The digest of the store that earlier releases left here. Their outputs have read that one.
    first: str | None = None
    imported: Digests | None = None  # of further user files that the job ran, by path
    runs: dict[str, str] | None = None  # the names of their stored lineages; see `lineages`


def record_path(home: Path) -> Path:
    """Find the place of the record of an output."""
    return home / RECORD if home.is_dir() else home.with_name(f".{home.name}{RECORD}")


def read_record(home: Path) -> Record | None:
    """Read the record of an output. A damaged one counts as none.

    Raises:
        LaterFormatError: a later release wrote it.
    """
    stated = read_json(record_path(home))
    if stated is None or type(stated.get("format")) is not int or stated["format"] < 1:
        return None
    check_format(stated, home)
    values: list[Any] = [stated.get(name) for name in Record._fields]
    if not all(isinstance(value, dict) for value in values[:4]):
        return None
    record = Record(*values)  # an earlier release labelled imported files by their paths
    settings = {k: upgraded(v) if k in KEYS.values() else v for k, v in record.settings.items()}
    inputs = {motion_label(k): v for k, v in record.inputs.items()}
    runs = record.runs if isinstance(record.runs, dict) else None
    return record._replace(settings=settings, inputs=inputs, runs=runs)


def write_record(home: Path, record: Record) -> None:
    """Write the record of an output that exists."""
    write_json(record_path(home), {"format": FORMAT} | record._asdict())


def read_json(path: Path) -> dict[str, Any] | None:
    """Read a JSON object. The result is None if the file is missing or holds something else."""
    with suppress(OSError, ValueError):
        stated = json.loads(path.read_bytes())
        return stated if isinstance(stated, dict) else None
    return None


def write_json(path: Path, values: Mapping[str, Any]) -> None:
    """Write a JSON object atomically."""
    with whole_file(path, record=False) as temporary:
        temporary.write_text(json.dumps(values, indent=0) + "\n")


def settings_of(job: Job) -> Settings:
    """Spell out the settings that determine a job's outputs.

    An output that describes itself does not depend on paths, so it stays current when it is moved.
    """
    command = job.command
    is_folder = command.step.output == "sequence" and command.value("dataset") not in DATASETS
    decoding = decoding_of(command.flags.get("archive" if is_folder else "recording", []))
    if not command.step.describes_itself:
        return {name: " ".join(words) for name, words in command.meaning().items()} | decoding
    inputs, ignored = set(job.inputs), {"out", *ignored_flags(command)}
    flags = {
        name: sorted(canonical(values)) if _is_unordered(command.verb, name) else values
        for name, values in command.flags.items()
        if name not in ignored and not inputs.issuperset(values or [""])
    }
    if masks := command.flags.get("corrections"):  # their digests do not tell their frames
        flags["corrections"] = [f"{Path(mask).parent.name}/{Path(mask).stem}" for mask in masks]
    meaning = Command(command.verb, flags).meaning()
    settings = {name: " ".join(words) for name, words in meaning.items()} | decoding
    return settings | READER if is_folder else settings


def serving(settings: Settings) -> list[Settings]:
    """List a job's settings, and then those with each other precision that it may compute in."""
    others = OUTCOMES.get(settings.get("precision", ""), ())
    return [settings, *(settings | {"precision": precision} for precision in others)]


def as_computed(job: Job, settings: Settings) -> Settings:
    """Put the precision that a finished store states in the place of the one that was asked for."""
    if "precision" not in settings or job.step.output not in ("flow", "tracks"):
        return settings
    with suppress(OSError, ValueError, KeyError):
        computed = settings | {"precision": store_attributes(job.home)["precision"]}
        return computed if computed in serving(settings) else settings
    return settings


def ignored_flags(command: Command) -> list[str]:
    """Name the flags that the chosen estimator, tracker or losses do not read."""
    ignored = ["coverage"] if command.value("queries") == "every_frame" else []
    if command.step.output == "flow" and "weights" not in command.flags:
        ignored += ["updates", "precision", "folder"]
    elif command.value("tracker") == IMPORTED["tracks"]:  # only the windows and the files count
        ignored += [name for name in command.flags if name not in ("tracker", "radius", "windows")]
    elif command.value("tracker") in FOLLOW_FLOW:
        ignored += ["size", "auxiliary", "points_per_call", "precision"]
    elif command.value("tracker") == "rendered":  # these tracks have the size of their scene
        ignored += ["size"]
    elif command.step.trains:
        weights = [name for name in command.flags if name.endswith("_weight")]
        losses = {name: canonical(command.flags[name]) != ("0",) for name in weights}
        losses["custom_reads_tracks"] = command.value("custom_reads_tracks") != "False"
        ignored += unread_settings(
            {"losses": losses, "training": command.flags, "network": command.flags}
        )
    return ignored


def unread_inputs(command: Command) -> list[str]:
    """Name the flags with which earlier releases gave a command files that it did not read."""
    return ["flow"] if command.step.output == "masks" and "flow" not in command.flags else []


def without_unread(record: Record, command: Command) -> Record:
    """Take a command's `unread_inputs` out of a record."""
    flags = unread_inputs(command)
    labels = {f"--{flag} 0" for flag in flags}
    return record._replace(
        settings={name: value for name, value in record.settings.items() if name not in flags},
        inputs={label: digest for label, digest in record.inputs.items() if label not in labels},
    )


def inputs_of(job: Job) -> dict[str, str]:
    """Label the paths that a job reads: by their flag and position, or else by themselves."""
    paths = dict.fromkeys(path for path in job.inputs if not path.endswith(".sha256"))
    labelled = {
        f"--{flag} {index}": path
        for flag, values in job.command.flags.items()
        for index, path in enumerate(values)
        if path in paths
    }
    named = set(labelled.values())
    return labelled | {motion_label(portable(path)): path for path in paths if path not in named}


def output_label(job: Job, output: str) -> str:
    """Name an output within its job. The label stays the same when a folder is renamed."""
    return "" if output == job.name else output.rpartition("/")[2]


def job_key(settings: Settings, inputs: Digests) -> str:
    """Hash all that determines the outputs of a job."""
    return hash_values([settings, inputs])[:24]


def lineage_key(key: str, output: str, frames_only: bool = False) -> str:
    """Name the data that the job with a `job_key` wrote to a path, or the frames in that data."""
    return hash_values([key, output, frames_only])[:24]


def _is_unordered(verb: str, flag: str) -> bool:
    return flag == "quad_gaps" or (verb, flag) == ("flow", "gaps")
