"""A table's columns under the paper's protocol."""

import pandas as pd
import pytest
from snakemake.iocontainers import Wildcards

from lrtl.datasets.davis import SCORED
from lrtl.evaluate.tables import write_tables
from lrtl.settings.layers import ROOT, layered
from lrtl.settings.resolve import merged_as_papers
from lrtl.workflow.inputs.paths import Paths
from lrtl.workflow.inputs.tables import Tables
from tests.evaluate.helpers import CAT, DOG, write_scores

RUNS = {"proposals": CAT, "flow_only": DOG, "lrtl": CAT}
AS_PAPER = {"flow_only_as_paper": CAT, "lrtl_as_paper": DOG}


def write(folder, count, other_count):
    paths = []
    for runs, sequences in ((RUNS, count), (AS_PAPER, other_count)):
        paths.append([folder / f"{name}.csv" for name in runs])
        for path, (name, values) in zip(paths[-1], runs.items(), strict=True):
            write_scores(path, dict.fromkeys(SCORED[:sequences], values), "davis", name, 0)
    write_tables("davis", paths[0], *(folder / f"{n}.csv" for n in "tsd"), as_paper=paths[1])


@pytest.mark.long
@pytest.mark.parametrize(("count", "reported"), [(20, ["78.5", "82.2"]), (2, ["", ""])])
def test_table_4_comes_first_and_meets_the_paper_only_on_its_sequences(tmp_path, count, reported):
    write(tmp_path, count, count)
    header, _, *lines = (tmp_path / "t.md").read_text().splitlines()[:5]
    assert [[cell.strip() for cell in line.split("|")[1:5]] for line in (header, *lines)] == [
        ["Row", "J, paper's protocol", "J in the paper", "J, label-free"],
        ["flow_only", "63.3", reported[0], "65.0"],  # of 0.6, 0.6 and the complement of 0.3
        ["lrtl", "80.0", reported[1], "60.0"],
        ["proposals", "", "", "60.0"],
    ]
    assert pd.read_csv(tmp_path / "t.csv")["experiment"].tolist()[:3] == [*RUNS]
    pair = pd.read_csv(tmp_path / "d.csv").iloc[-1]
    columns = ["J_difference", "J_as_paper_difference", "J_as_paper_low", "J_oracle_difference"]
    assert pair[columns].tolist() == [-5, 16.67, 16.67, 0]


@pytest.mark.parametrize("other_count", [1, 3])
def test_scores_of_other_sequences_are_refused(tmp_path, other_count):
    with pytest.raises(ValueError, match="--as-paper"):
        write(tmp_path, 2, other_count)


@pytest.mark.parametrize(
    ("settings", "runs"),
    [({}, 12), ({"preset": "laptop"}, 4), ({"preset": "cpu"}, 0), ({"paper_merge": None}, 0)],
)
def test_the_protocol_is_scored_where_the_network_has_a_like_backbone(settings, runs):
    config = layered(ROOT, overrides=settings)
    config["experiments"] |= merged_as_papers(config)
    inputs = Tables(Paths(config)).table4_as_paper("{experiment}/{seed}")
    assert len(inputs(Wildcards(fromdict={"dataset": "davis"}))) == runs


@pytest.mark.parametrize(("iou", "printed"), [(0.74648, "74.6"), (0.54052, "54.1")])
def test_a_printed_score_is_rounded_once(tmp_path, iou, printed):
    paths = [tmp_path / f"{name}.csv" for name in ("lrtl", "lrtl_as_paper")]
    for path in paths:
        write_scores(path, {"dog": [iou] * 5}, "davis", path.stem, 0)
    write_tables("davis", paths[:1], *(tmp_path / f"{n}.csv" for n in "tsd"), as_paper=paths[1:])
    row = (tmp_path / "t.md").read_text().splitlines()[2]
    assert [cell.strip() for cell in row.split("|")[1:5]] == ["lrtl", printed, "", printed]
