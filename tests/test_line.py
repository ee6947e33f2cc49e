"""The whole line on real data, from archives to the table: half an hour, when asked for.

`LRTL_LONG=1 LRTL_MIRROR=A LRTL_MIRROR_TRAIN=B pytest tests/test_line.py`: the folders hold archives
of different sequences, the first RAFT's weights too. `LRTL_LONG_SEQUENCES=dog,surf` restricts it.
"""

import os
import shutil
from pathlib import Path
from zipfile import ZIP_STORED, ZipFile

import pandas as pd
import pytest
import yaml

from lrtl.datasets import davis
from tests.conftest import snakemake

pytestmark = pytest.mark.long

STEPS = 36
PRESET = {  # what takes longest, shorter
    "flow": {"updates": 4, "gaps": [-1, 1]},
    "samples": {"quad_gaps": [1]},
    "training": {"steps": STEPS, "decay_steps": STEPS, "warmup_steps": 4, "ema_warmup": 12},
}
EXPERIMENTS = ["flow_only", "tracks_only", "flow_and_tracks", "lrtl"]


@pytest.fixture
def mirrors(mirror) -> list[Path]:
    """The folders with archives of DAVIS."""
    other = os.environ.get("LRTL_MIRROR_TRAIN")
    if os.environ.get("LRTL_LONG") != "1" or not other:
        pytest.skip("LRTL_LONG is not 1, or LRTL_MIRROR_TRAIN names no folder of DAVIS-data.zip")
    return [mirror, Path(other)]


def join(archives: list[Path], out: Path) -> list[str]:
    """Write one archive of several; returns its sequences in the dataset's order."""
    seen: set[str] = set()
    with ZipFile(out, "w", ZIP_STORED) as joined:
        for archive in archives:
            with ZipFile(archive) as source:
                for name in set(source.namelist()) - seen:
                    joined.writestr(name, source.read(name))
                seen |= set(source.namelist())
    there = {Path(name).parent.name for name in seen if name.startswith(davis.FRAMES)}
    return [name for name in davis.SEQUENCES if name in there]


def test_from_archives_to_a_table_of_sequences_never_tuned_on(mirrors, checkout):
    """Whatever moves in them, and however fast, no sequence stops the line."""
    folder = checkout / "mirror"
    folder.mkdir()
    there = join([mirror / davis.ARCHIVE for mirror in mirrors], folder / davis.ARCHIVE)
    shutil.copy(mirrors[0] / "raft-small.pth", folder)
    asked = os.environ.get("LRTL_LONG_SEQUENCES")
    names = [name for name in there if not asked or name in asked.split(",")]
    overlay = {"mirror": "mirror", "sequences": names, "presets": {"cpu": PRESET}}
    (checkout / "few_steps.yaml").write_text(yaml.safe_dump(overlay))
    target = "results/davis_table.csv"
    run = snakemake(checkout, target, "--configfile=few_steps.yaml", config=["preset=cpu"])
    assert run.returncode == 0, run.stdout[-5000:] + run.stderr[-5000:]

    scored = set(names) & set(davis.SCORED)
    table = pd.read_csv(checkout / target)
    measured = table[table["source"] == "measured"]
    rows = yaml.safe_load((checkout / "config.yaml").read_text())["tables"]["davis"]
    assert measured["experiment"].tolist() == rows
    assert (measured["sequences"] == len(scored)).all()
    figures = measured[["J", "J_gt_choice", "J_oracle", "F"]]
    assert figures.stack().between(0, 100).all()
    for experiment in EXPERIMENTS:
        results = checkout / "results/runs/davis" / experiment / "seed0"
        metrics = pd.read_csv(results / "metrics.csv")
        assert len(metrics) == STEPS and metrics.notna().all(axis=None)
        trained_on = yaml.safe_load((results / "config.yaml").read_text())["sequences"]
        assert trained_on == names
        print((checkout / f"logs/train/davis/{experiment}/seed0.log").read_text()[:5000])
