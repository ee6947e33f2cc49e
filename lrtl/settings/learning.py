"""Inputs and params of the jobs that score a run's snapshots."""

from typing import Any

from lrtl.settings.flags import to_flags
from lrtl.settings.methods import AFFINITIES, DINOV2_AFFINITIES, PAPER_AFFINITIES
from lrtl.settings.resolve import run_of, run_seeds
from lrtl.settings.tables import Tables
from lrtl.settings.types import require

CUT_FEATURES = (*PAPER_AFFINITIES, "colour")


class LearningCurves:
    """The learning curves of a config. Their cut has the features of `paper_merge`."""

    def __init__(self, tables: Tables) -> None:
        self.tables, self.paths, self.config = tables, tables.paths, tables.config

    def of_table(self, job: Any) -> list[str]:
        """Input: the curves of a main table. Only presets for a GPU have them by default."""
        if not self.config["presets"][self.config["preset"]].get("gpu"):
            return []
        return [
            f"results/learning/{job.dataset}/{name}/seed{seed}.csv"
            for name in self.tables.rows_under_protocol(job)
            if run_of(self.config, job.dataset, name) == (job.dataset, name)
            for seed in run_seeds(self.config, job.dataset)
        ]

    def features(self, job: Any) -> dict[str, list[str]]:
        """Inputs: the weights or the stored features that the network and the cut read."""
        affinity = self._cut(job)["affinity"]
        weights = AFFINITIES[affinity].weights
        name = self.paths.features_name(
            job, learnt=False, is_compared=affinity in DINOV2_AFFINITIES
        )
        stores = f"results/features/{{dataset}}/{{sequence}}/{name}.zarr"
        return {
            "affinity_weights": [f"resources/weights/{weights}"] if weights else [],
            "features": self.paths.every(stores, scored=True)(job) if name else [],
        }

    def flags(self, job: Any) -> str:
        """Params: the settings of the cut."""
        return to_flags(self._cut(job))

    def _cut(self, job: Any) -> dict[str, Any]:
        merge = self.paths.settings(job)["merge"] | (self.config["paper_merge"] or {})
        affinity, expected = merge["affinity"], f"one of {', '.join(CUT_FEATURES)} for a curve"
        require(affinity in CUT_FEATURES, "config.paper_merge.affinity", affinity, expected)
        return {"affinity": affinity, "affinity_floor": merge["affinity_floor"]}
