"""Apply a repair, or its undoing, to a shot and to all pages and tables that show it."""

from pathlib import Path

from lrtl.clips.collection import stage_collection
from lrtl.clips.folder import OutputFolder
from lrtl.clips.redrawing import remove_pictures
from lrtl.clips.shot_data.manifest import Repair
from lrtl.clips.shot_data.repairing import stage_repair, stage_undo
from lrtl.clips.shot_data.shot import ShotData
from lrtl.clips.shot_data.staging import staged
from lrtl.clips.shot_data.updating import stage_update
from lrtl.clips.summary import stage_viewer
from lrtl.datasets.clips import Shot


def repair_shot(out: OutputFolder, shot: Shot, data: ShotData, repair: Repair) -> int:
    """Apply a repair to all outputs of a shot at once, and count the frames that change.

    Raises:
        ValueError: none does, or it would join two individuals.
    """
    with staged(out.path) as stage:
        count = stage_repair(data, stage, repair)
        _stage_rest(out, shot, stage)
    return count


def undo_repair(out: OutputFolder, shot: Shot, data: ShotData) -> Repair:
    """Take back the last repair of a shot, and return it.

    Raises:
        ValueError: one of the masks that it wrote has been edited since.
    """
    repair = data.repairs[-1]
    with staged(out.path) as stage:
        stage_undo(data, stage)
        _stage_rest(out, shot, stage)
    return repair


def _stage_rest(out: OutputFolder, shot: Shot, stage: Path) -> None:
    data = out.shot(shot.name, stage)
    stage_update(data, stage, shot, has_new_ids=True)
    remove_pictures(out, shot.name, stage)
    stage_viewer(out, shot.name, stage)
    stage_collection(out, shot.name, stage)
