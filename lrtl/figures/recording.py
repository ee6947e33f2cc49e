"""Write outputs as recordings for the rerun.io viewer, which steps through every frame."""

from collections.abc import Callable
from itertools import pairwise
from pathlib import Path

import cv2
import numpy as np

from lrtl.datasets.layout import Sequence
from lrtl.figures.motion import REACH
from lrtl.figures.trails import time_colours
from lrtl.figures.wheel import colour_flows
from lrtl.files.images import read_ids
from lrtl.files.whole import whole_file
from lrtl.machine.packages import optional
from lrtl.models.components import ComponentStore
from lrtl.motion.grids import resized_points
from lrtl.motion.store import FlowStore, TrackStore

RERUN = "pip install rerun-sdk, which takes 700 MB"
Layers = Callable[[int], dict]  # maps a frame's index to its rerun layers, by name


def record(layers: Layers, length: int, sequence: Sequence | None, out: Path) -> None:
    """Write a recording (.rrd) of the layers of a clip, over its frames if they are given.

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
            for name in shown - here.keys():  # rerun would keep showing it
                stream.log(f"frame/{name}", rerun.Clear(recursive=False))
            for name, layer in here.items():
                stream.log(f"frame/{name}", layer)
            shown = {*here}


def truth_layers(sequence: Sequence) -> Layers:
    """Show the ground truth of the annotated frames."""
    rerun = optional("rerun", RERUN)

    def layers(index: int) -> dict:
        truth = sequence.mask(index)
        return {} if truth is None else {"truth": rerun.SegmentationImage(truth)}

    return layers


def flow_layers(store: FlowStore, size: tuple[int, int]) -> Layers:
    """Show the flow of the smallest gap at a size (H, W), with colours scaled for each frame."""
    rerun, gaps = optional("rerun", RERUN), store.attributes["gaps"]
    gap = min(gaps, key=lambda gap: (abs(gap), gap < 0))

    def layers(index: int) -> dict:
        if not store.has(index, gap):
            return {}
        picture = colour_flows({"flow": [store.read(index, gap)]})[0]["flow"][0]
        return {"flow": rerun.Image(cv2.resize(picture, size[::-1])).compress()}

    return layers


def track_layers(store: TrackStore, size: tuple[int, int]) -> Layers:
    """Show the trails of the points that are visible in each frame of a size (H, W)."""
    rerun, colours, about = optional("rerun", RERUN), time_colours(REACH), store.attributes
    stored = about["height"], about["width"]

    def layers(index: int) -> dict:
        if not store.is_done(index):
            return {}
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
    """Show the most probable component of each pixel, at a size (H, W)."""
    rerun, names = optional("rerun", RERUN), store.attributes["names"]
    return lambda index: {"components": rerun.SegmentationImage(store.labels(names[index], size))}


def mask_layers(folder: Path, names: list[str]) -> Layers:
    """Show the masks or object ids of the named frames; a frame may lack its mask."""
    rerun = optional("rerun", RERUN)

    def layers(index: int) -> dict:
        path = folder / f"{names[index]}.png"
        return {"segments": rerun.SegmentationImage(read_ids(path))} if path.exists() else {}

    return layers
