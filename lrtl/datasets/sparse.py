"""The annotated frames of a sparsely annotated sequence, as a sequence of their own.

The paper's protocol segments each frame by itself. Its score therefore needs no other frame.
"""

import json
import shutil
from pathlib import Path

from lrtl.datasets.layout import Sequence
from lrtl.files.whole import whole_folder

# Such a sequence and its outputs lie in this subfolder, beside those of the whole sequences.
ANNOTATED = "@annotated/"


def write_annotated_frames(sequence: Path, out: Path) -> None:
    """Copy the annotated frames of a sequence, and its first and last frame, with their masks.

    The protocols leave out frames at a video's ends, so both ends stay.

    Args:
        sequence: the prepared sequence.
        out: the folder to write, `results/datasets/{dataset}/@annotated/{sequence}`.
    """
    video = Sequence.open(sequence)
    kept = {video.frames[0], *video.annotated, video.frames[-1]}
    frames = [name for name in video.frames if name in kept]
    about = json.loads((sequence / "sequence.json").read_text()) | {"frames": frames, "rate": None}
    with whole_folder(out) as folder:
        shutil.copytree(sequence / "masks", folder / "masks")
        (folder / "frames").mkdir()
        for name in frames:
            shutil.copyfile(sequence / f"frames/{name}.jpg", folder / f"frames/{name}.jpg")
        (folder / "sequence.json").write_text(json.dumps(about, indent=1) + "\n")
