"""The inputs of the rules that have joint jobs, or read their outputs."""

import re
from collections.abc import Callable
from functools import cache, cached_property
from typing import Any

from snakemake.io import flag as annotate

from lrtl.datasets.registry import DATASETS
from lrtl.datasets.sparse import PART, split_part
from lrtl.settings.flags import flag, to_flags
from lrtl.workflow.inputs.params import PerJob, Wildcards, given
from lrtl.workflow.inputs.paths import Paths
from lrtl.workflow.joint.jobs import EACH, SCORED, SET, UNSCORED, for_sequence
from lrtl.workflow.joint.nodes import STANDS_FOR
from lrtl.workflow.rules import own_rules

Files = str | list[str]

ANY_SEQUENCE = "\0"  # stands for a sequence's name; no path has this character
STAGE = re.compile("results/(components|masks|objects)/")
# The subcommands of the rules that write or read a marker.
CALL = re.compile(r"lrtl (components|merge|objects|foreground|score|comparison)\b")


def sequence_or_set(sequence: str) -> str:
    """Extend the pattern of a sequence's name to the wildcard of a rule that has joint jobs."""
    return f"(?:{PART})?(?:{sequence}|{SET.pattern})"


class Joint:
    """Chooses between joint jobs and a job for each sequence.

    Args:
        paths: the input functions of the rules.
        workflow: Snakemake's workflow.
    """

    def __init__(self, paths: Paths, workflow: Any) -> None:
        self.paths, self.workflow = paths, workflow
        self.sets_of = cache(self._sets_of)

    @cached_property
    def _is_possible(self) -> bool:
        """Whether the cache judges all rules concerned. A bucket passes on only declared files."""
        if self.workflow.storage_settings.default_storage_provider is not None:
            return False
        others = {*self.workflow.rules} - own_rules(self.workflow.rules)
        writes = any(STAGE.search(path) for rule in others for path in rule.output)
        return not writes and not any(CALL.search(rule.shellcmd or "") for rule in others)

    def covers(self, dataset: str) -> bool:
        """Tell whether a dataset has joint jobs. A user's has none, as a video may be damaged."""
        return dataset in DATASETS and dataset != "clips" and self._is_possible

    def _sets_of(self, dataset: str) -> dict[str, list[str]]:
        names, scored = self.paths.sequences(dataset), DATASETS[dataset].SCORED
        return {
            SCORED: [name for name in names if name in scored],
            UNSCORED: [name for name in names if name not in scored],
        }

    def members_of(self, rule: str) -> Callable[[Any], list[str]]:
        """Build a function that names the sequences of a rule's joint job. Others have none."""

        def of(wildcards: Any) -> list[str]:
            if not (found := SET.search(wildcards.sequence)):
                return []
            share = self.workflow.lrtl_adapter.joint.names_in_share(rule, wildcards)
            return share or self.sets_of(wildcards.dataset)[found[0]]

        return of

    def of_sets(self, inputs: PerJob) -> PerJob:
        """Input: markers in the place of some paths, which cover all or the scored sequences."""

        def of(wildcards: Any) -> list[str]:
            if not self.covers(wildcards.dataset):
                return inputs(wildcards)
            sets = self.sets_of(wildcards.dataset)
            set_of = {name: own for own, names in sets.items() for name in names}
            markers: dict[str, list[str]] = {}
            for path in inputs(wildcards):
                folder, _, file = path.rpartition("/")
                name = file.removesuffix(".zarr")
                marker = f"{folder}/{file.replace(name, set_of[name], 1)}"
                markers.setdefault(marker, []).append(path)
            return [annotate(marker, STANDS_FOR, paths) for marker, paths in markers.items()]

        return of

    def spelled_out(self, name: str, inputs: PerJob) -> PerJob:
        """Params: the paths for which the input `name`, from `of_sets(inputs)`, stands."""

        def of(wildcards: Any, input: Any) -> list[str]:
            return inputs(wildcards) if self.covers(wildcards.dataset) else [*input.get(name)]

        return of


class PerSequence:
    """The named inputs of a rule that has a job for a sequence, or for a set of them.

    Each input function is called once for all sequences of a subfolder. Its result may hold the
    sequence's name, but must not depend on it in another way. Inputs without files are left out.
    """

    def __init__(self, members: Callable[[Any], list[str]], **inputs: str | PerJob) -> None:
        self.members, self.named = members, inputs
        self._for_any = cache(self._find)

    def inputs(self, wildcards: Any) -> dict[str, Any]:
        """Inputs, for `unpack`. A joint job reads the markers of earlier stages."""
        found = self._paths(wildcards)
        if not (names := self.members(wildcards)):
            return found
        return {key: _of_members(paths, names) for key, paths in found.items()}

    def flags(self, wildcards: Any, input: Any) -> str:
        """Params: a flag for each input, and the sequences of a joint job."""
        if not (names := self.members(wildcards)):
            return given(*self.named)(wildcards, input)
        return f"{to_flags(self._paths(wildcards))} {flag(EACH, ','.join(names))}"

    def _find(self, **wildcards: str) -> dict[str, Files]:
        job = Wildcards(wildcards)
        found: dict[str, Any] = {
            key: one.format_map(job) if isinstance(one, str) else one(job)
            for key, one in self.named.items()
        }
        return {key: paths for key, paths in found.items() if paths}

    def _paths(self, wildcards: Any) -> dict[str, Files]:
        part, sequence = split_part(wildcards.sequence)

        def named(path: Any) -> Any:
            if isinstance(path, list):
                return [*map(named, path)]
            # `replace` would drop Snakemake's flags from the path of a bundled file.
            return path.replace(ANY_SEQUENCE, sequence) if ANY_SEQUENCE in path else path

        found = self._for_any(**dict(wildcards.items(), sequence=part + ANY_SEQUENCE))
        return {key: named(paths) for key, paths in found.items()}


def _of_members(path: Files, names: list[str]) -> list[str]:
    if isinstance(path, list):
        return [member for one in path for member in _of_members(one, names)]
    if not SET.search(path):
        return [path]
    paths = [for_sequence(path, name) for name in names]
    return [annotate(path, STANDS_FOR, paths)] if STAGE.match(path) else paths
