"""What several files of tests share."""

import numpy as np

from lrtl.motion.store import FlowStore, TrackStore
from lrtl.motion.windows import reflected_window

SIZE, LENGTH = (36, 64), 7
CELL = (280, round(280 * SIZE[0] / SIZE[1]))  # of a sheet
LEFT, TOP = 30, 64  # of the first picture of a sheet


def flow_store(path, gaps=(-1, 1), length=LENGTH):
    """The left half moves 2 px to the right from frame to frame, the right half rests."""
    store = FlowStore.build(path, length, SIZE, {"gaps": list(gaps), "estimator": "exact"})
    for index, gap in enumerate(gaps):
        for t in range(max(-gap, 0), length - max(gap, 0)):
            flow = np.zeros((2, *SIZE))
            flow[0, :, : SIZE[1] // 2] = 2 * gap
            store.write(index, t, flow)
    store.finish()
    return FlowStore.open(path)


def track_store(path, length=LENGTH, radius=2):
    """A point that moves 4 px to the right from frame to frame and one that rests."""
    about = {"tracker": "exact", "height": SIZE[0], "width": SIZE[1]}
    store = TrackStore.build(path, length, 2 * radius + 1, 2, about)
    for t in range(length):
        window, row = reflected_window(t, radius, length)
        positions = np.full((len(window), 2, 2), 26.0)
        positions[:, :, 0] = np.stack([30 + 4.0 * (window - t), np.full(len(window), 10)], 1)
        store.write(t, positions, np.ones((len(window), 2), bool), window, row)
    store.finish()
    return TrackStore.open(path)


def cell(sheet, row, column):
    y, x = TOP + row * (CELL[1] + 4), LEFT + column * (CELL[0] + 4)
    return sheet[y : y + CELL[1], x : x + CELL[0]].astype(int)
