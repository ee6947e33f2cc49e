"""Sheets of pictures: rows with names, columns with captions, a title and a legend."""

from collections.abc import Iterable
from pathlib import Path

import cv2
import numpy as np
from PIL import Image

from lrtl.figures.text import render_text
from lrtl.files.whole import whole_file

SHEET_FRAMES = 6
SHEET_WIDTH = 280  # px of a picture in a sheet
GAP, MARGIN, TITLE, CAPTION = 4, 30, 44, 20  # px between pictures, and of the text around them
INK, GREY = (30, 30, 30), (110, 110, 110)

Legend = list[tuple[str, np.ndarray]]  # texts, and the picture (h, w, 3) that stands before each


def spaced(count: int, most: int) -> np.ndarray:
    """At most `most` of `count` indices, evenly spaced, the first and the last among them."""
    return np.unique(np.linspace(0, count - 1, most).round().astype(int))


def outline_width(frame: np.ndarray) -> int:
    """Thickness in px of an outline on a frame that is drawn small in a sheet."""
    return max(1, round(1.5 * frame.shape[1] / SHEET_WIDTH))


def swatch(colour: Iterable[float], half: int) -> np.ndarray:
    """A patch of a colour for a legend, `half` of its height in px."""
    return np.full((2 * half + 1, 17, 3), tuple(colour), np.uint8)


def write_sheet(
    title: str,
    columns: list[str],
    rows: dict[str, list],
    legend: Legend,
    out: Path,
    aspect: float = 1.0,
    record: bool = True,
) -> None:
    """Write a sheet of pictures (H, W, 3), a list for the name of each row, as PNG.

    The first picture sets the shape of all, its pixels being `aspect` as wide as high; None leaves
    its place white. With `record` the checksum is written beside the sheet.
    """
    height, width = next(p for row in rows.values() for p in row if p is not None).shape[:2]
    cell = (SHEET_WIDTH, round(SHEET_WIDTH * height / (width * aspect)))
    sheet = _titled(title, columns, list(rows), legend, cell)
    for row, pictures in enumerate(rows.values()):
        for column, picture in enumerate(pictures):
            if picture is not None:
                small = cv2.resize(picture, cell, interpolation=cv2.INTER_AREA)
                sheet.paste(Image.fromarray(small), _corner(row, column, cell))
    with whole_file(out, record) as temporary:
        sheet.save(temporary, compress_level=3)


def _corner(row: int, column: int, cell: tuple[int, int]) -> tuple[int, int]:
    """Upper left corner (x, y) of a picture in a sheet of pictures of size `cell` = (w, h)."""
    return MARGIN + column * (cell[0] + GAP), TITLE + CAPTION + row * (cell[1] + GAP)


def _titled(
    title: str, columns: list[str], rows: list[str], legend: Legend, cell: tuple[int, int]
) -> Image.Image:
    """Make a sheet without its pictures: title, legend, and names of rows and columns."""
    heading = render_text(title, 22, INK)
    keys = [(Image.fromarray(picture), render_text(text, 14, INK)) for text, picture in legend]
    legend_width = sum(picture.width + text.width + 32 for picture, text in keys)
    width, height = _corner(len(rows), len(columns), cell)
    width = max(width, MARGIN + heading.width + legend_width + GAP)
    sheet = Image.new("RGB", (width, height), "white")

    def paste(image: Image.Image, left: int, middle: int) -> None:
        sheet.paste(image, (left, middle - image.height // 2))

    paste(heading, MARGIN, TITLE // 2)
    left = width - GAP - legend_width + 24
    for picture, text in keys:
        paste(picture, left, TITLE // 2)
        paste(text, left + picture.width + 8, TITLE // 2)
        left += picture.width + text.width + 32
    for column, name in enumerate(columns):
        (x, y), caption = _corner(0, column, cell), _caption(name, cell[0])
        paste(caption, x + (cell[0] - caption.width) // 2, y - CAPTION // 2)
    for row, name in enumerate(rows):
        label = _caption(name, cell[1]).rotate(90, expand=True)
        paste(label, (MARGIN - label.width) // 2, _corner(row, 0, cell)[1] + cell[1] // 2)
    return sheet


def _caption(name: str, width: int) -> Image.Image:
    """Render a name, or as much of its end as fits into `width` px; the end tells frames apart."""
    image = render_text(name, 14, GREY)
    while name and image.width > width:
        name = name[max(1, int(len(name) * (1 - width / image.width))) :]
        image = render_text(f"...{name}", 14, GREY)
    return image
