"""Which of a call's jobs wait for which, and the tables that they serve."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from pathlib import Path

from lrtl.files.images import natural
from lrtl.workflow.jobs import Job

MAX_NAMED_TABLES = 6


class JobGraph:
    """The dependencies among some jobs. A job is known by its index."""

    def __init__(self, jobs: Sequence[Job]) -> None:
        self.jobs = jobs

    @cached_property
    def _sources(self) -> list[set[int]]:
        makers = defaultdict(list)  # the parts of a store share its output
        for index, job in enumerate(self.jobs):
            for path in job.outputs:
                makers[path].append(index)
        paths = ((*job.inputs, *job.outputs[:1]) for job in self.jobs)
        return [{index for path in own for index in makers.get(path, ())} for own in paths]

    def needed_by(self, targets: Iterable[int]) -> set[int]:
        """Find some jobs with all those that they wait for."""
        found = {*targets}
        waiting = [*found]
        while waiting:
            new = self._sources[waiting.pop()] - found
            found |= new
            waiting += new
        return found

    def longest_chain(self, hours: Mapping[int, float]) -> float:
        """Add up the longest chain of jobs that wait for each other. Sources must come first."""
        ends: list[float] = []
        for index, job in enumerate(self.jobs):
            sources = (one for one in self._sources[index] if one < index)
            if "part" in job.command.flags:  # the parts of a store run side by side
                sources = (one for one in sources if self.jobs[one].name != job.name)
            ends.append(hours.get(index, 0) + max((ends[one] for one in sources), default=0))
        return max(ends, default=0)

    @cached_property
    def tables(self) -> dict[str, set[int]]:
        """The jobs that each table needs, by its name, in the order of the names."""
        names = {
            job.wildcards.get("table") or Path(job.name).stem: index
            for index, job in enumerate(self.jobs)
            if job.command.verb.endswith("table")
        }
        return {name: self.needed_by([names[name]]) for name in sorted(names, key=natural)}

    @property
    def papers(self) -> dict[str, set[int]]:
        """The jobs that each whole paper needs, by the name of its target."""
        pages = (n for n, job in enumerate(self.jobs) if job.command.verb == "paper-page")
        return dict(sorted((self.jobs[index].rule, self.needed_by([index])) for index in pages))

    def describe_users(self, indices: Iterable[int]) -> str:
        """Name the tables that need any of some jobs. The text is empty if none does."""
        wanted = {*indices}
        names = [name for name, needed in self.tables.items() if not wanted.isdisjoint(needed)]
        if len(names) > MAX_NAMED_TABLES and len(names) == len(self.tables):
            return f"all {len(names)} tables"
        return ", ".join(names)
