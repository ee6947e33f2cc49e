"""Short synthetic videos with exact masks and tracks, on which a CPU compares losses of tracks.

See `lrtl.synthetic.testbed`.
"""

from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from lrtl.datasets import davis
from lrtl.datasets.rendered import write_scene

if TYPE_CHECKING:
    from lrtl.synthetic.render import Scene

NAME = "testbed"
ARCHIVES: dict = {}  # the sequences are rendered
SEQUENCES = SCORED = tuple(f"pair{index:02d}" for index in range(8))
counts = davis.counts  # the same annotated frames are scored as in DAVIS
LENGTH, OVER_FRAMES = 16, False
SEED = 0


def archive_of(sequence: str) -> None:
    """Return None, because the sequences are rendered and need no archive."""


def prepare(sequence: str, archive: None, out: Path) -> None:
    """Render one sequence into the common layout."""
    write_scene(scene(SEQUENCES.index(sequence)), LENGTH, NAME, sequence, out)


def scene(index: int) -> "Scene":
    """Generate the scene of a sequence from a fixed seed."""
    from lrtl.synthetic.testbed import draw_scene

    return draw_scene(np.random.default_rng([SEED, index]), LENGTH)
