"""Inputs and params of the jobs of self-training."""

from collections.abc import Iterable
from typing import Any

from lrtl.datasets.folder_rules import CORRECTIONS, as_inputs
from lrtl.datasets.registry import datasets_of, folders_of
from lrtl.datasets.sparse import CORRECTED, with_neighbours
from lrtl.settings.flags import flag
from lrtl.settings.methods import PROPOSERS, SYNTHETIC
from lrtl.settings.resolve import first_seed, run_of
from lrtl.workflow.inputs.params import each_of
from lrtl.workflow.inputs.paths import Paths
from lrtl.workflow.inputs.training_videos import source_of
from lrtl.workflow.jobs import Job

SEQUENCE = "results/datasets/{dataset}/{sequence}"


class Teaching:
    """What the self-trained experiments of a config read."""

    def __init__(self, paths: Paths) -> None:
        self.paths, self.config = paths, paths.config

    def frames(self, job: Any) -> list[str]:
        """Input: the training frames of each video."""
        return self._of_frames(job, SEQUENCE)

    def features(self, job: Any) -> list[str]:
        """Input: the features of those frames, if the network reads any."""
        if not (name := self.paths.features_name(job, learnt=True, is_compared=False)):
            return []
        return self._of_frames(job, f"results/features/{{dataset}}/{{sequence}}/{name}.zarr")

    def targets(self, job: Any) -> list[str]:
        """Input: each teacher's masks. It segments whole clips only if it needs neighbours."""
        paths = []
        for name in self._teachers(job):
            of = self._of_clips if self._segments_clips(job, name) else self._of_frames
            paths += of(job, self._masks(job, name))
        return paths

    def proposals(self, job: Any) -> list[str]:
        """Input: the proposer's components, by which the teachers are weighed."""
        run = f"{PROPOSERS['gap_proposals']}/seed{first_seed(self.config, job.dataset)}"
        return self._of_clips(job, f"results/components/{{dataset}}/{run}/{{sequence}}.zarr")

    def footage(self, job: Any) -> dict[str, list[str]]:
        """Inputs of a network for fixed cameras: the clips, and one teacher's masks of them."""
        if not self.paths.fixed_camera_steps(job):
            return {}
        teacher = max(self._teachers(job), key=lambda name: self._segments_clips(job, name))
        masks = self._of_clips(job, self._masks(job, teacher))
        return {"footage": self._of_clips(job, SEQUENCE), "footage_masks": masks}

    def corrections(self, job: Any) -> dict[str, list[str]]:
        """Inputs: the masks that the user has corrected, and sequences that have their frames."""
        found, videos = self.paths.corrections(job.dataset, job.experiment), []
        clips = self.paths.settings(job)["self_training"]["clips"]
        for dataset, name in found:
            is_whole = source_of(self.config, dataset, name, clips) == name
            videos.append(
                SEQUENCE.format(dataset=dataset, sequence=CORRECTED * (not is_whole) + name)
            )
        return {
            "corrections": as_inputs(path for own in found.values() for path in own),
            "videos": videos,
        }

    def source(self, job: Any) -> str:
        """Input: the sequence from which a video's clips are copied."""
        name = source_of(self.config, job.dataset, job.sequence, int(job.number))
        return SEQUENCE.format(dataset=job.dataset, sequence=name)

    def recording(self, job: Any) -> str:
        """Input: the video, or the folder of frames, of a sequence of a user's dataset."""
        return self.paths.archive(job)[0]

    def corrected(self, job: Any) -> str:
        """Params: the frames of a sequence that have corrected masks."""
        masks = self.paths.datasets[job.dataset].corrections[job.sequence]
        return each_of("frames", (mask.stem for mask in masks))

    def steps(self, job: Any) -> str:
        """Params: the training steps of that network."""
        return flag("fixed_camera_steps", self.paths.fixed_camera_steps(job))

    def _teachers(self, job: Any) -> list[str]:
        return self.config["experiments"][job.experiment]["teachers"]

    def _segments_clips(self, job: Any, teacher: str) -> bool:
        return self.paths.reads_neighbours(job.dataset, teacher)

    def _masks(self, job: Any, teacher: str) -> str:
        """Give the pattern of a teacher's masks. One trained on videos has its student's seed."""
        is_pretrained = run_of(self.config, job.dataset, teacher)[0] == SYNTHETIC
        seed = first_seed(self.config, job.dataset) if is_pretrained else job.seed
        return f"results/masks/{{dataset}}/{teacher}/seed{seed}/{{sequence}}"

    def _of_frames(self, job: Any, pattern: str) -> list[str]:
        return self.paths.every(pattern, learnt=True, part_of=self.paths.teaching_frames(job))(job)

    def _of_clips(self, job: Any, pattern: str) -> list[str]:
        clips = with_neighbours(self.paths.teaching_frames(job))
        return self.paths.every(pattern, learnt=True, part_of=clips)(job)


def advise_corrections(config: dict[str, Any], jobs: Iterable[Job]) -> list[str]:
    """Say that annotations teach nothing, if a job trains on a folder that has only those."""
    trainings = (job for job in jobs if job.step.self_trains)
    names = {job.wildcards["dataset"] for job in trainings} & folders_of(config).keys()
    return [
        f"The annotations of {name} are only scored, and do not help training. To teach the "
        f"network, save some corrected masks in {folder.root / CORRECTIONS}/SEQUENCE/."
        for name in sorted(names)
        if (folder := datasets_of(config)[name]).SCORED and not folder.corrections
    ]
