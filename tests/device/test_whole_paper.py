"""A miniature of the target lrtl_paper at the preset `paper`, on simulated CUDA devices.

To save time, the rows of the ablations share the run of `lrtl`.
"""

import re
import subprocess

import pandas as pd
import pytest
import yaml

from lrtl.exact.movi import write_video
from lrtl.exact.movi_mini import render
from lrtl.published.contents import read_paper
from lrtl.settings.layers import overlay
from tests.conftest import command_line
from tests.files.helpers import compile_latex
from tests.miniature import (
    MINIATURE,
    assert_the_flow_is_reduced_from_the_large_frames,
    lay_out_miniature,
)
from tests.simulated_cuda import log
from tests.small import read_config

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("small_networks")]

TABLES = [f"lrtl_table{number}" for number in range(1, 11)]
SMALLER = {
    "flow": {"updates": 2, "precision": "float32"},
    "network": {"input_size": [32, 32]},
    "training": {"workers": 0},
    "tables": {"davis": ["lrtl"]},
    "movi_source": "movi",
    "movi_videos": 1,
    "movi_methods": ["kmeans", "lrtl"],
    "movi": {
        "every": 12,
        "width": 4,
        "steps": 2,
        "batch": 1,
        "tracks": 128,
        "clusters": [2],
        "stride": 8,
    },
    "feasibility": {
        "video": 0,
        "tracks": 128,
        "trials": 1,
        "noise": [0.0, 0.5],
        "temperature": [1.0, 2.0],
        "structure": [-1, 0, 1],
    },
}


def assert_the_pages_of_a_paper(browser, results, paper):
    """Open the page of a whole paper and those of its tables, without a network."""
    errors, parts = [], read_paper(paper).parts
    with browser.new_page(offline=True) as page:
        page.on("pageerror", lambda error: errors.append(error))
        page.on("requestfailed", lambda request: errors.append(request.url))
        page.goto((results / f"{paper}_paper.html").as_uri())
        assert page.inner_text("h1") == read_paper(paper).title
        for part, section in zip(parts, page.locator("section").all()[:-1], strict=True):
            assert section.locator("h2").inner_text() == f"{part.label}: {part.caption}"
            assert section.locator("td, img").count() or "Not made" in section.inner_text()
        widths = page.locator("img").evaluate_all("all => all.map(one => one.naturalWidth)")
        assert widths and all(widths)
        assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")
        page.get_by_role("link", name="The last section").click()
        assert page.locator("#differences").bounding_box()["y"] < page.viewport_size["height"]

        for path in [*results.glob("tables/*.html"), *results.glob("davis_*.html")]:
            page.goto(path.as_uri())
            assert page.inner_text("h1") and path.stem not in page.inner_text("h1")
            columns = page.locator("th").all_inner_texts()
            assert page.locator("dt").all_inner_texts() == [f"{name}:" for name in columns]
            heights = page.locator("tr").evaluate_all("all => all.map(one => one.offsetHeight)")
            assert max(heights) < 50  # even with a long note
        page.goto((results / "davis_table.html").as_uri())
        ours, theirs = (page.locator(f"tbody tr{x}") for x in (":not(.reported)", ".reported"))
        assert all("measured" in text for text in ours.all_inner_texts())
        assert ours.count() and theirs.count() and "a paper reports" in page.inner_text("body")
    assert not errors


def test_the_whole_paper_is_made(checkout, comet, simulated, request):
    lay_out_miniature(checkout, comet)
    (checkout / "movi").mkdir()
    write_video(render(read_config()["feasibility"]["video"]), checkout / "movi/0.npz")
    stated = read_config()["paper_tables"]
    rows = {name: {"rows": dict.fromkeys(stated[name]["rows"], "lrtl")} for name in TABLES[1:]}
    config = overlay(MINIATURE, SMALLER | {"paper_tables": rows})
    (checkout / "config.yaml").write_text(yaml.safe_dump(config))
    command = command_line("lrtl_paper", "--resources=gpu=1", config=["preset=paper"])
    run = subprocess.run(command, cwd=checkout, env=simulated, capture_output=True, text=True)
    assert run.returncode == 0, run.stdout + run.stderr

    assert_the_flow_is_reduced_from_the_large_frames(checkout)
    on_cards = {use.subcommand for use in log.read(simulated[log.FILE])}
    assert {"flow", "train", "components", "speed", "exact-segment"} <= on_cards
    tables = checkout / "results/tables"
    assert pd.read_csv(tables / "lrtl_table1.csv")["ARI"].notna().all()
    assert pd.read_csv(tables / "lrtl_table5.csv")["J_as_paper"].between(0, 100).all()
    page = (checkout / "results/lrtl_paper.html").read_text()
    labels = [part.label for part in read_paper("lrtl").parts]
    assert re.findall(r"<h2>([^:<]*):", page) == labels
    assert page.count("data:image/png") == 3 and not re.search(r'(src|href)="(?!data:|#)', page)
    assert "names no scored video of fbms59" in page and "training.steps" in page
    # Asked for only now, so that the checks above also run without a browser.
    assert_the_pages_of_a_paper(request.getfixturevalue("browser"), checkout / "results", "lrtl")
    compile_latex([*tables.glob("*.tex"), *checkout.glob("results/*.tex")], checkout)
