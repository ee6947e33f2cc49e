"""Choose the rows of a dataset's table that are also scored under the paper's protocol."""

import logging
import os
from pathlib import Path
from typing import Any

from lrtl.files.runs import WEIGHTS
from lrtl.settings.methods import AFFINITIES, DINOV2_AFFINITIES, PAPER_AFFINITIES, network_entry
from lrtl.settings.resolve import as_paper, resolve, run_of, run_seeds
from lrtl.workflow.paths import Paths
from lrtl.workflow.records import read_record
from lrtl.workflow.submission import SUBMISSION

LISTED_IN = ("lrtl_table4", "additions")  # the papers' tables whose rows get both protocols

logger = logging.getLogger(__name__)


class ProtocolRows:
    """The rows that have both protocols. They are chosen once per call, before any job runs."""

    def __init__(self, paths: Paths) -> None:
        self.paths, self.config = paths, paths.config
        self.is_remote_job = SUBMISSION in os.environ
        self.chosen: dict[str, list[str]] = {}

    def of(self, job: Any) -> list[str]:
        """List those rows of a job's table."""
        dataset = job.dataset
        if dataset not in self.chosen:
            tables = filter(None, map(self.config["paper_tables"].get, LISTED_IN))
            listed = {name for table in tables for name in table["rows"].values()}
            rows = self.config["tables"].get(dataset, []) if self.paths.has_scores(job) else []
            rows = [name for name in rows if name in listed and self._has_features(dataset, name)]
            self.chosen[dataset] = [name for name in rows if not self._is_cleared(dataset, name)]
        return self.chosen[dataset]

    def _has_features(self, dataset: str, row: str) -> bool:
        """Tell whether the paper's cut needs no other kind of backbone than a row's network has."""
        if (merged := as_paper(self.config, row)) == row:
            return False
        run = resolve(self.config, *run_of(self.config, dataset, row))
        network = network_entry(run["network"]["network"])
        affinity = resolve(self.config, dataset, merged)["merge"]["affinity"]
        if affinity in DINOV2_AFFINITIES:
            return "features" in network.reads
        dino = {AFFINITIES[one].weights for one in PAPER_AFFINITIES} - {None}
        return affinity in PAPER_AFFINITIES and network.weights in dino

    def _is_cleared(self, dataset: str, row: str) -> bool:
        """Tell whether a row has only label-free scores, and the data behind them was deleted.

        Its table does not compute hours of features or training again without being asked.
        """
        merged = as_paper(self.config, row)
        for seed in run_seeds(self.config, dataset):
            own, wanted = (f"results/scores/{dataset}/{n}/seed{seed}.csv" for n in (row, merged))
            if not Path(own).exists() or Path(wanted).exists():
                continue
            if self.is_remote_job:  # the call that submitted the table has left this row out
                return True
            if deleted := [p for p in self._sources(dataset, row, seed) if not Path(p).exists()]:
                logger.warning(
                    f"{row} on {dataset} is not scored under the paper's protocol, because "
                    f"{deleted[0]} was deleted. To add that score, ask for {wanted}, and then "
                    "for the table again.\n"
                )
                return True
        return False

    def _sources(self, dataset: str, row: str, seed: int) -> list[str]:
        """List the weights of a row, and the stores that the records of its masks name."""
        on, trained = run_of(self.config, dataset, row)
        sources = [f"results/runs/{on}/{trained}/seed{seed}/{WEIGHTS}"]
        for name in self.paths.sequences(dataset, scored=True):
            record = read_record(Path(f"results/masks/{dataset}/{row}/seed{seed}/{name}"))
            settings = record.settings if record else {}
            sources += [settings[flag] for flag in ("components", "features") if flag in settings]
        return sources
