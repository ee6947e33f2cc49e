"""`lrtl track` and `lrtl.track`: point tracks of a user's video."""

import hashlib
import logging
import math
import shutil
from collections.abc import Sequence
from contextlib import closing
from itertools import chain
from numbers import Integral
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Annotated, Any

import numpy as np
import torch
from cyclopts import Parameter
from pydantic import PositiveInt
from tqdm import tqdm

import lrtl
from lrtl.clips.finding import find_one_clip
from lrtl.clips.frame_clock import FrameClock, stamped
from lrtl.clips.shots import ShotReader
from lrtl.clips.survey import Selection, Surveys
from lrtl.clips.timing import Frames, Times, Timing, parse_frames
from lrtl.clips.tracking.lost import describe_lost
from lrtl.clips.tracking.outputs import TrackFiles
from lrtl.clips.tracking.points_file import read_points
from lrtl.clips.tracking.queries import Queries, check_amount, grid_axes, grid_queries
from lrtl.clips.tracking.shots import ShotTracker, Tracks
from lrtl.commands.jobs import alone
from lrtl.datasets.clips import Shot
from lrtl.files.cache import cached_weights
from lrtl.files.journal import Journal
from lrtl.machine.clock import Clock
from lrtl.machine.cores import usable_cores
from lrtl.machine.device import using_device
from lrtl.machine.threads import open_pool
from lrtl.media.arrays import as_frames
from lrtl.media.decoding import length_of, name_frames, read_frames
from lrtl.settings.methods import WEIGHTS
from lrtl.settings.types import require
from lrtl.settings.user import find_mirror
from lrtl.tracker.sources import WEIGHT_FILES

MIN_PEAK = 8  # a video from 0 to 1, or a standardised one, stays below this value
MAX_OVERSHOOT = 0.45  # beyond 0 and 255, relative to the peak; bicubic resizing stays below it

logger = logging.getLogger(__name__)


def track_clip(
    video: Path,
    *,
    out: Path,
    points: Path | None = None,
    spacing: PositiveInt | None = None,
    frames: str = ":",
    times: str | None = None,
    every: PositiveInt = 1,
    fps: float | str | None = None,
    skip_damaged: bool = False,
    no_cuts: bool = False,
    threads: Annotated[int | None, Parameter(show=False)] = None,  # every subcommand lists it
) -> None:
    """Track points forward and backward through a video, up to its cuts.

    Example: `lrtl track clip.mp4 -o tracks/`. It writes a CSV file, arrays in CoTracker's layout
    and an overlay. A frame takes 1 to 2 CPU seconds, and the first call downloads 92 MB. After an
    interruption, the same command continues. Points times frames may be at most 20 million.

    Args:
        video: a video or a folder of frames.
        out: or -o, the output folder.
        points: a table with the columns x and y in pixels, and optionally frame and name. Exports
            of DeepLabCut, SLEAP, ImageJ and napari work too. The default is a grid in the first
            frame of each shot.
        spacing: pixels between the points of that grid; by default 1/24 of the longer side.
        frames: use only the frames FIRST:END, such as 0:100. END is exclusive.
        times: use only the times START-END, such as 10-25.5 in seconds, or 1:30-2:00.
        every: use only every Nth frame.
        fps: the frames per second of a clip without timestamps.
        skip_damaged: continue past damaged frames. They are reported, and get no rows.
        no_cuts: take the clip for one shot, however suddenly its picture changes.
        threads: cores to use; by default all that this process may use.
    """
    timing, clip = Timing.parse(times, fps), find_one_clip(video)
    selection = Selection(*parse_frames(frames, timing), every, skip_damaged, no_cuts=no_cuts)
    if out.is_file() or out.resolve() == clip.resolve():
        raise ValueError(f"{out} is a file or the clip itself; name another folder with -o")
    files, given = TrackFiles(out, clip), read_points(points) if points else None
    shots = _shots_of_file(clip, selection, timing, given, spacing)
    queries, names = _queries_in(shots, given, spacing), given.names if given else ()
    about = {
        "content": shots[0].content,
        "shots": [[shot.first, shot.last, shot.length] for shot in shots],
        "points": hashlib.sha256(queries.tobytes() + "\n".join(names).encode()).hexdigest(),
        "fps": timing.rate_of(clip),
    }
    if files.are_current(about):
        logger.info("Kept the tracks of an earlier call")
    else:
        weights, reader = _weights(find_mirror()), ShotReader()
        with alone(files.work), closing(Journal(files.work / "journal")) as journal:
            if journal.get("about") != [lrtl.__version__, about]:
                journal.clear()
                journal.put("about", 0, [lrtl.__version__, about])
            with using_device(), open_pool(threads or usable_cores(), Clock()) as runner:
                tracker = ShotTracker(
                    reader.pictures, weights, journal, runner, shows_progress=True
                )
                tracks = tracker.track(shots, queries, are_chosen=bool(given))
            timed = (stamped(reader.frames(s), FrameClock.of(s, timing.fps).times) for s in shots)
            shown = tqdm(chain.from_iterable(timed), "writing", tracks[0].shape[1], False)
            pace = shots[0].rate, shots[0].aspect
            files.write(tracks, queries, names, shown, pace, about)
        shutil.rmtree(files.work)
    logger.info(describe_lost(files.paths[1], names))
    logger.info("The table is {}, the arrays are in {}, and the overlay is {}".format(*files.paths))


def track(
    video: str | Path | np.ndarray | Sequence[np.ndarray] | torch.Tensor,
    queries: Any = None,
    *,
    spacing: int | None = None,
    frames: Frames = ":",
    times: Times | None = None,
    every: int = 1,
    fps: float | str | None = None,
    no_cuts: bool = False,
) -> Tracks:
    """Track points forward and backward through a video, as `lrtl track` does.

    `tracks, visibility = lrtl.track(video, queries)` can replace a call of CoTracker's predictor
    with `backward_tracking=True`. Of a `config.yaml`, only `mirror` is read.

    Args:
        video: a video, a folder of frames, RGB frames (T, H, W, 3) uint8, or CoTracker's input
            (1, T, 3, H, W) with values from 0 to 255.
        queries: (N, 3) or (1, N, 3), each as (t, x, y). t counts the frames of the whole video from
            0, and x and y are pixels. The default is a grid in the first frame of each shot.
        spacing: pixels between the points of that grid; by default 1/24 of the longer side.
        frames: use only the frames FIRST:END, such as `"0:100"` or `slice(0, 100)`.
        times: use only the times START-END, such as `"1:30-2:00"` or `(90, 120)` in seconds.
        every: use one of this many frames.
        fps: the frames per second by which `times` is read, for a video without timestamps.
        no_cuts: take the clip for one shot, however suddenly its picture changes.

    Returns:
        The selected frames' tracks, as tensors if `video` is a tensor, and otherwise as arrays.

    Raises:
        ValueError: the video cannot be read, a query lies outside it, the queries are fractions
            instead of pixels, or points times frames exceed 20 million.
    """
    for name, value in {"every": every, "spacing": 1 if spacing is None else spacing}.items():
        require(isinstance(value, Integral) and value > 0, name, value, "a whole number above 0")
    timing, given = Timing.parse(times, fps, ""), None if queries is None else _as_queries(queries)
    selection = Selection(*parse_frames(frames, timing, "frames"), int(every), no_cuts=no_cuts)
    if isinstance(video, str | Path):
        shots = _shots_of_file(find_one_clip(Path(video)), selection, timing, given, spacing)
        pictures = ShotReader().pictures
    else:
        array, selection = _as_frames(video), timing.select(selection, "the array", None)
        _check("the array", array.shape[:3], selection, given, spacing)
        shots = Surveys(selection).cut_array(array)
        pictures = lambda _shot, numbers: (array[t] for t in numbers)  # noqa: E731
    queries = _queries_in(shots, given, spacing)
    with (
        TemporaryDirectory(prefix="lrtl-") as folder,
        closing(Journal(Path(folder, "journal"))) as journal,
        using_device(),
        open_pool(usable_cores(), Clock()) as runner,
    ):
        tracker = ShotTracker(
            pictures, _weights(find_mirror()), journal, runner, shows_progress=False
        )
        found = tracker.track(shots, queries, are_chosen=bool(given))
    if isinstance(video, torch.Tensor):
        return Tracks(*(torch.from_numpy(part).to(video.device) for part in found))
    return found


def _shots_of_file(
    clip: Path, selection: Selection, timing: Timing, given: Queries | None, spacing: int | None
) -> list[Shot]:
    """Check what a clip's header allows to check, and only then read all of it."""
    selection = timing.select_in(clip, selection)
    if first := next(read_frames(clip, *selection[:3], skip_damaged=selection.skip_damaged), None):
        _check(clip, (length_of(clip), *first.picture.shape[:2]), selection, given, spacing)
    return Timing(fps=timing.fps).find_shots(clip, Surveys(selection))


def _check(
    clip: object,
    shape: tuple[int, ...],
    selection: Selection,
    given: Queries | None,
    spacing: int | None,
) -> None:
    """Refuse points outside frames of `shape` (T, H, W), and too many points."""
    if given and spacing:
        raise ValueError("a spacing applies only to the grid; leave it or the points out")
    if given:
        given.check_inside(shape[1:])
    count = len(given.points) if given else math.prod(map(len, grid_axes(shape[1:], spacing)))
    check_amount(clip, count, len(range(shape[0])[slice(*selection[:3])]))


def _queries_in(shots: list[Shot], given: Queries | None, spacing: int | None) -> np.ndarray:
    """Return the queries (N, 3) as t, x and y, where t counts through the frames of all shots."""
    queries, clip = given or grid_queries(shots, spacing), shots[0].clip or "the array"
    numbers = [number for shot in shots for number in shot.numbers]
    check_amount(clip, len(queries.points), len(numbers))
    if cuts := [shot.first for shot in shots[1:]]:
        remedy = "Tracks end at a cut, unless you pass --no-cuts."
        logger.warning(f"{clip} has a cut before {name_frames(cuts)}. {remedy}")
    return np.column_stack([queries.indices(numbers), queries.points])


def _weights(mirror: str | None) -> list[Path]:
    return [cached_weights(name, WEIGHTS[name], mirror) for name in WEIGHT_FILES]


def _as_array(values: Any) -> Any:
    if not isinstance(values, torch.Tensor):
        return values
    return (values.float() if values.is_floating_point() else values).numpy(force=True)


def _as_queries(queries: Any) -> Queries:
    array = np.asarray(_as_array(queries), float)
    fits = array.size > 0 and array.shape[-1:] == (3,) and array.shape[:-2] in ((), (1,))
    require(fits, "the shape of queries", array.shape, "(N, 3) or (1, N, 3), each as (t, x, y)")
    rows = array.reshape(-1, 3)
    return Queries(rows[:, 0], rows[:, 1:])


def _as_frames(video: Any) -> np.ndarray:
    """Convert frames, or CoTracker's input, to RGB (T, H, W, 3) uint8."""
    if isinstance(video := _as_array(video), np.ndarray) and video.ndim == 5:
        batch, frames, channels = video.shape[:3]
        fits = batch == 1 and frames > 0 and channels == 3
        require(fits, "the video's shape", video.shape, "(1, T, 3, H, W)")
        _check_range(video)
        video = [
            one.transpose(1, 2, 0).clip(0, 255).round().astype(np.uint8, "C") for one in video[0]
        ]
    return as_frames(video)


def _check_range(video: np.ndarray) -> None:
    """Refuse values that are not grey levels. Those that resizing has pushed beyond them pass."""
    low, high = float(video.min()), float(video.max())
    is_scaled = high < MIN_PEAK and not (high > 1 and all(np.all(f % 1 == 0) for f in video[0]))
    is_centred = low < 0 and video.mean() < 0.01 * -low
    fits = -MAX_OVERSHOOT * high <= low and high <= 255 * (1 + MAX_OVERSHOOT)
    expected = "0 to 255; undo any scaling or standardisation"
    is_valid = fits and not (is_scaled or is_centred)
    require(is_valid, "the range of the video's values", f"{low:.4g} to {high:.4g}", expected)
