"""The public surface of every release is still there, and asks for nothing more."""

import re
from collections import defaultdict

import pytest

from lrtl.compat.commands import RENAMED_RULES, upgrade_command
from lrtl.compat.config import migrate
from tests.compat.fixtures import COMMITS, FIRST, RELEASES
from tests.compat.surface import surface
from tests.dry_runs import dry_run

REQUIRED = "must give "


def surface_of(commit):
    return set((RELEASES / commit / "surface.txt").read_text().splitlines())


@pytest.fixture(scope="module")
def now(tmp_path_factory):
    lines = set().union(*map(surface_of, COMMITS))
    names = {line.split()[1] for line in lines if line.startswith("python ")}
    listed = dry_run(tmp_path_factory.mktemp("rules"), "--list-rules").text  # some come from a loop
    return {*surface(names), *(f"rule {name}" for name in re.findall(r"^\w+", listed, re.M))}


def flags_of(lines, prefix="lrtl "):
    """Group the flags of some lines by their subcommand."""
    flags = defaultdict(set)
    for verb, flag in (line.split()[-2:] for line in lines if line.startswith(prefix)):
        flags[verb].add(flag)
    return flags


def upgraded(verb, flags):
    """List the subcommands that a call with these flags runs today, each with its flags."""
    calls = upgrade_command([verb, *(f"{flag}=1" for flag in sorted(flags))])
    return [(name, {word.partition("=")[0] for word in words}) for name, *words in calls]


def as_today(line):
    """Translate a line of the first release as lrtl does."""
    kind, *words = line.split()
    if kind == "rule":
        return [f"rule {name}" for name in RENAMED_RULES.get(words[0], words)]
    if kind == "config" and words[0] == "evaluation":
        return ["config top evaluation"]
    if kind == "config" and words[0] != "top":
        return [f"config {name} {words[1]}" for name in migrate({words[0]: {words[1]: 1}})[0]]
    return [line]


@pytest.mark.parametrize("commit", COMMITS)
def test_every_call_is_accepted_with_all_of_its_flags_or_the_fewest(commit, now):
    released = surface_of(commit)
    known, required = flags_of(now), flags_of(now, f"{REQUIRED}lrtl ")
    fewest, wrong = flags_of(released, f"{REQUIRED}lrtl "), []
    for verb, flags in flags_of(released).items():
        for name, given in upgraded(verb, flags):
            wrong += [f"lrtl {name} has no {flag}" for flag in given - known[name]]
        for name, given in upgraded(verb, fewest[verb]):
            wrong += [f"lrtl {name} requires {flag}" for flag in required[name] - given]
    assert not wrong


@pytest.mark.parametrize("commit", COMMITS)
def test_no_other_name_is_gone(commit, now):
    names = {line for line in surface_of(commit) if not line.startswith(("lrtl ", REQUIRED))}
    if commit == FIRST:
        names = {new for line in names for new in as_today(line)}
    assert names - now == set()


@pytest.mark.parametrize("commit", COMMITS)
def test_no_further_argument_or_key_is_required(commit, now):
    released = surface_of(commit)
    # The first release's config is completed by its migration, which test_stored.py runs.
    kinds = ("python ",) if commit == FIRST else ("python ", "config ")
    described = (
        line.split()[:2] for line in released if line.startswith(kinds) and line.count(" ") > 1
    )
    owners = {name if kind == "python" else f"config {name}" for kind, name in described}
    added = {line.removeprefix(REQUIRED) for line in now - released if line.startswith(REQUIRED)}
    assert {line for line in added if line.rpartition(" ")[0] in owners} == set()
