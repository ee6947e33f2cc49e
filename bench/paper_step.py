"""A training step at `preset=paper` with its loading: `python -m bench.paper_step WORK`.

The stores have the paper's sizes, but DIS flow and chained tracks of the first frames of `bear`,
from DAVIS in LRTL_MIRROR. DINO has random weights. Both are kept in the folder WORK. A run lists
that clip several times, so that it streams its motion at first. Without a GPU nothing is trained.
"""

import os
import statistics
import sys
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import pandas as pd
import torch
from torch.utils.data import default_convert

from lrtl.datasets import davis
from lrtl.datasets.layout import Sequence, write_sequence
from lrtl.machine.compute import Compute
from lrtl.machine.device import device
from lrtl.models.dino import DinoKeys
from lrtl.motion.flow import estimate_flow
from lrtl.motion.tracks import track_sequence
from lrtl.settings.layers import ROOT, layered
from lrtl.settings.resolve import resolve
from lrtl.settings.stages import SECTIONS, FlowConfig
from lrtl.train.motions import held, open_motions
from lrtl.train.samples import Quads
from lrtl.train.segmenter import train_segmenter
from lrtl.train.survey import survey

FRAMES, COPIES = 42, 12
STEPS, BATCHES = 175, 15
THREADS = 4  # as the rule `train` has on a GPU


def paper(section: str, **changes: Any) -> Any:
    """Read a section of the settings of `lrtl` on DAVIS."""
    settings = resolve(layered(ROOT, overrides={"preset": "paper"}), davis.NAME, "lrtl")
    return SECTIONS[section](**settings[section] | changes)


def prepare(work: Path) -> None:
    """Write the clip, its stores and the backbone, unless they are there."""
    if not (work / "frames").exists():
        davis.prepare("bear", Path(os.environ["LRTL_MIRROR"], davis.ARCHIVE), work / "whole")
        names = Sequence.open(work / "whole").frames[:FRAMES]
        frames = [(name, (work / f"whole/frames/{name}.jpg").read_bytes()) for name in names]
        write_sequence(work / "frames", davis.NAME, "bear", frames, [], {})
    if not (work / "flow.zarr").exists():
        flow = FlowConfig("dis_fast", paper("flow").size, paper("flow").gaps, 1, "float32")
        estimate_flow(work / "frames", work / "flow.zarr", flow)
    if not (work / "tracks.zarr").exists():
        tracks = paper("tracks", tracker="chained_flow")
        track_sequence(work / "flow.zarr", work / "tracks.zarr", tracks)
    if device().type == "cuda" and not (work / "dino.pth").exists():
        torch.save(DinoKeys("dino_vitb8").state_dict(), work / "dino.pth")


def host_seconds(work: Path) -> Iterator[tuple[str, float]]:
    """Measure the CPU seconds that a loader's worker takes for a batch."""
    samples, stores = paper("samples"), ([work / "flow.zarr"], [work / "tracks.zarr"])
    motions = open_motions(samples, paper("network"), [work / "frames"], *stores, [], *[None] * 3)
    quads = Quads(held(motions, samples, STEPS), samples, paper("losses"))
    survey(quads)

    def seconds(step: int) -> float:
        start = time.process_time()
        quads.draw(0, step)
        return time.process_time() - start

    yield "CPU seconds of a streamed batch", statistics.median(map(seconds, range(BATCHES)))
    compute = Compute.start("float32")
    for step in range(BATCHES):
        quads.build(default_convert(quads.draw(0, step)), compute)
    yield "CPU seconds of a resident batch", statistics.median(map(seconds, range(BATCHES)))


def pace(work: Path) -> Iterator[tuple[str, float]]:
    """Train as `lrtl train` does, and read the run's own timings."""
    frames, flow, tracks = (
        COPIES * [work / name] for name in ("frames", "flow.zarr", "tracks.zarr")
    )
    network = paper("network", backbone_weights=work / "dino.pth")
    stages = paper("samples"), network, paper("losses"), replace(paper("training"), steps=STEPS)
    with TemporaryDirectory(dir=work) as folder:
        train_segmenter(frames, flow, run := Path(folder, "run"), 0, *stages, tracks)
        rows = pd.read_csv(run / "metrics.csv")
    for name, part in {"25 to 49": rows[25:50], f"125 to {STEPS - 1}": rows[125:]}.items():
        yield f"ms a step, steps {name}", (1000 / part["steps_per_second"]).mean()
        yield f"fraction of waiting, steps {name}", part["waiting"].mean()
    yield "peak GiB, with resident motion", torch.cuda.max_memory_allocated() / 2**30


def main() -> None:
    """Print the figures."""
    (work := Path(sys.argv[1])).mkdir(parents=True, exist_ok=True)
    prepare(work)
    torch.set_num_threads(THREADS if device().type == "cuda" else 1)
    for part in (pace, host_seconds) if device().type == "cuda" else (host_seconds,):
        for name, value in part(work):
            print(f"{name}: {value:.3g}", flush=True)


if __name__ == "__main__":
    main()
