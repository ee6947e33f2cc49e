"""Protect stores and networks from rules that the cache cannot judge, such as edited ones.

Snakemake deletes a job's outputs before it runs, and it runs a job again after any edit.
"""

import os
import re
from collections.abc import Iterable, Iterator
from pathlib import Path

from lrtl.files.runs import WEIGHTS
from lrtl.workflow.cache.records import record_path
from lrtl.workflow.cache.replacing import REPLACED, RESULTS
from lrtl.workflow.cache.users_files import users_files

STORE = re.compile(r"results/(flow|tracks|features)/.+\.zarr")
RUN = re.compile(r"results/runs/.+/seed\d+")


def expensive_among(outputs: Iterable[str]) -> list[Path]:
    """List the finished stores and runs that would go with some outputs, which may hold them."""
    return [folder for output in outputs for folder in _folders_of(output) if _is_expensive(folder)]


def edited_within(outputs: Iterable[str]) -> list[Path]:
    """List the folders of lrtl's that some outputs hold, and in which a user has worked."""
    folders = (folder for output in outputs for folder in _folders_of(output))
    return [folder for folder in folders if record_path(folder).exists() and users_files(folder)]


def _is_expensive(folder: Path) -> bool:
    if STORE.fullmatch(folder.as_posix()):
        return (folder / "zarr.json").exists()
    return bool(RUN.fullmatch(folder.as_posix())) and (folder / WEIGHTS).exists()


def _folders_of(output: str) -> Iterator[Path]:
    """List the folders of results at or below an output, or the run whose weights it is."""
    path = Path(os.path.relpath(output))
    if not path.is_relative_to(RESULTS) or path.is_relative_to(REPLACED):
        return
    if path.name == WEIGHTS:
        yield path.parent
    for folder, subfolders, _ in path.walk():
        yield folder
        if folder.suffix == ".zarr":
            subfolders.clear()


def refuse_deleting(rule: str, homes: Iterable[Path]) -> None:
    """Stop a rule from replacing what one of lrtl's rules has made.

    Raises:
        ValueError: one of these stores or runs has a record.
    """
    for home in homes:
        if record_path(home).exists():
            raise ValueError(
                f"The rule {rule} would delete {home}, because the cache cannot judge an edited "
                "or added rule. Nothing was changed. Give an added rule other outputs. In an "
                "edited one, keep the name, the outputs and the one call of lrtl; variables and a "
                f"wrapper may stand before that call. To go on, add --forcerun {rule}, which keeps "
                "a copy in results/replaced."
            )
