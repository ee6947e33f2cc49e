"""Half precision against float32, on this processor and on one that has none.

Steps of the demo's U-Net, alone and as a whole training. oneDNN reads once what instructions it may
use, so that every kind of processor is a process: `python -m bench.precision FOLDER`.
"""

import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from itertools import pairwise
from pathlib import Path

import torch

from bench.shared.small import read_config, tracks_config, write_exact_flow
from lrtl.datasets import demo
from lrtl.datasets.layout import Sequence
from lrtl.machine.precision import autocast
from lrtl.models.unet import build_unet
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.motion.tracks import track_sequence
from lrtl.settings.resolve import resolve
from lrtl.settings.stages import LossConfig, NetworkConfig, SamplesConfig, TrainConfig
from lrtl.train import segmenter as module
from lrtl.train.samples import Motion

ROOT = Path(__file__).parents[1]
CPU = torch.device("cpu")
KINDS = {"amx": "AVX512_CORE_AMX", "avx512_bf16": "AVX512_CORE_BF16", "avx512": "AVX512_CORE"}
PRECISIONS = ("float32", "bfloat16")
STEPS, ROUNDS = 7, 2  # of which the first counts not


def half_precision():
    """Seconds of a step by precision and kind of processor; more than it has cannot be shown."""
    figures = {}
    with tempfile.TemporaryDirectory() as folder:
        write_motion(Path(folder))
        for _ in range(ROUNDS):
            for kind, limit in KINDS.items():
                command = [sys.executable, "-m", "bench.precision", folder]
                limited = os.environ | {"ONEDNN_MAX_CPU_ISA": limit}
                for line in subprocess.check_output(command, env=limited, text=True).splitlines():
                    if line.startswith("step:"):
                        _, part, precision, seconds = line.split()
                        figures.setdefault((part, kind, precision), []).append(float(seconds))
    case = "as at preset=fast, B=8, 64x128, CPU time of 1 thread, medians taken in turn"
    for (part, kind, precision), seconds in figures.items():
        name, reference = f"{part}_step_{kind}_{precision}", f"ONEDNN_MAX_CPU_ISA={KINDS[kind]}"
        yield f"{name}_seconds", statistics.median(seconds), "s", f"{case}, {reference}"


def write_motion(folder: Path) -> None:
    """A rendered sequence with its exact flow and tracks as long as the demo's."""
    demo.prepare("comet", None, folder / "comet")
    write_exact_flow("comet", folder / "flow.zarr")
    track_sequence(folder / "flow.zarr", folder / "tracks.zarr", tracks_config(15, 2))


def main() -> None:
    """Print the seconds of a step of the network and of the training, in turn."""
    torch.set_num_threads(1)
    settings = resolve(read_config(), "sprites", "lrtl")
    for precision, seconds in network_steps(NetworkConfig(**settings["network"])).items():
        print("step:", "unet", precision, seconds)
    for precision in PRECISIONS:
        print("step:", "training", precision, training_step(Path(sys.argv[1]), settings, precision))


def network_steps(config: NetworkConfig) -> dict[str, float]:
    """Seconds of a forward and backward pass by precision."""
    model = build_unet(config).to(memory_format=torch.channels_last)
    frames, taken = 255 * torch.rand(8, 3, *config.input_size), {name: [] for name in PRECISIONS}
    for _ in range(STEPS):
        for precision, seconds in taken.items():
            start = time.process_time()
            with autocast(CPU, precision):
                logits = model(frames)
            logits.float().softmax(1).square().mean().backward()
            model.zero_grad()
            seconds.append(time.process_time() - start)
    return {precision: statistics.median(seconds[1:]) for precision, seconds in taken.items()}


def training_step(folder: Path, settings: dict, precision: str) -> float:
    """Seconds from the losses of a training's step to those of the next."""
    samples, network = SamplesConfig(**settings["samples"]), NetworkConfig(**settings["network"])
    training = replace(TrainConfig(**settings["training"]), steps=STEPS, precision=precision)
    stores = FlowStore.open(folder / "flow.zarr"), TrackStore.open(folder / "tracks.zarr")
    motion = Motion.load(Sequence.open(folder / "comet"), *stores, network)
    given = [motion], samples, network, LossConfig(**settings["losses"]), training
    run = partial(module.train, *given, 0, folder / precision)
    return step_seconds(run, time.process_time)


def step_seconds(run: Callable, clock: Callable) -> float:
    """Median time from the losses of a step to those of the next, of a training but its first."""
    moments, original = [], module.loss_terms

    def timed(*arguments):
        moments.append(clock())
        return original(*arguments)

    module.loss_terms = timed
    try:
        run()
    finally:
        module.loss_terms = original
    return statistics.median(b - a for a, b in pairwise(moments[1:]))


if __name__ == "__main__":
    main()
