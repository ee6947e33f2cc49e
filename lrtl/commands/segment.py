"""`lrtl segment`: masks, overlay videos and a viewer for a user's clips."""

import gc
import logging
import re
from collections.abc import Generator, Iterator
from contextlib import contextmanager
from importlib import import_module
from pathlib import Path
from threading import Timer
from typing import Annotated

import numpy as np
from cyclopts import Group, Parameter
from pydantic import PositiveInt
from tqdm import tqdm

from lrtl.clips.failures import Failures
from lrtl.clips.finding import find_all_clips
from lrtl.clips.folder import OutputFolder, records_for
from lrtl.clips.qualities import (
    DEFAULT_QUALITY,
    QUALITIES,
    Options,
    choose_quality,
    read_user_config,
)
from lrtl.clips.segmentation import Segmentation
from lrtl.clips.shots import ShotReader, find_shots
from lrtl.clips.summary import VIEWER, describe, summarise, write_viewer
from lrtl.datasets.clips import Shot
from lrtl.machine.cores import usable_cores

TRAINING = Parameter(group=Group("Qualities that train", sort_key=1))
OTHER = Parameter(group=Group("Other options", sort_key=2))
QUALITY = Parameter(
    choices=[*QUALITIES],
    show_choices=False,
    show_default=False,
    help="the method. The default, instant, trains nothing; nor do raft and sam.\n\n"
    + "\n".join(f"- {name}: {quality.description}" for name, quality in QUALITIES.items()),
)

logger = logging.getLogger(__name__)


def segment_clips(
    clips: list[Path],
    *,
    out: Annotated[Path, Parameter(name=["--out", "-o"])],
    refine: bool = False,
    frames: str = ":",
    every: PositiveInt = 1,
    quality: Annotated[str, QUALITY] = DEFAULT_QUALITY,
    drop_parallax: Annotated[bool, OTHER] = False,
    each: Annotated[bool, TRAINING] = False,
    components: Annotated[int | None, TRAINING] = None,
    size: Annotated[tuple[int, int] | None, TRAINING] = None,
    mirror: Annotated[str | None, OTHER] = None,
    keep_nothing: Annotated[bool, OTHER] = False,
    threads: Annotated[int | None, Parameter(show=False)] = None,  # every subcommand lists it
) -> None:
    """Segment the moving objects in your videos.

    Example: `lrtl segment clip.mp4 -o out/`, then open `out/index.html`.

    Args:
        clips: videos, folders of frames, or folders that hold them at any depth.
        out: the output folder: a new one, or that of an earlier call.
        refine: correct the masks with DINOv2 features. More accurate; takes about 3 times as long
            as instant, and downloads 88 MB once.
        frames: use only the frames FIRST:END of each clip, without END; for example 0:100.
        every: use one of this many frames. This helps when objects move less than a pixel a frame.
        drop_parallax: remove static objects that appear to move because of camera parallax. May
            also remove slow real objects.
        each: train one network per clip instead of one for all.
        components: the number of segments that the network predicts before they are merged.
        size: height and width of the network's input, in multiples of 32 px (64 for dino).
        mirror: a folder or URL that is searched for pretrained weights first.
        keep_nothing: delete intermediate files when the masks are done, trained networks included.
        threads: cores to use; by default all that this process may use.
    """
    if not (span := re.fullmatch(r"(\d*):(\d*)", frames)):
        raise ValueError(f"--frames is {frames!r}, expected FIRST:END, for example 0:100")
    quality, overrides = choose_quality(quality, components, size, refine, drop_parallax, each)
    config = read_user_config(Path.cwd())
    mirror, cores = mirror or config.get("mirror"), threads or usable_cores()
    options = Options(quality, overrides, config, cores, mirror, each, not keep_nothing)
    segment_paths(clips, out, options, int(span[1] or 0), int(span[2]) if span[2] else None, every)


def segment_paths(
    paths: list[Path],
    out: Path,
    options: Options,
    first: int = 0,
    end: int | None = None,
    every: int = 1,
) -> list[Shot]:
    """Segment the clips at some paths into an output folder, and return their shots.

    Shots that an earlier call finished in the same way are kept. `find_shots` explains the last
    three arguments.

    Raises:
        ValueError: `out` cannot be used; or some clips failed, after the others are done.
    """
    failures = Failures()
    clips = find_all_clips(paths, out, failures, min_frames=2)
    folder = OutputFolder(out)
    with _importing("lrtl.commands.shot_loop", options.cores > 1):
        shots = _find_shots(clips, folder, (first, end, every), failures)
    if not shots:
        failures.raise_any()
    for error in failures if options.experiment else ():  # a training takes long
        logger.warning(f"Training without this clip: {error}")
    done = _segment(shots, folder, options, failures)
    folder.remove_former([shot for shot in shots if shot not in done])
    _report([shot.name for shot in shots if shot in done], folder)
    failures.raise_any(len(done))
    return shots


def _find_shots(
    clips: list[Path], folder: OutputFolder, span: tuple[int, int | None, int], failures: Failures
) -> list[Shot]:
    """Cut clips into shots, and give these their places in the output folder."""
    found, shots, sources = {}, [], folder.sources()
    for clip in tqdm(clips, "finding shots", unit=" clips", leave=False, delay=2):
        with failures.caught():
            found[clip] = find_shots(clip, *span)
    for own in folder.name_shots(found).values():
        with failures.caught():
            folder.check_free(own, sources)
            shots += own
    return shots


def _segment(
    shots: list[Shot], folder: OutputFolder, options: Options, failures: Failures
) -> set[Shot]:
    """Segment and write the shots that are not done yet, and return all that are done then."""
    from lrtl.clips.writer import write_shot  # these import torch, which --help need not wait for
    from lrtl.commands.shot_loop import segment_shots, work_groups

    groups, pending, done = work_groups(shots, options), {}, set()
    for shot, record in (
        pair for group in groups.values() for pair in records_for(group, options).items()
    ):
        with failures.caught():
            if folder.needs(shot, record):
                pending[shot] = record
            else:
                done.add(shot)
    folder.announce_former()
    folder.claim([*pending, *done])
    if done:
        logger.info(f"Kept {len(done)} of {len(shots)} shots from an earlier call")
    places = {
        shot: f"[{n}/{len(pending)}] " * (len(pending) > 1) for n, shot in enumerate(pending, 1)
    }
    to_segment, to_draw = ShotReader(), ShotReader()

    def read(
        shot: Shot, reader: ShotReader = to_segment, task: str = "segmenting"
    ) -> Iterator[np.ndarray]:
        title = f"{places[shot]}{task} {shot.name}"
        yield from tqdm(
            reader.frames(shot), title, shot.length, reader is to_segment, unit=" frames"
        )

    def deliver(shot: Shot, result: Segmentation) -> None:
        write_shot(shot, result, read(shot, to_draw, "writing"), folder, options.cores)
        folder.record(shot, pending[shot])
        done.add(shot)

    segment_shots(groups, pending, read, deliver, folder.work, options, failures)
    return done


def _report(names: list[str], folder: OutputFolder) -> None:
    """Write the viewer for all shots in the folder, and describe those of this call."""
    summaries, unreadable = {}, Failures()
    for name in folder.sources():
        if all(path.exists() for path in folder.files(name)[:3]):
            with unreadable.caught(name):
                summaries[name] = summarise(folder, name)
    for error in unreadable:
        logger.warning(f"The viewer leaves out {error}")
    if summaries:
        write_viewer(folder, [*summaries.values()])
    if lines := [describe(folder, summaries[name]) for name in names if name in summaries]:
        logger.info("\n".join([*lines, f"To view the results, open {folder.path / VIEWER}"]))


@contextmanager
def _importing(module: str, meanwhile: bool) -> Generator[None]:
    """Import a module during a `with` block; importing torch takes as long as reading a clip."""

    def load() -> None:
        thresholds = gc.get_threshold()
        gc.set_threshold(*thresholds[:2], 2**30)  # full collections would find nothing
        try:
            import_module(module)
        finally:
            gc.set_threshold(*thresholds)

    timer = Timer(0.2, load)  # a block that refuses its input at once does not wait for the import
    if meanwhile:
        timer.start()
    try:
        yield
    finally:
        timer.cancel()
        if meanwhile:
            timer.join()
