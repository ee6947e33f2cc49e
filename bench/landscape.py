"""What exact tracks, and those that follow flow, say of the true partition of drawn videos."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

import pandas as pd
import torch

from bench.shared.small import LOSSES, SAMPLES
from lrtl.datasets import sprites
from lrtl.evaluate.partitions import compare_partitions
from lrtl.motion.flow import estimate_flow
from lrtl.motion.grids import query_grid
from lrtl.motion.reading import read_tracks
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.motion.trackers.chained import ChainedFlow
from lrtl.motion.windows import reflected_window
from lrtl.settings.stages import FlowConfig
from lrtl.synthetic.render import SIZE

VIDEOS, FRAME, RADIUS = 8, 15, 15
FLOW = FlowConfig("dis_fast", SIZE, (-1, 1), 1, "float32")
WINDOW = replace(SAMPLES, context=10, track_filter=11)


def landscape_of_trackers() -> Iterator[tuple]:
    """Rows: the loss of the true and the shifted partition, over that of one segment."""
    rows = []
    for index in range(VIDEOS):
        with TemporaryDirectory() as folder:
            rows += _compared(index, Path(folder))
    for tracker, some in pd.DataFrame(rows).groupby("tracker", sort=False):
        case = f"one segment, the middle frame of {len(some)} videos of sprites"
        for name in ("true", "shifted"):
            yield f"landscape_{tracker}_{name}", some[name].mean(), "ratio", case


def _compared(index: int, folder: Path) -> Iterator[dict]:
    scene, points = sprites.scene(index), query_grid(SIZE, 4, 0)
    sprites.prepare(sprites.SEQUENCES[index], None, folder / "video")
    estimate_flow(folder / "video", folder / "flow.zarr", FLOW)
    flow, asked = FlowStore.open(folder / "flow.zarr"), (points, FRAME, 0, scene.length - 1)
    tracks = {
        "exact": scene.tracks(FRAME, points),
        "chained_flow": ChainedFlow(flow, RADIUS).track(*asked),
    }
    window, row = reflected_window(FRAME, RADIUS, scene.length)
    shape = scene.length, len(window), points.shape[1], {"height": SIZE[0], "width": SIZE[1]}
    for name, (positions, visibility) in tracks.items():
        store = TrackStore.build(folder / f"{name}.zarr", *shape)
        store.write(FRAME, positions[window], visibility[window], window, row)
        found, truth = read_tracks(store, FRAME, WINDOW), torch.from_numpy(scene.mask(FRAME) > 0)
        if losses := compare_partitions(found, truth, WINDOW.track_filter, LOSSES.rank, index):
            yield {"tracker": name} | losses
