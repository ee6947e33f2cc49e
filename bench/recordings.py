"""CPU time of `lrtl segment` on three kinds of recording, against an older checkout and OpenCV.

    python -m bench.recordings FIXED MOVING --older CHECKOUT

FIXED and MOVING are videos of a fixed and of a moving camera. The third recording is synthetic: a
photograph in full HD with sensor noise, which a car crosses in one frame of ten. Each call is a new
process on one thread, so start-up, decoding, PNGs and the overlay count.
"""

import argparse
import tempfile
import time
from pathlib import Path

import cv2
import numpy as np
import pandas as pd
from sklearn.datasets import load_sample_image

from bench.segment import ROOT, run_command
from lrtl.figures.videos import write_video
from lrtl.media.decoding import read_frames

CYCLE, CROSSING = 300, 30  # frames after which a car comes again, and in which it is seen


def mostly_empty(count):
    """Yield frames of 1920 x 1080."""
    scene, rng = cv2.resize(load_sample_image("china.jpg"), (1920, 1080)), np.random.default_rng(0)
    car = cv2.resize(load_sample_image("flower.jpg")[150:270, 220:420], (240, 120))
    noisy = [cv2.add(scene, rng.integers(0, 6, scene.shape, np.uint8)) for _ in range(7)]
    for t in range(count):
        frame = noisy[t % len(noisy)].copy()
        if 0 <= (step := t % CYCLE - 100) < CROSSING:
            frame[800:920, 40 * step + 240 : 40 * step + 480] = car
        yield frame


def floor(clip, count, subtract):
    """Return the CPU seconds of decoding to RGB, with or without OpenCV's KNN."""
    cv2.setNumThreads(1)
    start, model = time.process_time(), cv2.createBackgroundSubtractorKNN()
    for picture in (frame.picture for frame in read_frames(clip, 0, count)):
        if subtract:
            model.apply(picture)
    return time.process_time() - start


def measure(case, clip, count, older):
    """Yield a row for each way of reading the first frames of a clip."""
    count = sum(1 for _ in read_frames(clip, 0, count))
    flags = ["--frames", f"0:{count}", "--threads", "1"]
    runs = {"older": run_command(older, clip, flags), "this": run_command(ROOT, clip, flags)}
    runs |= {name: {"cpu_s": floor(clip, count, name == "KNN")} for name in ("KNN", "decoding")}
    for name, run in runs.items():
        cpu, peak = run["cpu_s"], run.get("peak_mb")
        row = {"case": case, "frames": count, "code": name, "cpu_s": cpu, "peak_mb": peak}
        yield row | {"ratio": cpu / runs["older"]["cpu_s"]}


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("fixed", type=Path)
    parser.add_argument("moving", type=Path)
    parser.add_argument("--older", type=Path, required=True, help="a checkout to compare with")
    parser.add_argument(
        "--frames", type=int, nargs=3, default=[900, 600, 100], help="of each case; 0 skips it"
    )
    given = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        empty = Path(folder, "empty.mp4")
        if given.frames[1]:
            write_video(mostly_empty(given.frames[1]), empty, 25)
        clips = {"fixed": given.fixed, "mostly empty": empty, "moving": given.moving}
        for (case, clip), count in zip(clips.items(), given.frames, strict=True):
            if not count:
                continue
            rows = measure(case, clip.resolve(), count, given.older.resolve())
            print(pd.DataFrame(rows).round(2).to_string(index=False, na_rep=""), flush=True)


if __name__ == "__main__":
    main()
