"""Stores and the loader on a real sequence at the papers' size."""

import os
import tempfile
import time
from pathlib import Path

from torch.utils.data import DataLoader

from bench.shared.small import read_config
from lrtl.datasets.layout import Sequence, write_sequence
from lrtl.datasets.registry import DATASETS
from lrtl.motion.flow import estimate_flow
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.motion.tracks import track_sequence
from lrtl.settings.resolve import resolve
from lrtl.settings.stages import (
    FlowConfig,
    LossConfig,
    NetworkConfig,
    SamplesConfig,
    TracksConfig,
)
from lrtl.train import resident, samples
from lrtl.train.loader import Steps
from lrtl.train.motions import held

ROOT = Path(__file__).parents[1]
RUNS = 7
FRAMES = 41  # of the real sequence, as many as a window of tracks has


def stores():
    """Sizes of the stores of a real sequence at the papers' size, and how fast they are read."""
    mirror = os.environ.get("LRTL_MIRROR")
    if not mirror:
        print("stores and loader: skipped, LRTL_MIRROR names no folder with DAVIS and raft-small")
        return
    settings = resolve(read_config(), "davis")
    raft = {"estimator": "raft_small", "gaps": (-1, 1), "weights": f"{mirror}/raft-small.pth"}
    chained = TracksConfig(**settings["tracks"] | {"tracker": "chained_flow"})
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        DATASETS["davis"].prepare("dog", Path(mirror) / "DAVIS-data.zip", folder / "whole")
        files = sorted((folder / "whole" / "frames").iterdir())[:FRAMES]
        frames = [(path.stem, path.read_bytes()) for path in files]
        write_sequence(folder / "dog", "davis", "dog", frames, [], {})
        dog = Sequence.open(folder / "dog")
        estimate_flow(dog.folder, folder / "flow.zarr", FlowConfig(**settings["flow"] | raft))
        flow = FlowStore.open(folder / "flow.zarr")
        track_sequence(folder / "flow.zarr", folder / "tracks.zarr", chained)
        tracks = TrackStore.open(folder / "tracks.zarr")
        yield from store_sizes(flow, tracks)
        yield from loader_speed(dog, flow, tracks, settings)


def store_sizes(flow, tracks):
    """Bytes of whole stores, metadata and checksums too, and the speed of decoding chunks."""
    case = f"dog, {FRAMES} frames of 480 x 854, RAFT-small"
    vectors = 2 * (FRAMES - 1) * 480 * 854
    yield "flow_bytes_per_vector", _size(flow.path) / vectors, "bytes", f"8, float32; {case}"
    reference = f"13e6 per 101-frame file of 25,680 points in the released layout; T=41, {case}"
    yield "tracks_bytes_per_query_frame", _size(tracks.path) / FRAMES, "bytes", reference
    taken, decoded = 0.0, 0
    for frame in range(FRAMES):
        start = time.perf_counter()
        arrays = tracks.read_fixed(frame)[:3]
        taken += time.perf_counter() - start
        decoded += sum(array.nbytes for array in arrays)
    reference = "query, steps and visibility of a frame, in memory after they are decoded"
    yield "chunk_decode_mb_per_second", decoded / taken / 1e6, "MB/s", reference


def loader_speed(dog, flow, tracks, settings):
    """Samples of frame, flow and drawn tracks a second; nothing is kept from sample to sample."""
    samples.CACHE_BYTES = resident.HOST_BYTES = 0
    network = NetworkConfig(**settings["network"] | {"network": "unet"})
    losses = LossConfig(**settings["losses"])
    drawn = SamplesConfig(**settings["samples"] | {"quad_gaps": (1,)})
    motions = held([samples.Motion.load(dog, flow, tracks, network)], drawn, steps=24)
    quads = samples.Quads(motions, drawn, losses)
    for workers in (1, 2):
        loader = DataLoader(Steps(quads.batch, 0), None, sampler=range(24), num_workers=workers)
        arrivals = [time.perf_counter() for _ in loader]
        # What was read ahead while the first batch was waited for does not count.
        counted = arrivals[2 * workers :]
        rate = 4 * drawn.quads * (len(counted) - 1) / (counted[-1] - counted[0])
        reference = f"{workers} worker processes, {drawn.track_count} tracks, T=41, flow 480 x 854"
        yield f"loader_samples_per_second_{workers}", rate, "1/s", reference


def _size(folder: Path) -> int:
    return sum(path.stat().st_size for path in folder.rglob("*") if path.is_file())
