"""Scores of format version 1, which lack the columns that name their run."""

import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pandas as pd

SCORES_OF_RUN = re.compile(r"(.*)/scores/([^/]+)/([^/]+)/seed(\d+)\.csv")


def migrate_scores(
    rows: pd.DataFrame, path: Path, load_yaml: Callable[[Path], Any]
) -> pd.DataFrame:
    """Add the dataset, experiment, network and seed that the path of old scores stands for."""
    named = SCORES_OF_RUN.fullmatch(Path(path).absolute().as_posix())
    if "experiment" in rows or not named:
        return rows
    results, dataset, experiment, seed = named.groups()
    run = Path(results, "runs", dataset, experiment.partition(".")[0], f"seed{seed}/config.yaml")
    network = load_yaml(run)["network"]["network"] if run.exists() else None
    return rows.assign(dataset=dataset, experiment=experiment, network=network, seed=int(seed))
