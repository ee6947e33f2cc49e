"""Inputs and params of the jobs that score a run's snapshots."""

from typing import Any

from lrtl.files.runs import SNAPSHOTS, WEIGHTS
from lrtl.settings.flags import to_flags
from lrtl.settings.methods import AFFINITIES, DINOV2_AFFINITIES, PAPER_AFFINITIES
from lrtl.settings.resolve import AS_PAPER, at_preset, components_of, run_of, run_seeds
from lrtl.settings.types import TargetError
from lrtl.workflow.inputs.tables import Tables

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
            if not self._steps_not_shown(name)
            for seed in run_seeds(self.config, job.dataset)
        ]

    def features(self, job: Any) -> dict[str, list[str]]:
        """Inputs: the sequences, and the weights or features that the network and the cut read."""
        affinity = self._cut(job)["affinity"]
        weights = AFFINITIES[affinity].weights
        frames = self.paths.scored_frames(job, is_per_frame=True)
        name = self.paths.features_name(job, False, affinity in DINOV2_AFFINITIES, frames)
        where = f"{{dataset}}/{frames if name else ''}{{sequence}}"
        stores = f"results/features/{where}/{name}.zarr"
        return {
            "sequences": self.paths.every(f"results/datasets/{where}", scored=True)(job),
            "affinity_weights": [f"resources/weights/{weights}"] if weights else [],
            "features": self.paths.every(stores, scored=True)(job) if name else [],
        }

    def snapshots(self, job: Any) -> list[str]:
        """Input: the folder of the snapshots, if the job's run is one that keeps them."""
        if self.paths.entry(job).is_pretrained:
            return []
        return [self.paths.network(job)["weights"].replace(WEIGHTS, SNAPSHOTS)]

    def flags(self, job: Any) -> str:
        """Params: the settings of the cut, and the experiment's second look."""
        source = components_of(self.config, job.dataset, job.experiment)
        looks_again = self.config["experiments"][source].get("second_look", False)
        return to_flags(self._cut(job)) + " --second-look" * looks_again

    def _cut(self, job: Any) -> dict[str, Any]:
        self._check_experiment(job.experiment.removesuffix(AS_PAPER))
        merge = self.paths.settings(job)["merge"] | (self.config["paper_merge"] or {})
        if merge["affinity"] not in CUT_FEATURES:
            raise TargetError(
                "A learning curve needs the features of the paper's cut; set "
                f"paper_merge.affinity to one of {', '.join(CUT_FEATURES)}"
            )
        return {key: merge[key] for key in ("affinity", "affinity_floor")}

    def _check_experiment(self, experiment: str) -> None:
        """Refuse an experiment whose curve would be that of another one."""
        if steps := self._steps_not_shown(experiment):
            raise TargetError(
                f"{experiment} has no learning curve, because a curve cannot apply its "
                f"`{steps[0]}`; ask for the curve of an experiment without that key"
            )

    def _steps_not_shown(self, experiment: str) -> list[str]:
        stated = self.config["experiments"][experiment]
        stated = stated | at_preset(self.config, stated)
        steps = [key for key in ("mirrored", "adapt") if stated.get(key)]
        if stated.get("of"):
            steps += ["merge"] * bool(stated.get("merge")) + self._steps_not_shown(stated["of"])
        return steps
