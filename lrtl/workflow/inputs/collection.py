"""Inputs of the jobs that apply the recommended network to a whole dataset."""

import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from lrtl.settings.flags import flag
from lrtl.settings.resolve import SELF_TRAINED, run_of, run_seeds
from lrtl.workflow.cache.collected_video import prediction_settings
from lrtl.workflow.cache.records import read_json
from lrtl.workflow.inputs.params import PerJob, Wildcards
from lrtl.workflow.inputs.paths import Paths

FOLDER = "results/predicted/{dataset}"
MAX_NAMED = 10  # damaged videos in a message, and doubtful ones
LISTS = {  # of videos in `videos.json`
    "empty": "Warning: no object was found in",
    "archived": "Videos that have left the dataset keep their earlier rows",
}


@dataclass(frozen=True)
class Closing:
    """The last message of a call for a dataset's predictions. It is read when the call ends."""

    dataset: str

    def __str__(self) -> str:
        folder = Path(FOLDER.format(dataset=self.dataset))
        about, lines = read_json(folder / "videos.json") or {}, []
        remarks = {
            "damaged": [*about.get("damaged", {}).values()],
            "doubtful": [f"{name}: {text}" for name, text in about.get("doubtful", {}).items()],
        }
        for kind, texts in remarks.items():
            lines += [f"Warning: {text}" for text in texts[:MAX_NAMED]]
            if more := len(texts[MAX_NAMED:]):
                lines.append(f"Warning: {more} more videos are {kind}, and the viewer lists them.")
        for kind, opening in LISTS.items():
            if names := about.get(kind):
                named = ", ".join(names[:MAX_NAMED]) + ", ..." * bool(names[MAX_NAMED:])
                lines.append(f"{opening}: {named}")
        lines.append(f"To view the results, open {folder / 'index.html'}")
        return "\n".join([*lines, f"{folder / 'objects.csv'} has a row for each object and frame."])


class Predicting:
    """What the rules `predict` and `predicted` read."""

    def __init__(self, paths: Paths) -> None:
        self.paths, self._networks = paths, dict[str, dict[str, Any]]()
        self._flags: dict[str, str] = {}

    def network(self, job: Any) -> dict[str, Any]:
        """Inputs: the run of the first seed, which may be of another dataset."""
        if job.dataset not in self._networks:
            dataset, experiment = run_of(self.paths.config, job.dataset, SELF_TRAINED)
            seed = str(run_seeds(self.paths.config, dataset)[0])
            run = Wildcards(dataset=dataset, experiment=experiment, seed=seed)
            self._networks[job.dataset] = self.paths.network(run) | {
                "fixed_camera": self.paths.fixed_camera(run),
                "backbone_weights": self.paths.weights("network")(run),
            }
        return self._networks[job.dataset]

    def recording(self, job: Any) -> str:
        """Input: a user's video or folder of frames, or else the prepared sequence."""
        if self.paths.is_folder(job):
            return self.paths.archive(job)[0]
        return f"results/datasets/{job.dataset}/{job.sequence}"

    def settings(self, job: Any) -> str:
        """Params: the settings of prediction that are not at their default."""
        if job.dataset not in self._flags:
            stated = prediction_settings(self.paths.config, job.dataset, SELF_TRAINED)
            text = json.dumps(stated, sort_keys=True)
            self._flags[job.dataset] = flag("settings", text) if stated else ""
        return self._flags[job.dataset]

    def results(self, name: str) -> PerJob:
        """Input: one output of each video."""

        def of(job: Any) -> list[str]:
            folder = FOLDER.format(dataset=job.dataset)
            return [f"{folder}/videos/{one}/{name}" for one in self.paths.sequences(job.dataset)]

        return of
