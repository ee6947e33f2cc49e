"""A synthetic dataset of sprites with exact masks, like Syn-Val of the refinement paper.

The networks that take flow as input are trained on other videos of the same kind, which are
generated during training. See `lrtl.synthetic.sprites`.
"""

from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from lrtl.datasets import davis
from lrtl.datasets.rendered import write_scene

if TYPE_CHECKING:
    from lrtl.synthetic.render import Scene

NAME = "sprites"
ARCHIVES: dict = {}  # the sequences are rendered
SEQUENCES = SCORED = tuple(f"sprites{index:02d}" for index in range(24))
counts = davis.counts  # the same annotated frames are scored as in DAVIS
LENGTH, OVER_FRAMES = 30, False
SEED = 85  # not used by any training run


def archive_of(sequence: str) -> None:
    """Return None, because the sequences are rendered and need no archive."""


def prepare(sequence: str, archive: None, out: Path) -> None:
    """Render one sequence into the common layout. Object ids increase from back to front."""
    write_scene(scene(SEQUENCES.index(sequence)), LENGTH, NAME, sequence, out)


def scene(index: int) -> "Scene":
    """Generate the scene of a sequence from a fixed seed."""
    from lrtl.synthetic.sprites import draw_scene

    return draw_scene(np.random.default_rng([SEED, 0, index]), LENGTH)
