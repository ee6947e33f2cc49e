"""The record of the release whose defaults a project uses, `results/defaults.yaml`.

The first call that runs writes it, and no later call changes it. The key `defaults` of the user's
config overrides it, so a project that drops this line gets its earlier outputs back.

Unless `config.yaml` has that key, the record also has a copy beside it, `lrtl-defaults.yaml`. That
gives a copy of the project without `results/` the same defaults.
"""

import logging
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import suppress
from glob import iglob
from pathlib import Path
from typing import Any, NamedTuple

import yaml

import lrtl
from lrtl.files.formats import check_format
from lrtl.files.whole import RECORD, whole_file
from lrtl.settings.excerpts import split_name
from lrtl.settings.layers import CONFIG, read_yaml
from lrtl.settings.releases import KEY, PRE_RELEASE, check_release, version_order
from lrtl.settings.resolve import KEPT_WINDOWS
from lrtl.workflow.records import read_json
from lrtl.workflow.replacing import RESULTS

PROJECT_FILE = RESULTS / "defaults.yaml"
PROJECT_COPY = Path("lrtl-defaults.yaml")
RECORD_FILES = (PROJECT_FILE, PROJECT_COPY)
HEADER = f"""\
# This project began with the defaults of this release of lrtl, and keeps them after an upgrade.
# The key `{KEY}` in config.yaml selects those of another release.
"""
FIRST_RECORDING = "0.8.0"  # the first release that writes the file
FIRST_SHIFTING = "0.7.0"  # it shifted the windows of new tracks, and kept using stored ones
# The files under results/ that state the version that wrote them, or that last used their output.
TRACK_STORES = "tracks/*/*/*.zarr*/zarr.json"
DESCRIPTIONS = ("datasets/*/*/sequence.json", "f*/*/*/*.zarr*/zarr.json", "runs/*/*/*/config.yaml")
RECORDS = (f"datasets/*/*/{RECORD}", f"runs/*/*/*/{RECORD}", f"scores/*/*/.*{RECORD}")
UNREADABLE = (OSError, ValueError, KeyError, TypeError)

logger = logging.getLogger(__name__)


class Project(NamedTuple):
    """The defaults of a working folder, unless its config names others."""

    release: str
    # By dataset, the stores of tracks that keep the windows and tracker from before 0.7.0.
    kept_windows: dict[str, list[str]]


def find_project(folder: Path = Path()) -> Project | None:
    """Read a folder's record, or work it out from its outputs. A new project has neither.

    Raises:
        ValueError: the record is not valid.
    """
    path = next(filter(Path.exists, (folder / name for name in RECORD_FILES)), None)
    if not path:
        return _from_outputs(folder / RESULTS)
    stated = read_yaml(path)
    kept = stated.get(KEPT_WINDOWS, {})
    if not isinstance(kept, dict) or not all(isinstance(names, list) for names in kept.values()):
        raise ValueError(f"{path}: {KEPT_WINDOWS} is not valid; restore the file, or delete it")
    return Project(check_release(stated.get(KEY), str(path)), kept)


def record_project(project: Project) -> None:
    """Write the record of the current folder unless it has one, and keep its copy the same."""
    kept = {KEPT_WINDOWS: project.kept_windows} if project.kept_windows else {}
    text = HEADER + yaml.safe_dump({KEY: project.release} | kept)
    try:
        if not PROJECT_FILE.exists():
            with whole_file(PROJECT_FILE) as path:
                path.write_text(text, "utf-8")
    except OSError as error:  # a call that computes nothing needs no write access
        logger.warning(f"Cannot write {PROJECT_FILE} ({error}).")
    with suppress(OSError):
        if PROJECT_COPY.exists():
            is_due = PROJECT_COPY.read_bytes() != text.encode()
        else:
            is_due = not stated_release(filter(Path.exists, [Path(CONFIG)]))
        if is_due:
            with whole_file(PROJECT_COPY, record=False) as path:
                path.write_bytes(text.encode())


def stated_release(files: Iterable[Path]) -> str | None:
    """Read the release that a project's own config names, if any."""
    return next(filter(None, (read_yaml(path).get(KEY) for path in files)), None)


def _from_outputs(results: Path) -> Project | None:
    """Find the last release that worked in a folder without recording it."""
    versions = {version for _, version, _ in _described(results, TRACK_STORES, *DESCRIPTIONS)}
    for path in _matches(results, *RECORDS):
        with suppress(*UNREADABLE):
            versions.add(str((read_json(path) or {})["code"]["version"]))
    known = [one for one in versions if version_order(one) <= version_order(lrtl.__version__)]
    # A later release would have written the record, so it counts only if that was deleted.
    earlier = [one for one in known if version_order(one) < version_order(FIRST_RECORDING)]
    if not known:
        return None
    release = max(earlier or known, key=version_order)
    return Project(release, _kept_windows(results) if release == FIRST_SHIFTING else {})


def _kept_windows(results: Path) -> dict[str, list[str]]:
    """Find the stores of earlier releases that version 0.7.0 has not mostly replaced."""
    earlier, lead = set[tuple[str, str]](), Counter[tuple[str, str]]()
    for path, version, attributes in _described(results, TRACK_STORES):
        dataset, name = path.parts[-4], split_name(path.parent.name.partition(".zarr")[0])[0]
        if version_order(version) < version_order(FIRST_SHIFTING):
            earlier.add((dataset, name))
        is_new = "windows" in attributes or name == "long_dis"
        lead[dataset, "long_flow" if name == "long_dis" else name] += -1 if is_new else 1
    kept: dict[str, list[str]] = {}
    for dataset, name in sorted(store for store in earlier if lead[store] >= 0):
        kept.setdefault(dataset, []).append(name)
    return kept


def _described(results: Path, *patterns: str) -> Iterator[tuple[Path, str, dict[str, Any]]]:
    """Read the descriptions of outputs, each with the release that wrote it."""
    for path in _matches(results, *patterns):
        with suppress(*UNREADABLE):
            stated = read_yaml(path) if path.suffix == ".yaml" else read_json(path) or {}
            stated = stated.get("attributes", stated)
            is_first = check_format(stated, path) == 1
            yield path, PRE_RELEASE if is_first else str(stated["version"]), stated


def _matches(results: Path, *patterns: str) -> Iterator[Path]:
    for pattern in patterns:  # unlike `Path.glob`, this follows links
        yield from (results / name for name in iglob(pattern, root_dir=results))
