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
from lrtl.clips.finding import find_all_clips, find_all_shots
from lrtl.clips.folder import OutputFolder, records_for
from lrtl.clips.qualities import (
    DEFAULT_QUALITY,
    QUALITIES,
    Options,
    choose_quality,
    read_user_config,
)
from lrtl.clips.segmentation import Segmentation
from lrtl.clips.shots import ShotReader
from lrtl.clips.summary import report
from lrtl.datasets.clips import Shot
from lrtl.machine.cores import usable_cores

TRAINING = Parameter(group=Group("Qualities that train", sort_key=1))
OTHER = Parameter(group=Group("Other options", sort_key=2))
QUALITY = Parameter(
    choices=[*QUALITIES],
    show_default=False,
    help="the method. The default, instant, trains nothing; nor do raft, sam2 and sam.\n\n"
    + "\n".join(f"- {name}: {quality.description}" for name, quality in QUALITIES.items())
    + "\n\nThe times are for two cores.",
)

logger = logging.getLogger(__name__)


def segment_clips(
    clips: list[Path],
    *,
    out: Path,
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
        out: or -o, the output folder: a new one, or that of an earlier call.
        refine: correct the masks with DINOv2 features. More accurate; takes about twice as long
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
        shots = find_all_shots(clips, folder, (first, end, every), failures)
    if not shots:
        failures.raise_any()
    for error in failures if options.experiment else ():  # a training takes long
        logger.warning(f"Training without this clip: {error}")
    done = _segment(shots, folder, options, failures)
    folder.remove_former([shot for shot in shots if shot not in done])
    report([shot.name for shot in shots if shot in done], folder)
    failures.raise_any(len(done))
    return shots


def _segment(
    shots: list[Shot], folder: OutputFolder, options: Options, failures: Failures
) -> set[Shot]:
    """Segment and write the shots that are not done yet, and return all that are done then."""
    from lrtl.clips.writer import write_shot  # these import torch, which --help need not wait for
    from lrtl.commands.shot_loop import segment_shots, work_groups

    groups = work_groups(shots, options)
    pending, done = folder.plan(records_for(groups.values(), options), failures)
    numbers = {shot: f"[{number}/{len(pending)}]" for number, shot in enumerate(pending, 1)}
    first_pass, second_pass = ShotReader(), ShotReader()

    def read(shot: Shot) -> Iterator[np.ndarray]:  # a generator, so that a training shows no bar
        title = f"{numbers[shot]} segmenting {shot.name}"
        yield from tqdm(first_pass.frames(shot), title, shot.length, unit=" frames")

    def deliver(shot: Shot, result: Segmentation) -> None:
        title = f"{numbers[shot]} writing {shot.name}"
        with tqdm(second_pass.frames(shot), title, shot.length, False, unit=" frames") as frames:
            write_shot(shot, result, frames, folder, options.cores)
        folder.record(shot, pending[shot])
        done.add(shot)

    segment_shots(groups, pending, read, deliver, folder.work, options, failures)
    return done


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
