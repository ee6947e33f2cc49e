"""The notebooks of examples/ run, cell by cell; what they show was drawn by them."""

import json
from pathlib import Path

import matplotlib.pyplot as plt
import pytest

pytestmark = pytest.mark.long

NOTEBOOKS = sorted((Path(__file__).parents[1] / "examples").glob("*.ipynb"))


@pytest.mark.parametrize("notebook", NOTEBOOKS, ids=lambda path: path.stem)
def test_notebooks_run(notebook, monkeypatch):
    monkeypatch.setattr(plt, "show", lambda: None)
    cells = json.loads(notebook.read_text())["cells"]
    code = [cell for cell in cells if cell["cell_type"] == "code"]
    names: dict = {}
    for source in ("".join(cell["source"]) for cell in code):
        exec(source, names)  # as Jupyter does
    drawn = sum("image/png" in output.get("data", {}) for c in code for output in c["outputs"])
    assert drawn == len(plt.get_fignums()) > 0
    plt.close("all")
