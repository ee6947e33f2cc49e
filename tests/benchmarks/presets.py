"""CPU minutes per rule for one seed of the DAVIS table, at the presets `laptop` and `cpu`.

    python -m tests.benchmarks.presets MIRROR

Both tables are made from two sequences, and each rule's time is scaled to all frames. Training is
timed at two step counts and extrapolated to the preset's.
"""

import subprocess
import sys
import tempfile
from collections import Counter
from pathlib import Path

import pandas as pd
import yaml

from lrtl.machine.timings import FOLDER, read_timings
from lrtl.settings.loading import ROOT, load_config

SEQUENCES = {"car-shadow": 40, "scooter-black": 43}
FRAMES = dict.fromkeys(("prepare", "flow", "tracks", "features"), 3455)
FRAMES |= dict.fromkeys(("inference features", "components", "merge", "score"), 1376)
FEW, MORE = 2, 62  # training steps


def cpu_minutes(folder, settings, steps, *flags):
    """Make the table, and add up the time of this call's jobs by subcommand."""
    config = settings | {"datasets": {"davis": {"training": {"steps": steps}}}}
    (folder / "config.yaml").write_text(yaml.safe_dump(config))
    command = [sys.executable, "-m", "snakemake", "-c1", "-s", ROOT / "Snakefile"]
    subprocess.run([*command, "results/davis_table.csv", *flags], cwd=folder, check=True)
    minutes = Counter()
    for timing in read_timings(folder):
        minutes[timing.arguments[0]] += timing.cpu_seconds / 60
    for path in (folder / FOLDER).iterdir():
        path.unlink()
    return minutes


def whole_table(preset, mirror):
    settings = {"preset": preset, "mirror": str(mirror), "sequences": [*SEQUENCES]}
    with tempfile.TemporaryDirectory() as folder:
        first = cpu_minutes(Path(folder), settings, FEW, "--until", "train")
        second = cpu_minutes(Path(folder), settings, MORE)
    second["inference features"] = second.pop("features", 0)
    both, frames = first + second, sum(SEQUENCES.values())
    minutes = {rule: both[rule] * count / frames for rule, count in FRAMES.items()}
    steps = load_config()["presets"][preset]["training"]["steps"]
    per_step = (second["train"] - first["train"]) / (MORE - FEW)
    return minutes | {"train": first["train"] + (steps - FEW) * per_step}


if __name__ == "__main__":
    mirror = Path(sys.argv[1]).absolute()
    table = pd.DataFrame({preset: whole_table(preset, mirror) for preset in ("laptop", "cpu")})
    table.loc["all"] = table.sum()
    print(table.round(1))
