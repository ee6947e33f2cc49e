"""Follow docs/tutorial.md in an empty folder, time its steps, and save its pictures.

python -m bench.tutorial WORK docs/gallery
"""

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from shutil import which
from typing import NamedTuple

import numpy as np
from cyclopts import run
from PIL import Image

from lrtl.media.decoding import decode

TUTORIAL = Path(__file__).parents[1] / "docs/tutorial.md"
BLOCK = re.compile(r"^```(\w+)\n(.*?)^```\n(?:\n```text\n(.*?)^```\n)?", re.MULTILINE | re.DOTALL)
CLUSTER = "\n## Scale up"  # this section needs Slurm
BROWSERS = "chromium-headless-shell", "chromium", "google-chrome"


class Step(NamedTuple):
    code: str
    shown: str  # its output on the page
    printed: str
    cpu_seconds: float


def follow(folder: Path, page: str, **variables: str) -> Iterator[Step]:
    """Run each block of code on a page."""
    path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    environment = os.environ | {"PATH": path} | variables
    for kind, body, shown in BLOCK.findall(page.partition(CLUSTER)[0]):
        if kind == "diff":
            old, new = ("".join(re.findall(rf"(?m)^[{side}](.*\n)", body)) for side in "-+")
            config = folder / "config.yaml"
            config.write_text(config.read_text().replace(old, new))
            continue
        script = f"python - <<'END'\n{body}END\n" if kind == "python" else body
        call, before = ["bash", "-euc", f"exec 2>&1\n{script}pwd"], sum(os.times()[2:4])
        done = subprocess.run(call, cwd=folder, env=environment, capture_output=True, text=True)
        if done.returncode:
            raise RuntimeError(f"{body}{done.stdout}")
        *lines, folder = done.stdout.splitlines()
        yield Step(body, shown, "\n".join(lines), sum(os.times()[2:4]) - before)
        folder = Path(folder)


def save_pictures(project: Path, gallery: Path) -> None:
    """Save the viewer, and frames from before and after the corrections."""
    from playwright.sync_api import sync_playwright

    rows = ([*decode(project / f"{out}/later.mp4")][::20][:3] for out in ("out", "corrected"))
    picture = Image.fromarray(np.vstack([np.hstack(row) for row in rows]))
    picture.save(gallery / "tutorial_corrected.jpg", quality=80)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(
            executable_path=next(filter(None, map(which, BROWSERS)))
        )
        page = browser.new_page(viewport={"width": 900, "height": 640})
        page.goto((project / "out/index.html").absolute().as_uri())
        page.wait_for_timeout(2000)
        shown = {"x": 0, "y": 0, "width": 900, "height": 610}
        page.screenshot(path=gallery / "tutorial_viewer.jpg", quality=80, clip=shown)


def main(work: Path, gallery: Path) -> None:
    work.mkdir(parents=True)
    for step in follow(work, TUTORIAL.read_text()):
        print(f"{step.code}{step.printed}\n{step.cpu_seconds:.0f} CPU seconds\n", flush=True)
    save_pictures(work / "project", gallery)


if __name__ == "__main__":
    run(main)
