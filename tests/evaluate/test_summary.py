"""The short table beside a dataset's table."""

import os

import numpy as np
import pandas as pd

from lrtl.evaluate.summary import write_summary
from lrtl.workflow.planning.notices import print_new_tables


def test_no_measured_row_stands_beside_a_result_of_another_protocol(tmp_path):
    rows = [
        ("lrtl", "unet", 70.04, 1.26, 60.0, 71.0, "measured"),
        ("flow_only", "decoder", 50.0, np.nan, 40.0, 51.0, "measured"),
        ("a|b", "unet", 10.0, np.nan, 20.0, 11.0, "measured"),
        ("flow_only", "maskformer", np.nan, np.nan, np.nan, 78.5, "Table 4"),
        ("lrtl", "maskformer", np.nan, np.nan, np.nan, 82.2, "Table 4"),
        ("lrtl", "unet", np.nan, np.nan, np.nan, 80.6, "Table 9"),
    ]
    columns = ["experiment", "network", "J", "J_std", "F", "J_gt_choice", "source"]
    write_summary(pd.DataFrame(rows, columns=columns), tmp_path / "t.csv")
    header, _, *lines = (tmp_path / "t.md").read_text().splitlines()
    cells = [[cell.strip() for cell in line[1:].split(" |")[:-1]] for line in (header, *lines)]
    assert cells == [
        ["Row", "J", "Deviation", "F"],
        ["lrtl", "70.0", "1.3", "60.0"],
        ["flow_only", "50.0", "", "40.0"],
        [r"a\|b", "10.0", "", "20.0"],
    ]


def test_only_the_tables_of_this_run_are_printed(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "results").mkdir()
    for name, time in (("old", 100), ("new", 300)):
        (path := tmp_path / f"results/{name}_table.md").write_text(f"| {name} |")
        os.utime(path, (time, time))
    print_new_tables(200)
    printed = capsys.readouterr().out
    assert "| new |" in printed and "old" not in printed


def test_a_target_prints_its_table_once_however_old_it_is(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "results/tables").mkdir(parents=True)
    for name in ("a_table", "a_sequences", "a_differences", "tables/thesis"):
        (tmp_path / f"results/{name}.md").write_text(f"| {name} |")
    targets = ["./results/a_table.csv", "results/a_table.tex", "results/a_sequences.html"]
    targets += [f"{tmp_path}/results/tables/thesis.tex", "demo", "results/scores/a.csv"]
    for since in (0, np.inf):
        print_new_tables(since, targets)
        rows = [line for line in capsys.readouterr().out.splitlines() if line.startswith("|")]
        assert rows == ["| a_sequences |", "| a_table |", "| tables/thesis |"]
