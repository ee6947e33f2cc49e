"""A training of the papers' U-Net as far as the time goes, and what it scores.

On ten sequences of DAVIS, of reduced length, where LRTL_MIRROR names a folder with the archive and
RAFT-small's weights, else on the demo's rendered ones with DIS flow. Tracks are chained flow, other
settings the preset's `cpu`. The number of steps is what is expected to fit, so that the learning
rate ends where it should; a call that is cut goes on with as many.
"""

import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import NamedTuple

import torch

STEPS, PILOT = 5000, 30
FRAMES = 40  # of a sequence
SPARE = 0.85  # of the time left is planned for


class Settings(NamedTuple):
    """What the stages are told."""

    flow: object
    tracks: object
    samples: object
    network: object
    losses: object
    training: object
    merge: object


def training(call):
    """Flow, tracks, steps a second, the training and J."""
    from bench.precision import step_seconds
    from lrtl.settings.methods import NETWORKS  # what lacks a package here says so before any work
    from lrtl.train.segmenter import train

    settings = choose(call)
    start = time.monotonic()
    folders = prepare(call, settings)
    yield "sequences", len(folders), "", ", ".join(folder.name for folder in folders)
    yield "flow_and_tracks_seconds", time.monotonic() - start, "s", settings.flow.estimator
    motions = [load(folder, settings) for folder in folders]
    given = motions, settings.samples, settings.network, settings.losses
    planned, pilot = call.work / "steps.txt", min(PILOT, settings.training.steps)
    if not planned.exists():
        short = replace(settings.training, steps=pilot, decay_steps=pilot)
        run = partial(train, *given, short, 0, call.work / "pilot")
        seconds = step_seconds(run, time.perf_counter)
        fits = int(SPARE * (call.until - time.monotonic()) / seconds)
        planned.write_text(f"{max(min(fits, settings.training.steps), pilot)} {seconds}")
    steps, seconds = map(float, planned.read_text().split())
    steps = int(steps)
    yield "training_steps_per_second", 1 / seconds, "1/s", describe(settings)
    whole = replace(settings.training, steps=steps, decay_steps=steps)
    run, start = call.work / "run", time.monotonic()
    if not run.exists():
        with stopped_in_time(call) as stop:
            train(*given, whole, 0, run, stop)
    yield "training_steps", steps, "steps", f"{describe(settings)}, of {STEPS} planned"
    yield "training_seconds", time.monotonic() - start, "s", "of this call"
    if call.device.type == "cuda":
        yield "training_memory", torch.cuda.max_memory_allocated() / 1e9, "GB", "peak of the call"
    parameters = sum(p.numel() for p in NETWORKS["unet"](settings.network).parameters())
    yield "J", score(run, folders, settings), "0 to 100", f"{parameters / 1e6:.1f} M parameters"


@contextmanager
def stopped_in_time(call):
    """An event that is set when the time of a call is up."""
    stop = threading.Event()
    timer = threading.Timer(max(call.until - time.monotonic(), 0), stop.set)
    timer.start()
    try:
        yield stop
    finally:
        timer.cancel()


def describe(settings: Settings) -> str:
    network, training = settings.network, settings.training
    size = " x ".join(map(str, network.input_size))
    return f"U-Net of width {network.width} at {size}, precision {training.precision}"


def choose(call, experiment: str = "lrtl") -> Settings:
    """The preset's settings at the papers' size, or those of the tests."""
    from bench.shared.small import NETWORK, SAMPLES, TRAINING, read_config
    from lrtl.settings.resolve import resolve
    from lrtl.settings.stages import (
        FlowConfig,
        LossConfig,
        MergeConfig,
        NetworkConfig,
        SamplesConfig,
        TracksConfig,
        TrainConfig,
    )

    sections = resolve(read_config(preset="cpu"), "davis", experiment)
    estimator = {"estimator": "raft_small", "weights": f"{mirror()}/raft-small.pth"}
    if not _has_davis() or call.short:
        estimator = {"estimator": "dis", "weights": None}
    alone = {"affinity": "motion", "outlines": "components"}  # no proposals are made there
    merge, losses = MergeConfig(**sections["merge"] | alone), LossConfig(**sections["losses"])
    if call.short:
        flow = FlowConfig("dis", (48, 80), (-1, 1), 1, "float32")
        shorter = {"size": flow.size, "radius": 7, "stride": 8}
        tracks = TracksConfig(**sections["tracks"] | shorter)
        return Settings(flow, tracks, SAMPLES, NETWORK, losses, TRAINING, merge)
    size = {"input_size": (192, 352), "width": 64}
    return Settings(
        FlowConfig(**sections["flow"] | estimator),
        TracksConfig(**sections["tracks"]),
        SamplesConfig(**sections["samples"] | {"flow_size": (192, 352)}),
        NetworkConfig(**sections["network"] | size),
        losses,
        replace(TrainConfig(**sections["training"]), steps=STEPS, decay_steps=STEPS, workers=8),
        merge,
    )


def prepare(call, settings: Settings) -> list[Path]:
    """Frames, flow and tracks of every sequence, in a folder each; what is there is kept."""
    from bench.device.carry import reduce
    from lrtl.datasets import davis, demo
    from lrtl.motion.flow import estimate_flow
    from lrtl.motion.tracks import track_sequence

    call.work.mkdir(parents=True, exist_ok=True)
    names, dataset, archive = demo.SCORED[: 1 if call.short else None], demo, None
    if _has_davis() and not call.short:
        archive, dataset = call.work / "DAVIS-data.zip", davis
        names = reduce(Path(mirror(), archive.name), archive, FRAMES)
    folders = [call.work / name for name in names]
    for folder in folders:
        if not (folder / "frames").exists():
            dataset.prepare(folder.name, archive, folder / "frames")
        if not (folder / "flow.zarr").exists():
            estimate_flow(folder / "frames", folder / "flow.zarr", settings.flow)

    def track(folder: Path) -> None:
        if not (folder / "tracks.zarr").exists():
            track_sequence(folder / "flow.zarr", folder / "tracks.zarr", settings.tracks)

    threads = torch.get_num_threads()
    torch.set_num_threads(1)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        list(pool.map(track, folders))
    torch.set_num_threads(threads)
    return folders


def load(folder: Path, settings: Settings):
    """A sequence as it is trained on."""
    from lrtl.datasets.layout import Sequence
    from lrtl.motion.store import FlowStore, TrackStore
    from lrtl.train.samples import Motion

    stores = FlowStore.open(folder / "flow.zarr"), TrackStore.open(folder / "tracks.zarr")
    return Motion.load(Sequence.open(folder / "frames"), *stores, settings.network)


def score(run: Path, folders: list[Path], settings: Settings, by: Path | None = None) -> float:
    """J of the merged masks, 0 to 100: the mean over sequences of the mean over frames.

    Proposals are the run's own, or those of the run `by`, which has been scored before.
    """
    from lrtl.commands.components import write_components
    from lrtl.evaluate.score import score_sequence
    from lrtl.inference.sequences import write_foreground

    values = []
    for folder in folders:
        frames, components = folder / "frames", folder / f"{run.name}.zarr"
        flow, masks = folder / "flow.zarr", folder / "masks"
        write_components(run / "weights.safetensors", frames, components, flow=flow)
        merge = replace(settings.merge, proposals=folder / f"{(by or run).name}.zarr")
        write_foreground(components, frames, flow, out=masks, config=merge)
        rows = score_sequence(frames, masks)
        counted = [row["J"] for row in rows if row["benchmark"]]
        values.append(100 * sum(counted) / len(counted))
    return sum(values) / len(values)


def mirror() -> str:
    return os.environ.get("LRTL_MIRROR", "")


def _has_davis() -> bool:
    return all(Path(mirror(), name).is_file() for name in ("DAVIS-data.zip", "raft-small.pth"))
