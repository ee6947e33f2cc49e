"""The three losses on the slow and the fast half of some DAVIS training videos.

The workflow scores only validation videos, so this script builds the masks and scores them itself.

python -m bench.halves $TRAIN [mirror=FOLDER ...]  # further arguments are config values
"""

import json
import subprocess
from pathlib import Path

import numpy as np
import pandas as pd
from cyclopts import run

import lrtl
from lrtl.evaluate.metrics import difference_interval
from lrtl.evaluate.score import score
from lrtl.evaluate.tables import sequence_figures
from lrtl.motion.store import FlowStore

SNAKEFILE = Path(lrtl.__file__).parents[1] / "Snakefile"
BASELINE, OTHERS = "flow_only", ("tracks_only", "lrtl")


def speed(name):
    """Mean length of a video's flow to the next frame, in pixels of an 854 x 480 frame."""
    store = FlowStore.open(Path(f"results/flow/davis/{name}/raft_refined.zarr"))
    frames, width = store.attributes["frames"], store.attributes["width"]
    lengths = [np.linalg.norm(store.read(frame, 1), axis=0).mean() for frame in range(frames - 1)]
    return float(np.mean(lengths)) * 854 / width


def masks_of(experiment, names):
    return [Path(f"results/masks/davis/{experiment}/seed0/{name}") for name in names]


def scores_of(experiment, names):
    videos = [Path(f"results/datasets/davis/{name}") for name in names]
    return sequence_figures(score(videos, masks_of(experiment, names))).set_index("sequence")["J"]


def main(sequences: str, *config: str, steps: int = 2000, cores: int = 2):
    """Train seed 0 of each experiment at `preset=cpu`; print J per video and per half."""
    names, experiments = sequences.split(","), (BASELINE, *OTHERS)
    targets = [path for experiment in experiments for path in masks_of(experiment, names)]
    command = ["snakemake", "--snakefile", SNAKEFILE, f"--cores={cores}", *targets]
    presets = json.dumps({"cpu": {"training": {"steps": steps, "decay_steps": steps}}})
    settings = ["preset=cpu", f"sequences={sequences}", f"presets={presets}", *config]
    subprocess.run([*command, "--config", *settings], check=True)

    table = pd.DataFrame({experiment: scores_of(experiment, names) for experiment in experiments})
    table = table.assign(speed=table.index.map(speed)).sort_values("speed")
    middle = len(table) // 2
    for half, rows in {"slow": table[:middle], "fast": table[middle:], "all": table}.items():
        if half != "all":
            print(rows.round(1))
        print(f"{half}: {BASELINE} {rows[BASELINE].mean():.1f}")
        for other in OTHERS:
            gain = (rows[other] - rows[BASELINE]).mean()
            low, high = difference_interval(rows[[other]].T.values, rows[[BASELINE]].T.values)
            print(
                f"{half}: {other} {rows[other].mean():.1f}, {gain:+.1f} ({low:.1f} to {high:.1f})"
            )


if __name__ == "__main__":
    run(main)
