"""A verb that fails fails its job: at once, by name, with its log, for every rule."""

import re
from pathlib import Path

import pytest

from tests.failing_jobs import (
    PAPERS,
    TARGETS,
    assert_failed,
    lay_out_rest,
    run_targets,
)

pytestmark = pytest.mark.long

COPYING = {"run_foreground"}  # it does not call lrtl


def rules(folder: Path) -> set[str]:
    """The rules that run a command."""
    texts = (path.read_text() for path in (folder / "workflow/rules").glob("*.smk"))
    pattern = r"^(?:use rule \w+ as|rule) (\w+)((?:\n| .*\n|:.*\n)*)"
    found = (match for text in texts for match in re.findall(pattern, text, re.MULTILINE))
    return {name for name, body in found if "log:" in body}


@pytest.mark.parametrize("targets", [TARGETS, PAPERS], ids=["steps", "papers"])
def test_a_job_of_every_rule_fails_with_its_verb(checkout, targets):
    assert {*TARGETS, *PAPERS} == rules(checkout) - COPYING
    lay_out_rest(checkout, targets)
    assert_failed(checkout, targets, run_targets(checkout, targets))
