"""The tracks of a sequence, one set of points per query frame.

The points of a query frame form a grid of `stride` px whose offset cycles from frame to frame; they
are tracked `radius` = f frames either way, a window of T = 2f + 1 frames.
"""

from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from tqdm import tqdm

import lrtl
from lrtl.datasets.layout import Sequence
from lrtl.motion.excerpts import describe, first_frames, stored_frames
from lrtl.motion.grids import query_grid
from lrtl.motion.half_precision import choose_precision, fill_store, start_compute
from lrtl.motion.own_tracker import OwnTracker
from lrtl.motion.parts import Part
from lrtl.motion.precision_check import LAST_BITS, Comparison, compare_tracks, moving_frame
from lrtl.motion.repeats import refuse_repeats, without_repeats
from lrtl.motion.shared import share_tracks
from lrtl.motion.store import TrackStore
from lrtl.motion.windows import LearnedTracker, Tracker, Window, track_window, tracked_window
from lrtl.motion.writing import write_behind
from lrtl.settings.comparing import DEFAULTS
from lrtl.settings.excerpts import tracks_excerpts
from lrtl.settings.methods import IMPORTED, TRACKERS
from lrtl.settings.stages import TracksConfig

SAMPLE_GAP = 2  # frames over which the sample's query frame shows motion
SAMPLE_COLUMNS = 64  # of the grid on which float16 is compared with float32


def track_sequence(
    source: Path,
    out: Path,
    config: TracksConfig,
    part: str = "1/1",
    *,
    folder: Path | None = None,
    excerpts: str | None = None,
    positions: Path | None = None,
) -> None:
    """Track the query grid of every frame of a sequence into a Zarr store.

    Args:
        source: the prepared sequence. The trackers whose names end in _flow take its flow store
            instead, which needs gaps 1 and -1.
        out: the track store to write, `results/tracks/{dataset}/{sequence}/{tracks}.zarr`.
        config: tracker, window and grid.
        part: INDEX/COUNT, to process only one of COUNT parts of the query frames. The store then
            stays incomplete until a final call without this option. Shared tracks depend on each
            other, so the first part computes all of them.
        folder: for the tracker `imported_tracks`, the folder that holds Tracks.
        excerpts: COUNTxFRAMES, such as 3x0-1-5-6, to store only those frames of COUNT excerpts.
            It needs a tracker that reads frames, and the queries every_frame.
        positions: the file of `lrtl excerpts` that places them. The default is the choice `even`.
    """
    if excerpts and not tracks_excerpts(config.tracker, config.queries):
        raise ValueError(f"{config.tracker} with these queries tracks all frames; omit --excerpts")
    if config.tracker == IMPORTED["tracks"]:
        return TRACKERS[config.tracker](
            refuse_repeats(Sequence.distinct(source)), folder, out, config, Part.parse(part)
        )
    method = TRACKERS.get(config.tracker)
    compute = start_compute(method.precisions) if method else None
    wanted, share = config.precision, Part.parse(part)
    if wanted == "float16":  # until `choose_precision` has found it safe
        config = replace(config, precision="float32")
    build: Any = method or OwnTracker
    built = build(source, config, compute) if compute else build(source, config)
    tracker, skipped = without_repeats(built, source)
    chosen = choose_precision(wanted, compute, lambda _: _compare_precisions(built, source, config))
    frames, size = tracker.frames, tracker.size
    points = query_grid(size, config.stride, 0).shape[1]
    stated = ("weights", "sequence", "features", "size")  # by the tracker, or by height and width
    # Optional settings are recorded only where they differ, so a new one changes no store.
    settings = {
        key: value
        for key, value in asdict(config).items()
        if key not in stated and value != DEFAULTS.get(key)
    }
    attributes = {
        **settings,
        "height": size[0],
        "width": size[1],
        **getattr(tracker, "made_by", {}),
        "version": lrtl.__version__,
        "opencv_version": cv2.__version__,
    }
    starts = first_frames(Sequence.distinct(source), excerpts, positions) if excerpts else None
    attributes |= describe(excerpts, starts, positions) | skipped
    windows = [tracked_window(i, config, frames) for i in range(frames)]
    queried = [t for t in stored_frames(frames, excerpts, starts) if t in share.of(frames)]

    def build_store(precision: dict[str, Any], wanted: str) -> TrackStore:
        length = 2 * config.radius + 1
        return TrackStore.build(out, frames, length, points, attributes | precision, wanted)

    def fill(store: TrackStore) -> None:
        if compute:
            built.use_precision(store.attributes["precision"])
        if config.queries == "shared":
            share_tracks(tracker, windows, config, store, share)
        else:
            _track_frames(tracker, config.stride, queried, windows, store)

    store = fill_store(build_store, fill, chosen, wanted, share)
    if share.is_all:
        store.finish()


def _track_frames(
    tracker: Tracker, stride: int, queried: list[int], windows: list[Window], store: TrackStore
) -> None:
    """Track the grids of the query frames that a store lacks, while a thread stores the last."""
    todo = [frame for frame in queried if not store.is_done(frame)]

    def track(frame: int) -> tuple[np.ndarray, np.ndarray]:
        grid = query_grid(tracker.size, stride, frame)
        return track_window(tracker, grid, frame, windows[frame][0])

    def write(frame: int, tracks: tuple[np.ndarray, np.ndarray]) -> None:
        store.write(frame, *tracks, *windows[frame])

    bar = tqdm(total=len(todo), desc=f"tracks {store.path.parent.name}", unit="frame")
    write_behind(write, todo, map(track, todo), 1, bar)


def _compare_precisions(tracker: LearnedTracker, source: Path, config: TracksConfig) -> Comparison:
    """Compare float16 with float32 on a coarse grid, over one radius from a moving frame."""
    frame = moving_frame(Sequence.distinct(source), min(SAMPLE_GAP, tracker.frames - 1))
    ahead = min(config.radius, tracker.frames - 1 - frame)
    behind = min(config.radius, frame)
    first, last = (frame, frame + ahead) if ahead >= behind else (frame - behind, frame)
    points = query_grid(tracker.size, max(config.stride, max(tracker.size) // SAMPLE_COLUMNS), 0)

    def track(precision: str, queries: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        tracker.use_precision(precision)
        positions, visible = tracker.track(queries, frame, first, last)
        return np.delete(positions, frame - first, 0), np.delete(visible, frame - first, 0)

    exact = track("float32", points)
    nudged = track("float32", LAST_BITS * points)
    return compare_tracks(track("float16", points), exact, nudged)
