"""Tables and videos as pages of HTML of their own, which Snakemake's report shows as they are."""

from base64 import b64encode
from html import escape
from pathlib import Path
from urllib.parse import quote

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


def write_page(product: Path) -> None:
    """Write a page `NAME.html` beside a table `NAME.csv` or a video `NAME.mp4`.

    A table has the cells of the CSV as they stand there. A video of up to `MAX_EMBEDDED_BYTES` is
    embedded, so that the page needs no other file. The page links to a larger one.
    """
    body = {".csv": _table, ".mp4": _video}[product.suffix](product)
    with whole_file(product.with_suffix(".html")) as temporary:
        temporary.write_text(PAGE.format(title=escape(product.name), body=body), "utf-8")


def _table(csv: Path) -> str:
    cells = read_csv(csv, dtype=str, na_filter=False)
    return cells.to_html(index=False, border=0) + SORT


def _video(video: Path) -> str:
    if (size := video.stat().st_size) > MAX_EMBEDDED_BYTES:
        link = quote(video.name)
        return LINKED.format(megabytes=size / 1e6, link=link, path=escape(video.as_posix()))
    data = b64encode(video.read_bytes()).decode()
    return f'<video controls autoplay loop muted src="data:video/mp4;base64,{data}"></video>'
