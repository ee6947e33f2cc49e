"""Write the sequences of the datasets that are rendered."""

from pathlib import Path
from typing import TYPE_CHECKING

from lrtl.datasets.layout import write_sequence
from lrtl.files.images import encode_jpeg

if TYPE_CHECKING:
    from lrtl.synthetic.render import Scene


def write_scene(scene: Scene, length: int, dataset: str, sequence: str, out: Path) -> None:
    """Render the first frames of a scene, with their masks, into the common layout."""
    names = [f"{t:05d}" for t in range(length)]
    frames = ((name, encode_jpeg(scene.frame(t))) for t, name in enumerate(names))
    masks = ((name, scene.mask(t)) for t, name in enumerate(names))
    write_sequence(out, dataset, sequence, frames, masks, {"rendered": True})
