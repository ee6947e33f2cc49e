"""Time the rules `flow` and `tracks` at the paper's setting, beside the authors' calls.

The video is DAVIS's `dog`, and the weights are the published ones, if the folder LRTL_MIRROR has
them. Otherwise a synthetic video and random weights stand in. Missing 1080p frames are enlarged.
"""

import os
import shutil
import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch

from bench.device.comparing import Call
from bench.device.paper import random_cotracker, settings
from bench.device.speed import memory

VIDEO = "dog"
SHORT_FRAMES = 5
AUTHORS_PAIRS = 10  # each of them takes the same time
GAPS = (-2, -1, 1, 2)

type Row = tuple[Any, ...]


def flow(call: Call) -> Iterator[Row]:
    """Time `lrtl flow` on a whole video, with its check, reading and writing."""
    from bench.device import authors
    from lrtl.datasets import davis_1080p
    from lrtl.motion.estimators.raft import Raft, load_raft
    from lrtl.motion.flow import estimate_flow
    from lrtl.motion.store import FlowStore

    weights, origin = _weights(call, "raft-things.pth", lambda: Raft(small=False))
    config = settings("flow", weights=weights)
    if call.short:
        config = replace(config, size=(64, 96), updates=2)
    video = _video(call)
    large = _large_video(call, video, (96, 128) if call.short else davis_1080p.SIZE)
    count = len(video.frames)
    pairs = [(t, t + gap) for t in range(count) for gap in config.gaps if 0 <= t + gap < count]
    case = f"{len(pairs)} pairs of {video.name} at {large.size[0]} x {large.size[1]}, {origin}"
    model, file = load_raft(False, weights).to(call.device), call.work / "authors.flo"

    def as_authors(some: list[tuple[int, int]]) -> None:
        for pair in some:
            authors.flow_file(model, large, pair, config.updates, file)

    out = call.work / "flow.zarr"
    for leftover in call.work.glob("flow.zarr*"):
        shutil.rmtree(leftover)
    taken, _ = _timed(call, estimate_flow, video.folder, out, config, large_frames=large.folder)
    precision = FlowStore.open(out).attributes["precision"]
    yield "flow_pair_seconds", taken / len(pairs), "s", f"{precision}, {case}"
    yield from _half_error(call, video)
    as_authors(pairs[:1])
    some = pairs[:AUTHORS_PAIRS]
    theirs = _timed(call, as_authors, some)[0] / len(some)
    yield "flow_authors_pair_seconds", theirs, "s", case
    yield "flow_over_authors", theirs * len(pairs) / taken, "ratio", case


def _half_error(call: Call, video: Any) -> Iterator[Row]:
    """Measure float16 against float32 with RAFT-small's published weights, if they are there."""
    from lrtl.files.images import resize_frame
    from lrtl.motion.estimators.raft import RaftFlow

    weights = _in_mirror("raft-small.pth")
    if call.short or not weights:
        return
    config = settings("flow", estimator="raft_small", weights=weights)
    middle, flows = len(video.frames) // 2, []
    for precision in ("float16", "float32"):
        raft = RaftFlow(replace(config, precision=precision))
        frames = (resize_frame(video.frame(middle + gap), config.size) for gap in (0, *GAPS))
        first, *others = map(raft.encode, frames)
        flows.append(raft.flow(len(others) * [first], others))
    error = np.linalg.norm(flows[0] - flows[1], axis=1).mean()
    yield "raft_small_float16_error", error, "px", f"float32, 4 pairs of {video.name}", 0.02


def tracks(call: Call) -> Iterator[Row]:
    """Time the tracks of the middle query frame, after those of the frame before it."""
    from bench.device import authors
    from lrtl.motion.grids import query_grid
    from lrtl.motion.trackers.cotracker import CoTracker2
    from lrtl.motion.trackers.learned import with_weights
    from lrtl.motion.windows import tracked_window

    model = random_cotracker((64, 96) if call.short else (384, 512))
    weights, origin = _weights(call, "cotracker2.pth", lambda: model)
    config = settings("tracks", weights=weights)
    if call.short:
        config = replace(config, size=(64, 96), stride=32, radius=2, auxiliary="none")
    video, model = _video(call), with_weights(model, config)
    tracker, middle = CoTracker2(video, config, model), len(video.frames) // 2

    def span(frame: int) -> tuple[int, int]:
        window, _ = tracked_window(frame, config, tracker.frames)
        return int(window.min()), int(window.max())

    def track(frame: int = middle) -> tuple[np.ndarray, np.ndarray]:
        return tracker.track(query_grid(config.size, config.stride, frame), frame, *span(frame))

    points = query_grid(config.size, config.stride, middle)
    case = f"{points.shape[1]} points, frame {middle} of {video.name}, {origin}"
    seconds, found = {}, {}
    for precision in ("float16", "float32") if call.device.type == "cuda" else ("float32",):
        tracker.use_precision(precision)
        if not seconds:
            for peak in memory(call, lambda: track(middle - 1)):
                yield f"tracks_{precision}_memory", peak, "GB", case
        seconds[precision], found[precision] = _timed(call, track)
        yield f"tracks_{precision}_seconds", seconds[precision], "s", case
    if "float16" in found:
        yield from _differences("tracks_float16", found["float16"], found["float32"], "float32")
    clip, index = authors.read_clip(video, middle, config.size)
    grid = tracker.auxiliary
    theirs, published = _timed(
        call, authors.tracks, model, clip.to(call.device), index, points, grid
    )
    yield "tracks_authors_seconds", theirs, "s", case
    yield "tracks_over_authors", theirs / min(seconds.values()), "ratio", case
    first, last = (index + frame - middle for frame in span(middle))
    expected = [part[first : last + 1].numpy() for part in published]
    yield from _differences("tracks_float32", found["float32"], expected, "the authors' call")


def _differences(name: str, found: Any, expected: Any, reference: str) -> Iterator[Row]:
    distances = np.linalg.norm(found[0] - expected[0], axis=1)
    yield f"{name}_median_error", float(np.median(distances)), "px", reference
    yield f"{name}_visibility_error", (found[1] != expected[1]).mean(), "fraction", reference


def _timed(call: Call, function: Callable, *arguments: Any, **options: Any) -> tuple[float, Any]:
    """Time a function whose results end on the host. It starts with an empty cache of memory."""
    if call.device.type == "cuda":
        torch.cuda.synchronize()
        torch.cuda.empty_cache()
    start = time.perf_counter()
    result = function(*arguments, **options)
    return time.perf_counter() - start, result


def _in_mirror(name: str) -> Path | None:
    mirror = os.environ.get("LRTL_MIRROR")
    return Path(mirror, name) if mirror and Path(mirror, name).exists() else None


def _weights(call: Call, name: str, build: Callable[[], torch.nn.Module]) -> tuple[Path, str]:
    """Find a file of weights in the mirror, or write random ones, and say which."""
    if not call.short and (path := _in_mirror(name)):
        return path, f"the mirror's {name}"
    torch.manual_seed(0)
    call.work.mkdir(parents=True, exist_ok=True)
    torch.save(build().state_dict(), call.work / name)
    return call.work / name, "random weights"


def _video(call: Call) -> Any:
    from lrtl.datasets import davis, demo
    from lrtl.datasets.layout import Sequence

    archive = None if call.short else _in_mirror(davis.ARCHIVE)
    dataset, name = (davis, VIDEO) if archive else (demo, demo.SCORED[0])
    if not (folder := call.work / "timed" / name).exists():
        dataset.prepare(name, archive, folder)
    video = Sequence.open(folder)
    return _copy(video, call.work / "short", SHORT_FRAMES, video.size) if call.short else video


def _large_video(call: Call, video: Any, size: tuple[int, int]) -> Any:
    from lrtl.datasets import davis, davis_1080p
    from lrtl.files.archive import Archive

    archive, folder = _in_mirror(davis.ARCHIVE), call.work / "large"
    is_there = video.name == VIDEO and not davis_1080p.missing_frame(Archive(archive), VIDEO)
    if is_there and not (folder / VIDEO).exists():
        davis_1080p.prepare(VIDEO, archive, folder / VIDEO)
    return _copy(video, folder, len(video.frames), size)


def _copy(video: Any, folder: Path, count: int, size: tuple[int, int]) -> Any:
    """Open a video in a folder. If it is not there, write its first frames at a size."""
    from lrtl.datasets.layout import Sequence, write_sequence
    from lrtl.files.images import encode_jpeg

    if not (out := folder / video.name).exists():
        images = (
            cv2.resize(video.frame(t), size[::-1], None, 0, 0, cv2.INTER_CUBIC)
            for t in range(count)
        )
        frames = zip(video.frames[:count], map(encode_jpeg, images), strict=True)
        write_sequence(out, video.dataset, video.name, frames, [], {})
    return Sequence.open(out)
