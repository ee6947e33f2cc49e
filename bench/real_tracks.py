"""Any of the project's trackers against TAP-Vid's annotated tracks (Doersch et al. 2022).

python -m bench.real_tracks score TRACKS ARCHIVE WEIGHTS WORK --trackers long_flow
python -m bench.real_tracks cost ARCHIVE WEIGHTS WORK camel
python -m bench.real_tracks draw ARCHIVE WEIGHTS WORK camel 20 tracks.png

ARCHIVE is a zip file of DAVIS-2017 or 2016 at 480p. WEIGHTS is a folder with the pretrained weights
under their published names, such as resources/weights. WORK keeps frames, flow and features.

TRACKS is TAP-Vid's tapvid_davis.pkl, or an .npz file of N queries on the first T frames of videos.
For each NAME that has NAME/frame (N,), NAME/points (N, T, 2) as x and y in pixels, NAME/visible
(N, T) and NAME/size, the height and width of those frames.
"""

import os
import pickle
import time
import zipfile
from dataclasses import replace
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest import mock

import cv2
import numpy as np
import pandas as pd
import torch
from cyclopts import App

import lrtl
from bench.lucas_kanade import lucas_kanade
from lrtl.datasets.layout import Sequence, write_sequence
from lrtl.files.images import resize_frame
from lrtl.models.feature_store import write_features
from lrtl.motion.flow import estimate_flow
from lrtl.motion.grids import query_grid
from lrtl.motion.tracks import track_sequence
from lrtl.settings.custom import is_custom, load_custom
from lrtl.settings.layers import ROOT, layered
from lrtl.settings.methods import ESTIMATORS, FOLLOW_FLOW, MATCH_FEATURES, TRACKERS
from lrtl.settings.resolve import resolve
from lrtl.settings.stages import FlowConfig, TracksConfig

SIDE, THRESHOLDS = 256, (1, 2, 4, 8, 16)  # TAP-Vid measures errors in pixels of a square frame
QUERY_STRIDE = 5  # frames between the queries of its strided mode
FAR = 15  # frames from the query at which a step counts as far
FEATURES = (280, 504)

app = App()


def laptop():
    return resolve(layered(ROOT, [ROOT / "examples/coarse.yaml"]), "davis")


def read_queries(path, frames=None):
    """Yield each video's name, query frames, points from 0 to 1, and visibility."""
    if path.suffix == ".npz":
        arrays = np.load(path)
        for name in sorted({key.split("/")[0] for key in arrays}):
            frame, points, visible, size = (
                arrays[f"{name}/{key}"] for key in ("frame", "points", "visible", "size")
            )
            kept = frame < (frames or points.shape[1])
            yield name, frame[kept], points[kept, :frames] / size[::-1], visible[kept, :frames]
        return
    for name, video in sorted(pickle.loads(path.read_bytes()).items()):
        visible = ~video["occluded"][:, :frames]
        rows, steps = np.nonzero(visible[:, ::QUERY_STRIDE])
        yield name, QUERY_STRIDE * steps, video["points"][rows, :frames], visible[rows]


def metrics(frame, points, visible, found, seen):
    """TAP-Vid's delta, average Jaccard and occlusion accuracy, and four more measures.

    `kept` is the fraction of visible points that are called visible. The others are of far steps.
    """
    error = SIDE * np.linalg.norm(found - points, axis=2)
    steps = np.abs(np.arange(points.shape[1]) - frame[:, None])
    visible, seen, far = visible & (steps > 0), seen & (steps > 0), visible & (steps >= FAR)
    within = error < np.array(THRESHOLDS)[:, None, None]
    hits = (within & visible & seen).sum((1, 2))
    return {
        "delta": within[:, visible].mean(),
        "AJ": np.mean(hits / (visible.sum() + seen.sum() - hits)),
        "OA": (seen == visible)[steps > 0].mean(),
        "kept": seen[visible].mean(),
        "delta_far": within[:, far].mean(),
        "kept_far": seen[far].mean(),
        "right_far": (seen & (error < 8))[far].mean(),
    }


def prepare(archive, folder, frames=None, every=1):
    """Unpack the first frames of the video that the folder is named after."""
    if not (folder / "frames").exists():
        with zipfile.ZipFile(archive) as files:
            inside = f"JPEGImages/480p/{folder.name}/"
            paths = sorted(p for p in files.namelist() if inside in p and p.endswith(".jpg"))
            images = [(Path(path).stem, files.read(path)) for path in paths[:frames:every]]
        write_sequence(folder / "frames", "tapvid", folder.name, images, [], {})
    return folder / "frames"


def flow_config(weights):
    config = FlowConfig(**laptop()["flow"])
    return replace(config, weights=weights / ESTIMATORS[config.estimator].weights)


def inputs(tracker, weights, folder):
    """Compute what a tracker reads at `preset=laptop`, and return its source and its settings."""
    config = TracksConfig(**laptop()["tracks"] | {"tracker": tracker})
    frames, flow, features = (folder / name for name in ("frames", "flow.zarr", "features.zarr"))
    if tracker not in FOLLOW_FLOW:
        file = tracker in TRACKERS and TRACKERS[tracker].weights
        return frames, replace(config, weights=weights / file if file else None)
    if not flow.exists():
        estimate_flow(frames, flow, flow_config(weights))
    if tracker not in MATCH_FEATURES:
        return flow, config
    if not features.exists():
        write_features(frames, features, weights / "dinov2_small.safetensors", FEATURES)
    return flow, replace(config, sequence=frames, features=features)


def open_tracker(tracker, weights, folder):
    build = TRACKERS.get(tracker) or load_custom(tracker)
    return build(*inputs(tracker, weights, folder))


def follow(tracker, frame, points):
    """Track every query through all annotated frames, in coordinates from 0 to 1."""
    found, seen = np.empty_like(points), np.empty(points.shape[:2], bool)
    scale = np.array(tracker.size[::-1])
    for start in np.unique(frame).tolist():
        rows = frame == start
        queries = np.float32(points[rows, start] * scale - 0.5).T
        positions, visible = tracker.track(queries, start, 0, points.shape[1] - 1)
        found[rows], seen[rows] = (positions.transpose(2, 0, 1) + 0.5) / scale, visible.T
    return found, seen


def from_frames(tracker, weights, folder, frame, points):
    """Do what `follow` does for a tracker's name, including any flow and features."""
    if tracker in TRACKERS or is_custom(tracker):
        return follow(open_tracker(tracker, weights, folder), frame, points)
    video = Sequence.open(folder / "frames")
    frames, scale = [*map(video.frame, range(len(video.frames)))], video.size[::-1]
    queries = points[np.arange(len(frame)), frame] * scale - 0.5
    if tracker == "command":
        with mock.patch.dict(os.environ, LRTL_FETCH_MIRROR=str(weights)):
            (found,), (seen,) = lrtl.track(frames, np.c_[frame, queries])
    else:
        assert tracker == "lucas_kanade", f"unknown tracker {tracker}"
        found, seen = (
            np.empty((len(frames), len(frame), 2)),
            np.empty((len(frames), len(frame)), bool),
        )
        for start, way in product(np.unique(frame), (1, -1)):
            at = np.s_[start::way], frame == start
            found[at], seen[at] = lucas_kanade(frames[at[0]], queries[at[1]])
    return (found.swapaxes(0, 1) + 0.5) / scale, seen.T


@app.command
def score(
    tracks: Path,
    archive: Path,
    weights: Path,
    work: Path,
    *,
    trackers: list[str],
    only: str = "",
    frames: int | None = None,
    every: int = 1,
):
    """Print the scores of each video that the archive has, and their means.

    Args:
        trackers: those of the workflow, module:name, `command` for `lrtl track`, or `lucas_kanade`.
        only: names of videos, separated by commas.
        frames: use only this many first frames of each video, and the queries in them.
        every: use one in this many of those frames, which makes all motion faster.
    """
    with zipfile.ZipFile(archive) as files:
        names = only.split(",") if only else {Path(path).parent.name for path in files.namelist()}
    rows = {}
    for name, frame, points, visible in read_queries(tracks, frames):
        if name not in names:
            continue
        folder = work / f"{points.shape[1]}-{every}" / name
        prepare(archive, folder, points.shape[1], every)
        used = frame % every == 0
        queries = frame[used] // every, points[used, ::every], visible[used, ::every]
        for tracker in trackers:
            start = time.process_time()
            found = from_frames(tracker, weights, folder, *queries[:2])
            seconds = (time.process_time() - start) / found[1].shape[1]  # with any missing stores
            scores = {key: 100 * value for key, value in metrics(*queries, *found).items()}
            rows[tracker, name] = scores | {"cpu_seconds": seconds}
    table = pd.DataFrame(rows).T.sort_index()
    for part in (table, table.groupby(level=0).mean()):
        print(part.round(2).to_string(), end="\n\n")


@app.command
def cost(archive: Path, weights: Path, work: Path, name: str):
    """Print the CPU seconds per frame of flow, and of filling a store with each tracker."""
    frames, seconds = prepare(archive, work / name), {}
    with TemporaryDirectory() as folder:
        start = time.process_time()
        estimate_flow(frames, Path(folder, "flow.zarr"), flow_config(weights))
        seconds["flow"] = time.process_time() - start
        for tracker in ("joint_flow", "long_flow"):
            source, config = inputs(tracker, weights, work / name)
            start = time.process_time()
            track_sequence(source, Path(folder, f"{tracker}.zarr"), config)
            seconds[tracker] = time.process_time() - start
    print((pd.Series(seconds) / len(Sequence.open(frames).frames)).round(2).to_string())
    ratio = (seconds["flow"] + seconds["long_flow"]) / (seconds["flow"] + seconds["joint_flow"])
    print(f"flow with long_flow takes {ratio:.2f} times as long as with joint_flow")


@app.command
def draw(
    archive: Path,
    weights: Path,
    work: Path,
    name: str,
    frame: int,
    out: Path,
    tracker: str = "long_flow",
):
    """Draw a frame's grid 0, 5, 10 and 20 frames later, in its own colours. Hidden is white."""
    video = Sequence.open(prepare(archive, work / name))
    follower = open_tracker(tracker, weights, work / name)
    grid, last = query_grid(follower.size, 8, 0), min(frame + 20, follower.frames - 1)
    positions, visible = follower.track(grid, frame, frame, last)
    x, y = grid.astype(int)
    colours, pictures = resize_frame(video.frame(frame), follower.size)[y, x], []
    for step in np.minimum((0, 5, 10, 20), last - frame):
        picture = resize_frame(video.frame(frame + step), follower.size) // 3
        for point, colour, seen in zip(positions[step].T, colours, visible[step], strict=True):
            style = (3, colour.tolist()) if seen else (1, (255, 255, 255))
            cv2.circle(picture, point.round().astype(int).tolist(), *style, -1)
        pictures.append(picture)
    cv2.imwrite(str(out), np.hstack(pictures)[..., ::-1])


if __name__ == "__main__":
    torch.set_num_threads(1)
    cv2.setNumThreads(1)
    app()
