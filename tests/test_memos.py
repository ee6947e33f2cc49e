"""The tests' memos must not hide a changed input."""

import numpy as np

from lrtl.files import code
from tests import memos


def test_an_edited_source_file_is_parsed_again(tmp_path):
    for module in ("lrtl.first", "lrtl.other", "lrtl.first"):
        (tmp_path / "a.py").write_text(f"import {module}")
        assert code._read(tmp_path / "a.py")[1] == [module]


def test_a_method_runs_once_for_each_input_and_setting():
    calls = []
    scale = memos.memoised(lambda factor, array: calls.append(factor) or factor * array, int)
    scale(2, np.ones(2)).fill(0)
    results = [scale(2, np.ones(2)), scale(3, np.ones(2)), scale(2, np.arange(2.0))]
    assert np.array_equal(results, [[2, 2], [3, 3], [0, 2]]) and calls == [2, 3, 2]
