"""Write an export so that it appears complete or not at all, and replaces nothing."""

import logging
from collections.abc import Callable
from pathlib import Path

from lrtl.clips.clip_masks import COLLECTION
from lrtl.clips.export.coco import write_coco, write_youtube_vis
from lrtl.clips.export.dlc import write_dlc
from lrtl.clips.export.folders import write_alpha, write_colmap, write_cvat, write_mots
from lrtl.clips.export.request import Request
from lrtl.clips.export.table import write_csv
from lrtl.clips.export.videos import Video
from lrtl.clips.export.yolo import write_yolo
from lrtl.clips.records import read_json
from lrtl.clips.set_aside import places_in
from lrtl.clips.shot_data.timeline import BRIEF_HINT
from lrtl.clips.waiting import refusals, unfinished
from lrtl.files.whole import new_path

WRITERS: dict[str, Callable[[Request, Path], str]] = {
    "csv": write_csv,
    "dlc": write_dlc,
    "coco": write_coco,
    "youtube-vis": write_youtube_vis,
    "mots": write_mots,
    "yolo": write_yolo,
    "cvat": write_cvat,
    "colmap": write_colmap,
    "alpha": write_alpha,
}
TABLES = ("csv", "dlc")  # these formats need no masks

logger = logging.getLogger(__name__)


def write_export(request: Request, to: str) -> None:
    """Write an export in a format, and print what it holds and how to load it.

    Raises:
        ValueError: the export needs frames or masks that are not available.
    """
    shots = (shot.data for video in request.videos for shot in video.shots)
    if to not in TABLES and (bare := [shot.name for shot in shots if not shot.has_masks]):
        remedy = (
            "repeat that command without the flag, which only writes them and keeps all repairs"
        )
        raise ValueError(f"--to {to} needs masks, and {bare[0]} was made with --no-masks; {remedy}")
    videos, needs_frames = request.videos, request.with_frames or to == "alpha"
    if needs_frames and (problems := [video.problem for video in videos if video.problem]):
        raise ValueError("\n".join(problems))
    for video in videos:
        if video.source and video.problem:
            guessed = video.source.is_folder and not video.frames[0].original
            consequence = "file names and frame numbers may not be the source's: " * guessed
            print(f"{video.name}: {consequence}{video.problem}")
    with new_path(request.out) as path:
        how_to_load = WRITERS[to](request, path)
    if to != "colmap":  # which gets all foreground
        _report_unlabelled(videos)
    frames = sum(len(video.frames) for video in videos)
    print(f"{request.out}: {frames} frames of {len(videos)} clip{'s' * (len(videos) > 1)}")
    print(how_to_load)


def report_missing(masks: Path, videos: list[Video]) -> None:
    """Warn of the clips of an output folder that an export lacks, given those that it has."""
    shots = {shot.data.name for video in videos for shot in video.shots}
    if names := unfinished(masks, shots, (v.source.path for v in videos if v.source)):
        errors = refusals(masks)
        again = "To finish interrupted clips, repeat the command that wrote them, and export again."
        lines = [f"The export is incomplete: {masks} has no finished masks of {', '.join(names)}."]
        logger.warning("\n".join([*lines, *dict.fromkeys(errors.get(n, again) for n in names)]))
    for damage in read_json(masks / COLLECTION).get("damaged", {}).values():
        logger.warning(f"The export is incomplete: {damage}")
    if places := [str(place) for place in places_in(masks) if any(place.glob("*/"))]:  # not tracks
        print(f"Earlier results need an export of their own: {', '.join(places)}")


def _report_unlabelled(videos: list[Video]) -> None:
    counts = {}
    for video in videos:
        shots = (shot.data for shot in video.shots)
        counts[video.name] = sum(
            shot.masks.unlabelled
            for shot in shots
            if not any(repair.kind == "remove" for repair in shot.repairs)
        )
    for name, count in counts.items():
        if count:
            frames = f"{count} frame{'s' * (count > 1)}"
            print(
                f"{name}: foreground that is too brief or small for an id is left out in {frames}"
            )
    if any(counts.values()):
        print(f"{BRIEF_HINT} Then run lrtl segment again.")
