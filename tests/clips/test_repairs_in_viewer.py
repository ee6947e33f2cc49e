"""Whichever commands repair a contact, the page on disk agrees with the export, in two browsers."""

import shlex
import shutil
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from lrtl.clips.segmentation import Segmentation
from lrtl.commands import shot_loop
from lrtl.commands.command_line import parse
from lrtl.commands.export import export
from lrtl.commands.segment import segment_clips
from lrtl.figures.videos import write_video
from lrtl.files.images import write_mask
from tests.clips.firefox import open_firefox

pytestmark = pytest.mark.long
FRAMES, SIZE = 20, (72, 96)
BEFORE, CHANGE, AFTER = 6, 10, 14
ROWS = UPPER, LOWER, THIRD = 20, 30, 60  # the top of each animal


def crossing(shot, *_):
    """Two animals pass each other, and exchange their ids 1 and 2. A third one rests."""
    ids = np.zeros((FRAMES, *SIZE), np.uint8)
    for t, frame in enumerate(ids):
        upper, lower = (1, 2) if t < CHANGE else (2, 1)
        frame[UPPER : UPPER + 10, 12 + 3 * t :][:, :16] = upper
        frame[LOWER : LOWER + 10, 72 - 3 * t :][:, :16] = lower
        frame[THIRD : THIRD + 10, 40:56] = 3

    def uncertain(names):
        spans = [([1, 3], 8, 11, 9), ([1, 2], 8, 12, CHANGE)]  # the first is a false alarm
        return [
            {
                "kind": "contact",
                "ids": ids,
                "first": names[a],
                "last": names[b],
                "swap_from": names[c],
            }
            for ids, a, b, c in spans
        ]

    return Segmentation(
        ids > 0, ids, 0.9, lambda path: write_mask(path, ids[0]), uncertain=uncertain
    )


@pytest.fixture(scope="module", params=["chromium", "firefox"])
def tab(request, tmp_path_factory):
    if request.param == "chromium":
        with request.getfixturevalue("browser").new_page(offline=True) as page:
            yield page
    elif program := shutil.which("firefox-esr") or shutil.which("firefox"):
        with open_firefox(program, tmp_path_factory.mktemp("profile")) as page:
            yield page
    else:
        pytest.skip("needs firefox or firefox-esr")


@pytest.fixture
def page(tab, tmp_path, monkeypatch):
    """The viewer at the second contact, which is that of the two animals."""
    segmenter = type("", (), {"segment": staticmethod(crossing)})
    monkeypatch.setattr(shot_loop, "TrainingFree", lambda *_: segmenter)
    monkeypatch.chdir(tmp_path)
    write_video(np.full((FRAMES, *SIZE, 3), 120, np.uint8), clip := Path("a.mp4"), 10)
    segment_clips([clip], out=Path("my out"), threads=1, no_cuts=True, no_masks=True)
    tab.goto(f"{(tmp_path / 'my out/index.html').as_uri()}#frame=0")
    press(tab, "#next-doubtful")
    press(tab, "#next-doubtful")
    yield tab
    tab.evaluate("localStorage.clear()")


def settle(page):
    page.wait_for_function("shot.outlines && frame === wanted && !video.seeking")
    page.wait_for_function("Number(location.hash.split('frame=')[1]) === frame")


def press(page, selector):
    settle(page)
    page.click(selector)
    settle(page)


def text(page, selector):
    return page.evaluate(f"document.querySelector({selector!r}).innerText")


def click_at(page, point):
    """Click a point of the canvas, which is given in JavaScript."""
    x, y, left, top = page.evaluate(
        f"(r => [...{point}, r.x, r.y])(canvas.getBoundingClientRect())"
    )
    page.mouse.click(left + x, top + y)


def run(page, commands):
    for command in commands.split(" && "):
        function, given = parse(shlex.split(command)[1:])
        function(*given.args, **given.kwargs)
    page.reload()
    settle(page)
    assert text(page, "#contact").startswith("Contact 2 of 2")


def exported():
    """Read the id of each animal in each frame."""
    Path("rows.csv").unlink(missing_ok=True)
    export(Path("my out"), to="csv", out=Path("rows.csv"))
    rows = pd.read_csv("rows.csv")
    return rows.pivot(index="frame", columns="y", values="id").set_axis(ROWS, axis=1)


def check(page, is_repaired):
    """Compare the contact's state and the drawn ids with the export, and return that."""
    ids = exported()
    ends = ids.loc[[0, FRAMES - 1]]
    has_passed_over = ends[UPPER].iloc[1] == ends[LOWER].iloc[0]
    has_passed_over |= ends[LOWER].iloc[1] == ends[UPPER].iloc[0]
    assert ("Repaired" in text(page, "#contact")) == is_repaired != has_passed_over
    assert ("1 repaired" in text(page, "#contacts")) == is_repaired
    by_row = "objectsAt(shot, t).sort((a, b) => a.box[1] - b.box[1]).map(one => one.id)"
    assert page.evaluate(f"[...Array({FRAMES}).keys()].map(t => {by_row})") == ids.values.tolist()
    return ids


def test_by_its_own_command_and_back(page):
    check(page, is_repaired=False)
    run(page, text(page, "#contact code"))
    assert {*check(page, is_repaired=True)[UPPER]} == {1}
    assert "--swap" not in text(page, "#contact")
    run(page, text(page, "#contact code"))
    check(page, is_repaired=False)


@pytest.mark.parametrize(("button", "start"), [("#before", BEFORE), ("#after", AFTER)])
def test_by_clicks_and_then_moved_to_the_contact(page, button, start):
    press(page, button)
    click_at(page, "place.point(...middleOf(objectsAt(shot, frame, [1])[0].box))")
    click_at(page, "drawnLabels.find(one => one.id === 2).box.slice(0, 2).map(x => x + 6)")
    run(page, command := text(page, "#command code"))
    assert command.endswith(f"--swap 1 2 --from {start:05d}")
    wrong = check(page, is_repaired=True).query(f"`{UPPER}` != 1").index
    assert f"frames {wrong[0]:05d} to {wrong[-1]:05d} wrong" in text(page, "#contact")
    run(page, text(page, "#contact code"))
    assert {*check(page, is_repaired=True)[UPPER]} == {1} and "wrong" not in text(page, "#contact")


def test_after_a_swap_of_another_pair(page):
    run(page, "lrtl repair 'my out' --swap 2 3 --from 8")
    check(page, is_repaired=False)
    run(page, command := text(page, "#contact code"))
    assert "--swap 1 3" in command and {*check(page, is_repaired=True)[UPPER]} == {1}


def test_a_command_that_reverses_a_repair_says_so(page):
    run(page, "lrtl repair 'my out' --swap 2 1 --from 18")
    assert "Repaired" not in text(page, "#contact")
    assert "reverses that repair from frame 00018" in text(page, "#contact")
    page.evaluate("choose(1), choose(2)")
    assert "reverses that repair from frame 00018" in text(page, "#repair")


def test_a_contact_that_is_found_right_stays_so(page):
    press(page, "#previous-doubtful")
    press(page, "#contact input")
    page.reload()
    settle(page)
    assert text(page, "#contact").startswith("Contact 1 of 2. You found the ids 1 and 3 right")
    assert text(page, "#contacts") == "1 uncertain, 1 right"
