"""Time and peak memory on short and long videos, each measured in a process of its own.

python -m bench.lengths track TRACKS ARCHIVE pigs 100 1000
python -m bench.lengths merge WORK 100 1000
python -m bench.lengths train CLIP 200 2000

All play a short real clip forward and backward until it has the length.
"""

import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
from cyclopts import App

from bench.lucas_kanade import lucas_kanade
from lrtl.datasets.layout import Sequence
from lrtl.figures.videos import write_video
from lrtl.media.decoding import decode

app = App()
# A child inherits the peak memory of its parent, so a small process starts the measured one.
MEASURE = """
import resource, subprocess, sys
subprocess.run([sys.executable, "-m", *sys.argv[1:]], check=True, stdout=sys.stderr)
used = resource.getrusage(resource.RUSAGE_CHILDREN)
print(f"{used.ru_utime + used.ru_stime:.0f} CPU seconds, {used.ru_maxrss / 1024:.0f} MB", end="")
"""


def measure(*words):
    return subprocess.check_output([sys.executable, "-c", MEASURE, *map(str, words)], text=True)


def back_and_forth(count, length):
    return np.resize(np.r_[: count - 1, count - 1 : 0 : -1], length).tolist()


@app.command
def track(tracks: Path, archive: Path, name: str, *lengths: int):
    """Compare `lrtl track` with Lucas-Kanade on the TAP-Vid points of a video's first frame."""
    from bench import real_tracks  # imports torch, which Lucas-Kanade does without

    frame, points, visible = {n: rest for n, *rest in real_tracks.read_queries(tracks, 32)}[name]
    frame, points, visible = (part[frame == 0] for part in (frame, points, visible))
    for length in lengths:
        with TemporaryDirectory() as temporary:
            out, order = Path(temporary), back_and_forth(32, length)
            video = Sequence.open(real_tracks.prepare(archive, out / name, 32))
            write_video(map(video.frame, order), clip := out / "a.mp4", 25)
            np.savetxt(queries := out / "points.txt", points[:, 0] * video.size[::-1] - 0.5)
            for words in (
                ["lrtl", "track", clip, "--points", queries, "-o", out, "--threads=1"],
                [__spec__.name, "opencv", clip, queries, out / "a_tracks.npz"],
            ):
                cost, arrays = measure(*words), np.load(out / "a_tracks.npz")
                found = (arrays["tracks"][0].swapaxes(0, 1) + 0.5) / video.size[::-1]
                truth = frame, points[:, order], visible[:, order]
                scores = real_tracks.metrics(*truth, found, arrays["visibility"][0].T)
                print(words[1], length, cost, *(f"{k} {scores[k]:.1%}" for k in ("delta", "AJ")))


@app.command(show=False)
def opencv(clip: Path, queries: Path, out: Path):
    tracks, visibility = lucas_kanade(decode(clip), np.loadtxt(queries))
    np.savez(out, tracks=tracks[None], visibility=visibility[None])


@app.command
def train(clip: Path, *lengths: int, experiment: str = "lrtl"):
    """Run the workflow at `preset=laptop` from a video to a trained network, on one core."""
    from lrtl.machine.timings import read_timings
    from lrtl.settings.layers import ROOT

    frames = [*decode(clip)]
    for length in lengths:
        with TemporaryDirectory() as temporary:
            work, order = Path(temporary), back_and_forth(len(frames), length)
            (work / "videos").mkdir()
            write_video((frames[t] for t in order), work / "videos/a.mp4", 25)
            (work / "config.yaml").write_text("preset: laptop\ndatasets: {mine: {folder: videos}}")
            target = f"results/runs/mine/{experiment}/seed0/weights.safetensors"
            print(length, measure("snakemake", target, "-c1", "-s", ROOT / "Snakefile", "-d", work))
            print({one.arguments[0]: f"{one.cpu_seconds:.0f} s" for one in read_timings(work)})
            for folder in sorted((work / "results").iterdir()):
                size = sum(path.stat().st_size for path in folder.rglob("*") if path.is_file())
                print(f"  {folder.name}: {size / 1e6:.0f} MB")


if __name__ == "__main__":
    app()
