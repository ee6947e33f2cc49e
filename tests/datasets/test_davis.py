"""DAVIS-2016 from archives in the official layout, whole and damaged."""

import io
import json
import zipfile

import numpy as np
import pytest
from PIL import Image

from lrtl.datasets import davis
from lrtl.datasets.layout import Sequence
from lrtl.files.archive import Archive
from lrtl.files.images import PALETTE
from tests.datasets.helpers import make_archive
from tests.datasets.images import encoded

PUBLISHED = {
    **{"blackswan": 50, "bmx-trees": 80, "camel": 90, "car-roundabout": 75, "cows": 104},
    **{"dance-twirl": 90, "dog": 60, "drift-chicane": 52, "goat": 90, "kite-surf": 50},
}


@pytest.mark.parametrize("mode", ["L", "RGBA"])
def test_sequence_is_laid_out(tmp_path, mode):
    archive = make_archive(tmp_path / "DAVIS-data.zip", mode=mode)
    davis.prepare("dog", archive, tmp_path / "dog")
    sequence = Sequence.open(tmp_path / "dog")
    assert sequence.frames == sequence.annotated == ("00000", "00001", "00002")
    assert sequence.frame(1).shape == (24, 32, 3)
    mask = sequence.mask(0)
    assert mask.sum() == 8 * 14
    assert set(np.unique(mask)) == {0, 1}
    about = json.loads((tmp_path / "dog" / "sequence.json").read_text())
    assert about["dataset"] == "davis"
    original = zipfile.ZipFile(archive).read(f"{davis.FRAMES}/dog/00001.jpg")
    assert (tmp_path / "dog" / "frames" / "00001.jpg").read_bytes() == original


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"masks": (0, 1, 7)}, "mask 00007 .*frame"),
        ({"masks": (0, 1)}, r"DAVIS-data.zip has 3 frames and 2 masks of dog, expected one for"),
        (
            {"masks": ()},
            "0 masks of dog.*official archive",
        ),
        ({"frames": 1, "masks": (0,)}, "dog has 1 frame"),
        ({"size": (20, 32)}, r"mask 00000 is \(20, 32\), its frame \(24, 32\)"),
    ],
)
def test_inconsistent_sequences_are_refused(tmp_path, arguments, message):
    archive = make_archive(tmp_path / "DAVIS-data.zip", **arguments)
    with pytest.raises(ValueError, match=message):
        davis.prepare("dog", archive, tmp_path / "dog")
    assert not (tmp_path / "dog").exists()


def test_a_sequence_the_archive_lacks(tmp_path):
    archive = make_archive(tmp_path / "DAVIS-data.zip")
    with pytest.raises(ValueError, match=r"no sequence 'goat', it has dog; .*sequences=NAME"):
        davis.prepare("goat", archive, tmp_path / "goat")


def test_truncated_archives_are_named(tmp_path):
    archive = make_archive(tmp_path / "DAVIS-data.zip")
    archive.write_bytes(archive.read_bytes()[:-100])
    with pytest.raises(ValueError, match=r"DAVIS-data\.zip .*zip archive.*fetch"):
        davis.prepare("dog", archive, tmp_path / "dog")


def test_damaged_members_are_named(tmp_path):
    archive = make_archive(tmp_path / "DAVIS-data.zip")
    data = bytearray(archive.read_bytes())
    data[200] ^= 0xFF
    archive.write_bytes(data)
    with pytest.raises(ValueError, match=r"dog/00000\.jpg is damaged"):
        davis.prepare("dog", archive, tmp_path / "dog")


def test_unreadable_images_are_named(tmp_path):
    archive = make_archive(tmp_path / "DAVIS-data.zip", masks=(0, 1))
    with zipfile.ZipFile(archive, "a") as more:
        more.writestr(f"{davis.MASKS}/dog/00002.png", b"no image")
    with pytest.raises(ValueError, match=r"DAVIS-data\.zip: .*dog/00002\.png is not a readable"):
        davis.prepare("dog", archive, tmp_path / "dog")
    with zipfile.ZipFile(archive, "a") as more:
        more.writestr(f"{davis.FRAMES}/dog/00003.jpg", b"no image")
        more.writestr(f"{davis.MASKS}/dog/00003.png", b"no image")
    with pytest.raises(ValueError, match=r"davis/dog: frame 00003 .*image"):
        davis.prepare("dog", archive, tmp_path / "dog")
    assert not (tmp_path / "dog").exists()


def test_the_faintest_colour_of_a_mask_is_foreground(tmp_path):
    archive = make_archive(tmp_path / "DAVIS-data.zip", masks=(0, 1))
    faint = np.zeros((24, 32, 3), np.uint8)
    faint[3:6, 3:6, 2] = 1
    with zipfile.ZipFile(archive, "a") as more:
        more.writestr(f"{davis.MASKS}/dog/00002.png", encoded(faint, "PNG"))
    davis.prepare("dog", archive, tmp_path / "dog")
    assert Sequence.open(tmp_path / "dog").mask(2).sum() == 9


@pytest.mark.parametrize("void", [True, False])
def test_ids_of_davis_2017_are_one_foreground_and_it_is_said(tmp_path, capsys, void):
    archive = make_archive(tmp_path / "DAVIS-data.zip", masks=(0,))
    ids = np.zeros((24, 32), np.uint8)
    ids[2:6, 2:6], ids[2:6, 8:12] = 1, 2
    ids[6, 2:12] = 255 * void
    for t, shown in enumerate((ids, np.where(ids == 255, ids, 0)), 1):
        image, buffer = Image.fromarray(shown, "P"), io.BytesIO()
        image.putpalette(PALETTE)
        image.save(buffer, "PNG")
        with zipfile.ZipFile(archive, "a") as more:
            more.writestr(f"{davis.MASKS}/dog/{t:05d}.png", buffer.getvalue())
    davis.prepare("dog", archive, tmp_path / "dog")
    said = "dog: masks have the ids 1, 2" + ", 255" * void + ", as in DAVIS-2017; all objects "
    said += "together are the foreground" + "; 255 is void and does not count" * void + "\n"
    assert capsys.readouterr().out == said
    sequence = Sequence.open(tmp_path / "dog")
    assert sequence.mask(0).sum() == 8 * 14
    np.testing.assert_array_equal(sequence.mask(1), np.where(ids == 255, 255, ids > 0))
    np.testing.assert_array_equal(sequence.mask(2), np.where(ids == 255, 255, 0))


def test_lists_are_those_of_davis_2016():
    assert (len(davis.SEQUENCES), len(davis.SCORED)) == (50, 20)
    assert set(davis.SCORED) < set(davis.SEQUENCES)


@pytest.mark.long
def test_real_archive(mirror, tmp_path):
    davis.prepare("dog", mirror / "DAVIS-data.zip", tmp_path / "dog")
    sequence = Sequence.open(tmp_path / "dog")
    assert (len(sequence.frames), len(sequence.annotated)) == (60, 60)
    assert sequence.frame(0).shape == (480, 854, 3)
    assert 0.02 < sequence.mask(30).mean() < 0.3


@pytest.mark.long
def test_the_real_archive_has_the_published_frames_and_a_mask_of_each(mirror):
    source = Archive(mirror / "DAVIS-data.zip")
    names = source.folders(davis.FRAMES)
    assert set(names) <= set(davis.SEQUENCES)
    found = {name: len(source.frames(davis.FRAMES, name, (".jpg",))) for name in names}
    assert PUBLISHED.items() <= found.items()
    assert all(davis.EXTENTS[name].frames == (count,) for name, count in found.items())
    assert found == {name: len(source.names(f"{davis.MASKS}/{name}", (".png",))) for name in names}
