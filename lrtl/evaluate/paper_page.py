"""One offline page with a paper's tables and figures, as this project has repeated them."""

from base64 import b64encode
from html import escape
from pathlib import Path

import pandas as pd
from markdown_it import MarkdownIt

from lrtl.evaluate.tables import by_experiment_name as by_key
from lrtl.files.whole import checked, whole_file
from lrtl.published.contents import Part, read_paper

PAGE = """<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>{title}</title>
<style>
body {{ font: 15px/1.45 sans-serif; color: #1e1e1e; max-width: 1000px; margin: 24px auto; }}
body {{ padding: 0 16px; }}
section {{ overflow-x: auto; }}
h2 {{ font-size: 17px; margin: 36px 0 8px; }}
table {{ border-collapse: collapse; font-variant-numeric: tabular-nums; border-block: 2px solid; }}
th, td {{ padding: 3px 12px; text-align: left; }}
th {{ border-bottom: 1px solid; }}
section p {{ color: #555; font-size: 13px; margin: 6px 0; }}
img {{ max-width: 100%; }}
</style>
<h1>{title}</h1>
<p>{introduction}</p>
{sections}
</html>
"""
INTRODUCTION = (
    "These are the paper's tables and figures, repeated by lrtl. Compare a reported result only "
    "with our score under the paper's protocol, in which ground truth takes the same decisions as "
    "in the paper. A label-free score uses no ground truth. ± gives the standard deviation over "
    "seeds, and brackets give a 95 % interval over videos. "
    '<a href="#differences">The last section</a> lists the settings that differed.'
)
REMAINING = (
    "Our scores are those of the last checkpoint. The manual's page Reproduce lists where the "
    "preset paper still differs from the paper and from its authors' code."
)


def write_paper_page(
    paper: str,
    out: Path,
    *,
    parts: list[str] | None = None,
    missing: list[str] | None = None,
    settings: list[str] | None = None,
    paper_settings: list[str] | None = None,
) -> None:
    """Write a page with a paper's tables and figures in its order, and what differed.

    Args:
        paper: lrtl, gwm or ar.
        out: the HTML file to write. It needs no other file.
        parts: INDEX=FILE, the Markdown table or PNG of a part in `lrtl/published/contents.yaml`.
        missing: INDEX=REASON for each part that could not be made.
        settings: KEY=VALUE for each setting that differs from the preset paper.
        paper_settings: KEY=VALUE of the same keys at that preset.
    """
    contents, files, reasons = read_paper(paper), by_key(parts), by_key(missing)
    sections = [
        _section(part, files.get(str(index)), reasons.get(str(index)))
        for index, part in enumerate(contents.parts)
    ]
    sections.append(_differences(by_key(settings), by_key(paper_settings)))
    page = PAGE.format(
        title=escape(contents.title), introduction=INTRODUCTION, sections="\n".join(sections)
    )
    with whole_file(out) as temporary:
        temporary.write_text(page, "utf-8")


def _section(part: Part, file: str | None, reason: str | None) -> str:
    body = _content(Path(file), part.caption) if file else ""
    notes = "".join(f"<p>{escape(note)}</p>" for note in (reason, part.note) if note)
    heading = escape(f"{part.label}: {part.caption}")
    return f"<section><h2>{heading}</h2>\n{body}{notes}</section>"


def _content(file: Path, caption: str) -> str:
    if file.suffix == ".png":
        data = b64encode(file.read_bytes()).decode()
        return f'<img alt="{escape(caption)}" src="data:image/png;base64,{data}">'
    table = MarkdownIt(options_update={"html": False}).enable("table")
    latex = escape(file.with_suffix(".tex").as_posix())
    return f"{table.render(checked(file).read_text('utf-8'))}<p>LaTeX: {latex}</p>"


def _differences(ours: dict[str, str], theirs: dict[str, str]) -> str:
    body = "<p>The main method had the settings of the preset paper.</p>"
    if theirs:
        table = {
            "Setting": [*theirs],
            "Here": [*map(ours.get, theirs)],
            "Paper": [*theirs.values()],
        }
        body = pd.DataFrame(table).to_html(index=False, border=0, justify="left")
    heading = "<h2>What differed, for the main method on DAVIS-2016</h2>"
    return f'<section id="differences">{heading}\n{body}<p>{REMAINING}</p></section>'
