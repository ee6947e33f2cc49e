"""The contact sheet of a few frames, their flow, and where their points were before."""

from pathlib import Path
from typing import Any

import numpy as np

from lrtl.datasets.clips import Shot
from lrtl.figures.sheets import SHEET_FRAMES, SHEET_WIDTH, spaced, write_sheet
from lrtl.figures.trails import draw_tracks, track_legend
from lrtl.figures.wheel import colour_flows
from lrtl.files.images import resize_frame, with_aspect
from lrtl.inference.streaming import FrameResult
from lrtl.masks.pixels import resize_flow
from lrtl.motion.estimators.dis import DisFlow
from lrtl.motion.points import Points, track_back

FLOW_SIZE, FLOW_MULTIPLE = (160, 288), 16  # the area of a flow that only the sheet shows


class MotionSheet:
    """Collect small pictures of a few of the active frames of a shot, as they pass."""

    def __init__(self, active: np.ndarray) -> None:
        self.chosen = {int(active[t]) for t in spaced(len(active), SHEET_FRAMES)}
        self.columns: dict[int, list[Any]] = {}  # frame, flow, points and the size of their frame
        self.previous: np.ndarray | None = None

    def add(self, one: FrameResult) -> None:
        """Add the next frame. If the sheet shows it and it has no flow, that is computed."""
        if one.index in self.chosen:
            flows, points, (height, width) = one.flows, one.points, one.frame.shape[:2]
            if flows is None:
                previous = one.frame if self.previous is None else self.previous
                flows, points = _last_step(previous, one.frame)
            small = resize_frame(one.frame, (max(1, SHEET_WIDTH * height // width), SHEET_WIDTH))
            self.columns[one.index] = [small, flows[0], points, (height, width)]
        self.previous = one.frame if one.flows is None else None

    def state(self) -> list[Any]:
        """Return what is collected so far."""
        return [self.columns, self.previous]

    def restore(self, state: list[Any]) -> None:
        """Continue from a result of `state`."""
        self.columns, self.previous = state

    def write(self, shot: Shot, path: Path) -> None:
        """Write the sheet as a PNG."""
        frames, flows, points, sizes = zip(*self.columns.values(), strict=True)
        flows = [resize_flow(one.astype(np.float32), flows[0].shape[1:]) for one in flows]
        coloured, wheel = colour_flows({"flow": flows})
        trails, reach = [], max(len(visible) for _, visible in points) - 1
        for frame, (positions, visible), size in zip(frames, points, sizes, strict=True):
            tracks = (
                positions[::-1],
                visible[::-1],
                np.arange(1 - len(visible), 1),
            )  # the latest last
            trails.append(draw_tracks(frame, tracks, tuple(size), reach))
        rows, names = {"frame": [*frames], **coloured, "tracks": trails}, shot.names()
        legend = wheel + track_legend(reach, ahead=False)
        write_sheet(
            shot.name, [names[t] for t in self.columns], rows, legend, path, shot.aspect, False
        )


def _last_step(previous: np.ndarray, frame: np.ndarray) -> tuple[np.ndarray, Points]:
    """Estimate the flow (1, 2, h, w) by which a frame's pixels have arrived, and their points."""
    size = with_aspect(FLOW_SIZE, frame.shape[:2], FLOW_MULTIPLE)
    estimator = DisFlow()
    before, now = (estimator.encode(resize_frame(one, size)) for one in (previous, frame))
    forward, backward = estimator.flow([before, now], [now, before])
    return -backward[None], track_back([backward], [forward], size, frame.shape[:2])
