"""What is said about segmented shots, and their page in a browser without a network."""

import json
import shlex
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest
from PIL import Image
from playwright.sync_api import expect

from bench.tutorial import PICTURE, TUTORIAL, pictured_commands
from lrtl.clips.folder import OutputFolder
from lrtl.clips.segmentation import Segmentation
from lrtl.clips.summary import describe, summarise, write_viewer
from lrtl.clips.writer import write_shot
from lrtl.commands.command_line import parse
from lrtl.datasets.clips import Shot
from lrtl.figures.videos import write_video
from lrtl.files.images import write_mask
from lrtl.media.decoding import read_frames

NAME, SOURCE = "बिल्ली_猫", "</script><img src=x onerror=alert(1)> {{data}}"
FRAMES, SIZE = 20, (72, 96)


def two_objects():
    """The second object is there in frames 5 to 14; the first is missed in frame 17."""
    ids = np.zeros((FRAMES, *SIZE), np.uint8)
    ids[:, 15:45, 10:50], ids[5:15, 55:70, 60:80], ids[17] = 1, 2, 0
    return ids


def deliver(out, name, ids, stability=0.9, masks=None):
    """Write a shot whose frames have names that need escaping, and summarise it."""
    clip = out.path.parent / SOURCE.replace("/", "") / name
    clip.mkdir(parents=True)
    for t in range(len(ids)):
        Image.new("RGB", (1, 1)).save(clip / f"#a?%20<!--{t}.png")
    shot = Shot(name, str(clip), "12ab", 0, len(ids) - 1, *SIZE, 1.0, 5.0)
    masks = ids > 0 if masks is None else masks
    result = Segmentation(masks, ids, stability, lambda p: write_mask(p, ids[0]))
    out.claim([shot])
    write_shot(shot, result, np.full((len(ids), *SIZE, 3), 100, np.uint8), out, 2)
    return summarise(out, name)


@pytest.fixture(scope="module")
def pages(tmp_path_factory):
    """A folder with one shot, and one with three."""
    one, many = (OutputFolder(tmp_path_factory.mktemp("viewer") / "it's out") for _ in range(2))
    write_viewer(one, [deliver(one, NAME, two_objects(), 0.2) | {"remark": SOURCE}])
    shots = {"cam_10": two_objects()[:6], "cam_2": two_objects()[:2], NAME: 0 * two_objects()[:2]}
    write_viewer(many, [deliver(many, name, ids) for name, ids in shots.items()])
    return one.path, many.path


@pytest.fixture
def visit(browser):
    contexts, errors = [], []

    def visit(folder, width=1280, height=800, **options):
        viewport = {"width": width, "height": height}
        contexts.append(browser.new_context(offline=True, viewport=viewport, **options))
        page = contexts[-1].new_page()
        page.on("pageerror", lambda error: errors.append(error))
        page.on("console", lambda message: errors.append(message.text))
        page.on("request", lambda r: r.url.startswith(("file:", "data:")) or errors.append(r.url))
        page.goto((folder / "index.html").as_uri())
        return page

    yield visit
    for context in contexts:
        context.close()
    assert not errors


@pytest.mark.long
@pytest.mark.parametrize("size", [(1280, 800), (375, 667)])
def test_it_opens_on_the_playing_overlay_with_its_controls_in_view(visit, pages, size):
    page = visit(pages[0], *size)
    page.wait_for_function("document.querySelector('#frame').value > 0")
    assert page.get_by_role("heading", name=NAME).is_visible()
    assert page.locator("video").is_visible() and not page.locator("#stage img").is_visible()
    for control in ("#play", "#frame", "#views", "#rows"):
        box = page.locator(control).bounding_box()
        assert box["y"] + box["height"] <= size[1] and box["x"] + box["width"] <= size[0], control
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")
    page.get_by_role("button", name="Pause").click()
    assert page.evaluate("document.querySelector('video').paused")


@pytest.mark.long
def test_a_phone_held_sideways_gives_the_picture_its_whole_height(visit, pages):
    page = visit(pages[0], 740, 340)
    assert page.locator("#stage").bounding_box()["height"] == 340
    assert page.locator("#play").bounding_box()["y"] < 300
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")


@pytest.mark.long
def test_the_timeline_and_the_keyboard_go_to_frames(visit, pages):
    page = visit(pages[0], reduced_motion="reduce")
    page.wait_for_function("document.querySelector('video').readyState > 1")
    second = page.locator("#object-rows .track").nth(1)
    whole, present = second.bounding_box(), second.locator("path").bounding_box()
    assert present["width"] / whole["width"] == pytest.approx(0.5, abs=0.02)
    page.mouse.click(present["x"] + 10, whole["y"] + 5)
    expect(page.locator("output")).to_have_text("#a?%20<!--5")
    for _ in range(3):
        page.keyboard.press("ArrowRight")
    assert page.evaluate("document.querySelector('video').currentTime") == pytest.approx(8.5 / 5)
    page.get_by_role("button", name="Next doubtful").click()
    expect(page.locator("output")).to_have_text("#a?%20<!--17")
    for details in page.locator("summary").all():
        details.click()
    widths = "images => Promise.all(images.map(one => one.decode().then(() => one.naturalWidth)))"
    assert min(page.locator("#sheets img").evaluate_all(widths)) >= SIZE[1]


@pytest.mark.long
def test_objects_have_one_colour_and_names_stay_text(visit, pages, tmp_path):
    page = visit(pages[0], reduced_motion="reduce")
    page.locator("tbody tr").nth(1).get_by_role("button").nth(1).click()
    page.wait_for_function("(v => v.readyState > 1 && !v.seeking)(document.querySelector('video'))")
    expect(page.locator("#drawing")).to_have_attribute("aria-label", "Objects in view: 1, 2")
    page.locator("#picture").screenshot(path=tmp_path / "shown.png")
    shown = np.array(Image.open(tmp_path / "shown.png").convert("RGB"))
    in_file = np.array(Image.open(pages[0] / f"{NAME}_objects/#a?%20<!--5.png").convert("RGB"))
    scale = shown.shape[0] / SIZE[0]
    for number, (y, x) in enumerate([(30, 30), (63, 70)]):
        colour = f"rgb{tuple(in_file[y, x].tolist())}"
        for place in ("tbody", "#object-rows"):
            swatch = page.locator(f"{place} .swatch").nth(number)
            assert swatch.evaluate("one => getComputedStyle(one).backgroundColor") == colour
        pixel = shown[round(y * scale), round(shown.shape[1] / 2 + (x - SIZE[1] / 2) * scale)]
        np.testing.assert_allclose(pixel, 35 + 0.65 * in_file[y, x], atol=12)
    assert page.locator("tbody td").all_inner_texts()[3:6] == ["19", "1", "17.4%"]
    assert page.inner_text("#remark") == SOURCE and f"{NAME}_objects/" in page.inner_text("aside")
    for option in page.locator("#format option").all():
        page.select_option("#format", option.get_attribute("value"))
        _, given = parse(shlex.split(page.inner_text("#export code"))[1:])
        assert given.args[0] == pages[0]


@pytest.mark.long
def test_many_clips_start_with_an_overview(visit, pages):
    page = visit(pages[1])
    assert page.locator(".card h2").all_inner_texts() == [NAME, "cam_2", "cam_10"]
    page.wait_for_function("document.querySelectorAll('canvas[data-drawn]').length === 3")
    page.get_by_label("Only with objects").check()
    assert page.locator(".card:visible").count() == 2
    page.get_by_label("Only with objects").uncheck()
    page.get_by_label("Filter by name").fill("猫")
    page.locator(".card:visible").click()
    page.get_by_role("heading", name=NAME, level=1).wait_for()
    assert "empty" in page.inner_text("#remark")
    page.get_by_label("Next clip").click()
    page.get_by_role("heading", name="cam_2", level=1).wait_for()
    page.get_by_role("link", name="All clips").click()
    page.locator("#overview").wait_for()


@pytest.mark.parametrize(
    ("masks", "objects", "stability", "status", "said"),
    [
        (0, 0, None, "empty", "--every"),
        (1, 0, None, "empty", "objects.shortest"),
        (1, 0, 0.0, "empty", "2 of 2 frames"),
        (1, 1, 0.1, "doubtful", "0.10"),
        (1, 1, 0.9, "", None),
        (1, 1, None, "", None),
    ],
)
def test_empty_and_doubtful_masks_get_a_remark(tmp_path, masks, objects, stability, status, said):
    out, ids = OutputFolder(tmp_path / "out"), two_objects()[:2]
    summary = deliver(out, "a", objects * ids, stability, masks * ids > 0)
    first, *remark = describe(out, summary).splitlines()
    assert first.startswith(f"a: {objects} object") and summary["status"] == status
    assert said in remark[0] and "None" not in remark[0] if said else not remark


def test_a_timeline_is_read_from_masks_where_none_is_stored(tmp_path):
    out = OutputFolder(tmp_path / "out")
    summary = deliver(out, "a", two_objects())
    assert [one["spans"] for one in summary["objects"]] == [[[0, 16], [18, 19]], [[5, 14]]]
    assert summary["doubtful"] == [[17, 17]]
    next(Path(out.work).glob("*.timelines/a.json")).unlink()
    again = summarise(out, "a")
    assert {key for key in summary if summary[key] != again.get(key)} == {"store", "revision"}


def test_a_brief_region_beside_an_object_gets_a_remark(tmp_path):
    ids = two_objects()
    ids[:, 15:45, 20:50] = 0
    summary = deliver(OutputFolder(tmp_path / "out"), "a", ids * (ids == 1), masks=ids > 0)
    assert "10 frames" in summary["remark"] and "objects.shortest" in summary["remark"]


TIMES = [100 + t / 25 for t in range(10)] + [101 + t for t in range(10)]


@pytest.fixture(scope="module")
def crowd(tmp_path_factory):
    """A video whose rate drops. Each frame but the first three has 20 new objects."""
    out = OutputFolder(tmp_path_factory.mktemp("crowd") / "out")
    greys = (np.full((*SIZE, 3), 40 + 10 * t, np.uint8) for t in range(FRAMES))
    write_video(greys, clip := out.path.with_name("a.mp4"), 2, times=TIMES)
    ids = np.zeros((FRAMES, *SIZE), np.uint16)
    ids[3:, 60, 0:80:4] = np.arange(1, 341).reshape(17, 20)
    shot = Shot("a", str(clip), "12ab", 0, FRAMES - 1, *SIZE, 1.0, 2.0)
    frames = (replace(frame, time=frame.time + 100) for frame in read_frames(clip))
    out.claim([shot])
    write_shot(shot, Segmentation(ids > 0, ids, 0.9, lambda path: None), frames, out, 1)
    write_viewer(out, [summarise(out, "a")])
    return out.path, ids


def test_outputs_keep_the_times_and_all_ids(crowd):
    out, ids = crowd
    overlay = list(read_frames(out / "a.mp4"))
    assert [100 + frame.time for frame in overlay] == pytest.approx(TIMES)
    assert [frame.picture[5, 5, 1] for frame in overlay] == pytest.approx(range(40, 240, 10), abs=3)
    files = sorted(out.glob("a_objects/*.png"))
    np.testing.assert_array_equal([cv2.imread(str(f), cv2.IMREAD_UNCHANGED) for f in files], ids)
    last = json.loads((out / "a_objects/objects.json").read_text())["found"]["340"]
    assert (last["first"], last["first_time"], last["last_time"]) == ("00019", 110, 110)


@pytest.mark.long
def test_the_page_follows_a_variable_rate_and_lists_many_objects(visit, crowd):
    page = visit(crowd[0], reduced_motion="reduce")
    page.wait_for_function("document.querySelector('video').readyState > 1")
    assert page.locator("#object-rows .track").count() == 1  # lanes, in place of 340 rows
    for _ in range(3):
        count = page.locator("tbody tr").count()
        page.locator("tbody tr").last.scroll_into_view_if_needed()
        page.wait_for_function(f"document.querySelector('tbody').children.length > {count}")
    assert page.locator("tbody tr").count() == 340
    (first := page.locator("tbody tr").nth(200).get_by_role("button").nth(1)).click()
    expect(page.locator("output")).to_have_text("00013")
    assert first.inner_text() == "1:44.00"
    assert 4 < page.evaluate("document.querySelector('video').currentTime") < 5
    assert page.evaluate("[0.000033, 0.0052, 0.174].map(percent)") == ["0.0033%", "0.52%", "17.4%"]
    assert page.evaluate("[0.05, 0.9, 4.2].map(time => frameAt(time, shot))") == [1, 9, 13]


@pytest.mark.long
def test_a_photo_is_shown_without_a_player(visit, tmp_path):
    out, ids = OutputFolder(tmp_path / "out", predicts=True), two_objects()[5:6]
    Image.new("RGB", SIZE[::-1]).save(photo := tmp_path / "a.png")
    out.claim([shot := Shot("a", str(photo), "12ab", 0, 0, *SIZE, 1.0, None)])
    write_shot(shot, Segmentation(ids > 0, ids, None, print), [np.zeros((*SIZE, 3), "u1")], out, 1)
    write_viewer(out, [summarise(out, "a")])
    page = visit(out.path)
    page.wait_for_function("document.querySelector('#stage img').naturalWidth > 0")
    assert page.locator("#stage img").is_visible() and not page.locator("#play").is_visible()
    assert page.locator("tbody tr").count() == 2


def test_the_picture_of_the_tutorial_was_made_for_its_commands():
    with Image.open(TUTORIAL.with_name("gallery") / PICTURE) as picture:
        assert picture.info.get("comment") == pictured_commands() != b"", "run bench.tutorial"
