"""Follow docs/tutorial.md in an empty folder, and save its pictures.

python -m bench.tutorial WORK docs/gallery
"""

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import numpy as np
from cyclopts import run
from PIL import Image

from lrtl.media.decoding import decode

TUTORIAL = Path(__file__).parents[1] / "docs/tutorial.md"
BLOCK = re.compile(r"^```(\w+)\n(.*?)^```\n", re.MULTILINE | re.DOTALL)
PICTURES = {
    "segmented": "out/first.png",
    "excerpts": "project/results/pictures/mine/excerpts/first/*.png",
    "trained": "project/results/pictures/mine/lrtl_self_trained/seed0/first.png",
    "losses": "project/losses.png",
}
MAX_SIZE = 1000, 540


def follow(folder: Path, **variables: str) -> Iterator[tuple[str, str]]:
    """Run each step. Yield each output that the page shows, with the real one."""
    path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    environment, printed = os.environ | {"PATH": path} | variables, ""
    for kind, body in BLOCK.findall(TUTORIAL.read_text()):
        if kind == "text":
            yield body, printed
        elif kind == "diff":
            old, new = ("".join(re.findall(rf"(?m)^[{side}](.*\n)", body)) for side in "-+")
            config = folder / "config.yaml"
            config.write_text(config.read_text().replace(old, new))
        else:
            script = f"python - <<'END'\n{body}END\n" if kind == "python" else body
            call = ["bash", "-euc", f"exec 2>&1\n{script}pwd"]
            done = subprocess.run(call, cwd=folder, env=environment, capture_output=True, text=True)
            if done.returncode:
                raise RuntimeError(f"{body}{done.stdout}")
            printed, folder = done.stdout, Path(done.stdout.splitlines()[-1])


def save_pictures(work: Path, gallery: Path) -> None:
    pictures = {name: Image.open(next(work.glob(path))) for name, path in PICTURES.items()}
    pictures["predicted"] = Image.fromarray(np.hstack([*decode(work / "new/later.mp4")][::13]))
    for name, picture in pictures.items():
        picture.thumbnail(MAX_SIZE)
        picture.convert("RGB").save(gallery / f"tutorial_{name}.jpg", quality=80)


def main(work: Path, gallery: Path) -> None:
    work.mkdir(parents=True)
    for _, printed in follow(work):
        print(printed)
    save_pictures(work, gallery)


if __name__ == "__main__":
    run(main)
