"""Tables of results, from a CSV file with one figure per line.

A page marks the place of a table with `<!-- figures: NAME -->` and `<!-- end -->`.
"""

import csv
import re
from pathlib import Path

from .markdown import table

Figure = dict[str, str]
PLACE = re.compile(r"(<!-- figures: (\w+) -->\n).*?(<!-- end -->)", re.DOTALL)
CITATION = re.compile(r"\{.*?\}")
NO_COMMAND = "No command:"  # starts the `command` of a figure that the project cannot repeat
FOOTNOTE = "† No command of this project repeats this figure."
AS_PAPER, IN_PAPER, LABEL_FREE = "J, paper's protocol", "J in the paper", "J, label-free"
RUN, TRAINING, PER_FRAME = "Run", "Training", "A new frame"
REFINE, NETWORK = "J of `--refine`", "J of the network"
PROCESSOR = re.compile(r"(?:Intel|AMD|Apple|NVIDIA) \w+")
NOT_MEASURED = ("the authors'", "Not measured", "none")  # start the `hardware` of other figures
MIXED, MARKS = "The rows come from different processors:", "ᵃᵇᶜᵈᵉᶠᵍʰ"
TRAINED = {
    "`lrtl`": "`lrtl`: the paper's method",
    "`flow_only`": "`flow_only`: flow alone",
    "`tracks_only`": "`tracks_only`: tracks alone",
    "`lrtl_self_trained`": "`lrtl_self_trained`: our self-training",
}
# The README's tables in their order, whose cells name a figure as {table|row|column}.
README = {
    "headline": {
        label: {name: f"{{main|{row}|{name}}}" for name in (AS_PAPER, IN_PAPER, LABEL_FREE)}
        for row, label in TRAINED.items()
    },
    "choice": {
        "Masks now": {
            RUN: "`lrtl segment clip.mp4 -o out/`",
            LABEL_FREE: "{segment|`lrtl segment`|J}",
            TRAINING: "None",
            PER_FRAME: "{frame_cost|`lrtl segment`|CPU ms a frame} ms",
        },
        "Better masks": {
            RUN: "`lrtl segment clip.mp4 -o out/ --refine`",
            LABEL_FREE: "{segment|`lrtl segment --refine`|J}",
            TRAINING: "None",
            PER_FRAME: "{frame_cost|`lrtl segment --refine`|CPU ms a frame} ms",
        },
        "A network for your scenes": {
            RUN: "`lrtl init project`, then `snakemake --cores 2 mine_network`",
            LABEL_FREE: "{main|`lrtl_self_trained`|J, label-free} on its own training videos",
            TRAINING: "{frame_cost|`lrtl predict`|Training, CPU seconds} s for a video",
            PER_FRAME: "{frame_cost|`lrtl predict`|CPU ms a frame} ms",
        },
    },
    "unseen": {
        "Six later clips of fixed cameras": {
            NETWORK: "{fixed|Six later clips|The network}",
            REFINE: "{fixed|Six later clips|`--refine`}",
        },
        "Eight later clips of moving cameras": {
            NETWORK: "{moving|`lrtl predict`|J}",
            REFINE: "{moving|`lrtl segment --refine`|J}",
        },
        "Other scenes: DAVIS's 20 validation videos, after training on the 30 others": {
            NETWORK: "{other_scenes|`lrtl predict` on 20 unseen videos|J}",
            REFINE: "{segment|`lrtl segment --refine`|J}",
        },
    },
}
for column in (AS_PAPER, IN_PAPER):  # self-training is ours, and chooses its own foreground
    del README["headline"][TRAINED["`lrtl_self_trained`"]][column]


def read_figures(path: Path) -> list[Figure]:
    """Read the figures.

    Raises:
        ValueError: a line lacks a field, has too many, or repeats the cell of an earlier line.
    """
    with path.open(newline="") as file:
        figures = list(csv.DictReader(file))
    cells = set()
    for line, figure in enumerate(figures, 2):
        if None in figure or not all(figure.values()):
            raise ValueError(f"{path}, line {line}: fill every column, and quote text with commas")
        cell = (figure["table"], figure["row"], figure["column"])
        if cell in cells:
            raise ValueError(f"{path}, line {line}: {cell} has a figure already; keep one")
        cells.add(cell)
    return figures


def headline(figures: list[Figure]) -> list[Figure]:
    """Copy the figures of the README's tables from the tables that explain them."""
    cited = {f"{{{one['table']}|{one['row']}|{one['column']}}}": one for one in figures}

    def copy(text: str, is_score: bool) -> Figure:
        sources = [cited[name] for name in CITATION.findall(text)]
        value = CITATION.sub(lambda name: cited[name[0]]["value"].partition(" (")[0], text)
        return {"value": value, "hardware": sources[0]["hardware"] if is_score else ""}

    return [
        {"table": name, "row": row, "column": column} | copy(text, column.startswith("J"))
        for name, rows in README.items()
        for row, cells in rows.items()
        for column, text in cells.items()
    ]


def fill(page: str, figures: list[Figure]) -> str:
    """Replace the marked tables of a page by current ones.

    Raises:
        ValueError: the page names a table that has no figures.
    """

    def replace(place: re.Match[str]) -> str:
        start, name, end = place.groups()
        chosen = [figure for figure in figures if figure["table"] == name]
        if not chosen:
            raise ValueError(f"results.csv has no figures for the table {name}")
        return f"{start}\n{_values(chosen)}\n\n{end}"

    return PLACE.sub(replace, page)


def _distinct(figures: list[Figure], key: str) -> list[str]:
    return list(dict.fromkeys(figure[key] for figure in figures))


def _values(figures: list[Figure]) -> str:
    """Lay figures out by row and column, in the order of the file."""
    cells = {(figure["row"], figure["column"]): figure["value"] for figure in figures}
    unrepeatable = [one for one in figures if one.get("command", "").startswith(NO_COMMAND)]
    for figure in unrepeatable:
        cells[figure["row"], figure["column"]] += "†"
    columns = _distinct(figures, "column")
    labels, notes = _mark_processors(figures)
    rows = ([label, *(cells.get((r, c), "") for c in columns)] for r, label in labels.items())
    return "\n\n".join([table(["", *columns], rows), *notes, *[FOOTNOTE] * bool(unrepeatable)])


def processors_of(hardware: str) -> list[str]:
    """Name the processors in a figure's `hardware`, whose parts are separated by semicolons.

    >>> processors_of("1 core of an AMD EPYC without bfloat16; three clips with bfloat16")
    ['AMD EPYC', 'AMD EPYC with bfloat16']
    """
    if not hardware or hardware.startswith(NOT_MEASURED):
        return []
    names, model = [], "an unrecorded model"
    for part in hardware.split(";"):
        model = found[0] if (found := PROCESSOR.search(part)) else model
        names.append(model + " with bfloat16" * bool(re.search("(with|,) bfloat16", part)))
    return names


def _mark_processors(figures: list[Figure]) -> tuple[dict[str, str], list[str]]:
    """Label each row with its processors and explain the marks, unless all rows have the same."""
    used: dict[str, list[str]] = {row: [] for row in _distinct(figures, "row")}
    for figure in figures:
        used[figure["row"]] += processors_of(figure.get("hardware", ""))
    names = dict.fromkeys(name for row in used.values() for name in row)
    if len(names) < 2:
        return {row: row for row in used}, []
    marks = {name: MARKS[index] for index, name in enumerate(names)}
    labels = {row: row + "".join(sorted({marks[name] for name in used[row]})) for row in used}
    return labels, [f"{MIXED} {', '.join(mark + name for name, mark in marks.items())}."]
