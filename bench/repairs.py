"""CPU seconds of repairs and tables, on a synthetic recording of two animals.

python -m bench.repairs WORK [--frames 10000] [--lrtl PATH] [--no-masks]

`--lrtl` names the command of another release, for a comparison.
"""

import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import cv2
import numpy as np
from cyclopts import run

from lrtl.figures.videos import PREVIEW, write_video

RATE, LAST_FRAMES = 30, 32


def draw(count: int, size: tuple[int, int]) -> Iterator[np.ndarray]:
    """Yield frames in which two dark animals circle on a textured floor, each in its own half."""
    height, width = size
    noise = np.random.default_rng(0).integers(150, 230, (height // 8, width // 8), np.uint8)
    floor = cv2.cvtColor(cv2.resize(noise, (width, height)), cv2.COLOR_GRAY2RGB)
    for t in range(count):
        frame = floor.copy()
        for side, turn in enumerate((0.04, -0.05)):
            x = width * (0.25 + 0.5 * side + 0.15 * np.cos(turn * t))
            y = height * (0.5 + 0.3 * np.sin(turn * t))
            radii = width // 20, width // 40
            cv2.ellipse(frame, (int(x), int(y)), radii, np.degrees(turn * t), 0, 360, (40,) * 3, -1)
        yield frame


def main(
    work: Path,
    frames: int = 10_000,
    size: tuple[int, int] = (240, 320),
    lrtl: str = "lrtl",
    no_masks: bool = False,
) -> None:
    work.mkdir(parents=True)
    write_video(draw(frames, size), work / "clip.mp4", RATE, kind=PREVIEW)
    for words in (
        "segment clip.mp4 -o out --count 2" + " --no-masks" * no_masks,
        "export out --to csv -o objects.csv",
        f"repair out --swap 1 2 --from {frames - LAST_FRAMES}",
        f"repair out --swap 1 2 --from {frames // 2}",
        "export out --to dlc -o poses",
    ):
        quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        call = subprocess.Popen([lrtl, *words.split(), "--threads=1"], cwd=work, **quiet)
        _, status, used = os.wait4(call.pid, 0)
        if status:
            raise RuntimeError(f"lrtl {words} failed in {work}")
        print(
            f"{used.ru_utime + used.ru_stime:7.1f} s {used.ru_maxrss / 1024:5.0f} MB  lrtl {words}"
        )
    files = [path for path in (work / "out").rglob("*") if path.is_file()]
    print(f"{len(files)} files, {sum(path.stat().st_size for path in files) / 2**20:.0f} MB")


if __name__ == "__main__":
    run(main)
