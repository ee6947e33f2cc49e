"""A cell that 0.14.0 filled has the same value today, given the same scores."""

import pytest

from tests.compat.cells import all_cells
from tests.compat.fixtures import recorded

pytestmark = pytest.mark.long


def test_every_cell_keeps_its_value():
    now, was = all_cells(), recorded("cells")
    changed = {
        (row, column): (value, now.get(row, {}).get(column))
        for row, cells in was.items()
        for column, value in cells.items()
        if now.get(row, {}).get(column) != value
    }
    assert len(was) > 100 and changed == {}
