"""Follow the sections of docs/extending.md, or of another tutorial."""

import os
import re
import subprocess
import sys
from pathlib import Path

from tests.conftest import ROOT

BLOCK = re.compile(r"^```(\w+)\n(.*?)^```\n", re.MULTILINE | re.DOTALL)


def change(path: Path, old: str, new: str, times: int | None = 1) -> None:
    """Replace lines that have to be there, once unless `times` is None."""
    text = path.read_text()
    assert old in text if times is None else text.count(old) == times, f"{path} has no {old!r}"
    path.write_text(text.replace(old, new))


def follow(checkout: Path, title: str, site: Path | None = None, page: str = "extending.md") -> int:
    """Do what a section of the text says; the number of lines changed in existing files."""
    text = (ROOT / "docs" / page).read_text()
    section = text.partition(f"\n## {title}\n")[2].partition("\n## ")[0]
    added = 0
    for block in BLOCK.finditer(section):
        kind, body = block.groups()
        names = re.findall(r"`([^`]+)`", BLOCK.sub("", section[: block.start()]))
        if kind == "python":
            assert not (checkout / names[-1]).exists()
            (checkout / names[-1]).write_text(body)
        elif kind == "yaml":
            (checkout / names[-1]).write_text(body)
        elif kind == "snakemake":
            with open(checkout / "Snakefile", "a") as file:
                file.write(f"\n\n{body}")
        elif kind == "diff":
            lines = body.splitlines(keepends=True)
            sides = ["".join(line[1:] for line in lines if line[0] in (" ", s)) for s in "-+"]
            change(checkout / names[-1], *sides)
            added += sum(line.startswith("+") for line in lines)
        elif kind == "sh":
            run(checkout, body, site)
    return added


def run(checkout: Path, command: str, site: Path | None = None) -> None:
    """Run a command of the text with the code of the copy, or of a `site` of packages."""
    path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    modules = ":".join(filter(None, [str(site or checkout), os.environ.get("PYTHONPATH")]))
    environment = os.environ | {"PATH": path, "PYTHONPATH": modules}
    environment["LRTL_TEST_COPY"] = str(site or checkout)  # see tests/warm
    done = subprocess.run(
        ["bash", "-euc", command], cwd=checkout, capture_output=True, text=True, env=environment
    )
    assert done.returncode == 0, done.stdout + done.stderr
