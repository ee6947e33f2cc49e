"""Write the versions of a CSV table that people read. All of them have the table's notes."""

from collections.abc import Sequence
from pathlib import Path

import pandas as pd

from lrtl.figures.pages import Legend, write_page
from lrtl.files.text_tables import write_text


def write_versions(
    text: pd.DataFrame,
    csv: Path,
    legend: Legend,
    notes: Sequence[str] = (),
    *,
    best_in_rows: bool = False,
) -> None:
    """Write Markdown, LaTeX and a page beside a CSV file; see `write_text` for the arguments."""
    write_text(text, csv, notes, best_in_rows=best_in_rows)
    write_page(csv, notes, legend)
