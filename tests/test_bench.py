"""The index of the benchmarks."""

import re

from tests.conftest import ROOT

BENCH = ROOT / "bench"


def test_the_index_lists_every_script_and_no_missing_one():
    files = {path.relative_to(BENCH).as_posix(): path for path in BENCH.rglob("*.py")}
    scripts = {
        name
        for name, path in files.items()
        if path.parent.name != "device" or b'__name__ == "__main__"' in path.read_bytes()
        if path.name != "__init__.py"
    }
    listed = {*re.findall(r"`([\w/]+\.py)`", (BENCH / "README.md").read_text("utf-8"))}
    assert listed == scripts
