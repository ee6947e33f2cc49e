"""The tracker `joint_flow` against `chained_flow`.

python -m bench.joint errors                             # against exact tracks
python -m bench.joint cost DAVIS-data.zip raft-small.pth  # time and memory
"""

import resource
import time
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
import pandas as pd
import torch
from cyclopts import App

from bench.shared.small import first_frames
from lrtl.datasets import davis, sprites
from lrtl.datasets.layout import Sequence
from lrtl.motion.flow import estimate_flow
from lrtl.motion.grids import query_grid
from lrtl.motion.store import FlowStore
from lrtl.motion.trackers.chained import ChainedFlow
from lrtl.motion.trackers.joint import JointFlow
from lrtl.settings.stages import FlowConfig
from lrtl.synthetic.render import SIZE

TRACKERS = {"chained_flow": ChainedFlow, "joint_flow": JointFlow}
VIDEOS, FRAME, REACH = 8, 15, 10
SMALL, FULL = (240, 424), (480, 854)
RADIUS, TIMED = 25, range(25, 30)

app = App()


def dis(size):
    return FlowConfig("dis", size, (-1, 1), 1, "float32")


@app.command
def errors():
    """Print mean position errors in pixels, of points that are inside the frame."""
    rows, points = [], query_grid(SIZE, 4, 0)
    frames = slice(FRAME - REACH, FRAME + REACH + 1)
    for index in range(VIDEOS):
        scene = sprites.scene(index)
        exact, seen = (part[frames] for part in scene.tracks(FRAME, points.astype(float)))
        counted = ((exact >= 0) & (exact < np.array(SIZE[::-1])[:, None])).all(1)
        counted[REACH] = False
        with TemporaryDirectory() as name:
            video, flow = Path(name, "video"), Path(name, "flow.zarr")
            sprites.prepare(sprites.SEQUENCES[index], None, video)
            estimate_flow(video, flow, dis(SIZE))
            for tracker, build in TRACKERS.items():
                follower = build(FlowStore.open(flow), REACH)
                found, _ = follower.track(points, FRAME, frames.start, frames.stop - 1)
                off = np.linalg.norm(found - exact, axis=1)
                means = off[counted & seen].mean(), off[counted & ~seen].mean()
                rows.append((tracker, *means))
    table = pd.DataFrame(rows, columns=["tracker", "visible", "occluded"])
    print(table.groupby("tracker").mean().round(2))


def tracking_cost(tracker, flow):
    """CPU seconds a frame, and the peak memory of this process in MB."""
    torch.set_num_threads(1)
    follower, seconds = TRACKERS[tracker](FlowStore.open(flow), RADIUS), []
    for frame in TIMED:
        start = time.process_time()
        follower.track(query_grid(follower.size, 4, frame), frame, frame - RADIUS, frame + RADIUS)
        seconds.append(time.process_time() - start)
    return np.median(seconds), resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024


@app.command
def cost(archive: Path, raft: Path, sequence: str = "horsejump-low"):
    """Print the cost of a 4-pixel grid at two sizes, and that of the flow of `preset=cpu`."""
    torch.set_num_threads(1)
    with TemporaryDirectory() as name:
        video = Path(name, sequence)
        davis.prepare(sequence, archive, video)
        for size in (SMALL, FULL):
            estimate_flow(video, flow := Path(name, f"{size[0]}.zarr"), dis(size))
            for tracker in TRACKERS:
                with ProcessPoolExecutor(1, get_context("spawn")) as pool:
                    seconds, peak = pool.submit(tracking_cost, tracker, flow).result()
                print(f"{tracker} at {size}: {seconds:.2f} s a frame, {peak:.0f} MB")
        short = first_frames(Sequence.open(video), 9, Path(name, "short", sequence)).folder
        config = FlowConfig("raft_refined", SMALL, (-1, 1), 12, "float32", str(raft))
        start = time.process_time()
        estimate_flow(short, Path(name, "raft.zarr"), config)
        print(f"raft_refined at {SMALL}: {(time.process_time() - start) / 8:.2f} s a frame")


if __name__ == "__main__":
    app()
