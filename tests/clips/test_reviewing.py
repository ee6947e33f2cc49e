"""The viewer leads a person to what is wrong, and says nothing that the export contradicts."""

import random
import re
import shlex
from itertools import pairwise
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from lrtl.clips.segmentation import Segmentation
from lrtl.commands import shot_loop
from lrtl.commands.command_line import parse
from lrtl.commands.export import export
from lrtl.commands.repair import repair
from lrtl.figures.videos import write_video
from lrtl.files.images import write_mask
from tests.clips.fakes import clip_at
from tests.clips.helpers import OUT, segment, warnings

pytestmark = pytest.mark.long
SIZE, TOPS = (72, 96), (20, 30, 54)  # the second are those of three animals
CONTACTS = (12, 15), (34, 36), (40, 42), (60, 62)  # the pair does not part between the middle two
NEAR = {*range(10, 28), *range(31, 45), *range(58, 64)}


@pytest.fixture
def page(browser, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    errors = []
    with browser.new_page(offline=True, reduced_motion="reduce") as page:
        page.on("pageerror", lambda error: errors.append(error))
        yield page
    assert not errors


def use(monkeypatch, lefts, contacts=()):
    """Let the segmenter find boxes, given the `lefts` of the ids for a shot's name and a frame."""

    def find(shot, *_):
        ids = np.zeros((shot.length, shot.height, shot.width), np.uint8)
        for t, frame in enumerate(ids):
            for number, left in lefts(shot.name, t).items():
                frame[TOPS[number - 1] :][:10, left : left + 12] = number

        def uncertain(names):
            frames = ({"first": names[a], "last": names[b]} for a, b in contacts)
            return [{"kind": "contact", "ids": [1, 2], "swap_from": f["last"], **f} for f in frames]

        more = {"uncertain": uncertain, "scene": {"fixed_camera": [[0, shot.length - 1]]}}
        return Segmentation(ids > 0, ids, 0.9, lambda path: write_mask(path, ids[0]), **more)

    segmenter = type("", (), {"segment": staticmethod(find)})
    monkeypatch.setattr(shot_loop, "TrainingFree", lambda *_: segmenter)


def film(name, length, times=()):
    write_video(np.full((length, *SIZE, 3), 120, np.uint8), Path(name), 25, times=times)
    return name


def show(page, address="#frame=0"):
    page.goto("about:blank")
    page.goto((OUT / "index.html").absolute().as_uri() + address)


def settled_frame(page):
    page.wait_for_function("shot.outlines && frame === wanted && !video.seeking")
    return page.evaluate("frame")


def exported_ids():
    """Read the id of each animal in each frame."""
    Path("rows.csv").unlink(missing_ok=True)
    export(OUT, to="csv", out=Path("rows.csv"))
    return pd.read_csv("rows.csv").pivot(index="frame", columns="top", values="id").to_numpy()


def review(page):
    """Visit each contact, and give its frames before and after, its text and its command."""
    show(page)
    settled_frame(page)
    found = []
    for _ in CONTACTS:
        frames = []
        for button in ("#next-doubtful", "#before", "#after"):
            page.evaluate(f"document.querySelector('{button}').click()")
            frames.append(settled_frame(page))
        commands = page.locator("#contact code").all_inner_texts()
        found.append((*frames[1:], page.inner_text("#contact"), commands))
    return found


def test_after_random_repairs_each_contact_agrees_with_the_export(page, monkeypatch):
    use(monkeypatch, lambda _, t: {1: 20, 2: 26 if t in NEAR else 60, 3: 40}, CONTACTS)
    segment(film("a.mp4", 72), no_cuts=True, no_masks=True)
    rng, seen, contacts = random.Random(0), set(), review(page)
    for _ in range(7):
        before, after, _, commands = rng.choice(contacts)
        start = rng.choice([before, after, after + 1, rng.randrange(72), None])
        if start is None and commands:
            for command in commands[0].split(" && "):
                function, given = parse(shlex.split(command)[1:])
                function(*given.args, **given.kwargs)
        elif rng.random() < 0.2:  # which only renames an animal
            repair(OUT, swap=(rng.choice([1, 2]), 3), first="0")
        else:
            repair(OUT, swap=tuple(exported_ids()[start or 0, :2].tolist()), first=str(start or 0))
        ids, contacts = exported_ids(), review(page)
        states = [ids[before, 0] != ids[after, 0] for before, after, *_ in contacts]
        assert ["Repaired" in text for _, _, text, _ in contacts] == states
        assert (f"{sum(states)} repaired" in page.inner_text("#contacts")) == any(states)
        assert all(one[1] <= following[0] for one, following in pairwise(contacts))
        seen.update(states)
    assert seen == {True, False}


def test_the_repair_of_another_contact_is_no_reason_for_a_warning(page, monkeypatch):
    use(monkeypatch, lambda _, t: {1: 20, 2: 26 if t in NEAR else 60}, CONTACTS)
    segment(film("a.mp4", 72), no_cuts=True, no_masks=True)
    repair(OUT, swap=(1, 2), first="15")
    assert not any("reverses" in text for _, _, text, _ in review(page))


def test_the_overview_begins_with_the_clip_that_lacks_most_rows(page, monkeypatch):
    def lefts(name, t):
        second = {
            "blinks": {2: 60} if t % 50 != 25 else {},
            "huddles": {2: 60} if t < 10 else {},
            "leaves": {2: 4 * (20 - t)} if t <= 20 else {},
        }
        return {1: 20} | second.get(name, {2: 60})

    use(monkeypatch, lefts)
    names = ["all_there", "blinks", "huddles", "leaves"]
    segment(*(film(f"{name}.mp4", 100) for name in names), no_cuts=True, no_masks=True)
    show(page, "#all")
    assert page.locator(".card h2").all_inner_texts() == [
        "huddles",
        "blinks",
        "all_there",
        "leaves",
    ]
    assert page.locator(".badge.missing").first.inner_text() == "45% of rows missing"
    page.fill("#search", "hud")
    assert page.locator(".card:visible h2").all_inner_texts() == ["huddles"]
    assert page.is_hidden("#no-match")
    page.fill("#search", "no such clip")
    assert page.is_visible("#no-match")

    show(page, "#clip=blinks&frame=0")
    settled_frame(page)
    for text in ("99", "0", "-1", "1.5"):
        page.fill("#one", "1"), page.fill("#other", text)
        assert page.is_hidden("#command") and text in page.inner_text("#reversal")
    page.fill("#other", "2")
    page.click("#full")
    marks = page.locator("#chosen-rows .track").last
    assert page.is_visible("#command") and marks.locator("path").count() == 3
    assert (box := marks.bounding_box())["y"] + box["height"] <= page.evaluate("innerHeight")


def test_cuts_and_pauses_are_explained_and_crossed(page, segmented):
    times = [t / 25 + 600 * (t >= 10) for t in range(20)]
    segment(clip_at(Path("a.mp4"), 8, cut=True), no_masks=True)
    segment(film("b.mp4", 20, times), no_masks=True)
    show(page, "#clip=a_1&frame=7")
    settled_frame(page)
    assert "cut" in page.inner_text("#break") and page.inner_text("#break a") == "a_2"
    page.keyboard.press("ArrowRight")
    page.wait_for_function("shot.name === 'a_2'")
    assert settled_frame(page) == 0 and page.inner_text("#break a") == "a_1"

    show(page, "#clip=b&frame=9")
    settled_frame(page)
    assert "pauses for 10:00.04" in page.inner_text("#break")
    page.click("#back"), page.click("#play")
    page.wait_for_function("frame >= 10")


def test_a_clip_without_a_result_comes_first_and_next_clip_keeps_the_order(page, monkeypatch):
    def lefts(name, t):
        return {"a": {1: 20}, "b": {1: 20} | ({2: 60} if t < 10 else {}), "c": {}}[name]

    def next_clip():
        return page.get_by_label("Next clip").get_attribute("href").removeprefix("#clip=")

    use(monkeypatch, lefts)
    segment(*(film(f"{name}.mp4", 30) for name in "abc"), no_cuts=True, no_masks=True)
    show(page, "#all")
    assert page.locator(".card h2").all_inner_texts() == ["c", "b", "a"]
    assert page.inner_text("#totals") == "3 clips: 1 without a result, 2 with objects"
    page.click(".card:has(h2:text-is('b'))")
    page.wait_for_function("shot?.name === 'b'")
    assert next_clip() == "a"
    page.get_by_role("button", name="Next doubtful").click()
    assert "In the frames 00010 to 00029, an id has no row" in page.inner_text("#contact")
    repair(OUT / "b", remove=2)  # which would put b behind a
    page.reload()
    assert next_clip() == "a" and page.is_hidden("#review")


def test_joins_and_removals_cover_the_whole_id_and_only_possible_joins_are_offered(
    page, monkeypatch
):
    def command(kind, *ids, scope="all", frame=20):
        show(page, f"#frame={frame}")
        settled_frame(page)
        page.select_option("#kind", kind)
        if scope != "all":
            page.select_option("#scope", scope)
        page.evaluate("ids => ids.forEach(choose)", ids)
        return page.inner_text("#command code") if page.is_visible("#command") else None

    # The boxes of 1 and 2 touch, except in the first ten frames.
    use(monkeypatch, lambda _, t: {1: 20, 2: 60 if t < 10 else 20, 3: 40})
    segment(film("a.mp4", 24), no_cuts=True, no_masks=True)
    assert command("remove", 3).endswith("--remove 3")
    assert command("remove", 3, scope="from").endswith("--remove 3 --from 00020")
    assert command("join", 2, 1) is None and "two individuals" in page.inner_text("#reversal")
    assert command("join", 2, 1, scope="from", frame=4) is None
    with pytest.raises(ValueError, match="two individuals"):
        repair(OUT, join=(2, 1), first="4")
    assert command("join", 2, 1, scope="from", frame=5).endswith("--join 2 1 --from 00005")
    assert page.inner_text("#effect").startswith("1 becomes 2 from frame 00005 on")
    repair(OUT, join=(2, 1), first="5")


def test_a_contact_stays_right_until_a_swap_within_it(page, monkeypatch):
    def is_ticked():
        return "You found" in review(page)[3][2]

    use(monkeypatch, lambda _, t: {1: 20, 2: 26 if t in NEAR else 60, 3: 40}, CONTACTS)
    segment(film("a.mp4", 72), no_cuts=True, no_masks=True)
    review(page)
    page.get_by_label("The ids are right").click()
    repair(OUT, swap=(1, 2), first="42")
    assert is_ticked()
    repair(OUT, swap=(1, 3), first="2")
    assert is_ticked()
    repair(OUT, swap=(1, 3), first="61")
    assert not is_ticked()


@pytest.mark.parametrize("contacts", [CONTACTS, ()])
def test_only_a_swap_of_the_same_encounter_is_called_reversed(page, monkeypatch, caplog, contacts):
    def reversed_by(frame):
        show(page)
        settled_frame(page)
        shown = page.evaluate(f"reversalWarning([1, 2], {frame})")
        caplog.clear()
        repair(OUT, swap=(1, 2), first=str(frame))
        named = re.findall(r"--from (\d+)", warnings(caplog))
        assert named == re.findall(r"swapped from frame (\d+)", shown)
        return [*map(int, named)]

    use(monkeypatch, lambda _, t: {1: 20, 2: 20 if t in NEAR else 60}, contacts)
    segment(film("a.mp4", 72), no_cuts=True, no_masks=True)
    assert [*map(reversed_by, (20, 62, 20, 15, 61))] == [[], [], [20], [], [62]]
