"""`lrtl repair`: find the shot and the frame that a user means, and change its ids."""

import logging
import re
import shlex
from dataclasses import replace
from pathlib import Path
from typing import Annotated, NamedTuple

from cyclopts import Parameter
from pydantic import PositiveInt

from lrtl.clips.clip_masks import COLLECTION, OBJECTS, VIDEOS, Clip, has_shots
from lrtl.clips.export.sources import SourceFinder
from lrtl.clips.folder import OutputFolder
from lrtl.clips.redrawing import follow_edits
from lrtl.clips.repairs import repair_shot, undo_repair
from lrtl.clips.shot_data.contacts import describe_contacts, find_reversed
from lrtl.clips.shot_data.encounters import Encounters
from lrtl.clips.shot_data.manifest import Repair
from lrtl.clips.shot_data.mending import needs_segmenting
from lrtl.clips.shot_data.shot import ShotData
from lrtl.clips.shot_data.staging import finish_staged, holding
from lrtl.datasets.clips import Shot

MAX_NAMED = 5  # clips in a message

logger = logging.getLogger(__name__)


class Candidate(NamedTuple):
    """A shot that a command may mean."""

    out: OutputFolder
    name: str

    def __str__(self) -> str:
        return shlex.quote(str(self.out.path / self.name))

    def ids(self) -> set[int]:
        """Read the ids that an export would have."""
        with holding(self.out.path):
            return self.out.shot(self.name).ids()


def repair(
    masks: Path,
    *,
    swap: tuple[PositiveInt, PositiveInt] | None = None,
    join: tuple[PositiveInt, PositiveInt] | None = None,
    remove: PositiveInt | None = None,
    first: Annotated[str | None, Parameter(name="--from")] = None,
    undo: bool = False,
    clip: list[Path] | None = None,
) -> None:
    """Swap, join or remove object ids in an output folder.

    Example: `lrtl repair out/mice --swap 1 2 --from 350`. The id files, `objects.json`, the
    viewer and later exports all follow. The foreground masks stay as they are. The overlay is
    removed, and the next call of lrtl segment or lrtl predict draws it again.

    Args:
        masks: one clip in an output folder or a collection, such as out/mice. The folder itself
            will do if only one of its clips has these ids.
        swap: two ids, which change places. It needs --from.
        join: two ids of one individual. The second becomes the first.
        remove: an id that is no object.
        first: the first frame that changes, as the viewer names it. By default all do.
        undo: take back the last repair.
        clip: the source clip or its folder, if an earlier release segmented it and it has moved.

    Raises:
        ValueError: the arguments do not name one change of one shot, or its clip is not found.
    """
    asked = {"swap": swap, "join": join, "remove": remove and [remove], "undo": undo}
    if len(kinds := [kind for kind, given in asked.items() if given]) != 1:
        raise ValueError("give one of --swap A B, --join A B, --remove A and --undo")
    ids = [*(swap or join or filter(None, [remove]))]
    if len({*ids}) < len(ids):
        raise ValueError(f"--{kinds[0]} needs two different ids")
    if swap and first is None:
        raise ValueError("--swap needs the first frame with the wrong ids, as in --from 350")
    if undo and first is not None:
        raise ValueError("--undo takes back a whole repair; leave out --from")
    out, name = chosen = _choose(masks, ids)
    with holding(out.path, with_collection=True):
        data, overlay = out.shot(name), out.files(name)[2]
        had_overlay = overlay.exists()
        if damage := needs_segmenting(data):
            raise damage
        shot, frames = _shot(chosen), data.stored_timeline().frames
        if not (data.is_stored and data.video_in(out.path).exists()):
            out.no_masks = not data.has_masks
            follow_edits(out, _with_clip(out, shot, clip or []), with_overlay=False)
            data = out.shot(name)
        if undo:
            _choose(out.path / name, [])  # another call may have taken it back meanwhile
            logger.info(f"{name}: took back {undo_repair(out, shot, data)}")
        else:
            start = frames[0] if first is None else _frame(first, frames)
            change = Repair.model_validate({"kind": kinds[0], "ids": ids, "first": start})
            reversal = _describe_reversal(data, change, frames) if swap else None
            count = repair_shot(out, shot, data, change)
            logger.info(f"{name}: {change} changed {count} frame{'s' * (count > 1)}.")
            if reversal:
                logger.warning(reversal)
            back = f"lrtl repair {chosen} --undo"
            logger.info(f"Reload the viewer to check it. To take it back: {back}")
    if had_overlay and not overlay.exists():
        again = "To draw it again, repeat the command that wrote it."
        logger.info(f"{overlay} showed the old ids, and is removed. {again}")


def _describe_reversal(data: ShotData, swap: Repair, frames: list[str]) -> str | None:
    """Say so if a swap would take back an earlier one of the same encounter."""
    if not data.repairs:
        return None
    repairs = [*data.repairs, swap]
    starts = [frames.index(one.first) for one in repairs]
    changes = [(start, one.changes) for start, one in zip(starts, repairs, strict=True)]
    contacts = describe_contacts(data.findings, frames, data.stored_rows)
    encounters = Encounters(swap.ids, contacts, data.stored_rows())
    if (n := find_reversed(changes, encounters.are_one)) is None:
        return None
    early, late = sorted((starts[n], starts[-1]))
    reversal = f"This reverses the earlier repair {repairs[n]}"
    if early == late:
        return f"{reversal}, so the two cancel out."
    net = f"Together, they change only the frames {frames[early]} to {frames[late - 1]}."
    return f"{reversal}, from frame {frames[late]} on. {net}"


def _candidates(path: Path) -> list[Candidate]:
    """List the shots with ids in an output folder or a collection, or those of one clip."""
    name = None
    if (path / COLLECTION).exists():
        folders = sorted((path / VIDEOS).glob("*/"))
    elif has_shots(path):
        folders = [path]
    else:
        path = path if path.name else path.absolute()
        name, beside = path.name.removesuffix(OBJECTS), path.parent
        folders = [beside / VIDEOS / name if (beside / COLLECTION).exists() else beside]
    found = []
    for folder in filter(has_shots, folders):
        finish_staged(folder)
        out = OutputFolder(folder)
        found += [Candidate(out, one) for one in out.sources() if out.has_ids(one)]
    if name:
        shots = [one for one in found if re.fullmatch(rf"{re.escape(name)}_\d+", one.name)]
        found = [one for one in found if one.name in (name, path.name)] or shots
    if not found:
        remedy = (
            "name a clip in the output folder of lrtl segment or lrtl predict, such as out/mice"
        )
        raise ValueError(f"{path} has no object ids; {remedy}")
    return found


def _choose(path: Path, ids: list[int]) -> Candidate:
    """Find the one shot that has some ids, or without any, the one that has been repaired."""
    shots = _candidates(path)
    known = [one.ids() if ids else set() for one in shots]
    pairs = zip(shots, known, strict=True)
    fitting = [s for s, own in pairs if ({*ids} <= own if ids else s.out.shot(s.name).repairs)]
    if len(fitting) > 1:
        named = ", ".join(map(str, fitting[:MAX_NAMED])) + ", ..." * bool(fitting[MAX_NAMED:])
        raise ValueError(f"{len(fitting)} clips in {path} fit; name one of them: {named}")
    if not (fitting or ids):
        raise ValueError(f"{path} has no repair to take back")
    if not fitting and (unknown := {*ids}.difference(*known)):
        raise ValueError(f"{path} has no object {min(unknown)}; the viewer lists its ids")
    if not fitting:
        raise ValueError(f"the objects {ids[0]} and {ids[1]} are in different shots; choose others")
    return fitting[0]


def _shot(chosen: Candidate) -> Shot:
    if not (shots := chosen.out.recorded_shots([chosen.name])):
        remedy = "repeat the command that wrote it, which keeps its masks, and then repair it"
        raise ValueError(f"{chosen} is unfinished or from an early release; {remedy}")
    return shots[0]


def _with_clip(out: OutputFolder, shot: Shot, given: list[Path]) -> Shot:
    """Give a shot the present path of its clip, from which the viewer's video is made."""
    clips = [Clip(shot.name, [out.files(shot.name)[0] / "any.png"])]
    source = SourceFinder(clips, given, verify=True).find(shot.name)
    if source is None or source.problem:
        unknown = f"the clip of {shot.name} is not known"
        problem = f"{source.path} {source.problem}" if source else unknown
        raise ValueError(f"{problem}, and the viewer needs it; name the clip with --clip")
    return replace(shot, clip=str(source.path))


def _frame(text: str, frames: list[str]) -> str:
    """Find a frame by its name or its file's. Leading zeros may be left out."""
    text = text if text in frames else text.removesuffix(".png")
    alike = [name for name in frames if text.isdecimal() and name.lstrip("0") == text.lstrip("0")]
    if text in frames or len(alike) == 1:
        return text if text in frames else alike[0]
    raise ValueError(f"no mask is named {text}; give a frame from {frames[0]} to {frames[-1]}")
