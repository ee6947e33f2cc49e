"""Names in tables come back as they were typed."""

import csv

import numpy as np
import pandas as pd
import pytest

from lrtl.files.tables import read_csv, write_csv
from lrtl.files.whole import whole_file
from tests.files.helpers import NAMES


def test_csv_holds_no_formula_and_reads_back(tmp_path):
    table = pd.DataFrame({"=name": NAMES, "J": [np.nan, *-np.arange(len(NAMES) - 1.0)]})
    write_csv(table.assign(text="-1.5e-3"), tmp_path / "a.csv")
    rows = list(csv.reader((tmp_path / "a.csv").read_text().splitlines()))
    assert not any(row[0][0] in "=+-@" for row in rows)
    assert rows[3] == ["[a](b)", "-1.0", "-1.5e-3"]
    pd.testing.assert_frame_equal(read_csv(tmp_path / "a.csv"), table.assign(text=-1.5e-3))


@pytest.mark.parametrize("column", ["sequence", "experiment", "image"])
def test_a_name_is_no_number_or_date_and_reads_back(tmp_path, column):
    values = ["0007", "Mar-1", "1e5", "12:30", "true", "NA", " =1", "'007"]
    names = [*values, *NAMES, "a;=1+1", "two\r\nlines"]
    table = pd.DataFrame({column: names, "frame": "00012"})
    write_csv(table, tmp_path / "a.csv")
    lines = (tmp_path / "a.csv").read_text().splitlines()
    assert lines[1 : len(values) + 1] == [f'"\'{name}",00012' for name in values]
    assert {'"a;=1+1",00012', "flow_only,00012"} <= {*lines}
    pd.testing.assert_frame_equal(read_csv(tmp_path / "a.csv", dtype={"frame": str}), table)


def test_the_names_in_a_table_of_an_earlier_release_read_back(tmp_path):
    with whole_file(tmp_path / "a.csv") as path:
        path.write_text("sequence\n0007\n'007\n'=1\n''=1\n'Mar-1\n\"'=a,b\"\n")
    names = read_csv(tmp_path / "a.csv", dtype=str)["sequence"]
    assert [*names] == ["0007", "'007", "=1", "'=1", "'Mar-1", "=a,b"]
