"""Spare Snakemake the work that it would repeat for each of tens of thousands of jobs.

It has no option for that, so this module wraps some internal functions. None decides which jobs
run, and a Snakemake that lacks one of them only plans more slowly.
"""

import gc
from collections.abc import Callable, Generator, Iterable, Mapping
from contextlib import contextmanager
from functools import cache, lru_cache, partial
from inspect import isroutine
from string import Formatter
from typing import Any

import snakemake.common
import snakemake.io
import snakemake.rules
import snakemake.utils

MAX_FUNCTIONS = 4096  # with a known signature; a user's rule may make a new one for each job
JOB_FIELDS = frozenset(["input", "output", "params", "wildcards", "threads", "log"])


@cache
def install() -> list[str]:
    """Wrap the global functions once per process, and list those that were not found."""
    path = getattr(snakemake.io, "_IOFile", None)
    wrappers = [
        (snakemake.common, "get_function_params", _inspecting_once),
        (snakemake.rules, "get_function_params", _inspecting_once),
        (snakemake.rules, "Wildcards", _naming_once),
        (snakemake.io, "apply_wildcards", _parsing_constraints_once),
        (path, "__eq__", lambda _compare: str.__eq__),  # its own methods do the same in Python
        (path, "__hash__", lambda _hash: str.__hash__),
    ]
    missing = [name for owner, name, _ in wrappers if not (owner and hasattr(owner, name))]
    for owner, name, wrapper in wrappers:
        if name not in missing:
            setattr(owner, name, wrapper(getattr(owner, name)))
    return missing


@contextmanager
def building(dag: Any, rules: Iterable[Any]) -> Generator[None]:
    """Build a graph with one search for each file's rules, and one set of resources for all seeds.

    The latter holds only for those of `rules` that have a job per sequence. Snakemake computes a
    job's own resources again before it starts the job.
    """
    index = getattr(dag, "output_index", None)
    if index and hasattr(index, "match_producers"):
        index.match_producers = cache(index.match_producers)
    shared = [rule for rule in rules if hasattr(rule, "expand_resources")]
    shared = [rule for rule in shared if {"seed", "sequence"} <= rule.wildcard_names]
    for rule in shared:
        rule.expand_resources = partial(_once_for_all_seeds, rule.expand_resources, {})
    gc.disable()  # the graph stays, so looking for garbage in it only takes time
    try:
        yield
    finally:
        for rule in shared:
            del rule.expand_resources
        gc.freeze()
        gc.enable()


def shell_command(node: Any) -> str:
    """Give a job's `shellcmd`, without copying the Snakefile's globals unless it names one."""
    fields = _fields_of(node.rule.shellcmd)
    if not fields <= JOB_FIELDS:
        return node.shellcmd
    values = {name: getattr(node, name) for name in fields}
    try:
        return snakemake.utils.format(node.rule.shellcmd, **values)
    except AttributeError, LookupError, NameError:
        return node.shellcmd  # its error names the rule


@cache
def _fields_of(template: str) -> set[str]:
    fields = (field for _, field, _, _ in Formatter().parse(template) if field)
    return {field.partition(".")[0] for field in fields}


def _once_for_all_seeds(
    expand: Callable[..., Any], known: dict, wildcards: dict[str, str], *args: Any, **options: Any
) -> Any:
    key = frozenset((wildcards | {"seed": ""}).items())
    if key not in known:
        known[key] = expand(wildcards, *args, **options)
    return known[key]


def _inspecting_once(inspect: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Read the signature of a rule's function once. Other callables may not be hashable."""
    remembered = lru_cache(MAX_FUNCTIONS)(inspect)
    return lambda function: remembered(function) if isroutine(function) else inspect(function)


def _naming_once(kind: Any) -> Callable[..., list]:
    """Give each function of a job a copy of its `Wildcards`, which are slow to construct."""
    latest = lru_cache(1)(lambda *items: kind(fromdict=dict(items)))

    def copied(fromdict: Mapping[str, str]) -> list:
        original, copy = latest(*fromdict.items()), kind.__new__(kind)
        copy.extend(original)
        vars(copy).update(vars(original))
        return copy

    return copied


def _parsing_constraints_once(apply: Callable[..., str]) -> Callable[..., str]:
    """Fill in a pattern without its constraints, which list all sequences and experiments."""

    @cache
    def without_constraints(pattern: str, *names: str) -> str:
        return apply(pattern, {name: f"{{{name}}}" for name in names})

    def applied(pattern: Any, wildcards: Mapping[str, Any]) -> str:
        if isinstance(pattern, str) and "," in pattern:
            pattern = without_constraints(pattern, *wildcards.keys())
        return apply(pattern, wildcards)

    return applied
