"""The tracks of a sequence, one set of points per query frame.

The points of a query frame form a grid of `stride` px whose offset cycles from frame to frame; they
are tracked `radius` = f frames either way, a window of T = 2f + 1 frames.
"""

from dataclasses import asdict
from pathlib import Path

import cv2
from tqdm import tqdm

import lrtl
from lrtl.datasets.layout import Sequence
from lrtl.motion.excerpts import describe, first_frames, stored_frames
from lrtl.motion.grids import query_grid
from lrtl.motion.own_tracker import OwnTracker
from lrtl.motion.parts import Part
from lrtl.motion.repeats import refuse_repeats, without_repeats
from lrtl.motion.shared import share_tracks
from lrtl.motion.store import TrackStore
from lrtl.motion.windows import track_queries, tracked_window
from lrtl.settings.comparing import DEFAULTS
from lrtl.settings.excerpts import tracks_excerpts
from lrtl.settings.methods import IMPORTED, TRACKERS
from lrtl.settings.stages import TracksConfig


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
    (tracker, skipped), share = without_repeats(build(source, config), source), Part.parse(part)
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
    store = TrackStore.build(out, frames, 2 * config.radius + 1, points, attributes)
    windows = [tracked_window(i, config, frames) for i in range(frames)]
    if config.queries == "shared":
        share_tracks(tracker, windows, config, store, share)
    else:
        stored = stored_frames(frames, excerpts, starts)
        todo = [t for t in stored if t in share.of(frames) and not store.is_done(t)]
        for frame in tqdm(todo, desc=f"tracks {store.path.parent.name}", unit="frame"):
            grid = query_grid(size, config.stride, frame)
            track_queries(tracker, grid, frame, *windows[frame], store)
    if share.is_all:
        store.finish()
