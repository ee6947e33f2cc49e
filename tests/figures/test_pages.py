"""Pages of tables and videos hold what the files hold."""

import re
from base64 import b64decode, b64encode
from urllib.parse import unquote

import numpy as np
import pytest

from lrtl.figures import pages
from lrtl.figures.pages import write_page
from lrtl.figures.videos import write_video
from lrtl.files.whole import check_file


def test_a_table_has_the_cells_of_its_csv(tmp_path):
    (tmp_path / "table.csv").write_text('name,J,seeds\n<b>,59.0,\n"a, b",,1\n007,-1e-05,2\n')
    write_page(tmp_path / "table.csv")
    page = (tmp_path / "table.html").read_text()
    assert re.findall("<th>(.*)</th>", page) == ["name", "J", "seeds"]
    cells = ["&lt;b&gt;", "59.0", "", "a, b", "", "1", "007", "-1e-05", "2"]
    assert re.findall("<td>(.*)</td>", page) == cells
    check_file(tmp_path / "table.html")


def test_a_video_is_in_its_page(tmp_path):
    video = bytes(range(256))
    (tmp_path / "clip.mp4").write_bytes(video)
    write_page(tmp_path / "clip.mp4")
    page = (tmp_path / "clip.html").read_text()
    assert b64decode(page.partition("base64,")[2].partition('"')[0]) == video
    assert page.count("src=") == 1


NAME = 'a: "b" #1 & <c>?%20é'


def test_a_large_video_is_linked(tmp_path):
    with (video := tmp_path / f"{NAME}.mp4").open("wb") as file:
        file.truncate(pages.MAX_EMBEDDED_BYTES + 1)
    write_page(video)
    page = (tmp_path / f"{NAME}.html").read_text("utf-8")
    assert len(page) < 2000 and "<c>" not in page
    assert [*map(unquote, re.findall(r'(?:src|href)="([\w%.]+)"', page))] == [video.name] * 2


@pytest.mark.long
def test_a_linked_video_plays_beside_its_page_and_is_named_elsewhere(
    browser, tmp_path, monkeypatch
):
    monkeypatch.setattr(pages, "MAX_EMBEDDED_BYTES", 0)
    video = tmp_path / "written" / f"{NAME}.mp4"
    video.parent.mkdir()
    write_video([np.zeros((32, 48, 3), np.uint8)] * 3, video, 10)
    write_page(video)
    moved = video.parent.rename(tmp_path / "moved") / f"{NAME}.html"
    with browser.new_page() as page:
        page.goto(moved.as_uri())
        page.wait_for_function("document.querySelector('video').videoWidth == 48")
        page.goto(f"data:text/html;base64,{b64encode(moved.read_bytes()).decode()}")  # as a report
        page.wait_for_selector("video", state="detached")
        assert str(video) in page.inner_text("body")


def test_a_table_has_its_notes_as_text_and_no_empty_column(tmp_path):
    (tmp_path / "table.csv").write_text("name,J_paper,J\na,,1\n")
    write_page(tmp_path / "table.csv", ["<b> & c"])
    page = (tmp_path / "table.html").read_text()
    assert re.findall("<(?:p|th)>(.*)</", page) == ["&lt;b&gt; &amp; c", "name", "J"]


@pytest.mark.parametrize(
    ("rows", "marked", "sentence"),
    [
        (["measured,1,"], [], None),
        (["measured,1,", "Table 2,,5"], ["Table 2"], pages.SOME_REPORTED),
        (["Table 2,3,5"], [], pages.SOME_REPORTED),  # our row, beside the paper's figure
        (["Table 2,,5"], ["Table 2"], pages.ALL_REPORTED),
    ],
)
def test_the_figures_of_a_paper_are_marked(tmp_path, rows, marked, sentence):
    (tmp_path / "table.csv").write_text("\n".join(["source,seeds,J_paper", *rows]))
    write_page(tmp_path / "table.csv", legend=pages.Legend("<i>", {}, ["J_paper"]))
    page = (tmp_path / "table.html").read_text()
    assert "<h1>&lt;i&gt;</h1>" in page
    assert re.findall('<tr class="reported">\n<td>(.*)</td>', page) == marked
    assert re.findall("<p>(.*)</p>", page) == [sentence] * bool(sentence)
    assert page.count('<col class="reported">') == bool(sentence)
