"""Walk from coarse inputs towards the paper's resolution, on 20 of DAVIS's training videos.

    python -m bench.resolution FOLDER [--mirror MIRROR] [--cores 2]

Each step changes an earlier one, and is trained with three seeds. The videos and the scoring are
those of `bench.windows`. A second call resumes.
"""

from dataclasses import dataclass, replace

import pandas as pd

from bench.windows import VIDEOS, read_arguments, score, train_experiments
from lrtl.evaluate.learning import SCORES
from lrtl.evaluate.metrics import difference_interval

Size = tuple[int, int]
FULL_SIZE = (480, 856)


@dataclass(frozen=True)
class Recipe:
    """The settings that the walk changes. The defaults are where it starts."""

    flow_size: Size = (320, 568)
    updates: int = 5
    loss_size: Size = (80, 144)
    gaps: int = 1
    input_size: Size = (160, 288)
    scored_size: Size = (420, 756)
    track_size: Size = (320, 568)
    stride: int = 8
    reads_tracks: bool = False

    @property
    def flow(self) -> tuple[str, dict]:
        """The name and the settings of the flow store."""
        gaps = [gap for gap in range(-self.gaps, self.gaps + 1) if gap]
        settings = {"size": [*self.flow_size], "updates": self.updates, "gaps": gaps}
        return f"raft_{self.flow_size[0]}_{self.updates}_{self.gaps}", settings

    @property
    def tracks(self) -> tuple[str, dict]:
        """The name and the settings of the track store."""
        settings = {"size": [*self.track_size], "stride": self.stride}
        return f"dis_{self.track_size[0]}_{self.stride}", settings

    @property
    def experiment(self) -> dict:
        """The entry of `experiments` in a config."""
        without_tracks = {"trajectory_weight": 0.0, "smoothness_weight": 0.0}
        return {
            "flow": self.flow[0],
            "tracks": self.tracks[0],
            "samples": {"quad_gaps": [*range(1, self.gaps + 1)], "flow_size": [*self.loss_size]},
            "network": {"input_size": [*self.input_size]},
            "losses": {} if self.reads_tracks else without_tracks,
        }


START = "coarse"
STEPS = {  # the step that each is compared with, and what it changes
    "flow_size": (START, {"flow_size": FULL_SIZE}),
    "updates": (START, {"updates": 12}),
    "loss_size": (START, {"loss_size": (120, 216)}),
    "all_three": (START, {"flow_size": FULL_SIZE, "updates": 12, "loss_size": (120, 216)}),
    "second_gap": (START, {"gaps": 2}),
    "inference_patches": ("all_three", {"scored_size": (560, 1008)}),
    "training_patches": ("all_three", {"input_size": (208, 384)}),
    "both_patches": ("all_three", {"input_size": (208, 384), "scored_size": (560, 1008)}),
    "tracks": ("inference_patches", {"reads_tracks": True}),
}


def recipes() -> dict[str, Recipe]:
    """Apply each step to the one before it."""
    found = {START: Recipe()}
    for name, (earlier, changes) in STEPS.items():
        found[name] = replace(found[earlier], **changes)
    return found


def trained_as(walk: dict[str, Recipe], step: str) -> str:
    """Name the experiment of a step. Steps that differ only in scoring share one."""
    first = next(name for name in walk if walk[name].experiment == walk[step].experiment)
    return f"walk_{first}"


def config_of(walk: dict[str, Recipe], mirror: str | None) -> dict:
    """Write the walk as a project's config."""
    return {
        "preset": "laptop",
        "mirror": mirror,
        "sequences": [*VIDEOS],
        "stores": {
            "flow": dict(recipe.flow for recipe in walk.values()),
            "tracks": dict(recipe.tracks for recipe in walk.values()),
        },
        "experiments": {trained_as(walk, step): walk[step].experiment for step in walk},
    }


def report(rows: pd.DataFrame) -> None:
    """Print each seed's scores, and each step's paired gain."""
    for measure in SCORES:
        table = rows.pivot(index=["step", "seed"], columns="sequence", values=measure)
        for name in (START, *STEPS):
            values = table.loc[name].to_numpy()
            seeds = ", ".join(f"{value:.1f}" for value in values.mean(1))
            line = f"{name}, {measure}: {values.mean():.1f} ({seeds})"
            if name in STEPS:
                earlier = table.loc[STEPS[name][0]].to_numpy()
                low, high = difference_interval(values, earlier)
                gain = values.mean() - earlier.mean()
                line += f"; over {STEPS[name][0]} {gain:+.1f} ({low:.1f} to {high:.1f})"
            print(line)


def main() -> None:
    """Train and score every step."""
    given = read_arguments("resolution", __doc__)
    walk = recipes()
    runs = train_experiments(given.folder, config_of(walk, given.mirror), given.cores)
    rows = [
        score(given.folder, run, recipe.scored_size).assign(step=step)
        for step, recipe in walk.items()
        for run in runs
        if run.parent.name == trained_as(walk, step)
    ]
    report(pd.concat(rows))


if __name__ == "__main__":
    main()
