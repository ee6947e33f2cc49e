"""Masks that a user changed reach every export, or are named."""

import shutil

import cv2
import numpy as np
import pytest
from PIL import Image

from lrtl.clips.clip_masks import find_clips
from lrtl.clips.shot_data.shot import ShotData
from lrtl.files.images import write_mask
from lrtl.files.whole import write_sums
from tests.clips.export.outputs import FORMATS, SIZE, add_shot, exported, ids, video


@pytest.fixture
def out(tmp_path):
    return add_shot(tmp_path / "out", "a", video(tmp_path / "a.mp4", 4), range(4))


@pytest.mark.parametrize("to", FORMATS)
def test_corrections_in_either_folder_reach_every_format(out, to, capsys):
    expected = [ids(t) for t in range(4)]
    expected[1][20:28] = 0  # an object is erased
    expected[2][14:18, 4:14] = 1  # another is extended
    expected[3][:, 34:] = 0
    for t in (1, 2):
        write_mask(out / f"a/{t:05d}.png", expected[t] > 0)
    write_mask(out / "a_objects/00003.png", expected[3])
    found = exported(out, to)
    np.testing.assert_array_equal(found, np.sign(expected) if to in FORMATS[-2:] else expected)
    said = capsys.readouterr().out
    assert all(f"0000{t}.png" in said for t in (1, 2, 3)) and "00000.png" not in said


def test_painted_objects_continue_a_neighbour_or_get_one_new_id(out):
    expected = [ids(t) for t in range(4)]
    for t in (1, 2):
        expected[t][22:30, t : t + 6] = 3
    expected[0][:, 33:35] = 0  # in two parts
    for t in range(3):
        write_mask(out / f"a/{t:05d}.png", expected[t] > 0)
    white = np.array(Image.open(out / "a_objects/00003.png").convert("RGB"))
    white[expected[3] == 2] = 255
    Image.fromarray(white).save(out / "a_objects/00003.png")
    np.testing.assert_array_equal(exported(out, "coco"), expected)


def transparent(image):
    rgba = np.array(image.convert("RGBA"))
    rgba[np.array(image) == 0] = 255, 255, 255, 0
    return Image.fromarray(rgba)


SAVED = {
    "RGB": lambda image: image.convert("RGB"),
    "transparent": transparent,
    "grey": lambda image: image.convert("L"),
    "ids as grey": lambda image: Image.fromarray(np.array(image)),
    "16 bits": lambda image: Image.fromarray(np.array(image, np.uint16)),
    "black and white": lambda image: Image.fromarray(np.array(image) > 0),
    "reordered palette": lambda image: image.convert("RGB").quantize(3),
    "black palette": lambda image: image.putpalette(bytes(768)) or image,
}


@pytest.mark.parametrize("folder", ["a", "a_objects"])
@pytest.mark.parametrize("how", SAVED)
def test_editors_may_save_in_any_mode(out, folder, how):
    path, expected = out / folder / "00001.png", ids(1)
    expected[4:8] = 0
    write_mask(path, expected > 0 if folder == "a" else expected)
    SAVED[how](Image.open(path)).save(path)
    np.testing.assert_array_equal(exported(out, "mots")[1], expected)


def test_deleted_added_and_stray_files(out, capsys):
    (out / "a_objects/00001.png").unlink()
    for name in ("00002 copy.png", "00002.jpg", "._00002.png"):
        shutil.copy(out / "a/00002.png", out / "a" / name)
    write_mask(out / "a/00004.png", ids(4) > 0)
    np.testing.assert_array_equal(exported(out, "cvat"), [ids(t) for t in (0, 2, 3, 4)])
    said = capsys.readouterr().out
    assert all(name in said for name in ("00001.png", "00002 copy.png", "00002.jpg", "00004.png"))


@pytest.mark.parametrize("checksums", [True, False])
def test_the_foreground_decides_where_both_disagree(out, capsys, checksums):
    write_mask(out / "a/00001.png", ids(1) == 1)
    write_mask(out / "a_objects/00001.png", 3 * ids(1))
    for record in [] if checksums else list(out.glob("*/SHA256SUMS")):
        record.unlink()
    np.testing.assert_array_equal(exported(out, "coco")[1], 3 * (ids(1) == 1))
    assert any("a_objects" in s and "/a:" in s for s in capsys.readouterr().out.splitlines())


def test_a_resized_mask_is_refused(out):
    write_mask(out / "a/00001.png", np.ones(SIZE[::-1]))
    with pytest.raises(ValueError, match=r"a/00001\.png"):
        exported(out, "coco")


def crowd(numbers):
    """Give each number a block of 2 x 2 pixels; the blocks touch."""
    return np.pad(numbers, (0, 384 - len(numbers))).reshape(16, 24).repeat(2, 0).repeat(2, 1)


def with_ids(out, original):
    """Give all frames the same objects, and return the file of the second frame's ids."""
    for t in range(4):
        write_mask(out / f"a/{t:05d}.png", original > 0)
        write_mask(out / f"a_objects/{t:05d}.png", original)
    for folder in ("a", "a_objects"):
        write_sums(out / folder)
    return out / "a_objects/00001.png"


def read_back(out):
    (clip,) = find_clips(out)
    return [*ShotData(out, clip.name, is_frame=lambda _: True).read()]


def with_davis_palette(image):
    colours = [*image.getpalette()[:66], *np.arange(22, 256).repeat(3).tolist()]
    return image.putpalette(colours) or image


KEEP_IDS = {
    "indexed": lambda image: image,
    "DAVIS's palette": with_davis_palette,
    "reversed palette": lambda image: image.remap_palette(range(255, -1, -1)),
    **{how: SAVED[how] for how in ("RGB", "transparent", "ids as grey", "16 bits")},
}


@pytest.mark.parametrize("how", KEEP_IDS)
@pytest.mark.parametrize("numbers", [range(1, 256), [7], [56, 63], [64], [128], [192], [255]])
def test_an_edit_changes_no_other_pixel_of_any_id(out, how, numbers):
    path = with_ids(out, expected := crowd(numbers))
    expected[0, 0] = 0
    write_mask(path, expected)
    KEEP_IDS[how](Image.open(path)).save(path)
    np.testing.assert_array_equal(read_back(out)[1][0], expected)


@pytest.mark.parametrize("first", [200, 70_000])
@pytest.mark.parametrize("alpha", [False, True])
def test_wide_ids_survive_an_editor_that_keeps_their_depth(out, first, alpha):
    path = with_ids(out, expected := crowd(range(first, first + 300)))
    pixels = cv2.imread(str(path), cv2.IMREAD_COLOR | cv2.IMREAD_ANYDEPTH)
    pixels[0, 0] = expected[0, 0] = 0
    cv2.imwrite(str(path), cv2.cvtColor(pixels, cv2.COLOR_BGR2BGRA) if alpha else pixels)
    np.testing.assert_array_equal(read_back(out)[1][0], expected)


@pytest.mark.parametrize(("count", "mode"), [(255, "L"), (300, "L"), (300, "RGB")])
def test_a_save_that_has_merged_ids_is_refused(out, count, mode):
    path = with_ids(out, crowd(range(1, count + 1) if count > 255 else range(129, count)))
    Image.open(path).convert(mode).save(path)
    with pytest.raises(ValueError, match=r"a_objects/00001\.png .*save it"):
        read_back(out)


def test_an_indexed_mask_among_masks_of_16_bits_may_be_saved_as_rgb(out):
    write_mask(path := with_ids(out, crowd([1, 300])), expected := crowd([1, 64]))
    Image.open(path).convert("RGB").save(path)
    np.testing.assert_array_equal(read_back(out)[1][0], expected)


def test_the_listed_ids_count_if_every_mask_was_edited(out):
    with_ids(out, original := crowd([1, 300]))
    (out / "a_objects/objects.json").write_text('{"found": {"1": {}, "300": {}}}')
    for path in out.glob("a_objects/*.png"):
        Image.fromarray(np.uint8(original // 257)).save(path)
    with pytest.raises(ValueError, match="16 bits"):
        read_back(out)


def test_grey_levels_are_all_read_as_brightness_even_if_one_is_an_id_too(out):
    path = with_ids(out, expected := crowd([1, 2, 38]))  # 38 is the brightness of the first colour
    Image.open(path).convert("L").save(path)
    np.testing.assert_array_equal(read_back(out)[1][0], expected)


@pytest.mark.parametrize("folder", ["a", "a_objects"])
def test_an_edit_leaves_foreground_without_an_id_as_it_was(out, folder):
    speck = np.zeros(SIZE, bool)
    speck[29:31, 2:4] = True
    for t in range(4):
        write_mask(out / f"a/{t:05d}.png", speck | (ids(t) > 0))
    write_sums(out / "a")
    write_mask(out / folder / "00001.png", (ids(1) == 1) | (speck & (folder == "a")))
    objects, foreground = read_back(out)[1]
    assert np.array_equal(objects, ids(1) == 1) and np.array_equal(
        foreground, speck | (objects > 0)
    )


@pytest.fixture
def photo(tmp_path):
    """The file of a photo's mask, which has two objects, as `lrtl predict` writes it."""
    write_mask(path := tmp_path / "out/a/a.png", np.pad(ids(0), 100) > 0)
    path.with_name("objects.json").write_text("{}")
    write_sums(path.parent)
    return path


def test_a_speck_in_a_photo_joins_the_nearest_object_as_a_whole(photo):
    expected = np.pad(ids(0), 100)
    expected[0, 0] = expected[116, 116:122] = 1  # the last of these pixels is nearer to the other
    expected[200:202, 200:202] = 2
    write_mask(photo, expected > 0)
    write_sums(photo.parent)
    np.testing.assert_array_equal(read_back(photo.parents[1])[0][0], expected)


@pytest.mark.parametrize("how", ["RGB", "grey", "black and white"])
def test_an_edit_keeps_the_objects_of_a_photo_apart(photo, how):
    SAVED[how](Image.open(photo)).save(photo)
    np.testing.assert_array_equal(read_back(photo.parents[1])[0][0], np.pad(ids(0), 100))


def test_a_new_colour_in_a_photo_is_one_more_object(photo):
    painted, expected = np.uint8(np.pad(ids(0), 100) > 0), np.pad(np.take([0, 1, 3], ids(0)), 100)
    painted[:2, :2] = expected[:2, :2] = 2
    write_mask(photo, painted)
    np.testing.assert_array_equal(read_back(photo.parents[1])[0][0], expected)
