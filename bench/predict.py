"""Compare `lrtl predict` with the same network on every frame by itself, and with `--refine`.

python -m bench.predict RUN CLIP.mp4...

The clips are annotated as for `bench.guard`. Times are CPU milliseconds a frame on one core.
The network by itself is slow, so J is that of at most `MAX_SCORED` frames for all three methods.
"""

import logging
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import numpy as np
import pandas as pd
from cyclopts import run

import lrtl
from bench.footage import UNSCORED, clip_score, object_score, read_annotated
from lrtl.evaluate.metrics import difference_interval

MAX_SCORED = 8


def timed(function: Callable[[], Any], frames: int) -> tuple[Any, float, bool]:
    """Return a function's result, its milliseconds a frame, and whether it warned."""
    logging.getLogger("lrtl").addHandler(heard := Mock(level=logging.WARNING))
    start, result = time.process_time(), function()
    logging.getLogger("lrtl").removeHandler(heard)
    return result, 1000 * (time.process_time() - start) / frames, heard.handle.called


def measure(network: Path, clip: Path, methods: tuple[str, ...]) -> dict[tuple[str, str], float]:
    frames, annotated, truth = read_annotated(clip)
    valid, some, row = truth != UNSCORED, np.s_[:: -(-len(annotated) // MAX_SCORED)], {}
    calls = {
        "predict": lambda: lrtl.predict_objects(network, frames),
        "--refine": lambda: lrtl.segment(frames, refine=True),
        "each frame": lambda: lrtl.predict(network, frames[annotated[some]]),
    }
    for method in methods:
        count = len(annotated[some] if method == "each frame" else frames)
        masks, row["ms", method], warned = timed(calls[method], count)
        if method != "each frame":
            ids = np.asarray(masks.objects)[annotated]
            row["J per object", method] = object_score(ids * valid, truth * valid)
            row["ids", method], row["warned", method] = ids.max(), float(warned)
            masks = np.asarray(masks.masks)[annotated[some]]
        row["J", method] = clip_score(masks & valid[some], ((truth > 0) & valid)[some])
    return row


def main(
    network: Path, *clips: Path, methods: tuple[str, ...] = ("predict", "--refine", "each frame")
) -> None:
    """Print each clip, the means, and the paired differences of `predict` from the others."""
    table = pd.DataFrame({clip.stem: measure(network, clip, methods) for clip in clips}).T
    table = table.sort_index(axis=1)
    print(pd.concat([table, table.mean().to_frame("mean").T]).round(1).to_string())
    for score, method in table:
        if score.startswith("J") and method != "predict":
            pair = table[score][["predict", method]].dropna().to_numpy().T
            low, high = difference_interval(pair[:1], pair[1:])
            mean = np.subtract(*pair).mean()
            print(f"{score} minus that of {method}: {mean:+.1f} ({low:.1f} to {high:.1f})")


if __name__ == "__main__":
    run(main)
