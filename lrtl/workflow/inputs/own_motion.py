"""Inputs and params of the jobs that import a user's flow or tracks."""

import logging
from collections.abc import Iterable
from os.path import expanduser
from pathlib import Path
from typing import Any

from lrtl.datasets.folder_rules import LayoutError, as_inputs
from lrtl.datasets.own_motion import flow_folder, motion_folders, track_files
from lrtl.files.limits import MAX_FLOW_BYTES, MAX_MEMBER_BYTES, TooLarge, check_bytes
from lrtl.settings.flags import flag
from lrtl.settings.methods import IMPORTED
from lrtl.settings.resolve import METHODS, stores_of
from lrtl.workflow.inputs.paths import Paths

logger = logging.getLogger(__name__)


class Imported:
    """The files of one kind of motion, `flow` or `tracks`, for the jobs of its rule."""

    def __init__(self, paths: Paths, kind: str) -> None:
        self.paths, self.kind, self.key = paths, kind, METHODS[kind][0]
        self.method = IMPORTED[kind]
        self.mentioned: set[str] = set()  # datasets

    def files(self, job: Any) -> list[str]:
        """Input: the folders of a sequence's flow, or its track files, if the job imports them."""
        settings, root = self.paths.settings(job)[self.kind], self._root(job.dataset)
        if settings[self.key] != self.method:
            if root and job.dataset not in self.mentioned:
                self._mention_unused(job.dataset, root)
            return []
        if not (root and root.is_dir()):
            problem = f"{root} is not a folder" if root else "no folder is named"
            remedy = f"set `datasets: {{{job.dataset}: {{motion: FOLDER}}}}`"
            raise LayoutError(f"{self.kind}.{self.key} is {self.method}, but {problem}; {remedy}")
        if self.kind == "flow":
            folders = [flow_folder(root, job.sequence, gap) for gap in settings["gaps"]]
            _refuse_large((path for one in folders for path in one.glob("*.flo")), MAX_FLOW_BYTES)
            return as_inputs(folders)
        files = track_files(root, job.sequence, self.paths.datasets[job.dataset].SEQUENCES)
        _refuse_large(files, MAX_MEMBER_BYTES)
        return as_inputs(files)

    def folder(self, job: Any) -> str:
        """Params: the flag of the dataset's folder, if the job imports from it."""
        is_imported = self.paths.settings(job)[self.kind][self.key] == self.method
        return flag("folder", str(self._root(job.dataset))) if is_imported else ""

    def _root(self, dataset: str) -> Path | None:
        stated = self.paths.config["datasets"].get(dataset) or {}
        folder = stated.get("motion") or stated.get("folder")
        return Path(expanduser(folder)) if folder else None

    def _mention_unused(self, dataset: str, root: Path) -> None:
        self.mentioned.add(dataset)
        config = self.paths.config
        rows = [None, *config["tables"].get(dataset, [])]
        if any(stores_of(config, dataset, row)[self.kind] == self.method for row in rows):
            return
        if folders := motion_folders(root, self.kind):
            logger.warning(
                f"Not used: {', '.join(map(str, folders))}. To import your {self.kind}, set "
                f"`{self.kind}: {{{self.key}: {self.method}}}` under datasets.{dataset}; "
                "docs/datasets.md describes the formats."
            )


def _refuse_large(files: Iterable[Path], limit: int) -> None:
    """Refuse an oversized file now, because the workflow hashes a job's inputs before it runs."""
    try:
        for path in filter(Path.is_file, files):
            check_bytes(path.stat().st_size, path, "compute it on smaller frames", limit)
    except TooLarge as error:
        raise LayoutError(str(error)) from None
