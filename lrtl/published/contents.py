"""The tables and figures of each paper, and the files under `results/` that repeat them."""

from functools import cache
from importlib.resources import files
from typing import Literal, NamedTuple

import yaml


class Part(NamedTuple):
    """A table or a figure. One with neither `table` nor `file` is not repeated."""

    label: str  # the paper's
    caption: str
    table: str = ""  # a key of `paper_tables`
    sheet: Literal["", "masks", "objects", "stills"] = ""  # a picture of that table's rows instead
    file: str = ""  # any other Markdown table or picture
    dataset: str = ""  # of a picture
    note: str = ""  # what differs from the paper at every preset


class Paper(NamedTuple):
    """A paper's parts in its order."""

    title: str
    experiment: str  # its main method
    parts: list[Part]


@cache
def read_paper(name: str) -> Paper:
    """Read the contents of `lrtl`, `gwm` or `ar`."""
    stated = yaml.safe_load(files("lrtl.published").joinpath("contents.yaml").read_text("utf-8"))
    parts = [Part(**part) for part in stated[name]["parts"]]
    return Paper(stated[name]["title"], stated[name]["experiment"], parts)
