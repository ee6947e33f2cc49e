"""Fill flow and track stores from a user's files, one frame at a time.

`lrtl.datasets.own_motion` describes where the files are.
"""

import logging
from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch
from tqdm import tqdm

import lrtl
from lrtl.datasets.layout import Sequence
from lrtl.datasets.motion_names import Series, match_names
from lrtl.datasets.own_motion import flow_folder, tracks_folder
from lrtl.files.digests import hash_values
from lrtl.files.whole import sha256_of
from lrtl.motion.formats import AGAIN, TrackFile, flo_size, read_flo, read_track_file
from lrtl.motion.parts import Part
from lrtl.motion.placeholders import REMEDY, check_positions
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.motion.windows import tracked_window
from lrtl.settings.stages import FlowConfig, TracksConfig

NO_FOLDER = "imported motion needs its dataset's folder; pass --folder"
MAX_LOST_FRACTION = 0.5  # of a file's tracks; with more, the tracker has failed

logger = logging.getLogger(__name__)


def import_flow(
    video: Sequence, root: Path | None, out: Path, config: FlowConfig, part: Part
) -> list[str]:
    """Import a sequence's flow at `config.gaps`, and resize it to `config.size`.

    Each pixel takes the vector nearest to its centre, so boundaries stay sharp. The authors' code
    does not centre its samples, which lie about 0.5 px from these for flow of 1080p.

    Returns:
        Warnings about the names of the files.

    Raises:
        ValueError: a file is missing, damaged, too large, or of another size than the others.
    """
    if root is None:
        raise ValueError(NO_FOLDER)
    count, (height, width) = len(video.frames), config.size
    series = []
    for gap in config.gaps:
        starts = range(max(-gap, 0), count - max(gap, 0))
        series.append(Series(flow_folder(root, video.name, gap), "", ".flo", starts))
    names, warnings = match_names(video.frames, series)
    files = {(i, t): one.path(names[t]) for i, one in enumerate(series) for t in one.needed}
    _check_sizes({path: flo_size(path) for path in files.values()}, video, config.size)
    about = _describe(video, files.values()) | {
        "estimator": config.estimator,
        "gaps": [*config.gaps],
    }
    store = FlowStore.build(out, count, (height, width), about | {"updates": config.updates})
    todo = [unit for unit in files if unit[1] in part.of(count) and not store.is_done(*unit)]
    for unit in tqdm(todo, f"flow {video.name}", unit="file"):
        flow = read_flo(files[unit])
        scale = np.divide((width, height), flow.shape[1::-1])
        resized = cv2.resize(flow, (width, height), interpolation=cv2.INTER_NEAREST_EXACT)
        store.write(*unit, (resized * scale).transpose(2, 0, 1))
    if part.is_all:
        store.finish()
    return warnings


def import_tracks(
    video: Sequence, root: Path | None, out: Path, config: TracksConfig, part: Part
) -> list[str]:
    """Import a sequence's tracks within `config.radius`. The files decide their size and grid.

    A track is left out if one of its positions in the window is not finite.

    Returns:
        Warnings about the names of the files.

    Raises:
        ValueError: a file is missing, damaged or too large, does not fit the sequence or radius,
            or has placeholders for occluded points.
    """
    if root is None:
        raise ValueError(NO_FOLDER)
    folder, count, radius = tracks_folder(root), len(video.frames), config.radius
    series = Series(folder, f"{video.name}-", ".pt", range(count))
    names, warnings = match_names(video.frames, [series])
    files = [*map(series.path, names)]
    sizes, points, asked = {}, 0, config.windows
    for frame, path in enumerate(files):
        stored = read_track_file(path)
        _check_reach(path, stored, frame, count, radius)
        rows = tracked_window(frame, config, count)[0] - frame + stored.query_index
        if rows.min() < 0 or rows.max() >= len(stored.tracks):
            logger.warning(f"{path} is too short for a shifted window, so windows are reflected")
            config = replace(config, windows="reflected")
        sizes[path], points = stored.size, max(points, stored.visibility[0].numel())
    _check_sizes(sizes, video, config.size)
    about = _describe(video, files) | {"tracker": config.tracker, "radius": radius}
    height, width = sizes[files[0]]
    stride = max(round((height * width / points) ** 0.5), 1)
    about |= {"height": height, "width": width, "stride": stride, "queries": "every_frame"}
    about |= {"windows": config.windows} if asked == "shifted" else {}
    store = TrackStore.build(out, count, 2 * radius + 1, points, about)
    todo = [frame for frame in part.of(count) if not store.is_done(frame)]
    lost: list[Path] = []  # the file of each track that is left out
    for frame in tqdm(todo, f"tracks {video.name}", unit="file"):
        stored = read_track_file(files[frame])
        window, query_index = tracked_window(frame, config, count)
        rows = torch.from_numpy(window - frame + stored.query_index)
        positions = stored.tracks[rows].flatten(1, 2).mT.float()
        visibility = stored.visibility[rows].flatten(1) > 0.5
        check_positions(positions.numpy(), visibility.numpy(), stored.size, f"{files[frame]} has")
        kept = positions.isfinite().flatten(0, 1).all(0)
        if (dropped := int((~kept).sum())) > MAX_LOST_FRACTION * len(kept):
            found = f"positions that are not finite in {dropped} of {len(kept)} tracks"
            raise ValueError(f"{files[frame]} has {found}; {REMEDY}")
        lost += [files[frame]] * dropped
        positions, visibility = positions[..., kept], visibility[:, kept]
        store.write(frame, positions.numpy(), visibility.numpy(), window, query_index)
    if lost:
        tracks = f"{len(lost)} track{'s' * (len(lost) > 1)} with a position that is not finite"
        logger.warning(f"Left out {tracks}, first in {lost[0]}")
    if part.is_all:
        store.finish()
    return warnings


def _describe(video: Sequence, files: Collection[Path]) -> dict[str, Any]:
    """Collect the attributes by which a partial store is told from one of other files."""
    return {
        "files_sha256": hash_values([*map(sha256_of, files)]),
        "weights_sha256": None,
        "content": video.content,
        "version": lrtl.__version__,
    }


def _check_sizes(
    sizes: Mapping[Path, tuple[int, int]], video: Sequence, stated: tuple[int, int]
) -> None:
    """Refuse a file whose size (H, W) is unusual, or turned against the frames and the config."""
    counts = Counter(sizes.values())
    for path, (height, width) in sizes.items():
        found = f"{path} is for frames of {width} x {height}"
        rows, columns = counts.most_common(1)[0][0]
        if (height, width) != (rows, columns):
            raise ValueError(f"{found}, and the other files for {columns} x {rows}; {AGAIN}")
        if all((width - height) * (size[1] - size[0]) < 0 for size in (video.size, stated)):
            frames = f"{video.name} has {video.size[1]} x {video.size[0]}"
            raise ValueError(f"{found}, and {frames}; compute it on the upright frames")


def _check_reach(path: Path, stored: TrackFile, frame: int, count: int, radius: int) -> None:
    first = frame - stored.query_index
    last = first + len(stored.tracks) - 1
    covers = f"{path} covers the frames {first} to {last}"
    if first < 0 or last >= count:
        raise ValueError(f"{covers} of a sequence of {count}; compute it on the same frames")
    if first > max(frame - radius, 0) or last < min(frame + radius, count - 1):
        remedy = "lower tracks.radius and samples.context, or track more frames"
        raise ValueError(f"{covers}, and {radius} are needed on each side of {frame}; {remedy}")
