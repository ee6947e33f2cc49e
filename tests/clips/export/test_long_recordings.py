"""Exports of recordings: the table, timestamps, many objects, and bounded memory."""

import csv
import json
import shutil
import tracemalloc
from pathlib import Path

import av
import numpy as np
import pytest
from PIL import Image
from pycocotools import mask as coco
from scipy import ndimage

from lrtl.clips.clip_masks import TIMELINES
from lrtl.clips.regions import regions_of
from lrtl.commands.export import export
from lrtl.figures.videos import write_video
from lrtl.files.images import encode_mask, write_mask
from lrtl.files.whole import write_sums
from tests.clips.export.outputs import (
    FORMATS,
    READERS,
    SIZE,
    add_shot,
    exported,
    frames,
    ids,
    number_of,
    picture,
    video,
)

TIMES = [0, 0.04, 0.08, 0.12, 0.32, 0.52, 0.72, 0.92, 2.92, 2.96]


def table(out):
    export(out, to="csv", out=(path := out.with_name("table.csv")))
    with open(path, encoding="utf-8", newline="") as file:
        rows = list(csv.DictReader(file))
    path.unlink()
    return rows


def replace_masks(out, maps, largest=0):
    for t, one in enumerate(maps):
        write_mask(out / f"a/{t:05d}.png", one > 0)
        (out / f"a_objects/{t:05d}.png").write_bytes(encode_mask(one, largest))
    for folder in ("a", "a_objects"):
        write_sums(out / folder)


@pytest.fixture
def clip(tmp_path):
    write_video(map(picture, range(10)), tmp_path / "a.mp4", 3, times=TIMES)
    return tmp_path / "a.mp4"


def test_the_table_has_a_row_per_object_and_frame(tmp_path, clip):
    out = add_shot(add_shot(tmp_path / "out", "a_1", clip, [0, 2, 4]), "a_2", clip, [8, 9])
    rows = table(out)
    stored = [pytest.approx(time, abs=0.0005) for time in TIMES]  # in ticks of about 1 ms
    assert [(r["clip"], int(r["frame"]), float(r["time"]), int(r["id"])) for r in rows] == [
        ("a", t, stored[t], n + 2 * (t > 4)) for t in (0, 2, 4, 8, 9) for n in (1, 2)
    ]
    for row in rows:
        mask = ids(int(row["frame"])) == int(row["object_id"])
        encoded = coco.encode(np.asfortranarray(mask))
        assert (float(row["y"]), float(row["x"])) == ndimage.center_of_mass(mask)
        box = [int(row[key]) for key in ("left", "top", "width", "height")]
        assert box == coco.toBbox(encoded).tolist() and int(row["area"]) == mask.sum()


def test_times_come_from_the_output_folder_or_else_from_the_unchanged_clip(tmp_path, clip, capsys):
    out = add_shot(tmp_path / "out", "a", clip, [4, 8])
    video(clip)
    assert {row["time"] for row in table(out)} == {""} and "time" in capsys.readouterr().out
    clip.unlink()
    (out / TIMELINES).mkdir()
    stored = {"frames": ["00004", "00008"], "times": [0.32, 2.92]}
    (out / TIMELINES / "a.json").write_text(json.dumps(stored))
    assert [row["time"] for row in table(out)] == ["0.320", "0.320", "2.920", "2.920"]


def test_a_folder_of_frames_has_numbers_but_no_times(tmp_path):
    source = frames(tmp_path / "a", ["x.png", "y.png", "z.png"])
    rows = table(add_shot(tmp_path / "out", "a", source, {"z": 2}))
    assert [(row["frame"], row["time"]) for row in rows] == [("2", "")] * 2


@pytest.mark.parametrize(
    ("name", "cell"),
    [
        *((name, f"'{name}") for name in ("=1+1", "-A1", "@SUM(1)", " +1", "007", "1e5", "1-2")),
        *((name, f"'{name}") for name in ("Mar-1", "1-mar-24", "SEPT2", "NA", "None", "inf")),
        *((name, name) for name in ("March", "Mar_1", "marten-1", "na", "NAS")),
        *((name, name) for name in ('a,"b"', "a;=1", "a\n=1", "猫", "2024_05")),
    ],
)
def test_names_stay_text_in_a_spreadsheet(tmp_path, name, cell):
    write_mask(tmp_path / "out" / name / "0.png", ids(0))
    assert {(row["clip"], row["shot"]) for row in table(tmp_path / "out")} == {(cell, cell)}


@pytest.mark.parametrize("numbers", [range(10), [3, 5, 7, 9], [0, 1, 8, 9]])
def test_a_cut_out_shows_each_frame_at_its_time(tmp_path, clip, numbers):
    export(add_shot(tmp_path / "out", "a", clip, numbers), to="alpha", out=tmp_path / "cut")
    with av.open(tmp_path / "cut/a.webm") as file:
        shown = [frame.time for frame in file.decode(video=0)]
    assert shown == pytest.approx([TIMES[t] - TIMES[numbers[0]] for t in numbers], abs=0.001)


def test_frames_behind_damage_are_exported(tmp_path):
    source = frames(tmp_path / "a", [f"{t}.ppm" for t in range(4)])
    (source / "1.ppm").write_bytes(b"P6")
    out = add_shot(tmp_path / "out", "a", source, {"0": 0, "2": 2, "3": 3})
    export(out, to="yolo", out=tmp_path / "yolo")
    assert sorted(map(number_of, tmp_path.glob("yolo/images/a/*"))) == [0, 2, 3]


def crowd(first):
    """Give each of 384 blocks of a frame its own id."""
    return (first + np.arange(384).reshape(16, 24)).repeat(2, 0).repeat(2, 1)


@pytest.mark.long
@pytest.mark.parametrize("to", [*FORMATS, "csv"])
@pytest.mark.parametrize("first", [1, 65_400])
def test_every_format_has_all_of_many_objects(tmp_path, to, first):
    out = add_shot(tmp_path / "out", "a", video(tmp_path / "a.mp4", 2), range(2))
    replace_masks(out, maps := [crowd(first), crowd(first + 384)])
    if to == "csv":
        assert [int(row["id"]) for row in table(out)] == [*range(first, first + 768)]
    elif to in READERS:
        export(out, to=to, out=tmp_path / to)
        found = sorted(READERS[to](tmp_path / to), key=lambda one: one[:2])
        for index, (_, number, mask) in enumerate(found):
            np.testing.assert_array_equal(mask, maps[index // 384] == first + index)
            assert to in ("yolo", "youtube-vis") or number == first + index
        assert len(found) == 768
    else:
        assert np.all(exported(out, to))


def test_a_16_bit_mask_can_be_corrected(tmp_path):
    out = add_shot(tmp_path / "out", "a", video(tmp_path / "a.mp4", 2), range(2))
    replace_masks(out, [ids(t).astype(int) * 300 for t in range(2)])
    edited = ids(1).astype(np.uint16) * 300
    edited[20:28, 30:40], edited[14, 3:13] = 0, 65_535
    Image.fromarray(edited).save(out / "a_objects/00001.png")
    areas = [(row["id"], row["area"]) for row in table(out)]
    assert areas == [("300", "100"), ("600", "80"), ("300", "110")]


def test_run_lengths_from_a_box_are_those_of_pycocotools():
    for seed in range(30):
        found = np.random.default_rng(seed).integers(0, 2 + seed % 9, (4, 5))
        for region in regions_of(found):
            expected = coco.encode(np.asfortranarray(found == region.id))
            assert region.rle["counts"] == expected["counts"].decode()


def test_foreground_without_an_id_is_reported(tmp_path, capsys):
    out = add_shot(tmp_path / "out", "a", video(tmp_path / "a.mp4", 3), range(3))
    table(out)
    assert "objects.shortest" not in capsys.readouterr().out
    for t in (1, 2):
        write_mask(out / f"a_objects/{t:05d}.png", ids(t) == 1)
    write_sums(out / "a_objects")
    table(out)
    assert "2 frames" in (said := capsys.readouterr().out) and "objects.shortest" in said


@pytest.mark.long
@pytest.mark.parametrize("to", ["csv", "coco", "youtube-vis", "mots", "cvat"])
def test_annotations_are_not_held_in_memory(tmp_path, to):
    def peak(count):
        shutil.rmtree(out := tmp_path / "out", ignore_errors=True)
        noise = np.random.default_rng(0).integers(0, 9, (2 * SIZE[0], 2 * SIZE[1]), np.uint8)
        for t in range(count):
            write_mask(out / f"a/{t}.png", noise)
        tracemalloc.start()
        export(out, to=to, out=Path(tmp_path, str(count)))
        _, highest = tracemalloc.get_traced_memory()
        tracemalloc.stop()
        return highest

    assert peak(50) - peak(10) < 40 * 3000  # names of frames; a frame's annotations are 10 kB
