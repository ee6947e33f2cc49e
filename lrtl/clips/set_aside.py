"""Keep the results that a call replaces, in numbered folders beside the new ones."""

import logging
from collections.abc import Iterable
from itertools import count
from pathlib import Path

from lrtl.files.outputs import EARLIER

logger = logging.getLogger(__name__)


def free_place(out: Path, names: list[str]) -> Path:
    """Choose the first numbered folder of earlier results that has no file of some names."""
    places = (out / EARLIER / str(number) for number in count(1))
    return next(one for one in places if not any((one / name).exists() for name in names))


def say_moved(masks: Path, place: Path, reason: str) -> None:
    """Tell the user where earlier results go."""
    logger.warning(
        f"{masks} is moved to {place}, because {reason}. "
        "Delete that folder if you need only the new results."
    )


def move_outputs(masks: Path, others: Iterable[Path], place: Path, reason: str) -> None:
    """Move the masks of a clip and its other files, and keep their layout.

    The masks go last, so that a later call finishes a move that was interrupted.
    """
    say_moved(masks, place, reason)
    for path in (path for path in (*others, masks) if path.exists()):
        target = place / path.relative_to(masks.parent)
        target.parent.mkdir(parents=True, exist_ok=True)
        path.replace(target)


def places_in(out: Path) -> list[Path]:
    """List the folders of earlier results in an output folder."""
    return sorted((out / EARLIER).glob("*/"), key=lambda path: (len(path.name), path.name))
