"""Ground truth only scores."""

import ast
from pathlib import Path

import pytest

import lrtl

pytestmark = pytest.mark.long

ROOT = Path(lrtl.__file__).parent
LISTS = ("annotated", "mask_names")  # of `Sequence`


def test_nothing_that_makes_masks_reads_true_ones():
    """Only datasets, scores and figures load the ground truth, or ask which frames have any."""
    readers = set()
    for path in ROOT.rglob("*.py"):
        for node in ast.walk(ast.parse(path.read_text())):
            called = ast.unparse(node.func) if isinstance(node, ast.Call) else ""
            loads = called.endswith(".mask") and not called.startswith("self.")
            if loads or (isinstance(node, ast.Attribute) and node.attr in LISTS):
                readers.add(path.relative_to(ROOT).parts[0])
    assert readers == {"datasets", "evaluate", "figures"}
