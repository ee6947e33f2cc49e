"""Tables for readers, checked with a Markdown parser and with LaTeX itself."""

from xml.etree import ElementTree

import numpy as np
import pandas as pd
import pytest
from markdown_it import MarkdownIt

from lrtl.files.latex import GREEK
from lrtl.files.text_tables import Score, write_text
from tests.files.helpers import NAMES, compile_latex


def latex_rows(path):
    return [line[:-3] for line in path.read_text().splitlines() if line.endswith(r" \\")]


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


def test_the_best_score_of_each_column_is_bold_and_empty_columns_are_gone(tmp_path):
    text = {
        "Method": ["a", "b", "c"],
        "J": [Score(9.96, "± 0.5"), Score(10.04), Score(9.9)],
        "F": [Score(np.nan), Score(2), Score(3)],
        "Nothing": [Score(np.nan), "", ""],
        "Seeds": ["3", "1", "1"],
    }
    write_text(pd.DataFrame(text), tmp_path / "a.csv")
    assert latex_rows(tmp_path / "a.tex") == [
        "Method & J & F & Seeds",
        r"a & \textbf{10.0} $\pm$ 0.5 &  & 3",
        r"b & \textbf{10.0} & 2.0 & 1",
        r"c & 9.9 & \textbf{3.0} & 1",
    ]
    assert "Nothing" not in (tmp_path / "a.md").read_text()


def test_the_best_score_of_a_row_is_sought_within_its_group(tmp_path):
    text = {("", "Sequence"): ["dog"], ("J", "a"): [Score(1)], ("J", "b"): [Score(2)]}
    text["F", "a"] = [Score(3)]
    write_text(pd.DataFrame(text), tmp_path / "a.csv", best_in_rows=True)
    assert latex_rows(tmp_path / "a.tex")[-1] == r"dog & 1.0 & \textbf{2.0} & 3.0"
    assert "| J: b " in (tmp_path / "a.md").read_text()


@pytest.mark.long
def test_any_name_compiles(tmp_path):
    names = [*NAMES, GREEK, "L_f + L_tau", "L_rec@3", "L_my_loss", "é ≤ −1", "{", "%", "\\", "[a"]
    names += ["мышь", "e\u0301 q\u0301", "chuột 🐭", "\x01\x7f\u200b", "όνομα", "\x01a"]
    names += ["".join(map(chr, range(first, first + 16))) for first in range(0xA0, 0x200, 16)]
    text = {("", "Method"): names, ("A & B", "J_1"): [*map(Score, range(len(names)))]}
    write_text(pd.DataFrame(text), tmp_path / "a.csv", ["100 % of a_b}"])
    compile_latex([tmp_path / "a.tex"], tmp_path)
    assert (
        r"$\mathcal{L}_{\mathrm{f}}$ + $\mathcal{L}_{\tau}$ & " in (tmp_path / "a.tex").read_text()
    )


@pytest.mark.parametrize("heading", ["Sequence", "Video", "Row", "Experiment"])
def test_a_name_is_no_loss(tmp_path, heading):
    write_text(pd.DataFrame({heading: ["L_eye", "L_t"], "L_f": "L_f"}), tmp_path / "a.csv", ["L_t"])
    assert "$" not in (tmp_path / "a.tex").read_text()
    assert latex_rows(tmp_path / "a.tex")[1] == r"L\_eye & L\_f"


def test_a_note_sets_only_the_losses_of_the_labels(tmp_path):
    write_text(pd.DataFrame({"Method": ["L_t"]}), tmp_path / "a.csv", ["L_t fails on L_eye"])
    assert r"$\mathcal{L}_{\mathrm{t}}$ fails on L\_eye" in (tmp_path / "a.tex").read_text()


@pytest.mark.long
def test_a_character_that_the_fonts_lack_is_shown_by_its_code_point(tmp_path):
    write_text(pd.DataFrame({"Video": ["猫", "þ", "e\u0301"]}), tmp_path / "a.csv")
    first, *_ = (tmp_path / "a.tex").read_text().splitlines()
    cat, thorn, accented = latex_rows(tmp_path / "a.tex")[1:]
    assert accented == "é"
    lines = [first]
    for encoding, cell, shown in (
        ("OT1", cat, "[U+732B]"),
        ("OT1", thorn, "[U+00FE]"),
        ("T1", cat, "[U+732B]"),
        ("T1", thorn, "þ"),
    ):
        boxes = rf"\fontencoding{{{encoding}}}\selectfont\sbox0{{{cell}}}\sbox2{{{shown}}}"
        lines.append(rf"{boxes}\ifdim\wd0=\wd2 same\else\errmessage{{it differs}}\fi")
    (tmp_path / "b.tex").write_text("\n".join(lines))
    assert compile_latex([tmp_path / "b.tex"], tmp_path).exists()
