"""A cell that a release filled has the same value today, given the same scores."""

import json
import lzma

import pytest

from tests.compat.cells import all_cells
from tests.compat.fixtures import COMMITS, FIRST, RELEASES

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def now():
    return all_cells()


@pytest.mark.parametrize("commit", [commit for commit in COMMITS if commit != FIRST])
def test_every_cell_keeps_its_value(commit, now):
    recorded = json.loads(lzma.decompress((RELEASES / commit / "cells.json.xz").read_bytes()))
    changed = {
        (row, column): (value, now.get(row, {}).get(column))
        for row, cells in recorded.items()
        for column, value in cells.items()
        if now.get(row, {}).get(column) != value
    }
    assert len(recorded) > 100 and changed == {}
