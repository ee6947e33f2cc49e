"""Products as recordings for the viewer of rerun.io: every frame, to step through and to zoom."""

from collections.abc import Callable
from itertools import pairwise
from pathlib import Path

import cv2
import numpy as np

from lrtl.datasets.layout import Sequence
from lrtl.figures.motion import REACH
from lrtl.figures.trails import time_colours
from lrtl.figures.wheel import colour_flows
from lrtl.files.images import read_mask
from lrtl.files.whole import whole_file
from lrtl.machine.packages import optional
from lrtl.models.components import ComponentStore
from lrtl.motion.grids import resized_points
from lrtl.motion.store import FlowStore, TrackStore

RERUN = "pip install rerun-sdk, which takes 700 MB"
Layers = Callable[[int], dict]  # what lies on a frame: a name to what rerun draws


def record(layers: Layers, length: int, sequence: Sequence | None, out: Path) -> None:
    """Write a recording (.rrd) of what is on the frames of a clip, and of these if they are there.

    Raises:
        ValueError: rerun is not installed.
    """
    rerun = optional("rerun", RERUN)
    with whole_file(out, record=False) as path, rerun.RecordingStream("lrtl") as stream:
        stream.save(path)
        shown: set[str] = set()
        for index in range(length):
            stream.set_time("frame", sequence=index)
            if sequence:
                stream.log("frame", rerun.Image(sequence.frame(index)).compress())
            here = layers(index)
            for name in shown - here.keys():  # else it would stay
                stream.log(f"frame/{name}", rerun.Clear(recursive=False))
            for name, layer in here.items():
                stream.log(f"frame/{name}", layer)
            shown = {*here}


def truth_layers(sequence: Sequence) -> Layers:
    """The ground truth of frames that have one."""
    rerun = optional("rerun", RERUN)

    def layers(index: int) -> dict:
        truth = sequence.mask(index)
        return {} if truth is None else {"truth": rerun.SegmentationImage(truth)}

    return layers


def flow_layers(store: FlowStore, size: tuple[int, int]) -> Layers:
    """Flow at the smallest gap, every frame by a wheel of its own, at a size (H, W)."""
    rerun, gaps = optional("rerun", RERUN), store.attributes["gaps"]
    gap = min(gaps, key=lambda gap: (abs(gap), gap < 0))

    def layers(index: int) -> dict:
        if not 0 <= index + gap < store.attributes["frames"]:
            return {}
        picture = colour_flows({"flow": [store.read(index, gap)]})[0]["flow"][0]
        return {"flow": rerun.Image(cv2.resize(picture, size[::-1])).compress()}

    return layers


def track_layers(store: TrackStore, size: tuple[int, int]) -> Layers:
    """Where points that are visible in a frame of a size (H, W) were and will be."""
    rerun, colours, about = optional("rerun", RERUN), time_colours(REACH), store.attributes
    stored = about["height"], about["width"]

    def layers(index: int) -> dict:
        positions, visible, window, now = store.read(index)
        positions = resized_points(positions, stored, size)
        near = np.flatnonzero(np.abs(window - index) <= REACH)
        strips, inks = [], []
        for before, after in pairwise(near):
            seen = visible[now] & visible[before] & visible[after]
            strips += list(positions[[before, after]][:, :, seen].transpose(2, 0, 1))
            inks += [colours[window[after] - index + REACH]] * int(seen.sum())
        return {"tracks": rerun.LineStrips2D(strips, colors=inks)}

    return layers


def component_layers(store: ComponentStore, size: tuple[int, int]) -> Layers:
    """The likeliest component of every pixel, at a size (H, W)."""
    rerun, names = optional("rerun", RERUN), store.attributes["names"]
    return lambda index: {"components": rerun.SegmentationImage(store.labels(names[index], size))}


def mask_layers(folder: Path, names: list[str]) -> Layers:
    """Masks, or ids of objects, of frames of some names; not all need have one."""
    rerun = optional("rerun", RERUN)

    def layers(index: int) -> dict:
        path = folder / f"{names[index]}.png"
        return {"segments": rerun.SegmentationImage(read_mask(path))} if path.exists() else {}

    return layers
