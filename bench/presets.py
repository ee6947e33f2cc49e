"""CPU time per stage, peak memory and J of `preset=laptop`, in this checkout and in another.

    python -m bench.presets MIRROR OTHER_CHECKOUT WORK [--folder DATASET]

Both checkouts make the table of a folder dataset on one core, each with its own `.venv`. The
default dataset has excerpts of DAVIS's training sequences. A second call continues in WORK.
`ONEDNN_MAX_CPU_ISA=AVX2` makes a processor with fast bfloat16 use float32.
"""

import argparse
import subprocess
from pathlib import Path
from zipfile import ZipFile

import numpy as np
import pandas as pd
import yaml

from lrtl.evaluate.metrics import bootstrap_interval
from lrtl.machine.timings import read_timings
from lrtl.settings.loading import ROOT

EXCERPTS = {  # slow and fast ones
    "bear": range(30),
    "bmx-bumps": range(10, 40),
    "dance-jump": range(10, 40),
    "dog-agility": range(25),
    "drift-turn": range(15, 45),
    "horsejump-low": range(10, 40),
}
TOGETHER = ["features", "components", "merge"]


def write_excerpts(mirror: Path, folder: Path) -> None:
    with ZipFile(mirror / "DAVIS-data.zip") as archive:
        for name, frames in EXCERPTS.items():
            for kind, suffix in (("JPEGImages", "jpg"), ("Annotations", "png")):
                (folder / kind / name).mkdir(parents=True, exist_ok=True)
                for file in (f"{name}/{t:05}.{suffix}" for t in frames):
                    (folder / kind / file).write_bytes(archive.read(f"DAVIS/{kind}/480p/{file}"))


def make_table(checkout: Path, work: Path, config: dict) -> None:
    work.mkdir(parents=True, exist_ok=True)
    (work / "config.yaml").write_text(yaml.safe_dump(config))
    command = [checkout / ".venv/bin/snakemake", "-c1", "-s", checkout / "Snakefile"]
    subprocess.run([*command, "results/mine_table.csv"], cwd=work, check=True)


def stages(work: Path) -> pd.DataFrame:
    """Add up the CPU seconds of each subcommand, and find its peak memory."""
    jobs = [(one.arguments[0], one.cpu_seconds, one.memory_gb) for one in read_timings(work)]
    groups = pd.DataFrame(jobs, columns=["stage", "seconds", "gb"]).groupby("stage")
    table = groups.agg({"seconds": "sum", "gb": "max"})
    together = table.loc[TOGETHER]
    table.loc[" + ".join(TOGETHER)] = together["seconds"].sum(), together["gb"].max()
    return table


def scores(work: Path, experiment: str) -> pd.Series:
    frames = pd.read_csv(work / f"results/scores/mine/{experiment}/seed0.csv")
    return 100 * frames.groupby("sequence")["J"].mean()


def report(works: dict[str, Path], experiments: list[str]) -> None:
    costs = pd.concat({name: stages(work) for name, work in works.items()}, axis=1)
    costs["ratio"] = costs["this", "seconds"] / costs["other", "seconds"]
    print(costs.round(2).to_string())
    for experiment in experiments:
        table = pd.DataFrame({name: scores(work, experiment) for name, work in works.items()})
        table["difference"] = table["this"] - table["other"]
        interval = np.round(bootstrap_interval(table["difference"].to_numpy()), 2)
        table.loc["mean"] = table.mean()
        print(f"\nJ of {experiment}\n{table.round(2)}\n95 % interval of the difference: {interval}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for name in ("mirror", "other_checkout", "work", "--folder"):
        parser.add_argument(name, type=lambda text: Path(text).absolute())
    parser.add_argument("--experiments", nargs="+", default=["proposals", "flow_only", "lrtl"])
    given = parser.parse_args()
    folder = given.folder or given.work / "excerpts"
    if not given.folder:
        write_excerpts(given.mirror, folder)
    config = {
        "preset": "laptop",
        "mirror": str(given.mirror),
        "datasets": {"mine": {"folder": str(folder)}},
        "tables": {"mine": given.experiments},
    }
    checkouts = {"other": given.other_checkout, "this": ROOT}
    for name, checkout in checkouts.items():
        make_table(checkout, given.work / name, config)
    report({name: given.work / name for name in checkouts}, given.experiments)


if __name__ == "__main__":
    main()
