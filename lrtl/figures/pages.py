"""Tables and videos as pages of HTML of their own, which Snakemake's report shows as they are."""

from base64 import b64encode
from collections.abc import Container, Mapping, Sequence
from html import escape
from pathlib import Path
from typing import NamedTuple
from urllib.parse import quote

import pandas as pd

from lrtl.files.tables import read_csv
from lrtl.files.whole import whole_file

MAX_EMBEDDED_BYTES = 2**24  # of a video; embedding takes four times its size in memory
PAGE = """<!doctype html>
<html lang="en">
<meta charset="utf-8">
<title>{title}</title>
<style>
body {{ font: 14px sans-serif; color: #1e1e1e; margin: 24px; }}
table {{ border-collapse: collapse; font-variant-numeric: tabular-nums; }}
th, td {{ padding: 4px 10px; text-align: right; border-bottom: 1px solid #ddd; }}
th {{ cursor: pointer; }}
tbody tr:hover {{ background: #f3f3f3; }}
h1 {{ font-size: 20px; }}
h2 {{ font-size: 16px; margin-top: 28px; }}
p, dl {{ max-width: 900px; }}
dl {{ display: grid; grid-template-columns: max-content 1fr; gap: 6px 16px; }}
dt {{ font-weight: bold; }}
dd {{ margin: 0; }}
.reported {{ background: #fff3d6; font-style: italic; }}
tr.reported > :first-child::before {{ content: "paper: "; color: #694200; }}
td {{ white-space: nowrap; }}
video {{ display: block; max-width: 100%; height: 80vh; }}
</style>
{body}
</html>
"""
# A click on a column's name sorts by it: numbers from the greatest down, text from A to Z.
SORT = """<script>
document.querySelectorAll("th").forEach((head, column) => head.onclick = () => {
  const rows = document.querySelector("tbody"), cell = row => row.cells[column].textContent;
  const order = (a, b) => cell(b) - cell(a) || cell(a).localeCompare(cell(b));
  rows.append(...[...rows.children].sort(order));
});
</script>"""
# Snakemake's report copies a page without the files beside it, so the text says where to look.
LINKED = """<p>This video has {megabytes:,.0f} MB, so it is in neither this page nor a report.
It plays only while this page lies beside it. Otherwise, open <a href="{link}">{path}</a>.</p>
<video controls muted preload="metadata" src="{link}" onerror="this.remove()"></video>"""
SOME_REPORTED = "Shaded figures are those that a paper reports. Only the others were measured here."
ALL_REPORTED = "All of these figures are those that a paper reports. None was measured here."


class Legend(NamedTuple):
    """The explanations on a table's page."""

    heading: str
    columns: Mapping[str, str]  # the meaning of each
    reported: Container[str] = ()  # the columns that hold a paper's figures


def write_page(product: Path, notes: Sequence[str] = (), legend: Legend | None = None) -> None:
    """Write a page `NAME.html` beside a table `NAME.csv` or a video `NAME.mp4`.

    A table has the cells of the CSV as they stand there, without the columns that no row fills. The
    `notes` stand above it, and the meanings of its columns below. A video of up to
    `MAX_EMBEDDED_BYTES` is embedded, so that the page needs no other file. The page links to a
    larger one.
    """
    legend = legend or Legend(product.name, {})
    body = _table(product, notes, legend) if product.suffix == ".csv" else _video(product)
    with whole_file(product.with_suffix(".html")) as temporary:
        temporary.write_text(PAGE.format(title=escape(legend.heading), body=body), "utf-8")


def _table(csv: Path, notes: Sequence[str], legend: Legend) -> str:
    cells = read_csv(csv, dtype=str, na_filter=False)
    if len(cells):
        cells = cells.loc[:, (cells != "").any()]
    rows, columns = _reported_rows(cells), [name in legend.reported for name in cells]
    if any(rows) or (rows and any(columns)):
        notes = [*notes, ALL_REPORTED if all(rows) else SOME_REPORTED]
    lines = [_element("h1", legend.heading), *(_element("p", note) for note in notes), "<table>"]
    lines += ["<colgroup>", *(_opening("col", is_reported) for is_reported in columns)]
    lines += ["<thead><tr>", *(_element("th", name) for name in cells), "</tr></thead><tbody>"]
    for is_reported, row in zip(rows, cells.itertuples(index=False), strict=True):
        lines += [_opening("tr", is_reported), *(_element("td", cell) for cell in row), "</tr>"]
    lines += ["</tbody></table>", "<h2>Columns</h2>", "<dl>"]
    for name in (name for name in cells if name in legend.columns):
        lines += [_element("dt", f"{name}:"), _element("dd", legend.columns[name])]
    return "\n".join([*lines, "</dl>", SORT])


def _reported_rows(cells: pd.DataFrame) -> list[bool]:
    """Find the rows of a paper. Ours name one only as the source of a figure beside their own."""
    own = cells.reindex(columns=["source", "seeds"], fill_value="")
    return (~own["source"].isin(["", "measured"]) & (own["seeds"] == "")).tolist()


def _opening(tag: str, is_reported: bool) -> str:
    return f'<{tag} class="reported">' if is_reported else f"<{tag}>"


def _element(tag: str, text: str) -> str:
    return f"<{tag}>{escape(text, quote=False)}</{tag}>"


def _video(video: Path) -> str:
    if (size := video.stat().st_size) > MAX_EMBEDDED_BYTES:
        link = quote(video.name)
        return LINKED.format(megabytes=size / 1e6, link=link, path=escape(video.as_posix()))
    data = b64encode(video.read_bytes()).decode()
    return f'<video controls autoplay loop muted src="data:video/mp4;base64,{data}"></video>'
