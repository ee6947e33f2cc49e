"""Which files belong together: the inputs of the workflow's jobs.

Functions that rules call with patterns return functions of a job's wildcards, as Snakemake's
inputs are.
"""

from collections.abc import Callable
from itertools import product
from pathlib import Path
from typing import Any

from snakemake.io import expand, local

from lrtl.datasets.folder_rules import LayoutError, as_inputs
from lrtl.datasets.registry import copy_of
from lrtl.datasets.sparse import with_neighbours
from lrtl.files.runs import FIXED_CAMERA
from lrtl.settings.excerpts import split_name
from lrtl.settings.methods import (
    BY_LABELS,
    MATCH_FEATURES,
    ON_STORED_FEATURES,
    PRETRAINED,
    PROPOSERS,
    SYNTHETIC,
)
from lrtl.settings.pretrained import fine_tunes, is_allowed
from lrtl.settings.resolve import (
    components_of,
    first_seed,
    run_of,
    run_seeds,
    store_overlay,
    tracks_follow,
)
from lrtl.workflow.inputs.job_settings import features_for
from lrtl.workflow.inputs.params import PerJob
from lrtl.workflow.inputs.partial_stores import PartialStores


def _shipped(run: Path, *names: str) -> list[str]:
    """Name files of a bundled run. They are local, because no storage of the workflow has them."""
    if run.is_relative_to(Path.cwd()):  # a checkout that was moved is the same
        run = run.relative_to(Path.cwd())
    return [local(str(run / name)) for name in names]


def _expand(pattern: str, values: dict[str, Any]) -> list[str]:
    """Fill in a pattern with all combinations of some values, like the slower `expand`."""
    used = {name: value for name, value in values.items() if f"{{{name}}}" in pattern}
    choices = (value if isinstance(value, list | tuple) else [value] for value in used.values())
    return [pattern.format_map(dict(zip(used, one, strict=True))) for one in product(*choices)]


class Paths(PartialStores):
    """The input functions of the rules, which also reach flags and settings through it."""

    def every(
        self,
        pattern: str,
        scored: bool = False,
        learnt: bool = False,
        needed: Callable[[Any], bool] = lambda _job: True,
        excerpts: bool = False,
        part_of: str = "",
    ) -> PerJob:
        """Input: a pattern for all sequences, experiments and seeds that a job does not name.

        Sequences are all, those that are `scored`, or those that the experiment is trained on; none
        of jobs by which the pattern is not `needed`.

        `{flow}` and `{tracks}` are the stores of its experiment, or of its data set, `{components}`
        is the experiment whose components it merges. With `excerpts`, they and `{features}` are
        the stores that hold only what its training reads. `{inference_flow}` has only the gaps that
        segmenting reads, and `{frames}` is the subfolder of a score that needs only some frames.
        The sequences that are `learnt` lie in the subfolder `part_of`.
        """

        def of(wildcards: Any) -> list[str]:
            named = dict(wildcards.items())
            experiment, paths = named.get("experiment"), []
            if not needed(wildcards):
                return []
            if learnt:
                trained = self.learnt(wildcards).items()
                sequences = {data: [part_of + name for name in names] for data, names in trained}
            else:
                sequences = {wildcards.dataset: self.sequences(wildcards.dataset, scored)}
            for dataset, names in sequences.items():
                values = {
                    "sequence": names,
                    "experiment": self.config["tables"].get(dataset, []),
                    "seed": run_seeds(self.config, dataset),
                    "components": experiment and components_of(self.config, dataset, experiment),
                }
                values |= self.stores_of(dataset, experiment) | named
                if excerpts:
                    values |= self.training_stores(wildcards, dataset)
                if "{inference_flow}" in pattern:
                    values["inference_flow"] = self.inference_flow(wildcards, str(values["flow"]))
                if "{frames}" in pattern:
                    values["frames"] = self.scored_frames(wildcards)
                paths += _expand(pattern, values | {"dataset": dataset})
            return paths

        return of

    def features(self, pattern: str, learnt: bool = False, merging: bool = False) -> PerJob:
        """Input: `every` store of features that a job's network, or its `merging`, reads."""

        def of(wildcards: Any) -> list[str]:
            affinity = merging and self.settings(wildcards)["merge"]["affinity"]
            if not (name := self.features_name(wildcards, learnt, affinity in ON_STORED_FEATURES)):
                return []
            if learnt:
                return self.every(pattern, learnt=True, excerpts=True)(wildcards)
            return self.every(pattern.replace("{features}", name))(wildcards)

        return of

    def positions(self, job: Any) -> list[str]:
        """Input: the files that place the excerpts of a training run, or of a store."""
        if not self.places_excerpts:
            return []
        if job.get("experiment"):
            shapes = {dataset: self.excerpts(job, dataset) for dataset in self.learnt(job)}
            found = [(d, s, shapes[d]) for d, names in self.learnt(job).items() for s in names]
        else:
            store = job.get("flow") or job.get("tracks") or job.fraction
            found = [(job.dataset, job.sequence, split_name(store)[1])]
        return [f"results/excerpts/{d}/{s}/{shape}.json" for d, s, shape in found if shape]

    def targets(self, pattern: str) -> PerJob:
        """Input: the masks a training learns from, of the first seed."""

        def of(wildcards: Any) -> list[str]:
            stated = self.config["experiments"][wildcards.experiment]
            if not (name := stated.get("targets")):
                return []
            seed = first_seed(self.config, wildcards.dataset)
            (masks,) = expand(pattern, targets=name, seed=seed, allow_missing=True)
            return self.every(masks, learnt=True)(wildcards)

        return of

    def judged(self, pattern: str) -> PerJob:
        """Input: the objects, of the first seed, that a job's network refines, if it does."""

        def of(wildcards: Any) -> list[str]:
            source = components_of(self.config, wildcards.dataset, wildcards.experiment)
            name = self.config["experiments"][source].get("refines")
            seed = first_seed(self.config, wildcards.dataset)
            (masks,) = expand(pattern, refines=str(name), seed=seed, allow_missing=True)
            return self.every(masks, scored=True)(wildcards) if name else []

        return of

    def sees_flow(self, wildcards: Any) -> bool:
        """Whether a job's network sees flow, or learns from it."""
        reads = self.entry(wildcards).reads
        return "flow" in reads or ("masks" not in reads and bool(self.adapt(wildcards)))

    def refined(self, pattern: str) -> PerJob:
        """Input: what the experiment made whose objects a job's network refines, if it does.

        A job that names no sequence has the first that is scored.
        """

        def of(wildcards: Any) -> list[str]:
            if not (name := self.config["experiments"][wildcards.experiment].get("refines")):
                return []
            sequence = wildcards.get("sequence") or self.sequences(wildcards.dataset, True)[0]
            return expand(pattern, **{**wildcards, "refines": name, "sequence": sequence})

        return of

    def taught(self, pattern: str) -> PerJob:
        """Input: the objects of all videos that a network goes on learning from."""

        def of(wildcards: Any) -> list[str]:
            stated = self.config["experiments"][wildcards.experiment]
            masks = pattern.replace("{taught}", stated.get("refines") or stated["targets"])
            return self.every(masks, learnt=True)(wildcards)

        return of

    def proposed(self, pattern: str) -> PerJob:
        """Input: `every` store of proposals a job merges by: its own, or of the first seed."""

        def of(wildcards: Any) -> list[str]:
            if not (proposer := PROPOSERS.get(self.settings(wildcards)["merge"]["affinity"])):
                return []
            run = f"{proposer}/seed{first_seed(self.config, wildcards.dataset)}"
            if self.entry(wildcards).is_pretrained:
                run = "{components}/seed{seed}"
            stores = self.every(pattern.replace("{run}", run))(wildcards)
            name = wildcards.get("sequence", "")  # training frames have no flow of their own
            return [path.replace(f"/{name}.", f"/{with_neighbours(name)}.") for path in stores]

        return of

    def tracked(self, wildcards: Any) -> str:
        """Input: what a job's tracker looks at, the flow that it follows or the frames."""
        where = f"{wildcards.dataset}/{wildcards.sequence}"
        flow = tracks_follow(self.config, wildcards.dataset, split_name(wildcards.tracks)[0])
        if flow and self.settings(wildcards)["tracks"]["tracker"] == "chained_flow":
            flow = self.inference_flow(wildcards, flow)
        return f"results/flow/{where}/{flow}.zarr" if flow else f"results/datasets/{where}"

    def matched(self, wildcards: Any) -> dict[str, str]:
        """Inputs: the frames and the features, if a job's tracker matches them."""
        if self.settings(wildcards)["tracks"]["tracker"] not in MATCH_FEATURES:
            return {}
        where = f"{wildcards.dataset}/{wildcards.sequence}"
        flow = str(tracks_follow(self.config, wildcards.dataset, wildcards.tracks))
        stated = self.settings(wildcards)["flow"] | store_overlay(self.config, "flow", flow)
        features = f"results/features/{where}/{features_for(stated['size'])}.zarr"
        return {"sequence": f"results/datasets/{where}", "features": features}

    def network(self, wildcards: Any, begin: bool = False) -> dict[str, Any]:
        """Inputs: the files of the run whose network a job uses, or begins with."""
        experiment = wildcards.experiment
        if begin:
            experiment = self.config["experiments"][experiment]["start"]
        names = ["weights.safetensors", "config.yaml"]
        sums = [f"{name}.sha256" for name in names]
        weights, config, *sums = self._run(wildcards, experiment, *names, *sums)
        return {"weights": weights, "config": config, "sums": sums}

    def fixed_camera(self, wildcards: Any) -> list[str]:
        """Input: the network for fixed cameras, if the run that a job uses trains one."""
        has_one = self.fixed_camera_steps(wildcards)
        return self._run(wildcards, wildcards.experiment, FIXED_CAMERA) if has_one else []

    def start(self, wildcards: Any) -> list[str]:
        """Input: the weights that a training begins with, if its experiment names some."""
        name = self.config["experiments"][wildcards.experiment].get("start")
        if name:
            return self._run(wildcards, name, "weights.safetensors")
        return _shipped(PRETRAINED, "weights.safetensors") if self._fine_tunes(wildcards) else []

    def prior(self, wildcards: Any) -> list[str]:
        """Input: the bundled LRTL network, for a probe or for merging a run that began with it."""
        has_probe = self.settings(wildcards)["merge"]["refinement"] == "probe"
        by_proposals = self.settings(wildcards)["merge"]["affinity"] != BY_LABELS
        is_used = has_probe and is_allowed(self.config)
        is_used |= by_proposals and self._fine_tunes(wildcards)
        return _shipped(PRETRAINED, "weights.safetensors") if is_used else []

    def _fine_tunes(self, wildcards: Any) -> bool:
        run = run_of(self.config, wildcards.dataset, wildcards.experiment)
        return fine_tunes(self.config, run[1], self.resolve(*run)["network"])

    def _run(self, wildcards: Any, experiment: str, *names: str) -> list[str]:
        """Files of the run that an experiment uses, of a job's seed."""
        dataset, experiment = run_of(self.config, wildcards.dataset, experiment)
        shipped = self.shipped_run(experiment, wildcards.seed) if dataset == SYNTHETIC else None
        if shipped:
            return _shipped(shipped, *names)
        return [f"results/runs/{dataset}/{experiment}/seed{wildcards.seed}/{n}" for n in names]

    def archive(self, wildcards: Any) -> str | list:
        """Input: what a sequence is published in; nothing if the data set makes it itself."""
        dataset, sequence = self.datasets[wildcards.dataset], wildcards.sequence
        if copy := copy_of(self.config, wildcards.dataset):
            from lrtl.datasets.davis_copy import sequence_folders

            return as_inputs(sequence_folders(copy, sequence))
        if self.is_folder(wildcards):
            if sequence not in dataset.SEQUENCES:  # the name is that of another dataset's sequence
                dataset.check(whole=False)
                raise LayoutError(f"{dataset.frames} has no sequence {sequence}")
            dataset.check_case(sequence, Path("results/datasets", wildcards.dataset))
            return as_inputs(dataset.archive_of(sequence))
        return dataset.archive_of(sequence) or []

    def weights(self, section: str) -> PerJob:
        """Input: the published file of a job's method in a stage, if it has one."""

        def of(wildcards: Any) -> str | list:
            name = self.method(section, wildcards).weights
            return f"resources/weights/{name}" if name else []

        return of

    def parts(self, pattern: str) -> PerJob:
        """Input: the marks of the jobs that share a sequence; none if one does it all."""
        count = self.config["split"]

        def of(wildcards: Any) -> list[str]:
            parts = range(1, count + 1) if count > 1 else []
            return expand(pattern, part=parts, **wildcards)

        return of
