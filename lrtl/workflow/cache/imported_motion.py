"""Imported flow and tracks in the workflow: the labels of their files, and their warnings."""

import json
import logging
import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path

from lrtl.files.whole import WARNINGS
from lrtl.workflow.jobs import Job

MOTION_PATH = re.compile(
    r"(?P<root>.*/|)(?:(?P<gap>Flows_gap-?\d+)(?:/[^/]+){1,2}|Tracks/(?:[^/]+/)?(?P<file>[^/]+\.pt))"
)
REFUTED = re.compile("does not explain the frames|not visible in their own frame")
MAX_SHOWN = 5  # stores whose warnings are repeated in full

logger = logging.getLogger(__name__)


def motion_label(path: str) -> str:
    """Label a folder of flow or a track file, wherever it lies. Other text stays as it is."""
    match = MOTION_PATH.fullmatch(path)
    return (match["gap"] or match["file"]) if match else path


def earlier_labels(inputs: Mapping[str, str], lineage: dict[str, str]) -> Iterator[dict[str, str]]:
    """Yield the ways in which an earlier release may have labelled a job's inputs in a lineage.

    It labelled imported files by their paths. The lineage has these, also after the files moved.
    """
    matches = {label: m for label, path in inputs.items() if (m := MOTION_PATH.fullmatch(path))}
    if not matches:
        return
    if (known := "folders of motion") not in lineage:  # one search serves all sequences
        roots = {match["root"] for match in map(MOTION_PATH.fullmatch, lineage) if match}
        lineage[known] = json.dumps(sorted(roots))
    for root in json.loads(lineage[known]):
        yield {label: root + m.string[m.end("root") :] for label, m in matches.items()}


def _warnings_of(jobs: Iterable[Job]) -> dict[Path, list[str]]:
    found = {}
    for store in sorted(job.home for job in jobs if "folder" in job.command.flags):
        with suppress(OSError):
            found[store] = (store / WARNINGS).read_text("utf-8", "replace").splitlines()
    return found


def refuse_refuted(jobs: Iterable[Job]) -> None:
    """Raise `ValueError` for a store that an earlier release kept though the frames refute it."""
    texts = (text for own in _warnings_of(jobs).values() for text in own)
    if refuted := [*filter(REFUTED.search, texts)]:
        again = "To check the same files again, call once with `--forcerun flow tracks`."
        raise ValueError("\n".join([*refuted[:MAX_SHOWN], again]))


def warn_of_imports(jobs: Iterable[Job]) -> None:
    """Repeat the warnings that some finished jobs gave when they imported their stores."""
    if not (found := _warnings_of(jobs)):
        return
    lines = [f"- {text}" for store in [*found][:MAX_SHOWN] for text in found[store]]
    lines += [f"- See also {store / WARNINGS}" for store in [*found][MAX_SHOWN:]]
    logger.warning("\n".join(["Check this imported motion before you train on it:", *lines, ""]))


def warn_before_training(job: Job, producers: Mapping[str, Job]) -> None:
    """Repeat the warnings of the imported stores that a job reads, if it is a training run."""
    if job.step.trains:
        warn_of_imports(producers[path] for path in job.inputs if path in producers)
