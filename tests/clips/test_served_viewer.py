"""The viewer under `python -m http.server`, with the browser's cache on."""

import shlex
import subprocess
import sys
from io import BytesIO
from pathlib import Path

import av
import numpy as np
import pytest
from PIL import Image
from playwright.sync_api import expect

from lrtl.clips.segmentation import Segmentation
from lrtl.commands import shot_loop
from lrtl.commands.command_line import parse
from lrtl.commands.segment import segment_clips
from lrtl.figures.videos import write_video
from lrtl.files.images import write_mask
from lrtl.media import copying

pytestmark = pytest.mark.long
FRAMES, SIZE = 20, (72, 96)
CONTACTS = [(4, 6, 5), (5, 7, 6), (14, 15, 15)]  # their first and last frame, and that of a swap


def walkers(shot, *_):
    """Object 1 moves 4 pixels right in each frame, and touches object 2 in the frames 3 to 8."""
    ids = np.zeros((shot.length, *SIZE), np.uint8)
    for t, one in zip(shot.numbers, ids, strict=True):
        one[40:60, 4 * t :][:, :12], one[28:40, 22:34], one[:10, 50:60] = 1, 2, 3
    ids[10:12, :10] = 0  # a gap of object 3

    def uncertain(names):
        keys = "first", "last", "swap_from"
        listed = (dict(zip(keys, (names[t] for t in one), strict=True)) for one in CONTACTS)
        return (
            [one | {"kind": "contact", "ids": [1, 2]} for one in listed] if shot.every == 1 else []
        )

    sheet = {"write_motion_sheet": lambda path: write_mask(path, ids[0])}
    scene = {"fixed_camera": [[0, shot.length - 1]]}
    return Segmentation(ids > 0, ids, 0.9, **sheet, uncertain=uncertain, scene=scene)


@pytest.fixture
def serve(tmp_path, monkeypatch, browser):
    """Segment a clip whose brightness tells its frame, and open its page."""
    segmenter = type("", (), {"segment": staticmethod(walkers)})
    monkeypatch.setattr(shot_loop, "TrainingFree", lambda *_: segmenter)
    greys = (np.full((*SIZE, 3), 40 + 10 * t, np.uint8) for t in range(FRAMES))
    write_video(greys, clip := tmp_path / "a.mp4", 10)
    (out := tmp_path / "out").mkdir()
    monkeypatch.chdir(out)
    call = [sys.executable, "-u", "-m", "http.server", "0", "--bind", "127.0.0.1"]
    page, errors = browser.new_page(viewport={"width": 950, "height": 800}), []
    page.on("pageerror", lambda error: errors.append(error))
    with subprocess.Popen(call, stdout=subprocess.PIPE, text=True) as server:
        address = server.stdout.readline().split("(")[1].split(")")[0]

        def serve(ending="#frame=0", lost=None, **flags):
            segment_clips([clip], out=out, threads=1, no_cuts=True, **flags)
            if lost:
                next(out.rglob(lost)).unlink()
            page.goto(address + ending)
            return page

        yield serve
        page.close()
        server.terminate()
    assert not errors


def settled(page):
    page.wait_for_function("shot.outlines && isVideoReady() && !video.seeking && frame === wanted")
    page.wait_for_timeout(100)
    return page


def seen(page):
    """Tell the frame from the video and from the paint, and the walker's id from its colour."""
    picture = Image.open(BytesIO(settled(page).locator("#picture").screenshot())).convert("RGB")
    row = np.int_(picture.resize(SIZE[::-1]))[50]
    painted = np.flatnonzero(np.ptp(row, axis=1) > 40)
    grey = np.median(np.asarray(picture))
    return (
        round((grey - 40) / 10),
        round((painted.mean() - 5.5) / 4),
        row[painted].mean(0).argmax() + 1,
    )


def run(page, selector):
    function, given = parse(shlex.split(page.inner_text(selector))[1:])
    function(*given.args, **given.kwargs)
    return given.kwargs


@pytest.mark.parametrize("is_copy", [False, True])
def test_the_picture_and_the_paint_are_those_of_the_frame_that_is_named(
    serve, monkeypatch, is_copy
):
    monkeypatch.setattr(copying, "MAX_BITS", np.inf if is_copy else 0)
    page = serve(no_masks=is_copy)
    with av.open(next(Path().rglob("*_plain.mp4"))) as video:
        assert video.streams.video[0].codec_context.has_b_frames == is_copy
    page.get_by_label("Enlarge").uncheck()
    for t in range(1, 4):
        page.keyboard.press("ArrowRight")
        assert seen(page) == (t, t, 1) and page.inner_text("output") == f"{t:05d}"
    for last in page.locator("tbody td:nth-child(3) button").all()[:2]:
        last.click()
        assert seen(page) == (19, 19, 1)
    page.keyboard.press("ArrowRight")
    assert seen(page) == (19, 19, 1)
    page.get_by_label("Go to frame").fill("17")
    page.keyboard.press("Enter")
    page.wait_for_function("location.hash.endsWith('17')")
    page.reload()
    assert seen(page) == (17, 17, 1)


@pytest.mark.parametrize("no_masks", [False, True])
def test_a_reload_shows_a_repair_and_how_to_take_it_back(serve, no_masks):
    page = settled(serve("#frame=10", no_masks=no_masks))
    page.get_by_label("Enlarge").uncheck()
    page.get_by_role("button", name="Next doubtful").click()
    assert seen(page) == (15, 15, 1)
    assert run(page, "#contact code") == {"swap": (1, 2), "first": "00015"}
    page.wait_for_timeout(1100)  # the server's dates have whole seconds
    Path("index.html").touch()
    page.reload()
    page.get_by_label("Enlarge").uncheck()
    assert seen(page) == (15, 15, 2) and page.inner_text("#contacts") == "2 uncertain, 1 repaired"
    assert run(page, "#contact code") == {"undo": True}


def test_each_contact_is_visited_and_shown_with_both_apart(serve):
    page = settled(serve(""))
    page.wait_for_function("frame > 7")
    for number in (1, 2, 3, 1):
        page.get_by_role("button", name="Next doubtful").click()
        expect(page.locator("#contact")).to_contain_text(f"Contact {number} of 3")
        if number < 3:
            for name, frame in (("Before", "00002"), ("After", "00009")):
                page.get_by_role("button", name=name).press("Enter")
                expect(page.locator("output")).to_have_text(frame)
                expect(page.get_by_role("button", name=name)).to_be_focused()
    assert page.evaluate("place.scale > placeOf().scale") or page.evaluate(
        "place.scale >= MAX_SCALE"
    )
    page.get_by_role("button", name="Before").press("Space")
    expect(page.locator("output")).to_have_text("00002")
    page.get_by_role("button", name="Next doubtful").click()
    page.keyboard.press("Space")
    page.get_by_role("button", name="Pause").wait_for()


def test_labels_cover_nothing_and_clicks_give_a_command(serve):
    page = settled(serve("#frame=8"))
    boxes = page.evaluate("drawnLabels.map(one => one.box)")
    page.get_by_label("Labels").uncheck()
    page.get_by_role("button", name="Mask").click()
    taken = np.array(Image.open(BytesIO(page.locator("#drawing").screenshot())).convert("L")) > 128
    for x, y, width, height in boxes:
        assert min(x, y) >= 0 and not taken[y : y + height, x : x + width].any()
        taken[y : y + height, x : x + width] = True
    assert len(boxes) == 3
    for point in ([55, 5], [38, 50]):
        x, y = page.evaluate("point => place.point(...point)", point)
        page.locator("#drawing").click(position={"x": x, "y": y})
    assert run(page, "#command code") == {"swap": (3, 1), "first": "00008"}


def test_no_line_crosses_a_label(serve):
    page = settled(serve())
    draw = """labels => {
        placeLabels = () => labels;
        drawObjects([], place, { view: "objects", labels: true, marked: [], trails: [] });
        return [...canvas.getContext("2d").getImageData(...labels[0].box).data];
    }"""
    crossed = {"id": 1, "box": [40, 20, 14, 14], "point": [47, 40]}
    distant = {"id": 2, "box": [80, 20, 14, 14], "point": [10, 27]}
    alone = page.evaluate(draw, [crossed])
    assert any(alone)
    assert page.evaluate(draw, [crossed, distant]) == alone


def test_frames_and_files_that_are_not_there_are_explained(serve):
    page = serve("#frame=9999", every=2, lost="a_plain.mp4")
    expect(page.locator("#status")).to_contain_text("no frame 9999")
    expect(page.locator("#status")).to_contain_text("video is missing")
    page.get_by_label("Go to frame").fill("7")
    page.keyboard.press("Enter")
    expect(page.locator("output")).to_have_text("00006")
    expect(page.locator("#status")).to_contain_text("Frame 7 was not segmented")
    page.get_by_role("button", name="Play").click()
    page.wait_for_function("frame > 4")


def test_the_overview_counts_uncertain_ids_and_draws_paths(serve):
    page = serve("#all")
    assert "1 with uncertain ids" in page.inner_text("#totals")
    assert page.locator(".card .badge").all_inner_texts()[-2:] == ["3 uncertain", "1 gap"]
    colour_at = """([x, y]) => {
        const canvas = document.querySelector("canvas[data-drawn]"), scale = canvas.width / 96;
        return [...canvas.getContext("2d").getImageData(x * scale, y * scale, 1, 1).data];
    }"""
    page.wait_for_selector("canvas[data-drawn]")
    for x in (10, 45, 78):  # the walker's path is red, and the scene beside it is grey
        assert page.evaluate(colour_at, [x, 50])[:3] == pytest.approx([128, 0, 0], abs=10)
        assert np.ptp(page.evaluate(colour_at, [x, 46])[:3]) < 10


def test_a_chosen_id_has_a_trail_and_a_strip_and_a_gap_can_be_visited(serve):
    page = settled(serve("#frame=18"))
    is_drawn = "canvas.getContext('2d').getImageData(...place.point(20, 50), 1, 1).data[3] > 0"
    assert not page.evaluate(is_drawn)
    page.locator("tbody .id").first.click()
    assert page.evaluate(is_drawn) and page.inner_text("#chosen-rows").strip() == "Object 1"
    page.locator("#chosen-rows .id").click()
    page.get_by_role("button", name="Paths").click()
    x, y = page.evaluate("place.point(55, 5)")
    page.locator("#drawing").click(position={"x": x, "y": y})
    expect(page.locator("output")).to_have_text("00012")
    assert page.locator("#chosen-rows path").get_attribute("d").count("M") == 2


def test_any_frame_can_be_zoomed_dragged_and_shown_on_the_full_screen(serve):
    page = settled(serve("#frame=18"))
    stage = page.locator("#drawing").bounding_box()
    x, y = np.add(page.evaluate("place.point(50, 30)"), [stage["x"], stage["y"]]).round()
    under = f"([x, y]) => place.inFrame(x - {stage['x']}, y - {stage['y']})"
    page.keyboard.press("+")
    page.mouse.move(x, y)
    held = page.evaluate(under, [x, y])
    page.mouse.wheel(0, -100)
    page.wait_for_function("place.zoom > 2.5")
    page.mouse.down()
    page.mouse.move(x - 60, y + 40, steps=3)
    page.mouse.up()
    assert page.evaluate(under, [x - 60, y + 40]) == pytest.approx(held, abs=0.2)
    assert not page.evaluate("isPlaying")
    page.get_by_role("button", name="Fit").click()
    page.get_by_role("button", name="Full screen").click()
    page.wait_for_function(f"document.fullscreenElement && canvas.clientHeight > {stage['height']}")
    assert page.evaluate("place.zoom") == 1


def test_the_keyboard_copies_a_command(serve):
    page = settled(serve("#frame=15"))
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    page.get_by_role("button", name="After").focus()
    page.keyboard.press("Tab")
    page.keyboard.press("Enter")
    expect(page.locator("#contact button")).to_have_text("Copied")
    copied = page.evaluate("navigator.clipboard.readText()")
    assert copied == "lrtl repair ./a --swap 1 2 --from 00015"
