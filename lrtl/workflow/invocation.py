"""How Snakemake was called, as plain data."""

from collections.abc import Collection
from typing import Any, NamedTuple

from lrtl.settings.overridden import Keys


class Call(NamedTuple):
    """How Snakemake was called."""

    dry_run: bool
    on_cluster: bool
    conda: bool
    config: dict[str, Any]  # the checked one
    written: Collection[Keys]  # the settings that the user has written
    gpu_jobs: int = 1  # that a local call runs at once
