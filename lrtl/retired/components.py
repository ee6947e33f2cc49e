"""Write components as format version 1 stored them: a folder with an indexed PNG per frame."""

from pathlib import Path

from lrtl.datasets.layout import Sequence
from lrtl.files.images import write_mask
from lrtl.files.whole import whole_folder
from lrtl.models.components import ComponentStore


def write_labels(components: Path, sequence: Path, out: Path) -> None:
    """Write the largest component of every pixel as an indexed PNG per frame.

    Args:
        components: the store of components.
        sequence: the prepared sequence.
        out: the folder to write.
    """
    store = ComponentStore.open(components)
    frames = Sequence.open(sequence)
    with whole_folder(out) as folder:
        for name in frames.frames:
            write_mask(folder / f"{name}.png", store.labels(name, frames.size))
