"""Score `lrtl` at `preset=laptop` against its number of excerpts, on 20 DAVIS training videos.

    python -m bench.excerpts FOLDER [--mirror MIRROR] [--cores 2]

The videos and the scoring are those of `bench.windows`, whose FOLDER it can share. The control has
all frames and the tracker `long_flow`. Every run reads complete stores, which give the same network
as those of its excerpts. A second call resumes.
"""

import argparse
import subprocess
from pathlib import Path

import pandas as pd
import yaml

from bench.windows import COARSE, DINOV2, SEEDS, VIDEOS, read_arguments, score
from lrtl.commands.jobs import SNAKEMAKE
from lrtl.evaluate.learning import SCORES
from lrtl.evaluate.metrics import difference_interval
from lrtl.files.runs import WEIGHTS
from lrtl.settings.comparing import TRAINED_BY
from lrtl.settings.layers import ROOT
from lrtl.settings.loading import load_config
from lrtl.settings.resolve import resolve
from lrtl.settings.stages import SECTIONS
from lrtl.train.segmenter import train_segmenter

CONTROL = "lrtl_shifted"  # its name in `bench.windows`
ROWS = {  # tracker, excerpts and seeds
    CONTROL: ("long_flow", 0, SEEDS),
    "excerpts_1": ("long_dis", 1, SEEDS[:1]),
    "excerpts_2": ("long_dis", 2, SEEDS[:1]),
    "excerpts_3": ("long_dis", 3, SEEDS),
    "excerpts_8": ("long_dis", 8, SEEDS[:1]),
}


def train(given: argparse.Namespace, name: str, seed: int) -> Path:
    """Train a row with one seed, after the workflow has computed its stores."""
    folder, (tracker, excerpts, _) = given.folder, ROWS[name]
    run = folder / f"results/runs/davis/{name}/seed{seed}"
    if (run / WEIGHTS).exists():
        return run
    names = {"flow": "raft_small", "tracks": tracker, "features": "dinov2-280x504"}
    stores = {k: [f"results/{k}/davis/{v}/{names[k]}.zarr" for v in VIDEOS] for k in names}
    if missing := [p for paths in stores.values() for p in paths if not (folder / p).exists()]:
        options = [f"--snakefile={ROOT}/Snakefile", f"--cores={given.cores}"]
        subprocess.run([*SNAKEMAKE, *options, *missing], cwd=folder, check=True)
    settings = resolve(load_config(folder), "davis", "lrtl")
    settings["samples"]["excerpts"] = excerpts
    settings["network"]["backbone_weights"] = folder / DINOV2
    train_segmenter(
        [folder / "results/datasets/davis" / video for video in VIDEOS],
        out=run,
        seed=seed,
        **{section: SECTIONS[section](**settings[section]) for section in TRAINED_BY},
        **{kind: [folder / path for path in paths] for kind, paths in stores.items()},
    )
    return run


def main() -> None:
    """Print each seed's scores, and the paired differences from the control."""
    given = read_arguments("excerpts", __doc__)
    given.folder.mkdir(parents=True, exist_ok=True)
    config = COARSE | {"mirror": given.mirror}
    (given.folder / "config.yaml").write_text(yaml.safe_dump(config))
    runs = [train(given, name, seed) for name, (*_, seeds) in ROWS.items() for seed in seeds]
    rows = pd.concat(score(given.folder, run) for run in runs)
    for measure in SCORES:
        table = rows.pivot(index=["experiment", "seed"], columns="sequence", values=measure)
        for name in ROWS:
            values, control = (table.loc[one].to_numpy() for one in (name, CONTROL))
            seeds = ", ".join(f"{value:.1f}" for value in values.mean(1))
            low, high = difference_interval(values, control)
            gain = f"{values.mean() - control.mean():+.1f} ({low:.1f} to {high:.1f})"
            print(f"{name}, {measure}: {values.mean():.1f} ({seeds}); minus the control {gain}")


if __name__ == "__main__":
    main()
