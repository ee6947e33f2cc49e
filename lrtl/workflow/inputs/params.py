"""Parameters and resources of the workflow's rules, as functions of their jobs."""

from collections.abc import Callable, Iterable
from typing import Any

from lrtl.settings.flags import flag, to_flags

PerJob = Callable[..., Any]  # an input, params or resource function, which Snakemake calls per job


class Wildcards(dict[str, str]):
    """The wildcards of another job."""

    def __getattr__(self, name: str) -> str:
        return self[name]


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
