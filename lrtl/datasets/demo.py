"""The embedded demo: three rendered sequences with ground truth and one real clip without.

`comet` has one object, `duet` two that pass each other, `pause` one that stops for a while; `box`
is from OpenCV's documentation, see data/box.mp4.LICENSE, and as long as these.
"""

from collections.abc import Iterator
from importlib.resources import files
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from lrtl.datasets import davis
from lrtl.datasets.layout import write_sequence
from lrtl.files.images import encode_jpeg

if TYPE_CHECKING:
    from lrtl.synthetic.render import Scene

NAME = "demo"
ARCHIVES: dict = {}  # the sequences are made here
SCORED = ("comet", "duet", "pause")
SEQUENCES = (*SCORED, "box")
counts = davis.counts  # which annotated frames count
LENGTH, OVER_FRAMES = 48, False


def archive_of(sequence: str) -> None:
    """No archive: the sequences are made here."""


def prepare(sequence: str, archive: None, out: Path) -> None:
    """Render one sequence, or decode the real clip, into the common layout."""
    if sequence not in SEQUENCES:
        raise ValueError(f"unknown demo sequence {sequence!r}; there are {', '.join(SEQUENCES)}")
    if sequence == "box":
        source = {"file": "box.mp4", "licence": "Apache-2.0 and BSD-3-Clause"}
        write_sequence(out, NAME, sequence, _jpegs(islice(_decode("box.mp4"), LENGTH)), [], source)
        return
    rendered = scene(sequence)
    frames = _jpegs(rendered.frame(t) for t in range(rendered.length))
    masks = ((_stem(t), rendered.mask(t)) for t in range(rendered.length))
    write_sequence(out, NAME, sequence, frames, masks, {"rendered": True})


def scene(sequence: str) -> "Scene":
    """The scene of a rendered sequence, always the same."""
    from lrtl.synthetic import demo

    return demo.scene(sequence, SCORED.index(sequence), LENGTH)


def _decode(name: str) -> Iterator[np.ndarray]:
    """Frames of a clip in the package, RGB (H, W, 3) uint8."""
    import av

    with (files("lrtl.datasets") / "data" / name).open("rb") as file, av.open(file, "r") as clip:
        for frame in clip.decode(video=0):
            yield frame.to_ndarray(format="rgb24")


def _jpegs(frames) -> Iterator[tuple[str, bytes]]:
    for index, frame in enumerate(frames):
        yield _stem(index), encode_jpeg(frame)


def _stem(index: int) -> str:
    return f"{index:05d}"
