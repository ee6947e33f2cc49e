"""Masks that a user changed reach every export, or are named."""

import shutil

import numpy as np
import pytest
from PIL import Image

from lrtl.files.images import write_mask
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
