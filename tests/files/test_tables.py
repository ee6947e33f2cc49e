"""Names in tables come back as they were typed."""

import csv
from xml.etree import ElementTree

import numpy as np
import pandas as pd
import pytest
from markdown_it import MarkdownIt

from lrtl.files.tables import read_csv, write_csv, write_text
from lrtl.files.whole import whole_file

NAMES = [
    *("flow | tracks", "<img src=x onerror=alert(1)>", "[a](b)", "![a](b)", "[ours]", "*a* _b_"),
    *("`a`", "a\\|b\\", "~~a~~ $x$", "&amp;", "flow_only", "猫 बिल्ली", 'a"b,c', "NA", "null"),
    *("=1+1", "+A1", "-a", "@SUM(1)", "'=1", "'a", "-1+1", "60.4 ± 0.8 [52.1, 67.9]"),
]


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


def test_markdown_renders_as_typed(tmp_path):
    write_text(pd.DataFrame({"a|b": [*NAMES, "two\nlines"], "J": "1.0"}), tmp_path / "a.csv")
    text = (tmp_path / "a.md").read_text()
    page = ElementTree.fromstring(MarkdownIt().enable(["table", "strikethrough"]).render(text))
    rows = [[cell.text for cell in row] for row in page.iter("tr")]
    assert rows == [["a|b", "J"], *([name, "1.0"] for name in [*NAMES, "two lines"])]
    assert "flow_only" in text and NAMES[-1] in text


def test_latex_is_escaped(tmp_path):
    names = {
        "[ours]": "{}[ours]",
        "*a": "{}*a",
        "a_b & 5% {x}": r"a\_b \& 5\% \{x\}",
        r"\input{a}": r"\textbackslash{}input\{a\}",
        "a<b|c--d": r"a\textless{}b\textbar{}c-{}-d",
        "a\n\nb": "a  b",
    }
    write_text(pd.DataFrame({"{#}": list(names)}), tmp_path / "a.csv")
    rows = [line for line in (tmp_path / "a.tex").read_text().splitlines() if line[-2:] == r"\\"]
    assert rows == [rf"{name} \\" for name in (r"\{\#\}", *names.values())]
