"""Time and peak memory of the whole `lrtl segment` command, against an older checkout.

    python -m tests.benchmarks.segment CLIP --older CHECKOUT --mirror FOLDER --memory

Each call is a new process on two cores, so start-up, decoding and writing count. The checkouts take
turns, and the fastest of `--repeats` calls is reported. Run it on an idle machine.
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from itertools import cycle, islice
from pathlib import Path

import cv2
import pandas as pd

from lrtl.figures.videos import write_video
from lrtl.files.tables import write_csv
from lrtl.media.decoding import decode

ROOT = Path(__file__).parents[2]
CORES = 2
MEMORY_CLIPS = {"200 frames": (200, None), "2000 frames": (2000, None), "4K": (70, (3840, 2160))}
# A child inherits its parent's peak memory, so a small process starts the command and measures it.
LAUNCHER = """
import resource, subprocess, sys
subprocess.run(sys.argv[1:], stdout=sys.stderr, check=True)
usage = resource.getrusage(resource.RUSAGE_CHILDREN)
print(usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)
"""


def run_command(checkout, clip, flags):
    """Return the wall time, CPU time and peak memory of one call in an empty folder."""
    environment = os.environ | {"PYTHONPATH": str(checkout)}
    command = [sys.executable, "-m", "lrtl", "segment", str(clip), "-o", "out", *flags]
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
    return {"wall_s": wall, "cpu_s": cpu, "peak_mb": peak}


def compare(case, checkouts, clip, frames, flags=(), repeats=1):
    """Yield a row for each checkout, with its wall time relative to the older one's."""
    runs = {name: [] for name in checkouts}
    for _ in range(repeats):
        for name, checkout in checkouts.items():
            runs[name].append(run_command(checkout, clip, flags))
    best = {name: min(some, key=lambda run: run["wall_s"]) for name, some in runs.items()}
    for name, run in best.items():
        ratio = run["wall_s"] / best["older"]["wall_s"] if "older" in best else None
        yield {"case": case, "code": name, **run, "fps": frames / run["wall_s"], "ratio": ratio}


def floors(frames):
    """Yield rows for MOG2 and for one-way DIS with OpenCV's defaults, on decoded frames."""
    cv2.setNumThreads(CORES)
    subtractor, dis = cv2.createBackgroundSubtractorMOG2(), cv2.DISOpticalFlow.create()
    greys = [cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY) for frame in frames]
    methods = {
        "MOG2": lambda t: subtractor.apply(frames[t]),
        "DIS": lambda t: dis.calc(greys[t - 1], greys[t], None),
    }
    for name, method in methods.items():
        wall, cpu = time.perf_counter(), time.process_time()
        for t in range(1, len(frames)):
            method(t)
        wall, cpu = time.perf_counter() - wall, time.process_time() - cpu
        fps = (len(frames) - 1) / wall
        yield {"case": name, "code": "OpenCV", "wall_s": wall, "cpu_s": cpu, "fps": fps}


def measure(given):
    """Yield all rows that the arguments ask for."""
    checkouts = {"this": ROOT} | ({"older": given.older.resolve()} if given.older else {})
    clip = given.clip.resolve()
    frames = [*decode(clip)]
    if given.repeats:
        yield from compare("default", checkouts, clip, len(frames), (), given.repeats)
    if given.mirror:
        flags = ["--refine", "--mirror", str(given.mirror.resolve())]
        yield from compare("--refine", checkouts, clip, len(frames), flags, given.repeats)
    yield from floors(frames)
    cases = [(case, *clip, []) for case, clip in MEMORY_CLIPS.items() if given.memory]
    cases += [(f"sam2, {count} frames", count, None, ["--quality=sam2"]) for count in given.sam2]
    for case, count, size, flags in cases:
        looped = islice(cycle([*frames, *frames[-2:0:-1]]), count)  # back and forth, without a cut
        with tempfile.TemporaryDirectory() as folder:
            path = Path(folder, "clip.mp4")
            write_video((cv2.resize(frame, size) if size else frame for frame in looped), path, 25)
            yield from compare(case, checkouts, path, count, flags)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("clip", type=Path, help="a video of one shot")
    parser.add_argument("--older", type=Path, help="a checkout to compare with")
    parser.add_argument("--mirror", type=Path, help="folder with DINOv2's weights, for --refine")
    parser.add_argument("--memory", action="store_true", help="add 200 and 2,000 frames, and 4K")
    parser.add_argument("--sam2", type=int, nargs="*", default=[], help="numbers of frames to add")
    parser.add_argument("--repeats", type=int, default=3)
    parser.add_argument("--out", type=Path, default=ROOT / "results/segment_benchmark.csv")
    given = parser.parse_args()
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:CORES])
    table = pd.DataFrame(measure(given)).round(2)
    write_csv(table, given.out)
    print(table.to_string(index=False, na_rep=""))


if __name__ == "__main__":
    main()
