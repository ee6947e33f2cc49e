"""A sheet of the frames that a network is trained on."""

from pathlib import Path

from lrtl.datasets.layout import Sequence
from lrtl.figures.sheets import SHEET_FRAMES, spaced, write_sheet
from lrtl.motion.excerpts import Positions
from lrtl.settings.excerpts import Excerpts

MAX_ROWS = 40


def excerpt_sheet(path: Path, sequence: Sequence, out: Path) -> None:
    """Draw a row for each excerpt in a file of `lrtl excerpts`."""
    found, names = Positions.open(path, sequence), sequence.frames
    starts, offsets = found.starts or [0], Excerpts.parse(found.excerpts).frames
    offsets = offsets if found.starts else spaced(len(names), SHEET_FRAMES).tolist()
    rows = {
        names[starts[n]]: [sequence.frame(starts[n] + offset) for offset in offsets]
        for n in spaced(len(starts), MAX_ROWS)
    }
    title = f"{sequence.name}: training reads {'these excerpts' if found.starts else 'all frames'}"
    title += "" if found.moves else ", but nothing moves"
    write_sheet(title, [f"+{offset}" for offset in offsets], rows, [], out, sequence.aspect)
