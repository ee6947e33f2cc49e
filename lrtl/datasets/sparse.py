"""Some frames of a sequence, as a sequence of their own.

The paper's protocol segments each frame by itself, so its score needs only the annotated frames.
Self-training needs its teachers only around the training frames.
"""

import json
import re
import shutil
from collections.abc import Iterable
from pathlib import Path

from lrtl.datasets.layout import Sequence
from lrtl.files.whole import whole_folder

# Such sequences and their outputs lie in these subfolders, beside those of the whole sequences.
ANNOTATED = "@annotated/"
FRAMES = "@frames{}/"  # the training frames in so many clips, which are in @clips{}/
CONDENSED = "@condensed{}/"  # so many clips of a long recording, with their margins
CORRECTED = "@corrected/"  # the frames of a long recording that have corrected masks
PART = "@(?:annotated|corrected|(?:clips|condensed|frames)[0-9]+)/"
CLIP_FRAMES, FRAMES_PER_CLIP = 24, 2  # of one excerpt, and the training frames among them
MARGIN = 25  # frames on each side of a clip, through which LRTL's tracks pass
WINDOW = CLIP_FRAMES + 2 * MARGIN
# The clips and the activity of a condensed sequence. Like `REPEATS`, it is among the frames.
CONDENSED_NOTE = "frames/condensed.json"


def split_part(sequence: str) -> tuple[str, str]:
    """Split a sequence's name into its subfolder, if any, and the name of the whole sequence.

    >>> split_part("@frames8/bear"), split_part("bear")
    (('@frames8/', 'bear'), ('', 'bear'))
    """
    found = re.match(PART, sequence)
    return (found[0], sequence[found.end() :]) if found else ("", sequence)


def is_consecutive(sequence: str) -> bool:
    """Tell by its name whether a sequence's frames have their neighbours in time."""
    return not sequence.startswith(("@annotated", "@frames"))


def with_neighbours(sequence: str) -> str:
    """Name the sequence in which the training frames of another have their neighbours in time."""
    return re.sub("^@frames(?=[0-9]+/)", "@clips", sequence)


def write_annotated_frames(sequence: Path, out: Path) -> None:
    """Copy the annotated frames of a sequence, and its first and last frame, with their masks.

    The protocols leave out frames at a video's ends, so both ends stay.

    Args:
        sequence: the prepared sequence.
        out: the folder to write, `results/datasets/{dataset}/@annotated/{sequence}`.
    """
    video = Sequence.open(sequence)
    copy_frames(video, {video.frames[0], *video.annotated, video.frames[-1]}, out, has_masks=True)


def copy_frames(video: Sequence, names: Iterable[str], out: Path, has_masks: bool = False) -> None:
    """Write a sequence that has only some frames of another, and maybe its ground truth."""
    kept, source = {*names}, video.folder
    frames = [name for name in video.frames if name in kept]
    about = json.loads((source / "sequence.json").read_text()) | {"frames": frames, "rate": None}
    with whole_folder(out) as folder:
        if has_masks:
            shutil.copytree(source / "masks", folder / "masks")
        else:
            about |= {"annotated": [], "source": {}}
        (folder / "frames").mkdir()
        for name in frames:
            shutil.copyfile(source / f"frames/{name}.jpg", folder / f"frames/{name}.jpg")
        (folder / "sequence.json").write_text(json.dumps(about, indent=1) + "\n")
