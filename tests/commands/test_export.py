"""Objects in other tools' formats, read back by the libraries that define them."""

import json
import shutil
from xml.etree import ElementTree

import av
import cv2
import numpy as np
import pytest
from PIL import Image, ImageCms
from pycocotools import mask as coco
from pycocotools.coco import COCO

from lrtl.clips.clip_masks import MADE_OF, find_clips
from lrtl.commands.export import export
from lrtl.figures.videos import write_video
from lrtl.files.images import write_mask

SIZE, FRAMES = (40, 60), 12  # frame 10 follows frame 9


@pytest.fixture
def masks(tmp_path):
    """What `lrtl segment` writes of a clip: an object that comes and goes, and one that stays."""
    folder = tmp_path / "out"
    for t in range(FRAMES):
        write_mask(folder / f"cat_objects/{t}.png", ids(t))
        write_mask(folder / f"cat/{t}.png", ids(t) > 0)
    (folder / "pipeline").mkdir()
    return folder


def ids(t: int) -> np.ndarray:
    found = np.zeros(SIZE, np.uint8)
    found[5:25, 5 + t : 20 + t] = 2
    if t % 3:
        found[30:35, 40:55], found[30:33, 2:9] = 1, 1
    return found


def test_coco_has_every_object_of_every_frame(masks, tmp_path):
    export(masks, to="coco", out=tmp_path / "coco.json", images=".png")
    read = COCO(str(tmp_path / "coco.json"))
    assert read.imgs[11]["file_name"] == "cat/10.png"
    for t in range(FRAMES):
        found = read.loadAnns(read.getAnnIds(imgIds=t + 1))
        assert [one["track_id"] for one in found] == sorted(set(ids(t).flat) - {0})
        for one in found:
            mask = ids(t) == one["track_id"]
            np.testing.assert_array_equal(read.annToMask(one), mask)
            assert one["area"] == mask.sum() == coco.area(one["segmentation"])
            assert one["bbox"] == coco.toBbox(one["segmentation"]).tolist()


def test_youtube_vis_has_every_object_once(masks, tmp_path):
    export(masks, to="youtube-vis", out=tmp_path / "vis.json")
    content = json.loads((tmp_path / "vis.json").read_text())
    (video,), (first, second) = content["videos"], content["annotations"]
    assert video["length"] == FRAMES and video["file_names"][10] == "cat/10.jpg"
    assert [one is None for one in first["segmentations"]] == [t % 3 == 0 for t in range(FRAMES)]
    runs = coco.frPyObjects(second["segmentations"][4], *SIZE)  # as TrackEval reads ground truth
    np.testing.assert_array_equal(coco.decode(runs), ids(4) == 2)
    assert (second["bboxes"][4], second["areas"][4]) == ([9, 5, 15, 20], 300)


def test_mots_has_a_line_for_every_object_in_a_frame(masks, tmp_path):
    export(masks, to="mots", out=tmp_path / "mots")
    rows = [line.split() for line in (tmp_path / "mots/cat.txt").read_text().splitlines()]
    assert len(rows) == FRAMES + 8
    number, track, kind, height, width, counts = rows[2]
    assert (number, track, kind) == ("2", "2002", "2")
    run = {"size": [int(height), int(width)], "counts": counts.encode()}
    np.testing.assert_array_equal(coco.decode(run), ids(1) == 2)


def test_yolo_has_one_outline_for_every_object(masks, tmp_path):
    """Where an object is in two parts, a line between these belongs to it, a pixel wide."""
    export(masks, to="yolo", out=tmp_path / "labels")
    lines = (tmp_path / "labels/labels/cat/1.txt").read_text().splitlines()
    assert lines == (tmp_path / "labels/cat/1.txt").read_text().splitlines()
    for number, line in enumerate(lines, 1):
        kind, *numbers = line.split()
        assert kind == "0"
        corners = np.array(numbers, float).reshape(-1, 2) * SIZE[::-1] - 0.5
        drawn = cv2.fillPoly(np.zeros(SIZE, np.uint8), [np.rint(corners).astype(np.int32)], 1)
        between = (drawn > 0) != (ids(1) == number)
        assert between.sum() == between[30:33, 9:40].sum() == 31 * (number == 1)
    assert len(lines) == 2


def test_colmap_s_masks_are_black_where_something_moves(masks, tmp_path):
    write_mask(masks / "cat/4.png", np.ones(SIZE))  # moves for too short to be an object
    export(masks, to="colmap", out=tmp_path / "masks", images=".png")
    picture = cv2.imread(str(tmp_path / "masks/cat/4.png.png"), cv2.IMREAD_UNCHANGED)
    assert not picture.any()
    picture = cv2.imread(str(tmp_path / "masks/cat/5.png.png"), cv2.IMREAD_UNCHANGED)
    np.testing.assert_array_equal(picture, np.where(ids(5) > 0, 0, 255))


def test_frames_are_named_and_counted_as_in_the_clip(masks, tmp_path):
    """Of two shots of a folder whose name has a space, and of a video of which some were used."""
    frames = tmp_path / "my clip"
    frames.mkdir()
    for t in range(2 * FRAMES):
        Image.new("RGB", SIZE[::-1]).save(frames / f"{t + 7}.png")
    for kind in ("", "_objects"):
        for t in range(FRAMES):
            write_mask(masks / f"my_clip_2{kind}/{FRAMES + t + 7}.png", ids(t))
            (masks / f"cat{kind}/{t}.png").rename(masks / f"cat{kind}/{100 + 4 * t:05d}.png")
    shots = {"my_clip_2": [str(frames), "sum"], "cat": [str(tmp_path / "cat.mp4"), "sum"]}
    (masks / MADE_OF).write_text(json.dumps(shots))
    export(masks, to="coco", out=tmp_path / "coco.json", images="png")
    files = [one["file_name"] for one in json.loads((tmp_path / "coco.json").read_text())["images"]]
    assert files[:2] == ["cat/00100.png", "cat/00104.png"]
    assert all((tmp_path / name).exists() for name in files[FRAMES:])
    export(masks, to="mots", out=tmp_path / "mots")
    for clip, first in (("cat", "101"), ("my_clip_2", str(FRAMES + 1))):
        assert (tmp_path / f"mots/{clip}.txt").read_text().split()[0] == first
    export(masks, to="cvat", out=tmp_path / "cvat")
    images = ElementTree.parse(tmp_path / "cvat/cat.xml").findall("image")
    assert [image.get("id") for image in images[:2]] == ["100", "104"]


def test_a_clip_s_own_folder_is_as_much_as_the_one_it_is_in(masks, tmp_path):
    """Its objects keep their ids, and its frames the numbers of the clip that it is a shot of."""
    made = {"cat": [str(tmp_path / "film.mp4"), "12ab"]}
    (masks / MADE_OF).write_text(json.dumps(made))
    known = find_clips(masks)
    assert known[0].masks[0].parent.name == "cat_objects" and known[0].source
    assert find_clips(masks / "cat") == find_clips(masks / "cat_objects") == known


def test_a_folder_may_be_called_as_a_video(tmp_path):
    for number in (7, 8):
        write_mask(tmp_path / f"walk.mp4/{number}.png", np.ones(SIZE))
    write_mask(tmp_path / "out/walk_mp4/8.png", np.ones(SIZE))
    (tmp_path / "out/pipeline").mkdir()
    for source, number in (("walk.mp4", "2"), ("gone.tif", "9")):
        made = {"walk_mp4": [str(tmp_path / source), "sum"]}
        (tmp_path / "out" / MADE_OF).write_text(json.dumps(made))
        export(tmp_path / "out", to="mots", out=tmp_path / number)
        assert (tmp_path / number / "walk_mp4.txt").read_text().split()[0] == number


def test_clips_without_objects_are_exported_beside_others(masks, tmp_path):
    write_mask(masks / "photo/photo.png", ids(1) > 0)
    assert [clip.name for clip in find_clips(masks)] == ["cat", "photo"]


def test_folders_without_masks_and_products_that_are_there_are_refused(masks, tmp_path):
    export(masks / "cat_objects", to="mots", out=tmp_path / "mots")
    assert (tmp_path / "mots/cat.txt").exists()
    with pytest.raises(ValueError, match="already exists"):
        export(masks, to="mots", out=tmp_path / "mots")
    with pytest.raises(ValueError, match="`lrtl segment`"):
        export(masks / "pipeline", to="coco", out=tmp_path / "new.json")


def test_cvat_has_a_mask_for_every_object_in_a_frame(masks, tmp_path):
    """Its run lengths are COCO's of the box, turned over."""
    export(masks, to="cvat", out=tmp_path / "cvat", images=".png")
    root = ElementTree.parse(tmp_path / "cvat/cat.xml").getroot()
    assert root.findtext("meta/task/labels/label/name") == "object"
    images = root.findall("image")
    assert [image.get("name") for image in images] == [f"{t}.png" for t in range(FRAMES)]
    for t, image in enumerate(images):
        found = np.zeros(SIZE, np.uint8)
        for one in image.findall("mask"):
            left, top, width, height = (int(one.get(k)) for k in ("left", "top", "width", "height"))
            runs = {"counts": [int(n) for n in one.get("rle").split(",")], "size": [width, height]}
            inside = coco.decode(coco.frPyObjects(runs, width, height)).T
            found[top : top + height, left : left + width] += int(one.get("group_id")) * inside
        np.testing.assert_array_equal(found, ids(t))


def test_alpha_plays_at_the_pace_of_its_clip(masks, tmp_path):
    """Where every third frame was used; another clip is called as a shot of this one would be."""
    clips = [tmp_path / "cat.mp4", tmp_path / "cat_1.mp4"]
    for clip, side in zip(clips, (60, 80), strict=True):
        write_video(np.zeros((3 * FRAMES, 40, side, 3), np.uint8), clip, 24)
    for kind in ("cat_objects", "cat"):
        for t in reversed(range(FRAMES)):
            (masks / kind / f"{t}.png").rename(masks / kind / f"{3 * t:05d}.png")
    export(masks, to="alpha", out=tmp_path / "alpha", clip=clips[::-1])
    with av.open(tmp_path / "alpha/cat.webm") as video:
        assert video.streams.video[0].average_rate == 8
    for kind in ("cat", "cat_objects"):
        (masks / kind).rename(masks / kind.replace("cat", "cat_1"))
    (masks / MADE_OF).write_text(json.dumps({"cat_1": [str(clips[1]), "sum"]}))
    with pytest.raises(ValueError, match=r"cat_1.*--clip"):
        export(masks, to="alpha", out=tmp_path / "other", clip=clips[:1])


def test_a_clip_may_be_called_as_its_objects_would_be(masks, tmp_path):
    for kind in ("cat", "cat_objects"):
        shutil.copytree(masks / kind, masks / kind.replace("cat", "dog_objects"))
    assert [clip.name for clip in find_clips(masks)] == ["cat", "dog_objects"]
    (masks / MADE_OF).write_text("{}")
    assert [clip.name for clip in find_clips(masks / "dog_objects")] == ["dog_objects"]


def cut_out_of(photo):
    write_mask(photo.parent / "out/cat/cat.png", ids(0) > 0)
    export(photo.parent / "out", to="alpha", out=photo.parent / "alpha", clip=[photo])
    return Image.open(photo.parent / "alpha/cat.png")


def test_the_cut_out_of_a_photo_has_its_profile_a_soft_edge_and_no_background(tmp_path):
    profile = ImageCms.ImageCmsProfile(ImageCms.createProfile("sRGB")).tobytes()
    Image.new("RGB", SIZE[::-1], (200, 40, 40)).save(tmp_path / "cat.png", icc_profile=profile)
    image = cut_out_of(tmp_path / "cat.png")
    colours, alpha = np.asarray(image)[..., :3], np.asarray(image)[..., 3]
    assert image.info["icc_profile"] == profile
    assert np.array_equal(alpha >= 128, ids(0) > 0)
    assert 0 == alpha[15, 1] < alpha[15, 4] < alpha[15, 5] < alpha[15, 8] == 255
    assert (colours[alpha > 0] == (200, 40, 40)).all() and not colours[alpha == 0].any()


@pytest.mark.parametrize("channels", [1, 3])
def test_the_cut_out_of_a_dim_photo_of_16_bits_is_not_stretched(tmp_path, channels):
    levels = np.tile(np.arange(SIZE[1], dtype=np.uint16)[:, None], (SIZE[0], 1, channels))
    cv2.imwrite(str(tmp_path / "cat.png"), 257 * levels)
    assert cut_out_of(tmp_path / "cat.png").getpixel((12, 15)) == (12, 12, 12, 255)


def test_alpha_shows_nothing_but_objects(masks, tmp_path):
    """Of the second shot of a clip."""
    for kind in ("cat_objects", "cat"):
        (masks / kind).rename(masks / kind.replace("cat", "cat_2"))
    frames = tmp_path / "cat"
    frames.mkdir()
    for t in range(FRAMES + 3):
        Image.new("RGB", SIZE[::-1], (200, 40, 40)).save(frames / f"{t}.png")
    with pytest.raises(ValueError, match=r"cat_2.*--clip"):
        export(masks, to="alpha", out=tmp_path / "alpha")
    export(masks, to="alpha", out=tmp_path / "alpha", clip=[frames])
    (frames / "5.png").unlink()
    with pytest.raises(ValueError, match="cat has no frame 5"):
        export(masks, to="alpha", out=tmp_path / "other", clip=[frames])
    decoder = av.CodecContext.create("libvpx-vp9", "r")  # FFmpeg's own leaves the channel out
    with av.open(tmp_path / "alpha/cat_2.webm") as video:
        packets = list(video.demux(video=0))
    shown = [frame.to_ndarray(format="rgba") for p in packets for frame in decoder.decode(p)]
    assert len(shown) == FRAMES
    for t, picture in enumerate(shown):
        assert ((picture[..., 3] > 127) == (ids(t) > 0)).mean() > 0.98
        assert np.abs(picture[ids(t) > 0].mean(0)[:3] - (200, 40, 40)).max() < 12
