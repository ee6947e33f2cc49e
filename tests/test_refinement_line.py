"""The refinement paper's line as its users run it: from sprites through all stages to a table."""

import pandas as pd
import pytest
import yaml

from tests.conftest import snakemake
from tests.helpers import jobs
from tests.short_dataset import write_short_dataset

pytestmark = pytest.mark.long

TABLE = "results/tables/ar_table14.csv"
STAGES = ["ar", "ar_corrector", "ar_flow", "ar_sequence"]


def settings(window: int, dataset: dict) -> str:
    """Few steps of narrow networks, on a video of the demo."""
    brief = {"steps": 2, "workers": 0}
    small = {"network": {"width": 8, "input_size": [32, 48]}, "training": brief}
    refiner = small | {"network": small["network"] | {"window": window}}
    experiments = {
        "layered": {"presets": {"fast": small}},
        "refined": {"presets": {"fast": refiner}},
        "ar_corrector": {"training": brief},
        "layered_adapted": {"training": brief},
        "ar_sequence": {"presets": {"fast": {"adapt": 2}}},
    }
    tables = {"ar_table14": {"datasets": ["short"]}}
    overlay = {"preset": "fast", "experiments": experiments, "paper_tables": tables}
    return yaml.safe_dump(overlay | {"datasets": {"short": dataset}})


def test_all_stages_reach_a_table_and_another_window_spares_the_proposer(checkout, comet):
    dataset = write_short_dataset(checkout, comet)

    def run(*flags: str, window: int) -> str:
        (checkout / "brief.yaml").write_text(settings(window, dataset))
        done = snakemake(
            checkout, TABLE, "--configfile=brief.yaml", *flags, config=["sequences=comet"]
        )
        assert done.returncode == 0, done.stdout[-5000:] + done.stderr[-5000:]
        return done.stdout

    run(window=3)
    table = pd.read_csv(checkout / TABLE)
    measured = table[table["source"] == "measured"]
    assert measured["experiment"].tolist() == STAGES
    assert measured["J"].between(0, 100).all()

    again = run("-n", window=4)
    assert jobs(again) >= {"train_synthetic", "adapt", "components", "paper_objects"}
    assert not jobs(again) & {"flow", "tracks"}
    made = "".join(line for line in again.splitlines() if "output:" in line)
    assert "refined/seed0" in made and "layered/seed0" not in made
