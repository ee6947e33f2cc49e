"""Which files belong together: the inputs of the workflow's jobs.

A job is what its wildcards say: `dataset`, `sequence`, `experiment`, `seed`, and `flow` or
`tracks`, the name of a store. Functions that rules call with patterns return functions of a job's
wildcards, as Snakemake's inputs and params are.
"""

from collections.abc import Callable
from pathlib import Path
from typing import Any

from snakemake.io import expand, local

from lrtl.datasets.clips import EXCERPT_MARK
from lrtl.datasets.folder_rules import LayoutError
from lrtl.datasets.registry import copy_of, datasets_of, folders_of
from lrtl.settings.excerpts import split_name, tracks_excerpts, training_excerpts
from lrtl.settings.flags import flag, to_flags
from lrtl.settings.methods import (
    IMPORTED,
    MATCH_FEATURES,
    MERGING,
    NETWORKS,
    ON_STORED_FEATURES,
    PRETRAINED,
    PROPOSERS,
    SYNTHETIC,
    Method,
    Network,
    network_entry,
)
from lrtl.settings.planned import check_run
from lrtl.settings.pretrained import fine_tunes, is_allowed
from lrtl.settings.resolve import (
    METHODS,
    at_preset,
    components_of,
    first_seed,
    resolve,
    resolve_store,
    run_of,
    run_seeds,
    sequence_names,
    shipped_run,
    store_overlay,
    stores_of,
    tracks_follow,
)
from lrtl.settings.stages import (
    CELL,
    PACE,
    PATCH,
    UPDATED_PATCHES,
    LossConfig,
    NetworkConfig,
    SamplesConfig,
)
from lrtl.workflow.params import PerJob, given


def features_for(size: list[int]) -> str:
    """Name the features with a patch per 16 px of flow. At `laptop`, training reads them too."""
    return "dinov2-{}x{}".format(*(PATCH * -(-side // (2 * CELL)) for side in size))


def _shipped(run: Path, *names: str) -> list[str]:
    """Name files of a bundled run. They are local, because no storage of the workflow has them."""
    if run.is_relative_to(Path.cwd()):  # a checkout that was moved is the same
        run = run.relative_to(Path.cwd())
    return [local(str(run / name)) for name in names]


class Paths:
    """Paths and flags of the jobs that a config asks for."""

    def __init__(self, config: dict) -> None:
        self.config, self.datasets = config, datasets_of(config)
        self.checked: set[tuple[str, str]] = set()  # data sets and experiments

    def sequences(self, dataset: str, scored: bool = False) -> list[str]:
        """The sequences of a data set, or those with ground truth, that the config leaves."""
        if dataset in folders_of(self.config):
            self.datasets[dataset].check(whole=self.config["sequences"] is None)
        shots = [name for name in self.config["clips"] if EXCERPT_MARK not in name]
        available = shots if dataset == "clips" else self.datasets[dataset].SEQUENCES
        names = sequence_names(self.config, tuple(available))
        if scored:
            names = [name for name in names if name in self.datasets[dataset].SCORED]
            if not names and dataset in folders_of(self.config):
                expected = self.datasets[dataset].annotations
                raise LayoutError(f"scores of {dataset} need ground truth in {expected}/SEQUENCE/")
            if not names:
                scored_on = ", ".join(self.datasets[dataset].SCORED)
                remedy = f"add one of {scored_on} to config.sequences"
                raise ValueError(f"none of the chosen sequences of {dataset} is scored; {remedy}")
        return names

    def is_folder(self, job: Any) -> bool:
        """Whether a job's dataset is a user's folder."""
        return job.dataset in folders_of(self.config)

    def has_scores(self, job: Any) -> bool:
        """Whether a job's table has scores. Only that of a folder may do without."""
        annotated = {*self.datasets[job.dataset].SCORED} & {*self.sequences(job.dataset)}
        return bool(annotated) or not self.is_folder(job)

    def settings(self, job: Any) -> dict[str, dict]:
        """The settings of a job: of its data set, its experiment and the store it makes."""
        experiment = job.get("experiment")
        if experiment and (job.dataset, experiment) not in self.checked:
            check_run(self.config, job.dataset, experiment)
            self.checked.add((job.dataset, experiment))
        for kind in ("flow", "tracks"):
            if name := job.get(kind):
                return resolve_store(self.config, job.dataset, kind, name)
        return resolve(self.config, job.dataset, experiment)

    def flags(self, *sections: str) -> PerJob:
        """Params: sections of a job's settings, but for those of `pace` and `tracking`."""
        apart = (*PACE, "windows")

        def of(wildcards: Any) -> str:
            stated = [self.settings(wildcards)[section] for section in sections]
            store = wildcards.get("flow") or wildcards.get("tracks") or ""
            if excerpts := split_name(store)[1]:
                stated.append({"excerpts": excerpts})
            return " ".join(to_flags({k: s[k] for k in s if k not in apart}) for s in stated)

        return of

    # Params of functions that take `output` do not make Snakemake run a job again when they change:
    # these settings leave the products the same.

    def pace(self, wildcards: Any, output: Any) -> str:
        """Params: settings of a training on which its result does not depend."""
        training = self.settings(wildcards)["training"]
        return to_flags({name: training[name] for name in PACE})

    def tracking(self, wildcards: Any, input: Any) -> str:
        """Params: the files that a tracker reads, and its windows.

        Snakemake does not compare these either, so tracks in a bucket outlast a new default.
        """
        is_shifted = self.settings(wildcards)["tracks"].get("windows") == "shifted"
        files = given("weights", "sequence", "features")(wildcards, input)
        return f"{files} --windows=shifted" if is_shifted else files

    def mirror(self, _wildcards: Any, output: Any) -> str:
        """Params: where published files are looked for first."""
        return flag("mirror", self.config["mirror"]) if self.config["mirror"] else ""

    def video_source(self, wildcards: Any) -> str:
        """Params: where MOVi-F's videos are; those of its stand-in are rendered."""
        source = self.config["movi_source"] if wildcards.dataset == "movi" else None
        return flag("source", source) if source else ""

    def every(
        self,
        pattern: str,
        scored: bool = False,
        learnt: bool = False,
        needed: Callable[[Any], bool] = lambda _job: True,
        excerpts: bool = False,
    ) -> PerJob:
        """Input: a pattern for all sequences, experiments and seeds that a job does not name.

        Sequences are all, those that are `scored`, or those that the experiment is trained on; none
        of jobs by which the pattern is not `needed`.

        `{flow}` and `{tracks}` are the stores of its experiment, or of its data set, `{components}`
        is the experiment whose components it merges. With `excerpts`, they and `{features}` are
        the stores that hold only what its training reads.
        """

        def of(wildcards: Any) -> list[str]:
            named = dict(wildcards.items())
            experiment, paths = named.get("experiment"), []
            if not needed(wildcards):
                return []
            if learnt:
                sequences = self.learnt(wildcards)
            else:
                sequences = {wildcards.dataset: self.sequences(wildcards.dataset, scored)}
            for dataset, names in sequences.items():
                values = {
                    "sequence": names,
                    "experiment": self.config["tables"].get(dataset, []),
                    "seed": run_seeds(self.config, dataset),
                    "components": experiment and components_of(self.config, dataset, experiment),
                }
                values |= stores_of(self.config, dataset, experiment) | named
                if excerpts:
                    values |= self._of_excerpts(wildcards, dataset)
                paths += expand(pattern, **values | {"dataset": dataset})
            return paths

        return of

    def _of_excerpts(self, job: Any, dataset: str) -> dict[str, str]:
        """Name a training run's stores of a dataset, as stores of excerpts where that suffices."""
        settings = resolve(self.config, dataset, job.experiment)
        samples, tracks = SamplesConfig(**self.settings(job)["samples"]), settings["tracks"]
        videos = sum(map(len, self.learnt(job).values()))
        excerpts = training_excerpts(samples, videos, settings["samples"]["quad_gaps"])
        names = stores_of(self.config, dataset, job.experiment)
        names["features"] = self.features_name(job, learnt=True, is_compared=False) or ""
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

    def learnt(self, wildcards: Any) -> dict[str, list[str]]:
        """The sequences that a job's experiment is trained on, by data set."""
        experiment, learnt = wildcards.experiment, {}
        stated = self.config["experiments"][experiment]
        for name in (wildcards.dataset, *stated.get("joint_with", [])):
            excerpts = [one for one in self.config["clips"] if EXCERPT_MARK in one]
            learnt[name] = excerpts if name == "clips" and excerpts else self.sequences(name)
            if stated.get("unseen"):
                learnt[name] = [n for n in learnt[name] if n not in self.datasets[name].SCORED]
                if not learnt[name]:
                    raise ValueError(
                        f"{experiment} needs a sequence of {name} that is not scored; add one"
                    )
        return learnt

    def gaps(self, wildcards: Any) -> str:
        """Params: the gaps at which each sequence is learnt from, if they are of many data sets."""
        learnt, gaps = self.learnt(wildcards), []
        for dataset, names in learnt.items():
            samples = resolve(self.config, dataset, wildcards.experiment)["samples"]
            gaps += [",".join(map(str, samples["quad_gaps"]))] * len(names)
        return to_flags({"gaps": gaps}) if len(learnt) > 1 else ""

    def reads_tracks(self, wildcards: Any) -> bool:
        """Whether a training has losses of tracks."""
        return LossConfig(**self.settings(wildcards)["losses"]).reads_tracks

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

    def features_name(self, wildcards: Any, learnt: bool, is_compared: bool) -> str | None:
        """Name the store of features that a job's network reads, or else that the job compares."""
        run = run_of(self.config, wildcards.dataset, wildcards.experiment)
        network = resolve(self.config, *run)["network"]
        if "features" not in network_entry(network["network"]).reads:
            return features_for(self.settings(wildcards)["flow"]["size"]) if is_compared else None
        trained = NetworkConfig(**network)
        size = (trained if learnt else trained.at_inference).frame_size
        name = "dinov2-{}x{}".format(*size)
        is_large = size[0] * size[1] >= UPDATED_PATCHES * PATCH**2
        if size != trained.frame_size and is_large and trained.encoded_fraction < 1:
            name += f"-{trained.encoded_fraction:g}"
        return name

    def targets(self, pattern: str) -> PerJob:
        """Input: the masks that a training learns from, of the first seed or of a `consensus`."""

        def of(wildcards: Any) -> list[str]:
            stated = self.config["experiments"][wildcards.experiment]
            if not (name := stated.get("targets")):
                return []
            seeds = stated.get("consensus") or [first_seed(self.config, wildcards.dataset)]
            each = expand(pattern, targets=name, seed=seeds, allow_missing=True)
            return [path for masks in each for path in self.every(masks, learnt=True)(wildcards)]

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
        reads = network_entry(self.architecture(wildcards)).reads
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

    def adapting(self, yes: bool) -> str:
        """Regex of the experiments that go on from a run on synthetic videos, or of all others."""
        experiments = self.config["experiments"]
        begun = [name for name, stated in experiments.items() if stated.get("start")]
        used = {name: resolve(self.config, "davis", name)["network"]["network"] for name in begun}
        return "|".join(n for n in experiments if network_entry(used.get(n)).is_pretrained == yes)

    def taught(self, pattern: str) -> PerJob:
        """Input: the objects of all videos that a network goes on learning from."""

        def of(wildcards: Any) -> list[str]:
            stated = self.config["experiments"][wildcards.experiment]
            masks = pattern.replace("{taught}", stated.get("refines") or stated["targets"])
            return self.every(masks, learnt=True)(wildcards)

        return of

    def adapt(self, wildcards: Any) -> str:
        """Params: steps that a network learns from a sequence before it segments that, if any."""
        stated = self.config["experiments"][wildcards.experiment]
        steps = (stated | at_preset(self.config, stated)).get("adapt")
        return flag("adapt", steps) if steps else ""

    def mirrored(self, wildcards: Any) -> str:
        """Params: whether a network sees the mirror images of frames, too."""
        stated = self.config["experiments"][wildcards.experiment]
        return "--mirrored" if stated.get("mirrored") else ""

    def second_look(self, wildcards: Any) -> str:
        """Params: whether a network is also applied to a crop of each frame."""
        stated = self.config["experiments"][wildcards.experiment]
        return "--second-look" if stated.get("second_look") else ""

    def gap(self, wildcards: Any) -> str:
        """Params: of which gap flow is looked at, the smallest that a data set is trained on."""
        return flag("gap", min(self.settings(wildcards)["samples"]["quad_gaps"]))

    def other_gap(self, wildcards: Any) -> str:
        """Params: another gap to learn from than `gap`, if there is flow of one both ways."""
        settings = self.settings(wildcards)
        gaps, usual = {*settings["flow"]["gaps"]}, settings["samples"]["quad_gaps"]
        others = [gap for gap in gaps if gap > 0 and -gap in gaps and gap != min(usual)]
        return flag("gap", max(others, key=lambda gap: (gap in usual, gap), default=min(usual)))

    def composes(self, wildcards: Any) -> str:
        """Params: whether a corrector of masks learns to make up features, too."""
        return flag("composes", self.settings(wildcards)["network"].get("composes", True))

    def architecture(self, wildcards: Any) -> str:
        """The network that a job uses: that of its run, which may be of another data set."""
        run = run_of(self.config, wildcards.dataset, wildcards.experiment)
        return resolve(self.config, *run)["network"]["network"]

    def proposed(self, pattern: str) -> PerJob:
        """Input: `every` store of proposals a job merges by: its own, or of the first seed."""

        def of(wildcards: Any) -> list[str]:
            if not (proposer := PROPOSERS.get(self.settings(wildcards)["merge"]["affinity"])):
                return []
            run = f"{proposer}/seed{first_seed(self.config, wildcards.dataset)}"
            if network_entry(self.architecture(wildcards)).is_pretrained:
                run = "{components}/seed{seed}"
            return self.every(pattern.replace("{run}", run))(wildcards)

        return of

    def tells_apart(self, wildcards: Any) -> bool:
        """Whether a job's components are objects, or a cue for separating objects."""
        entry = network_entry(self.architecture(wildcards))
        return entry.per_object or entry.hints_objects

    def tracked(self, wildcards: Any) -> str:
        """Input: what a job's tracker looks at, the flow that it follows or the frames."""
        where = f"{wildcards.dataset}/{wildcards.sequence}"
        flow = tracks_follow(self.config, wildcards.dataset, split_name(wildcards.tracks)[0])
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

    def start(self, wildcards: Any) -> list[str]:
        """Input: the weights that a training begins with, if its experiment names some."""
        name = self.config["experiments"][wildcards.experiment].get("start")
        if name:
            return self._run(wildcards, name, "weights.safetensors")
        return _shipped(PRETRAINED, "weights.safetensors") if self._fine_tunes(wildcards) else []

    def prior(self, wildcards: Any) -> list[str]:
        """Input: the bundled LRTL network, for a probe or for merging a run that began with it."""
        has_probe = self.settings(wildcards)["merge"]["refinement"] == "probe"
        is_used = (has_probe and is_allowed(self.config)) or self._fine_tunes(wildcards)
        return _shipped(PRETRAINED, "weights.safetensors") if is_used else []

    def _fine_tunes(self, wildcards: Any) -> bool:
        run = run_of(self.config, wildcards.dataset, wildcards.experiment)
        return fine_tunes(self.config, run[1], resolve(self.config, *run)["network"])

    def _run(self, wildcards: Any, experiment: str, *names: str) -> list[str]:
        """Files of the run that an experiment uses, of a job's seed."""
        dataset, experiment = run_of(self.config, wildcards.dataset, experiment)
        shipped = (
            shipped_run(self.config, experiment, wildcards.seed) if dataset == SYNTHETIC else None
        )
        if shipped:
            return _shipped(shipped, *names)
        return [f"results/runs/{dataset}/{experiment}/seed{wildcards.seed}/{n}" for n in names]

    def archive(self, wildcards: Any) -> str | list:
        """Input: what a sequence is published in; nothing if the data set makes it itself."""
        dataset, sequence = self.datasets[wildcards.dataset], wildcards.sequence
        if copy := copy_of(self.config, wildcards.dataset):
            from lrtl.datasets.davis_copy import sequence_folders

            return sequence_folders(copy, sequence)
        if self.is_folder(wildcards):
            if sequence not in dataset.SEQUENCES:  # the name is that of another dataset's sequence
                dataset.check(whole=False)
                raise LayoutError(f"{dataset.frames} has no sequence {sequence}")
            dataset.check_case(sequence, Path("results/datasets", wildcards.dataset))
        return dataset.archive_of(sequence) or []

    def method(self, section: str, wildcards: Any) -> Method | Network:
        """What does a job's work: its estimator, tracker or network, or a part of its merging."""
        if section == "network":
            return NETWORKS[self.architecture(wildcards)]
        if section in MERGING:
            return MERGING[section][self.settings(wildcards)["merge"].get(section, "none")]
        name, methods = METHODS[section]
        return methods[self.settings(wildcards)[section][name]]

    def weights(self, section: str) -> PerJob:
        """Input: the published file of a job's method in a stage, if it has one."""

        def of(wildcards: Any) -> str | list:
            name = self.method(section, wildcards).weights
            return f"resources/weights/{name}" if name else []

        return of

    def merges_by_network(self, wildcards: Any) -> bool:
        """Whether any part of a job's merging runs a published network."""
        return any(self.method(part, wildcards).weights for part in MERGING)

    def merging_time(self, wildcards: Any) -> str:
        """Resource: for merging, of which features and CRFs take seconds a frame."""
        outlines = self.settings(wildcards)["merge"]["outlines"]
        slow = outlines not in ("components", "appearance")
        return "3h" if slow or self.merges_by_network(wildcards) else "20m"

    def parts(self, pattern: str) -> PerJob:
        """Input: the marks of the jobs that share a sequence; none if one does it all."""
        count = self.config["split"]

        def of(wildcards: Any) -> list[str]:
            parts = range(1, count + 1) if count > 1 else []
            return expand(pattern, part=parts, **wildcards)

        return of
