"""The public surface of 0.14.0 is still there, and asks for nothing more."""

import re
from typing import get_type_hints

import pytest

import lrtl
from tests.compat.fixtures import HERE, PROMISED, RELEASES
from tests.compat.surface import surface
from tests.dry_runs import dry_run

REQUIRED = "must give "
RELEASED = set((RELEASES / PROMISED / "surface.txt").read_text().splitlines())
REMOVED = set((HERE / "removed.txt").read_text().splitlines())


@pytest.fixture(scope="module")
def now(tmp_path_factory):
    names = {line.split()[1] for line in RELEASED if line.startswith("python ")}
    names -= {line.removeprefix("python ") for line in REMOVED}
    listed = dry_run(tmp_path_factory.mktemp("rules"), "--list-rules").text  # some come from a loop
    return {*surface(names), *(f"rule {name}" for name in re.findall(r"^\w+", listed, re.M))}


def test_no_name_is_gone(now):
    """Unless it was removed on purpose. The changelog then gives its replacement."""
    gone = {line for line in RELEASED - now if not line.startswith(REQUIRED)}
    assert gone == REMOVED


def test_no_further_flag_argument_or_key_is_required(now):
    owners = {line.removeprefix("python ").rpartition(" ")[0] for line in RELEASED}
    added = {line.removeprefix(REQUIRED) for line in now - RELEASED if line.startswith(REQUIRED)}
    assert {line for line in added if line.rpartition(" ")[0] in owners} == set()


@pytest.mark.parametrize("name", ["segment", "predict", "predict_objects", "load_network"])
def test_the_annotations_of_a_public_function_can_be_read(name):
    assert "return" in get_type_hints(getattr(lrtl, name))
