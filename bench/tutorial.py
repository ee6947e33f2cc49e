"""Follow docs/tutorial.md and docs/training.md, time their steps, and save the viewer's picture.

python -m bench.tutorial WORK docs/gallery
"""

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from io import BytesIO
from pathlib import Path
from shutil import which
from typing import NamedTuple
from urllib.parse import urlsplit

from cyclopts import run
from filelock import FileLock
from PIL import Image

TUTORIAL = Path(__file__).parents[1] / "docs/tutorial.md"
TRAINING = TUTORIAL.with_name("training.md")
PICTURE = "tutorial_viewer.jpg"
BLOCK = re.compile(r"^```(\w+)\n(.*?)^```\n(?:\n```text\n(.*?)^```\n)?", re.MULTILINE | re.DOTALL)
CLUSTER = "\n## Scale up"  # this section needs Slurm
BROWSERS = "chromium-headless-shell", "chromium", "google-chrome"


def install_movement(environment: dict[str, str]) -> Path:
    """Give movement an environment as the tutorial does, but keep it. Return its `bin` folder."""
    prefix = Path(sys.prefix, "movement")
    with FileLock(prefix.with_suffix(".lock")):
        if not (prefix / "installed").exists():
            subprocess.run(["python3.14", "-m", "venv", prefix], env=environment, check=True)
            pip = prefix / "bin/pip", "install", "--quiet", "--no-compile"
            subprocess.run([*pip, "movement"], check=True, capture_output=True)
            (prefix / "installed").touch()
    return prefix / "bin"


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
        if kind == "console":  # the installation of movement, which the following blocks use
            environment |= {"PATH": f"{install_movement(environment)}:{path}", "PYTHONPATH": ""}
            continue
        script = f"python - <<'END'\n{body}END\n" if kind == "python" else body
        call, before = ["bash", "-euc", f"exec 2>&1\n{script}pwd"], sum(os.times()[2:4])
        done = subprocess.run(call, cwd=folder, env=environment, capture_output=True, text=True)
        if done.returncode:
            raise RuntimeError(f"{body}{done.stdout}")
        *lines, folder = done.stdout.splitlines()
        yield Step(body, shown, "\n".join(lines), sum(os.times()[2:4]) - before)
        folder = Path(folder)


def pictured_commands() -> bytes:
    """List the tutorial's repairs of the pictured clip, whose ids the picture must show."""
    return b"\n".join(re.findall(rb"(?m)^lrtl repair out/later .*\w", TUTORIAL.read_bytes()))


def save_picture(project: Path, gallery: Path) -> None:
    """Save the viewer at the uncertain contact. The file's comment has `pictured_commands`."""
    from playwright.sync_api import sync_playwright

    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(
            executable_path=next(filter(None, map(which, BROWSERS)))
        )
        page = browser.new_page(viewport={"width": 1100, "height": 690})
        page.route(
            "**/*",
            lambda asked: asked.fulfill(
                path=project / "out" / urlsplit(asked.request.url).path[1:]
            ),
        )
        page.goto("http://localhost/index.html#clip=later&frame=0")  # so that it shows no path
        page.get_by_label("Enlarge").uncheck()  # so that the ball's id is in view
        page.get_by_role("button", name="Next doubtful").click()
        page.get_by_role("button", name="After").click()
        page.wait_for_function("isVideoReady() && !video.seeking && frame === visited.after")
        picture = Image.open(BytesIO(page.screenshot())).convert("RGB")
    picture.save(gallery / PICTURE, quality=80, comment=pictured_commands())


def main(work: Path, gallery: Path) -> None:
    for page in (TUTORIAL, TRAINING):
        (work / page.stem).mkdir(parents=True)
        for step in follow(work / page.stem, page.read_text("utf-8")):
            print(f"{step.code}{step.printed}\n{step.cpu_seconds:.0f} CPU seconds\n", flush=True)
            if page == TUTORIAL and "lrtl segment" in step.code:
                save_picture(work / page.stem, gallery)


if __name__ == "__main__":
    run(main)
