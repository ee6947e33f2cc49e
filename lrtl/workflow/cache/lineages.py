"""The lineage of a training run, stored once for all the outputs that come from the run.

It has entries for every training video, so a copy in each video's records would be quadratic.
Those records only name a file in `LINEAGES`. The file outlives the run, which can therefore be
deleted or replaced. Without the file, the readers of a deleted run wait until it is trained again.
"""

import re
from dataclasses import dataclass, field
from pathlib import Path

from lrtl.files.digests import hash_values
from lrtl.workflow.cache.records import Digests, read_json, write_json
from lrtl.workflow.jobs import source_key

LINEAGES = Path("results/.lineage")
KEY = re.compile(r"[0-9a-f]{24}")


@dataclass
class Lineage:
    """The digests upstream of an output, as far back as the training runs that it comes from."""

    digests: Digests = field(default_factory=dict)  # by `lineage_key`, or by `source_key`
    runs: dict[str, str] = field(default_factory=dict)  # the name of each run's stored lineage
    keys: dict[str, str | None] = field(default_factory=dict)  # the `job_key`s foreseen with it


def without_paths(digests: Digests) -> Digests:
    """Replace the paths by which earlier releases named sources in a lineage."""
    return {key if KEY.fullmatch(key) else source_key(key): one for key, one in digests.items()}


def lineage_name(run: str, outputs: Digests) -> str:
    """Name the stored lineage of the run at a path that has these outputs."""
    return hash_values([run, outputs])[:24]


def read_lineage(name: str) -> Lineage | None:
    """Read a stored lineage. The result is None if it is missing or damaged."""
    is_name = isinstance(name, str) and re.fullmatch(r"[0-9a-f]+", name)
    stated = read_json(LINEAGES / f"{name}.json") if is_name else None
    if stated and all(isinstance(stated.get(key), dict) for key in ("lineage", "runs")):
        return Lineage(stated["lineage"], stated["runs"])
    return None


def store_lineage(name: str, lineage: Lineage) -> bool:
    """Add to a stored lineage, and tell whether it has changed."""
    before = read_lineage(name) or Lineage()
    after = Lineage(before.digests | lineage.digests, before.runs | lineage.runs)
    if after != before:
        write_json(LINEAGES / f"{name}.json", {"lineage": after.digests, "runs": after.runs})
    return after != before
