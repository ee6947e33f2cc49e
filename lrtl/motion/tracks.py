"""The tracks of a sequence, one set of points per query frame.

The points of a query frame form a grid of `stride` px whose offset cycles from frame to frame; they
are tracked `radius` = f frames either way, a window of T = 2f + 1 frames.
"""

from dataclasses import asdict, replace
from functools import partial
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from tqdm import tqdm

import lrtl
from lrtl.datasets.layout import Sequence
from lrtl.motion.excerpts import describe, first_frames, stored_frames
from lrtl.motion.grids import query_grid
from lrtl.motion.half_precision import (
    DECIMALS,
    TRACK_LIMITS,
    Figures,
    choose_precision,
    fill_store,
    median_distance,
)
from lrtl.motion.own_tracker import OwnTracker
from lrtl.motion.parts import Part
from lrtl.motion.repeats import refuse_repeats, without_repeats
from lrtl.motion.shared import share_tracks
from lrtl.motion.store import TrackStore
from lrtl.motion.windows import Tracker, Window, track_window, tracked_window
from lrtl.motion.writing import write_behind
from lrtl.settings.comparing import DEFAULTS
from lrtl.settings.excerpts import tracks_excerpts
from lrtl.settings.methods import IMPORTED, TRACKERS
from lrtl.settings.stages import TracksConfig

SAMPLE_COLUMNS = 32  # of the grid on which float16 is compared with float32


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
        positions: the file of `lrtl excerpts` that places them. Without it, they lie as in 0.7.0.
    """
    if excerpts and not tracks_excerpts(config.tracker, config.queries):
        raise ValueError(f"{config.tracker} with these queries tracks all frames; omit --excerpts")
    if config.tracker == IMPORTED["tracks"]:
        return TRACKERS[config.tracker](
            refuse_repeats(Sequence.distinct(source)), folder, out, config, Part.parse(part)
        )
    build = TRACKERS.get(config.tracker) or OwnTracker
    wanted, share = config.precision, Part.parse(part)
    if wanted == "float16":  # until `choose_precision` has found it safe
        config = replace(config, precision="float32")
    built: Any = build(source, config)
    tracker, skipped = without_repeats(built, source)
    has_precision = hasattr(built, "use_precision")
    compare = partial(_compare_precisions, built, config) if has_precision else None
    chosen = choose_precision(wanted, compare, TRACK_LIMITS)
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
        if has_precision:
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


def _compare_precisions(tracker: Any, config: TracksConfig) -> Figures:
    """Compare float16 with float32 on a coarse grid, from the first frame to the radius."""
    points = query_grid(tracker.size, max(config.stride, max(tracker.size) // SAMPLE_COLUMNS), 0)
    last = min(config.radius, tracker.frames - 1)
    positions, visible = [], []
    for precision in ("float16", "float32"):
        tracker.use_precision(precision)
        tracks = tracker.track(points, 0, 0, last)
        positions.append(tracks[0][1:])
        visible.append(tracks[1][1:])
    differs = round(float((visible[0] != visible[1]).mean()), DECIMALS)
    return {"median_px": median_distance(*positions), "visibility_differs": differs}
