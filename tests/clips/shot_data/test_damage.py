"""Whichever file is damaged, a reader gives the right result or an error, whose remedy works."""

import json
import random
import shutil
from pathlib import Path
from zipfile import ZipFile

import numpy as np
import pytest
from PIL import Image

from lrtl.clips.clip_masks import REPAIRS, STORES, TIMELINES
from lrtl.clips.records import read_json, write_json
from lrtl.commands.repair import repair
from lrtl.commands.verify import verify_products
from lrtl.files.images import read_ids, write_mask
from lrtl.files.whole import sha256_of, write_sums
from tests.clips.export.outputs import frames
from tests.clips.fakes import clip_at, contents
from tests.clips.helpers import OUT, segment, warnings
from tests.clips.shot_data.helpers import exported, put_back, use_three_objects

pytestmark = pytest.mark.long


@pytest.fixture(autouse=True)
def made(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    return use_three_objects(monkeypatch)


def change(path, rng):
    """Change a digit of a text, which then still parses, or else any bit."""
    content = bytearray(path.read_bytes())
    digits = [n for n, byte in enumerate(content) if chr(byte) in "4567" and content.isascii()]
    content[rng.choice(digits or range(len(content) - 16))] ^= 1
    path.write_bytes(content)


def shorten(path, rng):
    content = path.read_bytes()
    path.write_bytes(content[: rng.randrange(len(content) - 16)])


def delete(path, _):
    path.unlink()


def is_result(path):
    """Leave out locks, the format's number, and the pictures and the page, which nothing reads."""
    is_like_another = "a_2" in str(path) or (path.suffix == ".png" and path.stem != "5")
    has_no_results = path.name in (".lrtl", "shots.lock", "format.json") or path.parent == OUT
    return not (is_like_another or has_no_results)


def right_or_refused(read, expected, path):
    try:
        found = read()
    except ValueError as error:
        assert path.name in str(error) and "repeat the command" in str(error), path
    else:
        assert found == expected, path


@pytest.mark.parametrize("damage", [change, shorten, delete])
@pytest.mark.parametrize("no_masks", [True, False])
def test_no_damage_gives_another_table(damage, no_masks):
    if no_masks:  # two shots of a video
        clip, name, flags = clip_at(Path("a.mp4"), 8, cut=True), "a_1", {"no_masks": True}
    else:
        clip = frames(Path("a"), [f"{n}.png" for n in (0, 1, 2, 3, 4, 5, 8, 9)])
        name, flags = "a", {"frames": "1:", "fps": 10, "no_cuts": True}
    segment(clip, **flags)
    first = exported()
    repair(OUT / name, swap=(1, 2), first="2")
    repair(OUT / name, join=(2, 3), first="5") if no_masks else repair(OUT / name, remove=3)
    segment(clip, **flags)
    expected = {to: exported(to) for to in ("csv", "dlc", "coco")[: 3 - no_masks]}
    shutil.copytree(OUT, "intact")
    rng = random.Random(0)
    for path in sorted(filter(is_result, contents(OUT))):
        if damage is delete and path.suffix == ".png":
            continue  # that is an edit
        put_back("intact")
        damage(path, rng)
        for to, table in expected.items():
            right_or_refused(lambda to=to: exported(to), table, path)
        with pytest.raises(ValueError, match="damaged or missing"):
            verify_products(OUT)
        segment(clip, **flags)
        verify_products(OUT)
        assert exported() == expected["csv"] and not (OUT / "earlier.results").exists(), path
        for _ in range(2):
            repair(OUT / name, undo=True)
        assert exported() == first, path


@pytest.mark.parametrize("lost", ["pipeline", STORES, TIMELINES])
def test_a_clip_without_masks_survives_the_loss_of_a_folder(lost):
    segment(clip := clip_at(Path("a.mp4"), 8), no_masks=True)
    first = exported()
    repair(OUT, join=(2, 3))
    expected = exported()
    shutil.rmtree(OUT / lost)
    for read in (exported, lambda: verify_products(OUT)):
        with pytest.raises(ValueError, match="missing"):
            read()
    segment(clip, no_masks=True)
    verify_products(OUT)
    assert exported() == expected
    repair(OUT, undo=True)
    assert exported() == first


@pytest.mark.parametrize("lost", ["a", "a_objects"])
@pytest.mark.parametrize("no_masks", [True, False])
def test_repairs_outlast_the_loss_of_one_folder_of_masks(lost, no_masks):
    segment(clip := clip_at(Path("a.mp4"), 8), no_masks=no_masks)
    repair(OUT, join=(2, 3))
    expected, files = exported(), {*contents(OUT / lost)}
    shutil.rmtree(OUT / lost)
    assert no_masks or exported() == expected
    segment(clip, no_masks=no_masks)
    verify_products(OUT)
    assert exported() == expected and {*contents(OUT / lost)} == files


def test_a_repair_uses_no_damaged_outlines():
    segment(clip_at(Path("a.mp4"), 8), no_masks=True)
    change(OUT / STORES / "a.js", random.Random(0))
    before = contents(OUT)
    with pytest.raises(ValueError, match=r"a\.js is damaged.*keeps all repairs"):
        repair(OUT, remove=1)
    assert contents(OUT) == before


def test_masks_are_never_written_from_damaged_outlines():
    segment(clip := clip_at(Path("a.mp4"), 8), no_masks=True)
    repair(OUT, remove=3)
    script = OUT / STORES / "a.js"
    script.write_text(script.read_text().replace('"1 2 4', '"1 22 4', 1))
    segment(clip)
    assert np.argwhere(read_ids(OUT / "a_objects/00000.png") == 1).min(0).tolist() == [4, 2]
    assert read_ids(OUT / "a_objects/00007.png").max() == 1


@pytest.mark.parametrize(
    "lost", [f"{STORES}/a.js", f"{TIMELINES}/a.json", "a_objects/objects.json"]
)
@pytest.mark.parametrize("no_masks", [True, False])
def test_a_release_that_segments_otherwise_keeps_what_it_can(monkeypatch, caplog, lost, no_masks):
    segment(clip := clip_at(Path("a.mp4"), 8), no_masks=no_masks)
    repair(OUT, join=(2, 3))
    expected = exported()
    (OUT / lost).unlink()
    use_three_objects(monkeypatch, shift=2)
    segment(clip, no_masks=no_masks)
    if no_masks and lost.endswith(".js"):  # the only copy of the outlines
        kept = json.loads((OUT / "earlier.results/1/a_objects/objects.json").read_text())
        assert "repairs and edits do not fit" in warnings(caplog) and kept["repairs"]
    else:
        assert exported() == expected
        verify_products(OUT)


def test_an_edit_outlasts_damage_to_its_checksums_and_to_its_file(made):
    segment(clip := clip_at(Path("a.mp4"), 8))
    write_mask(path := OUT / "a/00001.png", read_ids(OUT / "a_objects/00001.png") == 1)
    expected = exported()
    (OUT / "a/SHA256SUMS").unlink()
    assert exported() == expected
    segment(clip)
    path.write_bytes(path.read_bytes()[:-30])
    segment(clip)
    assert exported() == expected and made == ["a"]


def test_a_repair_of_release_11_is_undone_after_later_ones():
    segment(clip_at(Path("a.mp4"), 8))
    first, folder = exported(), OUT / "a_objects"
    before = {path.name: path.read_bytes() for path in folder.iterdir()}
    for path in (changed := sorted(folder.glob("*.png"))[3:]):  # in other bytes than lrtl's
        image = Image.open(path)
        image.point([0, 2, 1, *range(3, 256)]).save(path)
    swap = {"kind": "swap", "ids": [1, 2], "first": "00003"}
    write_json(folder / "objects.json", json.loads(before["objects.json"]) | {"repairs": [swap]})
    write_sums(folder)
    (OUT / REPAIRS / "a").mkdir(parents=True)
    with ZipFile(OUT / REPAIRS / "a/1.zip", "w") as archive:
        for name in (*(path.name for path in changed), "objects.json", "SHA256SUMS"):
            archive.writestr(name, before[name])
        archive.writestr("undo.json", json.dumps({p.name: sha256_of(p) for p in changed}))
    timeline = read_json(OUT / TIMELINES / "a.json")
    write_json(OUT / TIMELINES / "a.json", {k: v for k, v in timeline.items() if k != "store"})
    shutil.rmtree(OUT / STORES)
    swapped = exported()
    repair(OUT, remove=3)
    repair(OUT, undo=True)
    assert exported() == swapped != first
    repair(OUT, undo=True)
    verify_products(OUT)
    assert exported() == first


def test_the_viewer_draws_no_damaged_outlines(browser):
    segment(clip_at(Path("a.mp4"), 8), no_masks=True)
    page, script = browser.new_page(), OUT / STORES / "a.js"
    page.goto((OUT / "index.html").absolute().as_uri())
    page.wait_for_function("shots[0].outlines?.length === 8")
    script.write_text(script.read_text().replace('"1 2 4', '"1 22 4', 1))
    page.reload()
    page.get_by_text("missing or damaged").wait_for()
    assert page.evaluate("objectsAt(shots[0], 0)") == []
    page.close()


def test_an_edit_before_a_repair_does_not_stop_its_undoing():
    segment(clip_at(Path("a.mp4"), 8))
    write_mask(path := OUT / "a_objects/00005.png", read_ids(path) == 1)
    expected = exported()
    repair(OUT, remove=3)
    repair(OUT, undo=True)
    assert exported() == expected
