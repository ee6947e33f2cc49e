"""CPU time, memory and J of the whole `lrtl segment` command, against an older checkout and OpenCV.

    python -m bench.segment CLIP... --older CHECKOUT --cases default refine start-up

Each call is a new process, so start-up, decoding and writing count. The checkouts take turns. A
clip is scored if it has annotations as for `footage annotated`. The cases of `LOOPS`
use the frames of the first clip. Wall times need an idle machine.
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from collections import deque
from functools import partial
from itertools import cycle, islice
from pathlib import Path

import cv2
import numpy as np
import pandas as pd

import lrtl
from bench.footage import UNSCORED, clip_score, read_annotated
from lrtl.evaluate.metrics import bootstrap_interval
from lrtl.figures.videos import write_video
from lrtl.files.images import read_mask, resize_frame
from lrtl.files.tables import write_csv
from lrtl.media.decoding import decode

ROOT = Path(__file__).parents[1]
FLAGS = {"default": [], "refine": ["--refine"], "sam2": ["--quality=sam2"]}
LOOPS = {  # frames, and their width and height
    "start-up": [(10, (320, 180))],
    "memory": [(400, (320, 180)), (4000, (320, 180))],
    "refine-memory": [(400, (640, 360)), (4000, (640, 360))],
    "4K": [(70, (3840, 2160))],
}
CASES = [*FLAGS, "no-masks", "python", *LOOPS]
# A child inherits its parent's peak memory, so a small process starts the command and measures it.
LAUNCHER = """
import resource, subprocess, sys
subprocess.run(sys.argv[1:], stdout=sys.stderr, check=True)
usage = resource.getrusage(resource.RUSAGE_CHILDREN)
print(usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)
"""


def run_command(checkout, clips, flags, score=lambda out: {}):
    """Return the wall time, CPU time and peak memory of one call in an empty folder."""
    environment = os.environ | {"PYTHONPATH": str(checkout)}
    clips = clips if isinstance(clips, list) else [clips]
    command = [sys.executable, "-m", "lrtl", "segment", *map(str, clips), "-o", "out", *flags]
    with tempfile.TemporaryDirectory() as folder:
        start = time.perf_counter()
        done = subprocess.run(
            [sys.executable, "-c", LAUNCHER, *command],
            cwd=folder,
            env=environment,
            capture_output=True,
            text=True,
        )
        wall = time.perf_counter() - start
        if done.returncode:
            raise RuntimeError(f"lrtl segment of {checkout} failed:\n{done.stderr}")
        cpu, peak = map(float, done.stdout.split())
        return {"wall_s": wall, "cpu_s": cpu, "peak_mb": peak} | score(Path(folder, "out"))


def score_clips(clips, out):
    """Return the J of each annotated clip, from the masks in an output folder."""
    scores = []
    for clip in (clip for clip in clips if clip.with_suffix(".npz").exists()):
        _, indices, ids = read_annotated(clip)
        masks = np.stack([read_mask(out / clip.stem / f"{t:05d}.png") > 0 for t in indices])
        scores.append(clip_score(masks & (ids != UNSCORED), (ids > 0) & (ids != UNSCORED)))
    return {"scores": np.array(scores)}


def compare(case, checkouts, clips, flags, repeats):
    """Yield a row for each checkout's quickest call, with its differences from the older one."""
    runs = {name: [] for name in checkouts}
    for _ in range(repeats):
        for name, checkout in checkouts.items():
            runs[name].append(run_command(checkout, clips, flags, partial(score_clips, clips)))
    best = {name: min(some, key=lambda run: run["cpu_s"]) for name, some in runs.items()}
    older = best.get("older", best["this"])
    for name, run in best.items():
        row = {"case": case, "code": name, **run, "cpu_ratio": run["cpu_s"] / older["cpu_s"]}
        if len(scores := row.pop("scores")):
            low, high = bootstrap_interval(scores - older["scores"])
            row |= {"J": scores.mean(), "change_low": low, "change_high": high}
        yield row


def subtraction(clips):
    """Return a row for decoding the clips and one pass of OpenCV's KNN subtractor."""
    cv2.setNumThreads(1)
    start = time.process_time()
    for clip in clips:
        subtractor = cv2.createBackgroundSubtractorKNN()
        for frame in decode(clip):
            subtractor.apply(frame)
    return {"case": "KNN", "code": "OpenCV", "cpu_s": time.process_time() - start}


def decoding(clips):
    """Return a row for decoding the clips alone."""
    start = time.process_time()
    for clip in clips:
        deque(decode(clip), maxlen=0)
    return {"case": "decoding", "code": "PyAV", "cpu_s": time.process_time() - start}


def in_python(clips, cores):
    """Return a row for `lrtl.segment`, which writes no files."""
    cv2.setNumThreads(cores)
    start = time.process_time()
    for clip in clips:
        lrtl.segment(clip, cores=cores)
    return {"case": "python", "code": "this", "cpu_s": time.process_time() - start}


def measure(given):
    """Yield all rows that the arguments ask for."""
    checkouts = ({"older": given.older.resolve()} if given.older else {}) | {"this": ROOT}
    clips, threads = [clip.resolve() for clip in given.clips], [f"--threads={given.threads}"]
    for case in given.cases:
        if case in FLAGS:
            yield from compare(case, checkouts, clips, FLAGS[case] + threads, given.repeats)
        if case == "no-masks":
            yield from compare(case, {"this": ROOT}, clips, ["--no-masks", *threads], given.repeats)
        if case == "python":
            yield in_python(clips, given.threads)
        for count, size in LOOPS.get(case, ()):
            frames = [*decode(clips[0])]
            looped = islice(cycle([*frames, *frames[-2:0:-1]]), count)  # back and forth, no cut
            with tempfile.TemporaryDirectory() as folder:
                path = Path(folder, "clip.mp4")
                write_video((resize_frame(frame, size[::-1]) for frame in looped), path, 25)
                title = f"{count} frames of {size[0]} x {size[1]}"
                flags = FLAGS["refine" if case == "refine-memory" else "default"] + threads
                yield from compare(title, checkouts, [path], flags, given.repeats)
    yield decoding(clips)
    yield subtraction(clips)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("clips", type=Path, nargs="+", help="videos of one shot each")
    parser.add_argument("--older", type=Path, help="a checkout to compare with")
    parser.add_argument("--cases", nargs="+", choices=CASES, default=["default"])
    parser.add_argument("--threads", type=int, default=2)
    parser.add_argument("--repeats", type=int, default=1)
    parser.add_argument("--out", type=Path, default=ROOT / "results/segment_benchmark.csv")
    given = parser.parse_args()
    table = pd.DataFrame(measure(given)).round(2)
    write_csv(table, given.out)
    print(table.to_string(index=False, na_rep=""))


if __name__ == "__main__":
    main()
