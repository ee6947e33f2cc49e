"""Name the stores that hold only what their readers need: some gaps, excerpts or annotated frames.

With `complete_stores`, flow has all gaps and scores come from masks of all frames.
"""

from collections.abc import Iterable
from typing import Any

from lrtl.datasets.sparse import ANNOTATED
from lrtl.settings.excerpts import Excerpts, tracks_excerpts, training_excerpts, with_gaps
from lrtl.settings.labels import is_paper_merging
from lrtl.settings.methods import FOLLOW_FLOW, IMPORTED
from lrtl.settings.resolve import at_preset, components_of
from lrtl.settings.stages import SamplesConfig
from lrtl.settings.steps import may_read_flow
from lrtl.workflow.inputs.job_flags import JobFlags
from lrtl.workflow.inputs.params import Wildcards


class PartialStores(JobFlags):
    """The names of the stores and sequences that a job reads."""

    @property
    def places_excerpts(self) -> bool:
        """Whether the rule `excerpts` chooses the excerpts."""
        return self.config.get("excerpt_choice") == "events"

    def excerpts(self, job: Any, dataset: str) -> Excerpts | None:
        """Describe the excerpts that a training run reads of a dataset."""
        gaps = self.resolve(dataset, job.experiment)["samples"]["quad_gaps"]
        videos = None if self.places_excerpts else sum(map(len, self.learnt(job).values()))
        return training_excerpts(SamplesConfig(**self.settings(job)["samples"]), videos, gaps)

    def training_stores(self, job: Any, dataset: str) -> dict[str, str]:
        """Name a training run's flow, tracks and features of a dataset."""
        settings, own = self.resolve(dataset, job.experiment), self.settings(job)
        samples, tracks = SamplesConfig(**own["samples"]), settings["tracks"]
        gaps, excerpts = settings["samples"]["quad_gaps"], self.excerpts(job, dataset)
        names = dict(self.stores_of(dataset, job.experiment))
        names["features"] = self.features_name(job, learnt=True, is_compared=False) or ""
        is_followed = tracks["tracker"] in FOLLOW_FLOW and self.reads_tracks(job)
        if not (samples.flows_per_image > 1 or own["losses"]["target_confidence"] or is_followed):
            names["flow"] = self._with_only(dataset, names["flow"], gaps)
        is_imported = settings["flow"]["estimator"] == IMPORTED["flow"]
        is_sparse = {
            "flow": not is_imported and samples.flows_per_image == 1,
            "tracks": not samples.neighbours
            and tracks_excerpts(tracks["tracker"], tracks["queries"]),
            "features": True,
        }
        return {
            kind: f"{name}.{excerpts}" if excerpts and is_sparse[kind] else name
            for kind, name in names.items()
        }

    def inference_flow(self, job: Any, name: str) -> str:
        """Name the part of a store of flow that networks, merging and chained tracks read."""
        if job.get("experiment") and self._adapts(job.dataset, job.experiment):
            return name
        return self._with_only(
            job.dataset, name, {1, min(self.settings(job)["samples"]["quad_gaps"])}
        )

    def scored_frames(self, job: Any, is_per_frame: bool = False) -> str:
        """Give `ANNOTATED` if an experiment's score needs only those frames, and else nothing.

        Args:
            job: names the dataset and the experiment.
            is_per_frame: whether the job has the paper's merging, whatever the experiment's is.
        """
        is_sparse = getattr(self.datasets[job.dataset], "SPARSE", False)
        if self.config["complete_stores"] or not is_sparse:
            return ""
        is_per_frame = is_per_frame or is_paper_merging(self.settings(job)["merge"])
        reads_image = {*self.entry(job).reads} <= {"frames", "features"}
        is_enough = is_per_frame and reads_image and not self._adapts(job.dataset, job.experiment)
        return ANNOTATED if is_enough else ""

    def reads_neighbours(self, dataset: str, experiment: str) -> bool:
        """Tell whether an experiment needs other frames to segment one."""
        own = Wildcards(dataset=dataset, experiment=experiment)
        return not {*self.entry(own).reads} <= {"frames", "features"} or (
            may_read_flow(self.settings(own)["merge"], has_prior=False)
            or self._adapts(dataset, experiment)
        )

    def _adapts(self, dataset: str, experiment: str) -> bool:
        stated = self.config["experiments"][components_of(self.config, dataset, experiment)]
        return bool((stated | at_preset(self.config, stated)).get("adapt"))

    def _with_only(self, dataset: str, name: str, gaps: Iterable[int]) -> str:
        """Name the store with both signs of some gaps, unless the complete one is needed anyway."""
        usual, flow = (
            self.resolve(dataset),
            self.resolve_store(dataset, "flow", name),
        )
        stored, read = {*flow["flow"]["gaps"]}, _both_signs(gaps)
        trains_on_all = stored <= _both_signs(usual["samples"]["quad_gaps"])
        is_needed = name == usual["flow"]["estimator"] and (
            usual["tracks"]["tracker"] in FOLLOW_FLOW
            or (trains_on_all and not usual["samples"]["excerpts"])
        )
        is_imported = flow["flow"]["estimator"] == IMPORTED["flow"]
        if self.config["complete_stores"] or is_needed or is_imported or not read < stored:
            return name
        return with_gaps(name, gaps)


def _both_signs(gaps: Iterable[int]) -> set[int]:
    return {sign * gap for gap in gaps for sign in (-1, 1)}
