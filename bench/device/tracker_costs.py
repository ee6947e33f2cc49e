"""Memory and FLOPs of CoTracker at full size, and the work that `tracks.queries: shared` leaves."""

from contextlib import nullcontext
from dataclasses import replace
from functools import cache
from importlib import import_module
from pathlib import Path
from unittest.mock import Mock, patch

import numpy as np
import torch

from bench.device.tracing import GIB, META, cuda_autocast, traced
from lrtl.datasets import davis
from lrtl.machine import compute
from lrtl.motion import shared
from lrtl.motion.flow import estimate_flow
from lrtl.motion.grids import AUXILIARY, query_grid
from lrtl.motion.trackers import cotracker
from lrtl.motion.trackers.chained import ChainedFlow
from lrtl.motion.trackers.cotracker2.network import Network, encode
from lrtl.motion.trackers.learned import pixel_scale
from lrtl.motion.windows import tracked_window
from lrtl.settings.stages import FlowConfig, reach_from_end

SEEN = (384, 512)  # the models' own resolution
SMALL_CARD_BYTES = 7 * GIB  # that a job can take of a card with 8 GB


@cache
def meta_model(tracker):
    build = import_module("cotracker.models.build_cotracker").build_cotracker
    return build(**cotracker.VARIANTS[tracker].build).to(META).eval().requires_grad_(False)


class MetaTracker(cotracker.CoTracker):
    """The adapter over a published model on the meta device, for a video of `frames` frames."""

    def __init__(self, config, frames):
        self.model, self.config, self.frames = meta_model(config.tracker), config, frames
        self.compute = compute.Compute(META, precision=config.precision)
        self.variant = cotracker.VARIANTS[config.tracker]
        self.auxiliary = AUXILIARY[config.auxiliary](config.size)
        self.scale = pixel_scale(config.size, SEEN)
        self.images = torch.empty(frames, 3, *SEEN, device=META)


def trace_call(config, points, frames, updates, blocks=True):
    """Trace a call of the published model. Windows after the first reuse its result."""
    tracker, results = MetaTracker(config, frames), []
    forward_window = getattr(tracker.model, "forward_window", None)

    def first_window(**inputs):
        if not results:
            results.append(forward_window(**inputs))
        return results[0]

    with (
        patch.object(tracker.model, "forward_window", first_window, create=True),
        patch.object(cotracker, "UPDATES", updates),
        patch.object(compute, "autocast", cuda_autocast),
        nullcontext() if blocks else patch.object(cotracker, "in_blocks", nullcontext),
        traced(tracker.model) as trace,
    ):
        tracker._call(np.zeros((2, points), np.float32), np.arange(frames), 1, np.array([0, 2]))
    return trace


@cache
def trace_window(config, points, updates, card_bytes=SMALL_CARD_BYTES):
    """Trace our CoTracker2 in one window, while it keeps as many encoded frames as it may."""
    model, dtype = meta_model(config.tracker), getattr(torch, config.precision)
    length = model.window_len
    with traced(model) as trace, torch.inference_mode():
        network = Network(model, dtype, card_bytes // cotracker.BLOCKS_IN_MEMORY)
        pyramid = encode(model, torch.empty(3, *SEEN, device=META))
        kept = pyramid.new_empty(cotracker.kept_frames(config.radius, length), *pyramid.shape)
        positions, flags = pyramid.new_empty(2, points, length, 2)
        features = pyramid.new_empty(points, model.latent_dim)
        trace.flops = trace.moved = trace.launches = trace.copies = 0
        network.window(kept[:length].to(dtype), positions, features, flags, updates)
    return trace


def peak_bytes(config, points=None, blocks=True):
    """Trace the peak of the longest call, with all auxiliary points. Two updates reach it."""
    points = points or query_grid(config.size, config.stride, 0).shape[1]
    if config.tracker == "cotracker2" and blocks:
        auxiliary = 2 * AUXILIARY[config.auxiliary](config.size).shape[1]
        return trace_window(config, points + auxiliary, updates=2).peak
    reach = config.radius * (2 if config.queries == "shared" else 1)
    if cotracker.VARIANTS[config.tracker].joint:
        frames = 2 * reach + 1
    else:  # from the earlier auxiliary points to the last frame, and a window at either end
        reach = max(reach, reach_from_end(config.radius, config.windows))
        frames = 7 + reach + 2 * meta_model(config.tracker).window_len
    return trace_call(config, points, frames, updates=2, blocks=blocks).peak


@cache
def unit_flops(config):
    """Count CoTracker2's FLOPs per encoded frame, per window, and per point in a window."""
    with traced() as encoder:
        encode(meta_model(config.tracker), torch.empty(3, *SEEN, device=META))
    few, more = (trace_window(config, points, 1).flops * cotracker.UPDATES for points in (80, 160))
    return encoder.flops, 2 * few - more, (more - few) / 80


class CountingTracker(MetaTracker):
    """Lists the number of points in each window that the adapter asks CoTracker2 for."""

    def __init__(self, config, frames):
        super().__init__(config, frames)
        self.windows = []

    def _call(self, points, frames, query, near):
        size = self.model.window_len
        for end in range(size, len(frames) + size // 2, size // 2):
            grids = sum(frame < end for frame in near if frame != query)
            self.windows.append((query < end) * points.shape[1] + grids * self.auxiliary.shape[1])
        shape = len(frames), points.shape[1]
        return np.zeros((shape[0], 2, shape[1]), np.float32), np.zeros(shape, bool)


def query_frame_work(config, frames, card_bytes):
    """Trace the middle query frame of a video: FLOPs, bytes moved, launches and copies.

    Of the encoder, one frame counts, because the others are kept from earlier query frames.
    """
    tracker, frame = CountingTracker(config, frames), frames // 2
    window, _ = tracked_window(frame, config, frames)
    tracker.track(query_grid(config.size, config.stride, frame), frame, window.min(), window.max())
    traces = [trace_window(config, n, cotracker.UPDATES, card_bytes) for n in tracker.windows if n]
    with traced() as encoder:
        encode(tracker.model, tracker.images[0])
    names = "flops", "moved", "launches", "copies"
    work = [sum(getattr(trace, name) for trace in (encoder, *traces)) for name in names]
    return max(trace.peak for trace in traces), *work


def sequence_flops(config, frames, queries=None):
    """Count the FLOPs of (points, frame, first, last) queries; by default every frame's grid."""
    if queries is None:
        points = query_grid(config.size, config.stride, 0).shape[1]
        windows = (tracked_window(t, config, frames)[0] for t in range(frames))
        queries = [(points, t, each.min(), each.max()) for t, each in enumerate(windows)]
    tracker = CountingTracker(config, frames)
    for points, *span in queries:
        tracker.track(np.zeros((2, points), np.float32), *span)
    per_frame, per_window, per_point = unit_flops(config)
    return frames * per_frame + sum(per_window + per_point * count for count in tracker.windows)


def shared_queries(config, archive: Path, sequence: str, work: Path):
    """Return a DAVIS sequence's length, and the queries that `shared` plants by chained DIS flow.

    Half the frame size with half the stride gives the same grid at a quarter of the flow's cost.
    """
    size, flow = (240, 428), work / "flow.zarr"
    davis.prepare(sequence, archive, work / sequence)
    estimate_flow(work / sequence, flow, FlowConfig("dis", size, (-1, 1), 1, "float32"))
    changes = {"tracker": "chained_flow", "size": size, "stride": config.stride // 2}
    chained = replace(config, **changes)
    tracker, tracked, queries = ChainedFlow.open(flow, chained), {}, []

    def track(tracker, points, frame, window):
        span = int(window.min()), int(window.max())
        queries.append((points.shape[1], frame, *span))
        tracked[frame] = span[0], *tracker.track(points, frame, *span)
        return ()

    windows = [tracked_window(t, config, tracker.frames) for t in range(tracker.frames)]
    plantation = shared.Plantation(tracker, windows, chained, Mock(is_done=lambda _: False))
    plantation.tracks = tracked.pop  # nothing is stored
    with patch.object(shared, "track_window", track):
        plantation.plant()
    return tracker.frames, queries
