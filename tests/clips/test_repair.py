"""`lrtl repair`, and the outputs that follow repaired ids and edited masks."""

import builtins
import io
import json
import os
import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from lrtl.clips.clip_masks import STORES
from lrtl.clips.collection import collect, describe_video
from lrtl.clips.segmentation import Segmentation
from lrtl.clips.shot_data.staging import holding
from lrtl.commands import shot_loop
from lrtl.commands.export import export
from lrtl.commands.repair import repair
from lrtl.commands.segment import segment_clips
from lrtl.files.images import read_ids, write_mask
from lrtl.files.whole import check_folder
from lrtl.media.decoding import decode
from tests.clips.fakes import clip_at, contents

pytestmark = pytest.mark.long
OUT, LENGTH = Path("out"), 8


def three_objects(shot, *_):
    """Object 2 touches 1 in frame 3, and becomes 3 in frame 6."""
    ids = np.zeros((shot.length, shot.height, shot.width), np.uint8)
    ids[:, 16:30, 2:14], ids[:6, 16:30, 30:42], ids[6:, 16:30, 30:42] = 1, 2, 3
    ids[3, 20, 14:30] = 2

    def uncertain(names):
        frames = {"first": names[2], "last": names[4], "swap_from": names[3]}
        return [{"kind": "contact", **frames, "ids": [1, 2]}]

    more = {"uncertain": uncertain, "repeats": [5]}
    return Segmentation(ids > 0, ids, 0.9, lambda path: write_mask(path, ids[0]), **more)


@pytest.fixture(autouse=True)
def clip(monkeypatch, tmp_path):
    monkeypatch.setattr(
        shot_loop, "TrainingFree", lambda *_: type("", (), {"segment": staticmethod(three_objects)})
    )
    monkeypatch.chdir(tmp_path)
    segment_clips([clip := clip_at(Path("a.mp4"), LENGTH)], out=OUT)
    return clip


def table(folder=OUT):
    Path("rows.csv").unlink(missing_ok=True)
    export(folder, to="csv", out=Path("rows.csv"))
    return pd.read_csv("rows.csv")


def page(folder=OUT):
    text = (folder / "index.html").read_text()
    return json.loads(text.partition('application/json">')[2].partition("</script>")[0])["shots"]


def on_the_left(folder=OUT):
    """Give the left object's id in each frame, on which the files, table and overlay agree."""
    files = [int(read_ids(path)[24, 8]) for path in sorted(folder.glob("a_objects/*.png"))]
    rows = table(folder).query("x < 20").set_index("frame")["id"]
    assert rows.reindex(range(LENGTH), fill_value=0).tolist() == files
    if (folder / "a.mp4").exists():  # a repair removes it
        for number, picture in zip(files, decode(folder / "a.mp4"), strict=True):
            assert number not in (1, 2) or picture[26, 8].argmax() == number - 1
    return files


@pytest.mark.parametrize(
    ("flags", "left", "frames"),
    [
        ({"swap": (1, 2), "first": "3"}, [1, 1, 1, 2, 2, 2, 2, 2], {1: 6, 2: 8, 3: 2}),
        ({"join": (2, 3)}, [1] * 8, {1: 8, 2: 8}),
        ({"remove": 1, "first": "00006.png"}, [1] * 6 + [0] * 2, {1: 6, 2: 6, 3: 2}),
    ],
)
def test_all_outputs_follow_a_repair_and_its_undoing(clip, flags, left, frames):
    before = contents(OUT)
    repair(OUT, **flags)
    assert not (OUT / "a.mp4").exists() and not (OUT / "a.png").exists()
    segment_clips([clip], out=OUT)
    assert (OUT / "a.mp4").exists() and (OUT / "a.png").exists()
    check_folder(OUT / "a_objects")
    found = json.loads((OUT / "a_objects/objects.json").read_text())["found"]
    assert on_the_left() == left and {int(n): one["frames"] for n, one in found.items()} == frames
    assert {one["id"]: one["frames"] for one in page()[0]["objects"]} == frames
    repair(OUT / "a", undo=True)
    segment_clips([clip], out=OUT)
    changed = {path.name for path, data in contents(OUT).items() if before.get(path) != data}
    assert changed <= {"a.json"} and on_the_left() == [1] * LENGTH  # only the timeline's notes


def test_other_settings_do_not_replace_repaired_ids(clip):
    repair(OUT, join=(2, 3))
    with pytest.raises(ValueError, match="a_objects was changed"):
        segment_clips([clip], out=OUT, count=2)
    assert {*table()["id"]} == {1, 2}


@pytest.mark.parametrize("renames", range(12))
def test_an_interrupted_repair_is_absent_or_is_finished(monkeypatch, renames):
    calls = iter(range(renames))

    def failing(move):
        return lambda *given: move(*given) if next(calls, None) is not None else 1 / 0

    with monkeypatch.context() as patch, pytest.raises(ZeroDivisionError):
        patch.setattr(Path, "rename", failing(Path.rename))
        patch.setattr(Path, "replace", failing(Path.replace))
        patch.setattr(shutil, "rmtree", lambda path, **_: path.exists() and 1 / 0)
        repair(OUT, swap=(1, 2), first="0")
    table()
    assert on_the_left() == [2 if renames else 1] * LENGTH
    assert ("Repairs" in page()[0]["remark"]) == bool(renames)


def test_an_edit_reaches_the_overlay_and_outlasts_a_repair(clip):
    ids = read_ids(path := OUT / "a_objects/00001.png")
    ids[ids > 0], ids[2:12, 30:40] = 3 - ids[ids > 0], 7
    write_mask(path, ids)
    segment_clips([clip], out=OUT)
    assert on_the_left()[:3] == [1, 2, 1] and page()[0]["objects"][-1]["id"] == 7
    repair(OUT, join=(1, 7))
    assert table().query("frame == 1")["area"].tolist() == [100 + 14 * 12, 14 * 12]
    write_mask(path, ids)
    with pytest.raises(ValueError, match=r"00001\.png was changed after the repair"):
        repair(OUT, undo=True)


def test_ids_go_on_after_a_cut_and_name_their_shot():
    segment_clips([clip_at(Path("b.mp4"), LENGTH, cut=True)], out=OUT)
    rows = table().query("clip == 'b'")
    assert (rows["id"] == rows["object_id"]).all() and {*rows["id"]} == {*range(1, 7)}
    assert page()[2]["uncertain"] == [[2, 4, 3, [4, 5]]]
    repair(OUT / "b", remove=4)
    repair(OUT / "b", remove=3)
    assert {*table().query("clip == 'b'")["id"]} == {1, 2, 5, 6}
    for flags, said in (({"remove": 1}, "name one of them"), ({"join": (2, 5)}, "different shots")):
        with pytest.raises(ValueError, match=said):
            repair(OUT, **flags)


@pytest.mark.parametrize(
    ("flags", "said"),
    [
        ({}, "give one of"),
        ({"swap": (1, 2)}, "--from"),
        ({"join": (1, 1)}, "two different"),
        ({"remove": 9}, "no object 9"),
        ({"remove": 1, "first": "8"}, "from 00000 to 00007"),
        ({"remove": 2, "first": "6"}, "changes nothing"),
        ({"undo": True}, "no repair"),
    ],
)
def test_a_wrong_command_changes_nothing(flags, said):
    before = contents(OUT)
    with pytest.raises(ValueError, match=said):
        repair(OUT, **flags)
    assert contents(OUT) == before


def test_a_repair_and_a_table_read_neither_the_clip_nor_unedited_masks(clip, monkeypatch):
    clip.unlink()
    write_mask(OUT / "a/00001.png", read_ids(OUT / "a_objects/00001.png") == 1)
    opened, real = set(), io.open

    def spy(file, mode="r", *rest, **options):
        opened.update([Path(file).name] if "r" in mode and str(file).endswith(".png") else [])
        return real(file, mode, *rest, **options)

    monkeypatch.setattr(io, "open", spy)
    monkeypatch.setattr(builtins, "open", spy)
    repair(OUT, swap=(1, 2), first="4")
    assert table().query("x < 20")["id"].tolist() == [1] * 4 + [2] * 4
    assert opened == {"00001.png", "a.png"}  # the sheet is checked before it is removed


def test_an_edit_that_keeps_the_date_of_its_file_is_seen():
    was = (path := OUT / "a/00001.png").stat()
    write_mask(path, read_ids(OUT / "a_objects/00001.png") == 1)
    os.utime(path, ns=(was.st_atime_ns, was.st_mtime_ns))
    assert table().query("frame == 1")["id"].tolist() == [1]


def test_two_individuals_are_not_joined():
    repair(OUT, join=(2, 3))
    with pytest.raises(ValueError, match="apart, in 7 frames from 00000 to 00007"):
        repair(OUT, join=(1, 2))
    repair(OUT, join=(1, 2), first="2")
    assert table().query("frame == 3")[["id", "area", "contact"]].to_numpy().tolist() == [
        [1, 352, 0]
    ]


@pytest.mark.parametrize("first", ["repair", "export"])
def test_calls_that_overlap_wait(first):
    calls = {"repair": lambda: repair(OUT, remove=3), "export": table}
    with ThreadPoolExecutor(1) as pool:
        with holding(OUT):
            waiting = pool.submit(calls[first])
            with pytest.raises(TimeoutError):
                waiting.result(0.5)
        waiting.result()


def test_a_shot_without_a_store_gets_one_from_its_masks_and_its_clip(clip):
    shutil.rmtree(OUT / STORES)
    Path("new").mkdir()
    clip.rename("new/b.mp4")
    with pytest.raises(ValueError, match="--clip"):
        repair(OUT, remove=3)
    repair(OUT, remove=3, clip=[Path("new/b.mp4")])
    assert [one["id"] for one in page()[0]["objects"]] == [1, 2]


def test_without_masks_a_clip_has_a_fixed_number_of_files(capsys):
    counts = []
    for length in (8, 16):
        out = Path(f"bare{length}")
        segment_clips([clip_at(Path(f"{length}/a.mp4"), length)], out=out, no_masks=True)
        counts.append(len(contents(out)))
    assert counts[0] == counts[1] and table(Path("bare8")).equals(table())
    with pytest.raises(ValueError, match="without the flag"):
        export(out, to="coco", out=Path("coco.json"))
    repair(out, remove=1)
    assert {*table(out)["id"]} == {2, 3} and "objects.shortest" not in capsys.readouterr().out


def test_a_collection_follows(clip):
    (all_videos := Path("all/videos")).mkdir(parents=True)
    describe_video(OUT.rename(all_videos / "a"), clip, ["a"], None)
    collect(Path("all"), ["a"])
    repair(Path("all/a"), swap=(1, 2), first="3")
    assert pd.read_csv("all/objects.csv").equals(table(Path("all")))
    assert (
        table(Path("all"))["id"].tolist()[6:8] == [1, 2] and on_the_left(all_videos / "a")[3] == 2
    )
    assert page(Path("all"))[0]["objects"][1]["frames"] == LENGTH


@pytest.mark.parametrize("by_repair", [True, False])
def test_changes_to_the_table_and_the_page_of_a_collection_are_kept(clip, by_repair):
    (all_videos := Path("all/videos")).mkdir(parents=True)
    describe_video(OUT.rename(all_videos / "a"), clip, ["a"], None)
    collect(Path("all"), ["a"])
    repair(Path("all/a"), remove=3)
    collect(Path("all"), ["a"])
    assert not Path("all/earlier.results").exists()
    for name in ("objects.csv", "index.html"):
        Path("all", name).write_text("mine")
    repair(Path("all/a"), undo=True) if by_repair else collect(Path("all"), ["a"])
    assert [path.read_text() for path in Path("all/earlier.results/1").iterdir()] == ["mine"] * 2
    assert pd.read_csv("all/objects.csv").equals(table(Path("all")))


def test_the_tables_mark_repeats_contact_and_gaps():
    (OUT / "a/00001.png").unlink()
    rows = table()
    assert {*rows.query("repeated == 1")["frame"]} == {5}
    assert rows.query("contact == 1")[["frame", "id"]].to_numpy().tolist() == [[3, 1], [3, 2]]
    export(OUT, to="dlc", out=Path("dlc"))
    poses = pd.read_csv("dlc/a.csv", header=[0, 1, 2, 3], index_col=0)["lrtl"]
    assert poses.index.tolist() == [*range(LENGTH)] and poses.loc[1].isna().all()
    assert poses["id_3"].dropna().to_numpy().tolist() == [[35.5, 22.5, 1]] * 2
