"""Measure the workflow on one long recording, and on many tiny videos.

python -m bench.collection long FOLDER CLIP   # DATASET_network on CLIP, looped in Full HD
python -m bench.collection many FOLDER        # DATASET_predicted on 20 and then 200 videos

FOLDER becomes a project, and a second call continues there. Times are CPU seconds on one core.
"""

import os
import subprocess
import time
from itertools import islice
from pathlib import Path

import av
import numpy as np
import yaml
from cyclopts import App

from lrtl.commands.init import init
from lrtl.figures.videos import write_video
from lrtl.media.decoding import read_frames

RATE, LOOP_FRAMES, FULL_HD = 30, 300, (1080, 1920)
TINY = {  # these make each job brief, and leave the number of jobs as it is
    "flow": {"estimator": "dis_fast", "size": [64, 96]},
    "tracks": {"size": [64, 96]},
    "network": {"input_size": [32, 48]},
    "training": {"steps": 20, "decay_steps": 20},
}
app = App()


def make_project(folder: Path, own: dict, **config: object) -> None:
    if not folder.exists():
        init(folder)
    config |= {"preset": "laptop", "mirror": os.environ.get("LRTL_MIRROR")}
    config["datasets"] = {"mine": {"folder": "videos"} | own}
    (folder / "config.yaml").write_text(yaml.safe_dump(config), "utf-8")
    (folder / "videos").mkdir(exist_ok=True)


def call(folder: Path, *words: str) -> tuple[float, float]:
    """Run Snakemake, and return its CPU seconds and its peak MB."""
    with (folder / "calls.log").open("a") as log:
        command = ["snakemake", "--cores=1", *words]
        process = subprocess.Popen(command, cwd=folder, stdout=log, stderr=log)
        _, status, usage = os.wait4(process.pid, 0)
    if status:
        raise RuntimeError(f"Snakemake failed; see {folder / 'calls.log'}")
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def megabytes(files: list[Path]) -> float:
    return sum(file.stat().st_size for file in files) / 1e6


def loop(clip: Path, out: Path, minutes: float) -> None:
    """Encode the start of a clip in Full HD, and repeat its packets."""
    once, options = out.with_name(".once.mp4"), {"preset": "veryfast", "g": "60"}
    with av.open(once, "w") as file:
        stream = file.add_stream("libx264", RATE, options=options)
        stream.codec_context.height, stream.codec_context.width = FULL_HD
        for frame in islice(read_frames(clip), LOOP_FRAMES):
            file.mux(stream.encode(av.VideoFrame.from_ndarray(frame.resized(FULL_HD))))
        file.mux(stream.encode())
    with av.open(out, "w") as file:
        for turn in range(round(minutes * 60 * RATE / LOOP_FRAMES)):
            with av.open(once) as source:
                video = source.streams.video[0]
                copy = file.streams[0] if turn else file.add_stream_from_template(video)
                for packet in source.demux(video):
                    if packet.pts is not None and packet.dts is not None:
                        shift = turn * (video.duration or 0)
                        packet.pts, packet.dts = packet.pts + shift, packet.dts + shift
                        packet.stream = copy
                        file.mux(packet)


@app.command
def long(folder: Path, clip: Path, minutes: float = 30) -> None:
    """Print what training on one recording costs, beside decoding it once."""
    make_project(folder, {})
    if not (video := folder / "videos/long.mp4").exists():
        loop(clip, video, minutes)
    start = time.process_time()
    count = sum(1 for _ in read_frames(video))
    print(f"decoding {count} frames: {time.process_time() - start:.0f} s")
    seconds, peak = call(folder, "mine_network")
    files = [path for path in (folder / "results").rglob("*") if path.is_file()]
    print(
        f"training: {seconds:.0f} s, {peak:.0f} MB; {megabytes(files):.0f} MB in {len(files)} files"
    )


@app.command
def many(folder: Path, counts: tuple[int, ...] = (20, 200)) -> None:
    """Print the size of the records, and the cost of a call with nothing to do."""
    brief = {"lrtl_self_trained": {"self_training": {"fixed_camera_steps": 20}}}
    make_project(folder, TINY, experiments=brief, pretrained_lrtl=False)
    for count in counts:
        for number in range(count):
            if not (video := folder / f"videos/v{number:04}.mp4").exists():
                write_video(tiny_frames(number), video, RATE)
        seconds = [call(folder, f"mine_{target}")[0] for target in ("network", "predicted")]
        idle, peak = call(folder, "mine_predicted")
        records = [path for path in folder.glob("results/**/.*.json") if path.is_file()]
        print(
            f"{count} videos: network {seconds[0]:.0f} s, predicted {seconds[1]:.0f} s; records "
            f"{megabytes(records):.2f} MB; nothing to do {idle:.1f} s, {peak:.0f} MB",
            flush=True,
        )


def tiny_frames(seed: int, count: int = 3) -> np.ndarray:
    """Draw a square that moves over coloured tiles, as frames (F, 64, 96, 3) uint8."""
    tiles = np.random.default_rng(seed).integers(0, 255, (8, 12, 3), np.uint8)
    frames = np.stack([tiles.repeat(8, 0).repeat(8, 1)] * count)
    for t, frame in enumerate(frames):
        frame[20:44, 20 + 3 * t : 44 + 3 * t] = 255 - frames[0, :24, :24]
    return frames


if __name__ == "__main__":
    app()
