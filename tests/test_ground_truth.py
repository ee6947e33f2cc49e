"""Ground truth only scores."""

import ast
from pathlib import Path

import pytest

import lrtl

pytestmark = pytest.mark.long

ROOT = Path(lrtl.__file__).parent


def test_nothing_that_makes_masks_reads_true_ones():
    """Only datasets, scores and figures call `Sequence.mask`, which loads the ground truth."""
    readers = set()
    for path in ROOT.rglob("*.py"):
        for node in ast.walk(ast.parse(path.read_text())):
            called = ast.unparse(node.func) if isinstance(node, ast.Call) else ""
            if called.endswith(".mask") and not called.startswith("self."):
                readers.add(path.relative_to(ROOT).parts[0])
    assert readers == {"datasets", "evaluate", "figures"}
