"""Render a line of text in any script. Pillow's own font has only Latin letters."""

import subprocess
from functools import cache
from importlib.util import find_spec
from itertools import groupby
from pathlib import Path

from PIL import Image, ImageDraw, ImageFont

Font = ImageFont.FreeTypeFont | ImageFont.ImageFont
UNASSIGNED = "\U0010ffff"  # every font draws it as its symbol for a missing glyph


def render_text(text: str, size: int, colour: tuple[int, int, int]) -> Image.Image:
    """Render text on white, with capitals centred in a height of 1.4 times the font size.

    A character that no installed font has is written as its code, such as [U+732B].
    """
    if font := _font_for(text, size):
        runs = [(text, font)]
    else:
        runs = [
            ("".join(run), font) if font else (_codes("".join(run)), _font(None, size))
            for font, run in groupby(text, lambda character: _font_for(character, size))
        ]
    widths = [round(font.getlength(run)) for run, font in runs]
    image = Image.new("RGB", (max(1, sum(widths)), round(1.4 * size)), "white")
    for index, (run, font) in enumerate(runs):
        ImageDraw.Draw(image).text(
            (sum(widths[:index]), round(1.05 * size)), run, colour, font, "ls"
        )
    return image


def _codes(text: str) -> str:
    return "".join(f"[U+{ord(character):04X}]" for character in text)


@cache
def _font_for(text: str, size: int) -> Font | None:
    """Find a font that has all characters: Pillow's, matplotlib's or one of the system."""
    if text.isascii():
        return _font(None, size)
    if not all(character.isprintable() or character in "\u200c\u200d" for character in text):
        return None
    for path in (_matplotlib_font(), _system_font(text)):
        try:
            font = _font(path, size)
        except OSError:  # a bitmap font has fixed sizes
            continue
        missing = _glyph(font, UNASSIGNED)
        if all(c.isspace() or _glyph(font, c) != missing for c in text):
            return font
    return None


def _glyph(font: Font, character: str) -> bytes:
    image = Image.new("L", (64, 64))
    ImageDraw.Draw(image).text((16, 16), character, 255, font)
    return image.tobytes()


@cache
def _font(path: str | None, size: int) -> Font:
    return ImageFont.truetype(path, size) if path else ImageFont.load_default(size)


def _matplotlib_font() -> str | None:
    """Locate DejaVu Sans, which has Greek, Cyrillic, Hebrew and Arabic, without an import."""
    spec = find_spec("matplotlib")
    if spec is None or spec.origin is None:
        return None
    return str(Path(spec.origin).parent / "mpl-data/fonts/ttf/DejaVuSans.ttf")


def _system_font(text: str) -> str | None:
    """Ask fontconfig, if it is installed, for the best font for some characters."""
    pattern = "sans:charset=" + " ".join(f"{ord(character):x}" for character in sorted({*text}))
    try:
        found = subprocess.run(
            ["fc-match", "-f", "%{file}", pattern], capture_output=True, text=True
        )
    except OSError:
        return None
    return found.stdout or None
