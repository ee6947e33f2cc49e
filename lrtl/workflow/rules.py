"""Tell lrtl's own rules from those of users, and describe their jobs."""

import re
from collections.abc import Iterable, Mapping
from typing import Any

from lrtl.files.runs import SNAPSHOTS
from lrtl.settings.layers import ROOT
from lrtl.workflow.jobs import Command, Job

WORDS = r"(\\\n|[^;&|\n])*"  # of one command, which may be continued over lines
# Variables and a wrapper such as `nice` may stand before the call.
SOLE_CALL = re.compile(
    rf"(\s*(#.*|export {WORDS})\n)*\s*{WORDS}(?<!\S)lrtl {WORDS}2>&1 \| tee \S+\s*"
)
RULE_NAME = re.compile(r"^(?:use rule \w+ as|rule) (\w+)", re.MULTILINE)
PART_MARK = re.compile(r"\.part\d+$")  # such a file only marks that a part of a store is done
SNAPSHOT_FOLDER = re.compile(rf"results/runs/.+/seed\d+/{SNAPSHOTS}$")


def own_rules(rules: Iterable[Any]) -> set[Any]:
    """Select lrtl's rules by name, unless a user has added further shell commands."""
    texts = (path.read_text("utf-8") for path in (ROOT / "workflow/rules").glob("*.smk"))
    shipped = RULE_NAME.findall("\n".join(texts))
    return {one for one in rules if one.name in shipped and SOLE_CALL.fullmatch(one.shellcmd or "")}


def describe(
    rule: str,
    wildcards: Mapping[str, str] | None,
    command: Command,
    inputs: Iterable[str],
    outputs: Iterable[str],
) -> Job:
    """Make a job without its resources. The output of a part of a store is that store.

    The folder of a run's snapshots is left out; see `lrtl.workflow.cache.curves`.
    """
    outputs = [path for path in outputs if not SNAPSHOT_FOLDER.search(path)]
    read = tuple(str(path) for path in inputs if not PART_MARK.search(path))
    written = (command.value("out"),) if "part" in command.flags else tuple(map(str, outputs))
    return Job(rule, wildcards or {}, {}, command, read, written)
