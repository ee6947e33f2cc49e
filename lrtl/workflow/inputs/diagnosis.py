"""Inputs and params of the rules that diagnose a run, or its motion before any training."""

from typing import Any

from lrtl.datasets.registry import is_benchmark
from lrtl.settings.flags import flag
from lrtl.settings.resolve import components_of, run_of
from lrtl.workflow.inputs.params import Wildcards, each_of
from lrtl.workflow.inputs.paths import Paths
from lrtl.workflow.inputs.remarks import Row, describe_pretrained

MOTION = "motion"  # in the place of a seed, for a diagnosis that needs no network
RUNS = f"seed[0-9]+|{MOTION}"


class Diagnoses:
    """Input and params functions of jobs whose wildcard `run` is one of `RUNS`."""

    def __init__(self, paths: Paths) -> None:
        self.paths, self.config = paths, paths.config

    def inputs(self, job: Any) -> dict[str, Any]:
        """Name the stores that training reads of a sequence, and the run's masks of it."""
        training, where = self._training(job), f"{job.dataset}/{job.sequence}"
        stores = self.paths.training_stores(training, job.dataset)
        files = {
            "sequence": f"results/datasets/{where}",
            "flow": f"results/flow/{where}/{stores['flow']}.zarr",
        }
        if self.paths.reads_tracks(training):
            files["tracks"] = f"results/tracks/{where}/{stores['tracks']}.zarr"
        has_own_loss = self.paths.settings(training)["losses"].get("custom_weight")
        if has_own_loss and stores["features"]:  # no other loss reads the network's input
            files["features"] = f"results/features/{where}/{stores['features']}.zarr"
            files["backbone_weights"] = self.paths.weights("network")(training)
        if self.paths.places_excerpts and (shape := self.paths.excerpts(training, job.dataset)):
            files["positions"] = f"results/excerpts/{where}/{shape}.json"
        if job.run != MOTION:
            source = components_of(self.config, job.dataset, job.experiment)
            own = f"{job.run}/{job.sequence}"
            files["soft_masks"] = f"results/components/{job.dataset}/{source}/{own}.zarr"
            files["masks"] = f"results/masks/{job.dataset}/{job.experiment}/{own}"
        return files

    def flags(self, job: Any) -> str:
        """Give the settings of that training run, with the shape of its excerpts."""
        training = self._training(job)
        settings = self.paths.flags("samples", "network", "losses")(training)
        shape = self.paths.excerpts(training, job.dataset)
        return f"{settings} {flag('stored_excerpts', str(shape))}" if shape else settings

    def rows(self, job: Any) -> list[str]:
        """List the diagnoses in a table. On a benchmark, a run has only the scored videos."""
        names = self.paths.sequences(job.dataset)
        if job.run != MOTION and is_benchmark(job.dataset):
            scored = self.paths.datasets[job.dataset].SCORED
            names = [name for name in names if name in scored] or names
        folder = f"results/diagnosis/{job.dataset}/{job.experiment}/{job.run}"
        return [f"{folder}/{name}.csv" for name in names]

    def remarks(self, job: Any) -> str:
        """Build the flags that say where pretrained networks have changed a run's J."""
        rows = [Row(job.experiment, job.dataset, job.experiment)] if job.run != MOTION else []
        return each_of("remarks", describe_pretrained(self.config, rows))

    def _training(self, job: Any) -> Wildcards:
        """Name the experiment that trains a job's network, on the job's dataset."""
        _, experiment = run_of(self.config, job.dataset, job.experiment)
        return Wildcards(dataset=job.dataset, experiment=experiment)
