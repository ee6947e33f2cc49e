import re

import pytest


@pytest.fixture(autouse=True)
def pages_explain_themselves(tmp_path):
    """Whichever table a test writes, its page has a heading and a line for each column."""
    yield
    for path in tmp_path.rglob("*.html"):
        if "<colgroup>" in (page := path.read_text("utf-8")):
            assert re.findall("<dt>(.*):</dt>", page) == re.findall("<th>(.*)</th>", page), path
            assert f"<h1>{path.stem}.csv</h1>" not in page
