"""Tell the user which defaults a project keeps, and what is wrong with them."""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from typing import Any, NamedTuple

import lrtl
from lrtl.settings.layers import ROOT, read_yaml
from lrtl.settings.releases import KEY, layer_files
from lrtl.settings.resolve import resolve, resolve_store
from lrtl.workflow.jobs import SECTIONS_READ, Job
from lrtl.workflow.project import Project

Config = dict[str, Any]


class Defaults(NamedTuple):
    """The defaults of a call."""

    project: Project
    config: Config  # the checked one, whose `KEY` may name another release than the project's
    newest: Callable[[], Config]  # loads the same config over today's defaults
    is_inferred: bool  # whether the project's release was worked out from its outputs

    def describe(self, jobs: Iterable[Job]) -> list[str]:
        """Write a notice if the release was inferred, or if it has faults that affect some jobs."""
        release, version = self.config[KEY], lrtl.__version__
        if release == version:
            return []
        faults = [*dict.fromkeys(self._faults(jobs))]
        is_guess = release == self.project.release and self.is_inferred
        if not faults and not is_guess:
            return []
        reason = ", the last release that worked in this folder" * is_guess
        lines = [f"This project uses the defaults of lrtl {release}{reason}."]
        if faults:
            lines[0] += " Newer ones correct these faults:"
            lines += [f"- {fault}" for fault in faults]
        lines += [
            f"  `{KEY}: {version}` in config.yaml selects the newest. "
            f"A dry run with `--config {KEY}={version}` shows their cost."
        ]
        return ["\n".join(lines)]

    def describe_move(self) -> str:
        """Name both releases, if the config has moved the project to other defaults."""
        now, was = self.config[KEY], self.project.release
        return f"the defaults of {now} in place of {was}" if now != was else ""

    def _faults(self, jobs: Iterable[Job]) -> Iterator[str]:
        """Name the wrong values that jobs read, and that they would not read with new defaults."""
        jobs = [*jobs]
        kinds = {(job.command.verb, *_subject(job)) for job in jobs}
        faults = [one for path in layer_files(ROOT) for one in read_yaml(path).get("faults", ())]
        with suppress(ValueError):  # the user's settings may not fit the newest defaults
            configs = self.config, self.newest()
            for fault in faults:
                if "flag" in fault:
                    now, new = (one.get(fault["setting"]) for one in configs)
                    is_read = any(job.command.value(fault["flag"], "0") != "0" for job in jobs)
                    yield from [fault["text"]] * (is_read and now == fault["value"] != new)
                    continue
                section, key = fault["setting"].split(".")
                for subcommand, *subject in kinds:
                    if section in SECTIONS_READ.get(subcommand, ()):
                        now, new = (_settings(one, *subject)[section].get(key) for one in configs)
                        yield from [fault["text"]] * (now == fault["value"] != new)


def _subject(job: Job) -> tuple[str, str, str]:
    dataset, experiment, tracks = (
        job.wildcards.get(name, "") for name in ("dataset", "experiment", "tracks")
    )
    return dataset, experiment, tracks


def _settings(config: Config, dataset: str, experiment: str, tracks: str) -> Config:
    if tracks:
        return resolve_store(config, dataset, "tracks", tracks)
    return resolve(config, dataset, experiment)
