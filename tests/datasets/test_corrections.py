"""The folder `Corrections` of a user's dataset."""

import numpy as np
import pytest
from PIL import Image

from lrtl.datasets.corrections import open_corrections_of
from lrtl.datasets.folder_rules import LayoutError
from lrtl.datasets.layout import VOID, Sequence, write_sequence
from lrtl.datasets.video_folder import open_folder
from lrtl.files.images import encode_jpeg, write_mask

OBJECT = np.pad(np.ones((8, 8), np.uint8), [(4, 12), (10, 14)])
FRAMES = "JPEGImages/a/f1.jpg", "JPEGImages/a/f2.jpg"


def listed(root, *names):
    for name in names:
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).touch()
    return open_folder(root)


@pytest.fixture
def video(tmp_path):
    frames = [(f"f{t}", encode_jpeg(np.full((24, 32, 3), 60 * t, np.uint8))) for t in range(3)]
    write_sequence(tmp_path / "a", "mine", "a", frames, [], {})
    return Sequence.open(tmp_path / "a")


@pytest.mark.parametrize(("footage", "frame"), [(FRAMES, "f2"), (["a.mp4"], "00007")])
def test_corrections_are_neither_footage_nor_annotations(tmp_path, caplog, footage, frame):
    mask = f"Corrections/a/{frame}.png"
    folder = listed(tmp_path, *footage, mask, "Corrections/a/SHA256SUMS")
    folder.check()
    assert folder.corrections == {"a": [tmp_path / mask]}
    assert (folder.SEQUENCES, folder.SCORED) == (("a",), ())
    assert len(folder.archive_of("a")) == 1 and not caplog.text


@pytest.mark.parametrize(
    ("footage", "mask", "remedy"),
    [
        (FRAMES, "f1.png", "has no sequence; corrections are named"),
        (FRAMES, "b/f1.png", "belongs to no sequence; rename it to one of a"),
        (FRAMES, "a/00001.png", "rename it to .*a/f1.png"),
        (FRAMES, "a/f3.png", "has no frame among"),
        (FRAMES, "a/f1.jpg", "lossy format"),
        (["a.mp4"], "a/7.png", "frames count from 00000.png"),
        (["a.mp4"], "a/00007 copy.png", "frames count from 00000.png"),
        (["a.mp4"], "a/00007.jpg", "lossy format"),
    ],
)
def test_a_misnamed_correction_is_refused_only_when_it_is_needed(tmp_path, footage, mask, remedy):
    folder = listed(tmp_path, *footage, f"Corrections/{mask}")
    folder.check()
    with pytest.raises(LayoutError, match=f"Corrections/{mask[0]}.*{remedy}"):
        _ = folder.corrections


@pytest.mark.parametrize("name", ["Correction/a/f1.png", "Corrections/a/f1.xcf"])
def test_files_that_may_be_meant_as_corrections_are_named(tmp_path, caplog, name):
    assert not listed(tmp_path, *FRAMES, name).corrections
    assert f"Not trained on: {tmp_path}/Correction" in caplog.text


@pytest.mark.parametrize("colour", [1, 255, (255, 255, 255), (128, 0, 0), (0, 200, 0, 255)])
def test_any_paint_is_foreground(video, tmp_path, colour):
    Image.fromarray(np.uint8(np.multiply.outer(OBJECT, colour))).save(path := tmp_path / "f2.png")
    (one,) = open_corrections_of(video, [path])
    assert (one.name, one.neighbours()) == ("f2", [0, 1]) and np.array_equal(one.label(), OBJECT)
    assert np.array_equal(one.picture(), video.frame(2))


def test_white_on_an_indexed_mask_is_foreground(video, tmp_path):
    write_mask(path := tmp_path / "f0.png", OBJECT + VOID * np.roll(OBJECT, 8, 1))
    label = open_corrections_of(video, [path])[0].label()
    assert np.array_equal(label, OBJECT + np.roll(OBJECT, 8, 1))


def test_a_mask_that_was_erased_to_transparency_is_empty(video, tmp_path):
    Image.new("RGBA", (32, 24), (128, 0, 0, 0)).save(path := tmp_path / "f0.png")
    assert not open_corrections_of(video, [path])[0].label().any()


def test_a_correction_of_another_frame_is_refused(video, tmp_path):
    with pytest.raises(ValueError, match=r"f9\.png.*has no frame among"):
        open_corrections_of(video, [tmp_path / "f9.png"])
