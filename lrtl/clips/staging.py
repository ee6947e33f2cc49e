"""Replace several files of an output folder together.

The new files are first written to a stage, which has the folder's layout. Renaming the stage
commits them. If a process dies while they move, the next one that opens the folder moves the rest.
"""

import shutil
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

from lrtl.clips.clip_masks import OBJECTS, WORK
from lrtl.files.whole import whole_folder

STAGE = f"{WORK}/shots.staged"
ABOVE = "collection.staged"  # in a stage: the files of the collection around the output folder
REPLACED = ".replaced"  # likewise: a folder of ids that has been taken out


@contextmanager
def staged(out: Path) -> Generator[Path]:
    """Give an empty stage, whose files take their places when the block succeeds."""
    with whole_folder(out / STAGE, record=False) as stage:
        yield stage
    finish_staged(out)


def finish_staged(out: Path) -> None:
    """Move the files of a committed stage, if there is one."""
    if not (stage := out / STAGE).is_dir():
        return
    for folder in stage.glob(f"*{OBJECTS}/"):
        if (old := out / folder.name).exists():
            old.rename(stage / REPLACED)
        folder.rename(old)
    for part in (part for part in stage.iterdir() if part.name != REPLACED):
        for path in [*filter(Path.is_file, (part, *part.rglob("*")))]:
            above = out.absolute().parent.parent / path.name
            target = above if part.name == ABOVE else out / path.relative_to(stage)
            target.parent.mkdir(parents=True, exist_ok=True)
            path.replace(target)
    shutil.rmtree(stage)
