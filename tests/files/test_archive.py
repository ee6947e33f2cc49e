"""Zip archives that are hostile or damaged."""

import stat
import tracemalloc
import zipfile

import pytest

from lrtl.files.archive import Archive
from lrtl.files.limits import TooLarge
from tests.files.helpers import patch_directory, write


@pytest.mark.parametrize(
    "name", ["../evil.jpg", "/etc/evil.jpg", "a/../../evil.jpg", "..\\evil.jpg", "C:/evil.jpg", "."]
)
def test_unsafe_names_are_refused(tmp_path, name):
    with pytest.raises(ValueError, match="unsafe member name"):
        Archive(write(tmp_path, name))


@pytest.mark.parametrize("kind", [stat.S_IFLNK, stat.S_IFCHR, stat.S_IFIFO])
def test_links_and_devices_are_refused(tmp_path, kind):
    with pytest.raises(ValueError, match="not a plain file"):
        Archive(write(tmp_path, "link.jpg", b"/etc/passwd", kind | 0o777))


def test_bombs_are_refused(tmp_path, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr("lrtl.files.archive.LARGEST_MEMBER", 2**24)
        with pytest.raises(ValueError, match=r"would unpack .* to 33554432"):
            Archive(write(tmp_path, "bomb.jpg", bytes(2**25)))
        Archive(write(tmp_path, "blank.bmp", bytes(2**24)))  # however well it is packed
    monkeypatch.setattr("lrtl.files.archive.LARGEST_TOTAL", 3)
    with pytest.raises(ValueError, match="members would unpack to 4 bytes"):
        Archive(write(tmp_path, "four.jpg"))


def test_no_more_is_unpacked_than_stated(tmp_path):
    archive = write(tmp_path, "liar.jpg", bytes(2**24))
    patch_directory(archive, 24, (1000).to_bytes(4, "little"))  # the size unpacked
    tracemalloc.start()
    with pytest.raises(ValueError, match=r"liar\.jpg is damaged"):
        Archive(archive).read("liar.jpg")
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert peak < 2**21


def test_encrypted_members_are_named(tmp_path):
    archive = write(tmp_path, "secret.jpg")
    patch_directory(archive, 8, b"\x01")
    with pytest.raises(ValueError, match=r"secret\.jpg is damaged .*encrypted"):
        Archive(archive).read("secret.jpg")


def test_members_are_read_and_missing_ones_named(tmp_path):
    archive = Archive(write(tmp_path, "a/b.jpg"))
    assert archive.names("a", (".jpg",)) == ["a/b.jpg"]
    assert archive.read("a/b.jpg") == b"data"
    with pytest.raises(ValueError, match=r"evil\.zip has no c\.jpg"):
        archive.read("c.jpg")


def test_hidden_members_are_no_frames(tmp_path):
    """As macOS puts one beside every file."""
    with zipfile.ZipFile(tmp_path / "a.zip", "w") as archive:
        for name in ("0.jpg", "._0.jpg", "1.jpg", "._1.jpg"):
            archive.writestr(f"frames/dog/{name}", b"data")
    frames = Archive(tmp_path / "a.zip").frames("frames", "dog", (".jpg",))
    assert frames == ["frames/dog/0.jpg", "frames/dog/1.jpg"]


DAMAGED_LISTINGS = {  # offsets and bytes in the first entry, of the kinds that fuzzing found
    "unknown version": [(6, b"\x4c")],
    "name that is not UTF-8": [(9, b"\x08"), (46, b"\xff")],
    "empty name": [(46, b"\0")],
    "unknown compression": [(10, b"\x63")],
    "deflate called bzip2": [(10, b"\x0c")],
}


@pytest.mark.parametrize("kind", DAMAGED_LISTINGS)
def test_damaged_listings_name_the_archive(tmp_path, kind):
    path = write(tmp_path, "a.jpg")
    for offset, value in DAMAGED_LISTINGS[kind]:
        patch_directory(path, offset, value)
    with pytest.raises(ValueError, match=r"evil\.zip"):
        Archive(path).read("a.jpg")


@pytest.mark.parametrize("offset", [7, 30, 45])  # a name's encoding, the name, the packed data
def test_damaged_members_name_the_archive(tmp_path, offset):
    with zipfile.ZipFile(tmp_path / "a.zip", "w", zipfile.ZIP_LZMA) as archive:
        archive.writestr("é.jpg", bytes(range(200)))
    assert Archive(tmp_path / "a.zip").read("é.jpg") == bytes(range(200))
    data = bytearray((tmp_path / "a.zip").read_bytes())
    data[offset] ^= 0xFF
    (tmp_path / "a.zip").write_bytes(data)
    with pytest.raises(ValueError, match=r"a\.zip"):
        Archive(tmp_path / "a.zip").read("é.jpg")


def test_no_more_lzma_is_unpacked_than_stated(tmp_path):
    with zipfile.ZipFile(tmp_path / "a.zip", "w", zipfile.ZIP_LZMA) as archive:
        archive.writestr("liar.jpg", bytes(2**24))
    patch_directory(tmp_path / "a.zip", 24, (1000).to_bytes(4, "little"))
    tracemalloc.start()
    with pytest.raises(ValueError, match=r"liar\.jpg"):
        Archive(tmp_path / "a.zip").read("liar.jpg")
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert peak < 2**23 + 2**21  # its dictionary takes 8 MiB


@pytest.mark.parametrize("names", [["a", "b", "c"], ["a" * 600]])
def test_long_listings_are_refused_before_they_are_parsed(tmp_path, monkeypatch, names):
    with zipfile.ZipFile(tmp_path / "a.zip", "w") as archive:
        for name in names:
            archive.writestr(name, b"")
    monkeypatch.setattr("lrtl.files.archive.MAX_MEMBERS", 2)
    monkeypatch.setattr(zipfile, "ZipInfo", None)
    with pytest.raises(TooLarge, match=r"a\.zip"):
        Archive(tmp_path / "a.zip")


def test_folders_of_a_very_deep_name(tmp_path):
    archive = Archive(write(tmp_path, "a/" * 30_000 + "b.jpg"))
    assert archive.folders("a/a") == archive.folders(".") == ["a"]
    assert archive.folders("b") == []
