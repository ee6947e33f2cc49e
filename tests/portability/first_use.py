"""Use an installed lrtl as a new user would: `python tests/portability/first_use.py [--demo]`.

This script needs only lrtl and works in a temporary folder, so it checks an installation on any
system. `--demo` also runs the demo's workflow on one clip, which needs Linux or macOS.
"""

import argparse
import csv
import json
import os
import shutil
import subprocess
import sys
import sysconfig
import tempfile
from importlib.resources import files
from pathlib import Path

NAME, FRAMES = "Zoë's 猫 clip", 8  # not in Windows' default encoding
EXPORTS = {"coco": "masks.json", "yolo": "yolo", "cvat": "cvat", "mots": "mots", "alpha": "alpha"}
PYTHON_API = f"""
import av, itertools, numpy, sys, lrtl
with av.open(sys.argv[1]) as video:
    frames = [f.to_ndarray(format="rgb24") for f in itertools.islice(video.decode(), {FRAMES})]
masks = numpy.asarray(lrtl.segment(frames).masks)
assert masks.shape == ({FRAMES}, *frames[0].shape[:2]) and 0 < masks.mean() < 0.5, masks.mean()
"""


def run(folder: Path, program: str, *words: str) -> None:
    """Run a command of this Python's environment, and stop if it fails."""
    path = shutil.which(program, path=sysconfig.get_path("scripts")) or program
    print(program, *words[:1], flush=True)
    subprocess.run([path, *words], cwd=folder, check=True, stdout=subprocess.DEVNULL)


def segment_and_export(folder: Path) -> None:
    """Segment the bundled clip by the command and in Python, and export the masks."""
    clip = f"{NAME}.mp4"
    (folder / clip).write_bytes((files("lrtl.datasets") / "data/box.mp4").read_bytes())
    run(folder, "lrtl", "--help")
    for frames in (FRAMES // 2, FRAMES):  # the second call replaces the files of the first
        run(folder, "lrtl", "segment", clip, "-o", "out", "--frames", f"0:{frames}")
    (masks,) = (path for path in folder.glob("out/*clip") if path.is_dir())
    assert len(list(masks.glob("*.png"))) == FRAMES, os.listdir(masks)
    run(folder, "lrtl", "verify", "out")
    for kind, out in EXPORTS.items():
        run(folder, "lrtl", "export", "out", "--to", kind, "-o", out)
    assert len(json.loads((folder / "masks.json").read_bytes())["images"]) == FRAMES
    run(folder, sys.executable, "-c", PYTHON_API, clip)


def run_demo(folder: Path) -> None:
    """Create a project, and make the demo's table in it."""
    run(folder, "lrtl", "init", "project")
    table, config = "results/demo_table.csv", ("preset=cpu", "sequences=comet")
    run(folder / "project", "snakemake", table, "--quiet", "--cores", "2", "--config", *config)
    with open(folder / "project" / table, encoding="utf-8") as file:
        scores = {row["experiment"]: float(row["J"]) for row in csv.DictReader(file)}
    print(scores)
    assert scores["proposals"] > 90 and scores["lrtl"] > 0


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--demo", action="store_true")
    with_demo = parser.parse_args().demo
    with tempfile.TemporaryDirectory() as name:
        segment_and_export(Path(name))
        if with_demo:
            run_demo(Path(name))
    print("lrtl works")
