"""Parameters and resources of the workflow's rules, as functions of their jobs."""

from collections.abc import Callable, Iterable
from functools import cache
from typing import Any

from lrtl.datasets.sparse import split_part
from lrtl.settings.flags import flag, to_flags

PerJob = Callable[..., Any]  # an input, params or resource function, which Snakemake calls per job
ANY_SEQUENCE = "\0"  # stands for a sequence's name; no path has this character


class Wildcards(dict[str, str]):
    """The wildcards of another job."""

    def __getattr__(self, name: str) -> str:
        return self[name]


def per_sequence(**inputs: str | PerJob) -> PerJob:
    """Join the named inputs of a rule with a job per sequence into one function, for `unpack`.

    Such jobs are most of a workflow, so each input function is called once for all sequences of a
    subfolder. Its result may hold the sequence's name, but must not depend on it in another way.
    Inputs without files are left out.
    """

    @cache
    def for_any(**wildcards: str) -> dict[str, Any]:
        job = Wildcards(wildcards)
        found = {name: one(job) if callable(one) else one for name, one in inputs.items()}
        return {name: paths for name, paths in found.items() if paths}

    def of(wildcards: Any) -> dict[str, Any]:
        part, sequence = split_part(wildcards.sequence)

        def named(paths: str | list[str]) -> str | list:
            if isinstance(paths, list):
                return [*map(named, paths)]
            # `replace` would drop Snakemake's flags from the path of a bundled file.
            return paths.replace(ANY_SEQUENCE, sequence) if ANY_SEQUENCE in paths else paths

        found = for_any(**dict(wildcards.items(), sequence=part + ANY_SEQUENCE))
        return {name: named(paths) for name, paths in found.items()}

    return of


def given(*names: str) -> PerJob:
    """Build a params function that turns the named inputs into flags, skipping absent ones."""

    def of(_wildcards: Any, input: Any) -> str:
        paths = {name: input.get(name) for name in names}
        return to_flags({name: files for name, files in paths.items() if files})

    return of


def device_flag(_wildcards: Any, resources: Any) -> str:
    """Keep a job on the CPU unless it has asked for a GPU, which another job may be using."""
    return "" if resources.get("gpu") or resources.get("gres") else flag("device", "cpu")


def each_of(name: str, values: Iterable[str]) -> str:
    """Repeat a flag for each value, as `--name=value`, so that values may begin with a dash."""
    return " ".join(flag(name, value) for value in values)


def folder_of(paths: list[str]) -> str:
    """Return the folder of paths that are all in the same folder."""
    return paths[0].rpartition("/")[0]


def memory(megabytes: Any) -> PerJob:
    """Build a resource function that multiplies a job's memory in MB by the attempt number."""

    def of(wildcards: Any, attempt: int) -> int:
        first = megabytes(wildcards) if callable(megabytes) else megabytes
        return first * attempt

    return of
