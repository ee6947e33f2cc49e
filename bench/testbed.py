"""Measure the test bed: which losses it tells apart, how far seeds differ, and its CPU time.

python -m bench.testbed FOLDER

FOLDER becomes a project with the losses and the config of docs/research.md. It must not exist, so
the time includes the videos, their flow and their tracks. It lacks the start of the job server,
about half a minute.
"""

import os
import subprocess
from pathlib import Path
from typing import NamedTuple

import pandas as pd
from cyclopts import run

from bench.tutorial import BLOCK
from lrtl.evaluate.metrics import difference_interval
from lrtl.evaluate.tables import read_runs

PAGE = Path(__file__).parents[1] / "docs/research.md"
FILES = {"python": "my_loss.py", "yaml": "config.yaml"}  # by the language of the page's block


class Runs(NamedTuple):
    """The runs of an experiment with some seeds."""

    experiment: str
    seeds: tuple[int, ...] = (0, 1, 2)

    @property
    def targets(self) -> list[str]:
        """The files of their scores, within a project."""
        return [f"results/scores/testbed/{self.experiment}/seed{seed}.csv" for seed in self.seeds]

    def read(self, project: Path) -> pd.DataFrame:
        """Read their J, with a row for each seed and a column for each video."""
        scores = read_runs([project / target for target in self.targets])
        return scores.pivot(index="seed", columns="sequence", values="J")


PAPERS_LOSS = Runs("tracks_only")
OTHER_SEEDS = Runs("tracks_only", (3, 4, 5))
ALL_RUNS = (PAPERS_LOSS, OTHER_SEEDS, Runs("shuffled"), Runs("flow_only"))


def gain(project: Path, runs: Runs) -> tuple[float, float, float]:
    """Compute the mean J of some runs minus that of `PAPERS_LOSS`, and its 95 % interval."""
    scores, baseline = (one.read(project).to_numpy() for one in (runs, PAPERS_LOSS))
    return scores.mean() - baseline.mean(), *difference_interval(scores, baseline)


def main(folder: Path) -> None:
    """Train and score all runs on one core, and print their figures."""
    subprocess.run(["lrtl", "init", folder], check=True)
    for language, text, _ in BLOCK.findall(PAGE.read_text(encoding="utf-8")):
        if language in FILES:
            (folder / FILES[language]).write_text(text, encoding="utf-8")
    targets = [target for runs in ALL_RUNS for target in runs.targets]
    subprocess.run(["snakemake", "--cores", "1", *targets], cwd=folder, check=True)
    times = os.times()
    for runs in ALL_RUNS:
        by_seed = runs.read(folder).mean(axis=1)
        each = ", ".join(f"{score:.1f}" for score in by_seed)
        print(f"{runs.experiment}, seeds {runs.seeds}: J {by_seed.mean():.1f} ({each})")
        if runs != PAPERS_LOSS:
            print("  minus the first: {:+.1f} ({:.1f} to {:.1f})".format(*gain(folder, runs)))
    print(f"{(times.children_user + times.children_system) / 60:.1f} CPU minutes")


if __name__ == "__main__":
    run(main)
