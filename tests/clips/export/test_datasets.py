"""An export names real frames, writes exactly those, and keeps clips and shots apart."""

import csv
import json
import shutil
from pathlib import Path
from xml.etree import ElementTree

import numpy as np
import pytest
import yaml
from PIL import Image
from pycocotools import mask as coco
from pycocotools.coco import COCO

from lrtl.clips.clip_masks import MADE_OF
from lrtl.commands.export import export
from lrtl.files.images import write_mask
from lrtl.files.whole import new_path
from tests.clips.export.outputs import SIZE, add_shot, frames, ids, number_of, picture, video
from tests.media.helpers import set_aperture

USED = [2, 4, 6, 8, 10]  # --frames 2: --every 2, with a cut before 8
PHOTOS = ["IMG.1 é.JPG", "IMG.2 é.JPG"]


@pytest.fixture
def out(tmp_path):
    cut, photos = video(tmp_path / "in/cut.mp4"), frames(tmp_path / "in/猫 'x'", PHOTOS)
    add_shot(tmp_path / "out", "cut_1", cut, USED[:3])
    add_shot(tmp_path / "out", "cut_2", cut, USED[3:])
    return add_shot(tmp_path / "out", "猫_x_", photos, {n[:-4]: t for t, n in enumerate(PHOTOS)})


def named(to, path):
    """The image files that a dataset names, in order."""
    if to == "coco":
        images = json.loads((path / "annotations/instances_default.json").read_text())["images"]
        return [path / "images/default" / image["file_name"] for image in images]
    if to == "youtube-vis":
        videos = json.loads((path / "instances.json").read_text())["videos"]
        return [path / "JPEGImages" / name for one in videos for name in one["file_names"]]
    if to == "cvat":
        images = ElementTree.parse(path / "annotations.xml").iter("image")
        return [path / "images" / image.get("name") for image in images]
    if to == "colmap":
        masks = sorted((path / "masks").glob("*/*"))
        return [path / "images" / mask.parent.name / mask.stem for mask in masks]
    if to == "mots":
        lines = [(p.parents[1], x) for p in sorted(path.glob("*/gt/*")) for x in p.open()]
        return sorted({of / f"img1/{int(line.split()[0]):06d}.jpg" for of, line in lines})
    images = sorted(image for split in splits(path) for image in split)
    labels = [path / "labels" / image.parent.name / f"{image.stem}.txt" for image in images]
    assert labels == sorted(path.glob("labels/*/*"))
    return images


def splits(path):
    """The images for training and for validation, as Ultralytics finds them."""
    data = yaml.safe_load((path / "data.yaml").read_text())
    lists = ((path / data[split]).read_text("utf-8").splitlines() for split in ("train", "val"))
    return [[Path(line.replace("./", f"{path}/", 1)) for line in lines] for lines in lists]


@pytest.mark.parametrize("to", ["coco", "youtube-vis", "mots", "yolo", "cvat", "colmap"])
def test_a_dataset_holds_exactly_the_frames_that_it_names(out, tmp_path, to):
    export(out, to=to, out=tmp_path / "set", with_frames=to != "yolo")
    files = named(to, tmp_path / "set")
    assert [number_of(file) for file in files] == [*USED, 0, 1]
    assert {*files} == {p for p in (tmp_path / "set").rglob("*") if p.suffix.lower() == ".jpg"}
    assert files[-1].read_bytes() == (tmp_path / "in/猫 'x'" / PHOTOS[-1]).read_bytes()
    assert to == "mots" or [file.name for file in files[4:]] == ["00010.jpg", *PHOTOS]


def test_ids_are_distinct_across_cuts_and_clips(out, tmp_path):
    for to in ("coco", "youtube-vis", "mots"):
        export(out, to=to, out=tmp_path / to)
    read = COCO(tmp_path / "coco")
    tracks = [a["track_id"] for a in read.anns.values()]
    assert tracks == [1, 2] * 3 + [3, 4] * 2 + [5, 6] * 2
    times = [(i["video_id"], i["frame_id"], i["frame_index"]) for i in read.imgs.values()]
    assert times == [*((1, *pair) for pair in enumerate(USED)), (2, 0, 0), (2, 1, 1)]
    assert (tmp_path / "in" / read.imgs[7]["file_name"]).exists()
    assert [(t["shot"], t["object_id"]) for t in read.dataset["tracks"]][2] == ("cut_2", 1)
    content = json.loads((tmp_path / "youtube-vis").read_text())
    assert [one["length"] for one in content["videos"]] == [5, 2]
    assert content["annotations"][2]["areas"] == [None, None, None, 100, 100]
    rows = [line.split()[:2] for line in (tmp_path / "mots/cut.txt").read_text().splitlines()]
    assert rows[::2] == [["3", "2001"], ["5", "2001"], ["7", "2001"], ["9", "2003"], ["11", "2003"]]


def test_results_and_polygons(out, tmp_path):
    export(out, to="coco", out=tmp_path / "truth.json", polygons=True)
    export(out, to="coco", out=tmp_path / "results.json", results=True)
    truth = COCO(tmp_path / "truth.json")
    results = truth.loadRes(str(tmp_path / "results.json"))
    for number, one in truth.anns.items():
        assert isinstance(one["segmentation"], list) and results.anns[number]["score"] == 1
        np.testing.assert_array_equal(truth.annToMask(one), results.annToMask(results.anns[number]))
    export(out, to="youtube-vis", out=tmp_path / "vis.json", results=True)
    first, *_ = json.loads((tmp_path / "vis.json").read_text())
    np.testing.assert_array_equal(coco.decode(first["segmentations"][1]), ids(4) == 1)
    assert (first["video_id"], first["score"]) == (1, 1)


def test_clips_of_one_name_stay_apart(tmp_path):
    out = tmp_path / "out"
    for card in "AB":
        add_shot(out, f"{card}_IMAG", video(tmp_path / f"in/{card}/IMAG.mp4", 2), [0, 1])
        add_shot(out, f"{card}_images", frames(tmp_path / f"in/{card}/images", ["0.png"]), {"0": 0})
    for to in ("coco", "youtube-vis", "yolo"):
        export(out, to=to, out=tmp_path / to, with_frames=True)
        assert len({*named(to, tmp_path / to)}) == 6
    assert tmp_path / "coco/images/default/B/images/0.png" in named("coco", tmp_path / "coco")
    assert len(list((tmp_path / "youtube-vis/JPEGImages").iterdir())) == 4
    assert not list((tmp_path / "yolo/images").rglob("images"))  # Ultralytics would find no labels


@pytest.mark.parametrize(
    ("clips", "held_out"),  # a letter for each frame: x with objects, o without
    [
        (["xxxxxxxxxx"], ["0/8", "0/9"]),
        (["oxxxoo"], ["0/3", "0/4", "0/5"]),
        (["xx", "xx", "xx"], ["2/0", "2/1"]),
        (["xxxx", "x", "xxxxxx"], ["1/0"]),
        (["xx", "xxx", "o"], ["0/0", "0/1"]),
        (["xxx", "oo"], ["0/2"]),
        (["oo", "o"], ["1/0"]),
        (["x"] * 10, ["8/0", "9/0"]),
        (["x"], []),
    ],
)
def test_yolo_holds_out_whole_clips_or_the_end_of_the_only_one(tmp_path, clips, held_out):
    for name, shown in enumerate(clips):
        source = frames(tmp_path / str(name), [f"{name}_{t}.png" for t in range(len(shown))])
        add_shot(tmp_path / "out", str(name), source, {f"{name}_{t}": t for t in range(len(shown))})
        for t in (t for t, letter in enumerate(shown) if letter == "o"):
            write_mask(tmp_path / f"out/{name}/{name}_{t}.png", np.zeros(SIZE, bool))
    export(tmp_path / "out", to="yolo", out=tmp_path / "yolo")
    train, val = splits(tmp_path / "yolo")
    assert [image.stem.replace("_", "/") for image in val] == held_out
    assert sorted(train + val) == sorted(tmp_path.glob("yolo/images/*/*"))


def test_yolo_takes_two_copies_of_a_clip_for_one(tmp_path):
    for name in "ab":
        add_shot(tmp_path / "out", name, video(tmp_path / f"{name}.mp4", 5), range(5))
    export(tmp_path / "out", to="yolo", out=tmp_path / "yolo")
    assert [image.name for image in splits(tmp_path / "yolo")[1]] == ["00004.jpg"] * 2


def test_the_sequences_of_a_seqmap_have_names_that_stay_text(tmp_path):
    for name in ("-A1", "_-A1", "0007", "Mar-1", "a,b"):
        add_shot(tmp_path / "out", name, frames(tmp_path / name, ["0.png"]), {"0": 0})
    export(tmp_path / "out", to="mots", out=tmp_path / "set", with_frames=True)
    _, *names = (row[0] for row in csv.reader((tmp_path / "set/seqmap.csv").read_text().split()))
    assert sorted(names) == ["_-A1", "_0007", "_Mar-1", "__-A1", "a,b"]
    for name in names:
        assert (tmp_path / f"set/{name}.txt").exists()
        assert f"name={name}\n" in (tmp_path / f"set/{name}/seqinfo.ini").read_text()


def test_a_moved_source_is_named_and_found_by_its_content(out, tmp_path, capsys):
    (tmp_path / "in").rename(tmp_path / "moved")
    for to in ("coco", "mots", "yolo"):
        export(out, to=to, out=tmp_path / to)
        said = capsys.readouterr().out
        assert "in/cut.mp4" in said and "in/猫" in said and "--clip" in said
    assert len(COCO(tmp_path / "coco").imgs) == len(list(tmp_path.glob("yolo/labels/*/*"))) == 7
    video(tmp_path / "in/cut.mp4", 11)  # another clip has taken its place
    with pytest.raises(ValueError, match=r"in/cut\.mp4.*--clip"):
        export(out, to="cvat", out=tmp_path / "cvat", with_frames=True)
    renamed = (tmp_path / "moved/cut.mp4").rename(tmp_path / "renamed.mp4")
    export(out, to="cvat", out=tmp_path / "cvat", with_frames=True, clip=[renamed, tmp_path])
    assert sorted(map(number_of, named("cvat", tmp_path / "cvat"))) == [0, 1, *USED]


@pytest.mark.parametrize("indexed", [False, True])  # a later call adds shots.json
def test_the_first_release_named_masks_by_index(tmp_path, indexed):
    source = frames(tmp_path / "a", ["00001.png", "00002.png"])
    out = add_shot(tmp_path / "out", "a", source, [0, 1])
    for sums in out.glob("*/SHA256SUMS"):
        sums.write_text(f"{sums.read_text()}{64 * '0'}  SHA256SUMS\n")
    if not indexed:
        (out / MADE_OF).unlink()
    record = out / "pipeline/together/resources/clips/a.json"
    record.parent.mkdir(parents=True)
    record.write_text(json.dumps({"clip": str(source), "changed": 0}))
    export(out, to="yolo", out=tmp_path / "yolo")
    files = named("yolo", tmp_path / "yolo")
    assert [(file.name, number_of(file)) for file in files] == [("00001.png", 0), ("00002.png", 1)]
    assert (tmp_path / "yolo/a/00000.txt").exists()


def test_masks_from_before_crops_were_applied_get_uncropped_frames(tmp_path):
    out = add_shot(tmp_path / "out", "a", set_aperture(video(tmp_path / "a.mp4", 2), 16, 16), [0])
    export(out, to="yolo", out=tmp_path / "yolo")
    assert Image.open(tmp_path / "yolo/images/a/00000.jpg").size == SIZE[::-1]


def test_frames_that_other_tools_would_misread_are_converted(tmp_path):
    exif = Image.Exif()
    exif.update({0x0112: 6, 0x010F: "maker"})
    (tmp_path / "phone").mkdir()
    Image.fromarray(np.rot90(picture(3))).save(tmp_path / "phone/0.JPG", exif=exif)
    add_shot(tmp_path / "out", "phone", tmp_path / "phone", {"0": 0})
    add_shot(tmp_path / "out", "scan", frames(tmp_path / "scan", ["0.ppm"]), {"0": 0})
    export(tmp_path / "out", to="colmap", out=tmp_path / "set", with_frames=True)
    photo, scan = map(Image.open, named("colmap", tmp_path / "set"))
    assert photo.size == scan.size == SIZE[::-1] and scan.format == "PNG"
    assert dict(photo.getexif()) == {0x010F: "maker"}


def test_predictions_know_their_photo(tmp_path):
    photo = frames(tmp_path / "in", ["a.JPG"]) / "a.JPG"
    write_mask(tmp_path / "out/a/a.png", ids(0))
    (tmp_path / "out/a/predicted.json").write_text(json.dumps({"clip": str(photo)}))
    export(tmp_path / "out", to="yolo", out=tmp_path / "yolo")
    assert (tmp_path / "yolo/images/a/a.JPG").read_bytes() == photo.read_bytes()


def test_a_folder_of_a_later_release_is_refused(out, tmp_path):
    (out / "pipeline/format.json").write_text('{"format": 99}')
    with pytest.raises(ValueError, match=r"format\.json"):
        export(out, to="coco", out=tmp_path / "a.json")


def test_no_file_of_the_user_is_replaced(out, tmp_path):
    own = shutil.copytree(out / "cut_1", tmp_path / "set.partial")
    export(out, to="mots", out=tmp_path / "set")
    assert len(list(own.iterdir())) == 4
    (tmp_path / "link").symlink_to("nowhere")
    with pytest.raises(ValueError, match="link"):
        export(out, to="coco", out=tmp_path / "link")
    with pytest.raises(ValueError, match="late"), new_path(tmp_path / "late") as path:
        path.write_text("export")
        (tmp_path / "late").write_text("mine")
    assert (tmp_path / "late").read_text() == "mine" and not list(tmp_path.glob(".*"))


@pytest.mark.parametrize(
    ("flag", "options"),
    [
        ("--polygons", {"to": "mots", "polygons": True}),
        ("--results", {"to": "yolo", "results": True}),
        ("--with-frames", {"to": "alpha", "with_frames": True}),
        ("--with-frames", {"to": "coco", "with_frames": True}),
        ("--images", {"to": "coco", "images": "../a"}),
    ],
)
def test_flags_that_do_not_apply_are_refused(tmp_path, flag, options):
    with pytest.raises(ValueError, match=flag):
        export(tmp_path, out=tmp_path / "a.json", **options)
