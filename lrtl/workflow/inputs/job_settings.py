"""Look up a job's sequences, settings and methods in the config.

A job is given by its wildcards: `dataset`, `sequence`, `experiment`, `seed`, and `flow` or
`tracks`, the name of a store.
"""

from functools import cache, partial
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from lrtl.datasets.folder_rules import LayoutError
from lrtl.datasets.registry import datasets_of, folders_of, is_benchmark
from lrtl.datasets.sparse import FRAMES, is_consecutive
from lrtl.settings.custom import unpinned
from lrtl.settings.methods import MERGING, Method, Network, network_entry, network_in
from lrtl.settings.planned import check_run
from lrtl.settings.resolve import (
    METHODS,
    has_teachers,
    resolve,
    resolve_store,
    run_of,
    sequence_names,
    shipped_run,
    stores_of,
)
from lrtl.settings.stages import CELL, PATCH, UPDATED_PATCHES, LossConfig, NetworkConfig
from lrtl.workflow.inputs.corrections import fits_frame
from lrtl.workflow.inputs.training_videos import sample_videos, student_of, with_more_steps


def features_for(size: list[int]) -> str:
    """Name the features with a patch per 16 px of flow. At `laptop`, training reads them too."""
    return "dinov2-{}x{}".format(*(PATCH * -(-side // (2 * CELL)) for side in size))


class JobSettings:
    """The sequences, settings and methods of the jobs that a config asks for."""

    def __init__(self, config: dict) -> None:
        self.config, self.datasets = config, datasets_of(config)
        self.checked: set[tuple[str, str]] = set()  # data sets and experiments
        # Thousands of jobs share their settings, so callers must not change the results.
        self.resolve = cache(partial(resolve, config))
        self.resolve_store = cache(partial(resolve_store, config))
        self.stores_of = cache(partial(stores_of, config))
        self.sequence_names = cache(partial(sequence_names, config))
        self.shipped_run = cache(partial(shipped_run, config))

    def sequences(self, dataset: str, scored: bool = False) -> list[str]:
        """The sequences of a data set, or those with ground truth, that the config leaves."""
        if dataset in folders_of(self.config):
            self.datasets[dataset].check(whole=self.config["sequences"] is None)
        available = self.datasets[dataset].SEQUENCES
        names = self.sequence_names(tuple(available), dataset)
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
                return self.resolve_store(job.dataset, kind, name)
        return self.resolve(job.dataset, experiment)

    def learnt(self, wildcards: Any) -> dict[str, list[str]]:
        """The sequences that a job's experiment is trained on, by data set."""
        experiment, learnt = wildcards.experiment, {}
        stated = self.config["experiments"][experiment]
        for name in (wildcards.dataset, *stated.get("joint_with", [])):
            learnt[name] = self.sequences(name)
            if has_teachers(stated) and is_benchmark(name) and not stated.get("unseen"):
                # Its teachers have seen all videos. It needs only those that a table segments.
                scored = [n for n in learnt[name] if n in self.datasets[name].SCORED]
                learnt[name] = scored or learnt[name]
            if stated.get("unseen"):
                learnt[name] = [n for n in learnt[name] if n not in self.datasets[name].SCORED]
                if not learnt[name]:
                    raise ValueError(
                        f"{experiment} needs a sequence of {name} that is not scored; add one"
                    )
            learnt[name] = sample_videos(self.config, name, experiment, learnt[name])
        return learnt

    def training(self, job: Any) -> dict[str, Any]:
        """Give the section `training` of a job, with the steps that its number of videos needs."""
        training = self.settings(job)["training"]
        if not student_of(self.config, job.dataset, job.experiment):
            return training
        return with_more_steps(training, sum(map(len, self.learnt(job).values())))

    def teaching_frames(self, wildcards: Any) -> str:
        """Return `@framesN/` for self-training, and an empty string otherwise."""
        if not has_teachers(self.config["experiments"][wildcards.experiment]):
            return ""
        return FRAMES.format(self.settings(wildcards)["self_training"]["clips"])

    def fixed_camera_steps(self, wildcards: Any) -> int:
        """Count the training steps of the network for fixed cameras in the run that a job uses."""
        run = run_of(self.config, wildcards.dataset, wildcards.experiment)
        if not has_teachers(self.config["experiments"][run[1]]):
            return 0
        return self.resolve(*run)["self_training"]["fixed_camera_steps"]

    def corrections(self, dataset: str, experiment: str) -> dict[tuple[str, str], list[Path]]:
        """List by dataset and sequence the corrected masks that a run itself is trained on."""
        if not has_teachers(self.config["experiments"][experiment]):
            return {}
        learnt = self.learnt(SimpleNamespace(dataset=dataset, experiment=experiment))
        found = {}
        for name in filter(folders_of(self.config).__contains__, learnt):
            folder = self.datasets[name]
            for sequence in filter(folder.corrections.get, learnt[name]):
                masks, recording = folder.corrections[sequence], folder.recording(sequence)
                found[name, sequence] = [mask for mask in masks if fits_frame(mask, recording)]
        return {place: masks for place, masks in found.items() if masks}

    def corrections_behind(self, dataset: str, experiment: str) -> set[tuple[str, str, str]]:
        """Find the dataset, sequence and frame of each correction that shapes some masks.

        It may reach them through another experiment's network or masks.
        """
        if not folders_of(self.config):
            return set()
        stated = self.config["experiments"][experiment]
        refined = stated.get("refines")
        found = self.corrections_behind(dataset, refined) if refined else set()
        dataset = stated.get("trained_on") or dataset
        own = self.corrections(dataset, experiment).items()
        found |= {(*place, mask.stem) for place, masks in own for mask in masks}
        sources = [*map(stated.get, ("of", "start", "targets")), *(stated.get("teachers") or ())]
        return found.union(*(self.corrections_behind(dataset, one) for one in sources if one))

    def reads_tracks(self, wildcards: Any) -> bool:
        """Whether a training has losses of tracks."""
        return LossConfig(**self.settings(wildcards)["losses"]).reads_tracks

    def features_name(
        self, wildcards: Any, learnt: bool, is_compared: bool, sequence: str = ""
    ) -> str | None:
        """Name the store of features that a job's network reads, or else that the job compares.

        `sequence` takes the place of the job's own. Annotated frames and training frames are too
        far apart to follow the flow from one to the next, so they are encoded in full.
        """
        run = run_of(self.config, wildcards.dataset, wildcards.experiment)
        network = self.resolve(*run)["network"]
        if "features" not in network_in(network).reads:
            return features_for(self.settings(wildcards)["flow"]["size"]) if is_compared else None
        trained = NetworkConfig(**network)
        is_small = learnt and not self.teaching_frames(wildcards)
        size = (trained if is_small else trained.at_inference).frame_size
        name = "dinov2-{}x{}".format(*size)
        is_large = size[0] * size[1] >= UPDATED_PATCHES * PATCH**2
        is_video = not learnt and is_consecutive(sequence or wildcards.get("sequence", ""))
        if size != trained.frame_size and is_large and is_video and trained.encoded_fraction < 1:
            name += f"-{trained.encoded_fraction:g}"
        return name

    def adapting(self, yes: bool) -> str:
        """Regex of the experiments that go on from a run on synthetic videos, or of `train`'s."""
        experiments = {n: x for n, x in self.config["experiments"].items() if not has_teachers(x)}
        begun = [name for name, stated in experiments.items() if stated.get("start")]
        used = {name: self.resolve("davis", name)["network"]["network"] for name in begun}
        return "|".join(n for n in experiments if network_entry(used.get(n)).is_pretrained == yes)

    def self_training(self) -> str:
        """Regex of the self-trained experiments."""
        names = (name for name, one in self.config["experiments"].items() if has_teachers(one))
        return "|".join(names) or "(?!)"

    def architecture(self, wildcards: Any) -> str:
        """The network that a job uses: that of its run, which may be of another data set."""
        run = run_of(self.config, wildcards.dataset, wildcards.experiment)
        return unpinned(self.resolve(*run)["network"]["network"])

    def entry(self, wildcards: Any) -> Network:
        """Describe that network."""
        run = run_of(self.config, wildcards.dataset, wildcards.experiment)
        return network_in(self.resolve(*run)["network"])

    def tells_apart(self, wildcards: Any) -> bool:
        """Whether a job's components are objects, or a cue for separating objects."""
        entry = self.entry(wildcards)
        return entry.per_object or entry.hints_objects

    def method(self, section: str, wildcards: Any) -> Method | Network:
        """What does a job's work: its estimator, tracker or network, or a part of its merging."""
        if section == "network":
            return self.entry(wildcards)
        if section in MERGING:
            return MERGING[section][self.settings(wildcards)["merge"].get(section, "none")]
        key, methods = METHODS[section]
        name = self.settings(wildcards)[section][key]
        return methods.get(name, Method(name))

    def merges_by_network(self, wildcards: Any) -> bool:
        """Whether any part of a job's merging runs a published network."""
        return any(self.method(part, wildcards).weights for part in MERGING)
