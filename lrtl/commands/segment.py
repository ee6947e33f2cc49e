"""`lrtl segment`: masks, overlay videos and a viewer for a user's clips."""

import logging
import os
from pathlib import Path
from typing import Annotated

from cyclopts import Group, Parameter
from pydantic import PositiveInt

from lrtl.clips.clip_masks import has_shots
from lrtl.clips.damage import lost_ends
from lrtl.clips.failures import Failures
from lrtl.clips.finding import find_all_clips, find_all_shots
from lrtl.clips.folder import STREAMING, UNFINISHED, OutputFolder, records_for
from lrtl.clips.frame_clock import FrameClock
from lrtl.clips.ignored import Ignored
from lrtl.clips.page import VIEWER
from lrtl.clips.qualities import (
    DEFAULT_QUALITY,
    QUALITIES,
    Options,
    stated_settings,
)
from lrtl.clips.segmentation import Segmentation
from lrtl.clips.set_aside import places_in
from lrtl.clips.shot_data.staging import finish_staged
from lrtl.clips.shots import ShotReader
from lrtl.clips.summary import report
from lrtl.clips.survey import Selection, Surveys
from lrtl.clips.timing import Timing, parse_frames
from lrtl.clips.waiting import expect, settle
from lrtl.commands.jobs import LOCK, alone
from lrtl.datasets.clips import Shot
from lrtl.files.whole import remove_empty
from lrtl.machine.cores import usable_cores
from lrtl.settings.loading import user_config
from lrtl.settings.user import find_mirror, read_user_config

OTHER = Parameter(group=Group("Other options", sort_key=2))
QUALITY = Parameter(
    choices=[*QUALITIES],
    show_default=False,
    help="the method. The default, instant, suits most clips.\n\n"
    + "\n".join(f"- {name}: {description}" for name, description in QUALITIES.items())
    + "\n\nThe times are for two cores. To train a network, run lrtl init.",
)

logger = logging.getLogger(__name__)


def segment_clips(
    clips: list[Path],
    *,
    out: Path,
    refine: bool = False,
    count: PositiveInt | None = None,
    frames: str = ":",
    times: str | None = None,
    every: PositiveInt = 1,
    quality: Annotated[str, QUALITY] = DEFAULT_QUALITY,
    ignore: Path | None = None,
    no_masks: bool = False,
    fps: Annotated[float | str | None, OTHER] = None,
    skip_damaged: Annotated[bool, OTHER] = False,
    no_cuts: Annotated[bool, OTHER] = False,
    drop_parallax: Annotated[bool, OTHER] = False,
    mirror: Annotated[str | None, OTHER] = None,
    keep_nothing: Annotated[bool, OTHER] = False,
    threads: Annotated[int | None, Parameter(show=False)] = None,  # every subcommand lists it
) -> None:
    """Segment the moving objects in your videos.

    Example: `lrtl segment clip.mp4 -o out/`, then open `out/index.html`. After an interruption,
    the same command continues.

    Args:
        clips: videos, folders of frames, or folders that hold them at any depth.
        out: or -o, a new folder, or that of an earlier call.
        refine: correct the masks with DINOv2 features. More accurate; takes about three times as
            long as instant, and downloads 88 MB once.
        count: the number of individuals before a fixed camera, if you know it.
        frames: use only the frames FIRST:END of each clip, such as 0:100. END is exclusive.
        times: use only the times START-END, such as 1:30-2:00, or 10-25.5 or 5- in seconds.
        every: use only every Nth frame. This helps when objects move less than a pixel per frame.
        ignore: an image that marks a region to ignore, such as a road or a clock, in white on black
            or on a transparent layer. It must have the aspect ratio of the frames.
        no_masks: write no PNG files and no overlay. The viewer, repairs and the exports csv and dlc
            work without them. Repeat the command without this flag to get them later.
        fps: the frames per second, such as 25 or 30000/1001, of clips without timestamps: raw
            streams such as .h264 and .mjpeg, and folders of frames.
        skip_damaged: continue past damaged frames. They are reported, and get no masks.
        no_cuts: take each clip for one shot, however suddenly its picture changes.
        drop_parallax: remove static objects with parallax. Slow objects may go too.
        mirror: a folder or URL with the pretrained weights.
        keep_nothing: delete intermediate files when the masks are done.
        threads: cores to use; by default all that this process may use.
    """
    timing = Timing.parse(times, fps)
    first, end = parse_frames(frames, timing)
    overrides = stated_settings(refine, drop_parallax, count)
    config, unread = read_user_config(Path.cwd())
    mirror, cores = find_mirror(mirror), threads or usable_cores()
    ignored = Ignored.read(Path(ignore)) if ignore else None
    keep = not keep_nothing
    options = Options(quality, overrides, config, cores, mirror, keep, ignored, unread, timing)
    if not unread and (path := user_config(Path.cwd())):
        options.report_overridden(path)
    segment_paths(clips, out, options, first, end, every, skip_damaged, no_cuts, no_masks=no_masks)


def segment_paths(
    paths: list[Path],
    out: Path,
    options: Options,
    first: int = 0,
    end: int | None = None,
    every: int = 1,
    skip_damaged: bool = False,
    no_cuts: bool = False,
    name: str | None = None,
    forced: bool = False,
    no_masks: bool = False,
) -> list[Shot]:
    """Segment the clips at some paths into an output folder, and return their shots.

    Shots that an earlier call finished in the same way are kept, and so are the finished windows of
    others. `Selection` explains the five arguments before `name`, which names the single clip of
    a workflow's job. A `forced` job keeps no finished shot.

    Raises:
        ValueError: `out` cannot be used; or some clips failed, after the others are done.
    """
    failures = Failures()
    clips = find_all_clips(paths, out, failures, min_frames=1 if options.network else 2)
    if not clips:
        failures.raise_any()
    predicts = bool(options.network)
    folder, is_new = OutputFolder(out, no_cuts, predicts, name, no_masks), not out.exists()
    had_work = predicts and folder.work.exists()  # it may be the user's
    frames = first, end, every, skip_damaged
    selection = Selection(*frames, options.ignored, no_cuts, options.keeps_repeats, predicts)
    surveys = Surveys(selection, folder.work / UNFINISHED)
    with alone(folder.work / STREAMING):
        finish_staged(out)
        expect(out, clips if folder.sources() else ())  # a refused call leaves no new folder
        shots = find_all_shots(clips, folder, surveys, options, failures)
        surveys.discard({os.path.abspath(clip) for clip in clips} - {shot.clip for shot in shots})
    if not shots:
        settle(out, (), failures.by_clip)
        if not (had_work or folder.sources() or (folder.work / UNFINISHED).exists()):
            if not (lock := folder.work / STREAMING / LOCK).stat().st_size:
                lock.unlink()
            remove_empty(out if is_new else folder.work)
        elif failures.by_clip:
            report([], folder)
        failures.raise_any()
    expect(out, clips)
    done = _segment(shots, folder, surveys, options, failures, forced)
    ends = lost_ends(shots) if skip_damaged else {}
    for shot in done:
        folder.amend(shot, ends.get(shot))
    settle(out, {shot.clip for shot in done}, failures.by_clip)
    folder.clear_former([shot for shot in shots if shot not in done])
    for place in filter(has_shots, places_in(out)):
        if place in folder.places.values() or not (place / VIEWER).exists():
            report([], OutputFolder(place))
    report([shot.name for shot in shots if shot in done], folder)
    failures.raise_any(len(done))
    return shots


def _segment(
    shots: list[Shot],
    folder: OutputFolder,
    surveys: Surveys,
    options: Options,
    failures: Failures,
    forced: bool,
) -> set[Shot]:
    """Segment and write the shots that are not done yet, and return all that are done then."""
    from lrtl.clips.redrawing import follow_edits  # --help need not wait for these
    from lrtl.clips.writer import write_shot
    from lrtl.commands.shot_loop import Source, segment_shots

    pending, done = {}, set[Shot]()
    first_pass, second_pass = ShotReader(), ShotReader()

    def deliver(shot: Shot, result: Segmentation) -> None:
        earlier = (one.name for one in done if one.clip == shot.clip and one.first < shot.first)
        result = result.numbered_after(folder.highest_id(earlier))
        title = f"{numbers[shot]} writing {shot.name}"
        frames, clock = second_pass.frames(shot), FrameClock.of(shot, options.timing.fps)
        write_shot(shot, result, frames, folder, options.cores, title, pending[shot], clock)
        if folder.is_restored(shot.name):
            follow_edits(folder, shot)
        done.add(shot)

    source = Source(surveys.of, first_pass.pictures, lambda s: f"{numbers[s]} segmenting {s.name}")
    try:
        wanted = records_for(shots, options)
        pending, done = folder.plan(wanted, failures, options.unread_config, forced)
        for shot in done:
            with failures.caught(shot.name):
                follow_edits(folder, shot)
            journal = folder.work / UNFINISHED / f"{shot.name}.masks"
            journal.unlink(missing_ok=True)  # if a call died just then
        numbers = {shot: f"[{number}/{len(pending)}]" for number, shot in enumerate(pending, 1)}
        segment_shots(shots, pending, source, deliver, folder.work, options, failures)
    finally:
        unfinished = {shot.clip for shot in pending if shot not in done}
        surveys.discard({shot.clip for shot in shots} - unfinished)
    return done
