"""Protect stores and networks from rules that the cache cannot judge, such as edited ones.

Snakemake deletes a job's outputs before it runs, and it runs a job again after any edit.
"""

import re
from collections.abc import Iterable
from pathlib import Path

from lrtl.workflow.cache.records import record_path

STORE = re.compile(r"results/(flow|tracks|features)/.+\.zarr")
WEIGHTS = re.compile(r"results/runs/.+/seed\d+/weights\.safetensors")


def expensive_among(outputs: Iterable[str]) -> list[Path]:
    """List the finished stores, and the folders of finished runs, that have these outputs."""
    found = []
    for output in outputs:
        if STORE.fullmatch(output) and Path(output, "zarr.json").exists():
            found.append(Path(output))
        elif WEIGHTS.fullmatch(output) and Path(output).exists():
            found.append(Path(output).parent)
    return found


def refuse_deleting(rule: str, homes: Iterable[Path]) -> None:
    """Stop a rule from replacing what one of lrtl's rules has made.

    Raises:
        ValueError: one of these stores or runs has a record.
    """
    for home in homes:
        if record_path(home).exists():
            raise ValueError(
                f"The rule {rule} would compute {home} again, because the cache cannot judge an "
                "edited rule. Nothing was changed. Keep the rule's name, its outputs and its one "
                "call of lrtl; variables and a wrapper may stand before that call. To compute it "
                f"again, add --forcerun {rule}, which keeps a copy in results/replaced."
            )
