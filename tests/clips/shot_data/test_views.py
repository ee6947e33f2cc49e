"""The store is the result: rows and repairs outlast the masks, and follow their recording."""

import random
import shutil
from pathlib import Path

import pytest

from lrtl.clips.shot_data.manifest import read_timeline, write_timeline
from lrtl.commands.repair import repair
from lrtl.commands.verify import verify_products
from lrtl.files.images import read_ids, write_mask
from tests.clips.fakes import clip_at, contents
from tests.clips.helpers import OUT, segment, warnings
from tests.clips.shot_data.helpers import exported, use_three_objects

pytestmark = pytest.mark.long


@pytest.fixture(autouse=True)
def made(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    return use_three_objects(monkeypatch)


def delete_folders():
    for folder in ("a", "a_objects"):
        shutil.rmtree(OUT / folder)


def delete_all_views():
    for path in OUT.glob("[!p]*"):
        shutil.rmtree(path) if path.is_dir() else path.unlink()


def delete_files(pattern="a*/*"):
    for path in OUT.glob(pattern):
        path.unlink()


def delete_pngs():
    delete_files("**/*.png")


@pytest.mark.parametrize("delete", [delete_folders, delete_all_views, delete_files, delete_pngs])
@pytest.mark.parametrize("no_masks", [True, False])
def test_lost_masks_are_written_again_from_the_store(made, delete, no_masks):
    segment(clip := clip_at(Path("a.mp4"), 8), no_masks=no_masks)
    first = exported()
    repair(OUT, swap=(1, 2), first="2")
    expected, files = exported(), {p: c for p, c in contents(OUT).items() if p.match("out/a*/*")}
    delete()
    assert exported() == exported(out=OUT / "a") == expected
    if not (no_masks and delete is delete_pngs):
        with pytest.raises(ValueError, match="missing"):
            verify_products(OUT)
    segment(clip, no_masks=no_masks)
    verify_products(OUT)
    assert exported() == expected and files.items() <= contents(OUT).items() and made == ["a"]
    repair(OUT, undo=True)
    assert exported() == first and not (OUT / "earlier.results").exists()


def test_repairs_need_neither_the_masks_nor_the_clip():
    segment(clip := clip_at(Path("a.mp4"), 8))
    repair(OUT, remove=3)
    once = exported()
    repair(OUT, swap=(1, 2), first="2")
    twice = exported()
    delete_all_views()
    clip.unlink()
    repair(OUT / "a", undo=True)
    assert exported() == once
    repair(OUT / "a", swap=(1, 2), first="2")
    assert exported() == twice and '"name":"a"' in (OUT / "index.html").read_text()


@pytest.mark.parametrize("no_masks", [True, False])
def test_edits_that_the_store_has_seen_outlast_the_masks(no_masks):
    segment(clip := clip_at(Path("a.mp4"), 8))
    write_mask(path := OUT / "a_objects/00002.png", read_ids(path) == 1)
    segment(clip)
    expected = exported()
    delete_folders()
    assert exported() == expected
    segment(clip, no_masks=no_masks)
    assert exported() == expected and path.exists() != no_masks
    segment(clip)
    assert exported() == expected and read_ids(path).max() == 1


def test_a_store_without_its_findings_keeps_its_repairs(made):
    segment(clip := clip_at(Path("a.mp4"), 8))
    repair(OUT, join=(2, 3))
    expected = exported()
    write_timeline(OUT, "a", read_timeline(OUT, "a").with_store(findings=None))  # as 0.13.0 did
    delete_folders()
    assert exported() == expected
    segment(clip)
    verify_products(OUT)
    assert exported() == expected and made == ["a", "a"]


def test_other_settings_set_a_store_without_masks_aside():
    segment(clip := clip_at(Path("a.mp4"), 8))
    repair(OUT, join=(2, 3))
    expected = exported()
    delete_all_views()
    segment(clip, frames="0:4")
    assert exported(out=OUT / "earlier.results/1") == expected != exported()


def rows_by_clip():
    found = {}
    for clip, *cells in (row.split(",") for row in exported().splitlines()[1:]):
        found.setdefault(clip, []).append(cells[:10])
    return found


@pytest.mark.parametrize("seed", range(6))
def test_each_recording_is_in_the_table_once_however_it_is_renamed(made, seed):
    rng, names = random.Random(seed), [*"abc"]
    segment(
        *(clip_at(Path(f"{name}.mp4"), 5 + n, n) for n, name in enumerate(names)), no_masks=True
    )
    for name in rng.sample(names, 2):
        repair(OUT / name, remove=1)
    rows = [rows_by_clip()[name] for name in names]
    for _ in range(2):
        videos = [Path(f"{name}.mp4").rename(f"{name}.moving") for name in names]
        names = rng.sample("abcd", 3)
        for video, name in zip(videos, names, strict=True):
            video.rename(f"{name}.mp4")
        for name in rng.sample(names, 3):
            segment(f"{name}.mp4", no_masks=True)
            assert sorted(rows_by_clip().values()) == sorted(rows)
        assert rows_by_clip() == dict(zip(names, rows, strict=True))
    verify_products(OUT)
    assert made == [*"abc"]


def test_two_folders_may_swap_their_videos_of_one_name(made):
    one, other = clip_at(Path("x/a.mp4"), 5), clip_at(Path("y/a.mp4"), 6, 1)
    segment(one, other)
    repair(OUT / "x_a", remove=1)
    before = rows_by_clip()
    moving = one.rename("moving")
    other.rename(one), moving.rename(other)
    segment(one), segment(other)
    assert rows_by_clip() == {"x_a": before["y_a"], "y_a": before["x_a"]} and len(made) == 2


def test_a_repair_that_reverses_another_says_so(caplog):
    segment(clip_at(Path("a.mp4"), 8), no_masks=True)
    first = exported()
    repair(OUT, swap=(1, 2), first="1")
    repair(OUT, swap=(2, 1), first="1")
    assert exported() == first and "reverses the earlier repair --swap 1 2" in warnings(caplog)
    caplog.clear()
    repair(OUT, swap=(1, 3), first="4")
    assert not warnings(caplog)
    repair(OUT, swap=(1, 3), first="6")
    assert "reverses" in warnings(caplog) and "00004 to 00005" in warnings(caplog)
