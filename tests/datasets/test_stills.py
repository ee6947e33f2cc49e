"""Benchmarks of still images: archives in the official layouts, with what is odd about them."""

import io
import tarfile

import numpy as np
import pytest

from lrtl.datasets.stills import BENCHMARKS, read_stills
from tests.datasets.images import write_archive
from tests.datasets.photos import encoded, half


def write_tar(path, members):
    with tarfile.open(path, "w:gz") as archive:
        for name, data in members.items():
            about = tarfile.TarInfo(name)
            about.size = len(data)
            archive.addfile(about, io.BytesIO(data))
    return path


GREY = np.full((20, 31, 3), 90, np.uint8)


@pytest.mark.parametrize("name", ["duts", "ecssd", "omron"])
def test_images_and_masks_are_paired_by_name(name, tmp_path, capsys):
    benchmark = BENCHMARKS[name]
    images = {f"{benchmark.images}/{stem}.jpg": encoded(GREY, "jpeg") for stem in "cab"}
    images |= {f"__MACOSX/{benchmark.images}/._a.jpg": b"of a Mac"}
    truths = {"a": half(20, 31), "b": half(20, 31)[:, ::-1]}
    masks = {f"{benchmark.masks}/{stem}.png": encoded(truths[stem]) for stem in "ba"}
    if len(benchmark.archives) == 1:
        archives = [write_archive(tmp_path / "all.zip", images | masks)]
    else:
        parts = {"images.zip": images, "masks.zip": masks}
        archives = [write_archive(tmp_path / file, members) for file, members in parts.items()]
    stills = list(read_stills(name, archives))
    assert [still.name for still in stills] == ["a", "b"]  # c has no mask
    assert "2 of 3 images have a mask" in capsys.readouterr().out
    for still in stills:
        assert still.image.shape == (20, 31, 3)
        np.testing.assert_array_equal(still.truth, truths[still.name] > 0)


def test_a_mask_of_another_size_is_skipped_and_counted(tmp_path, capsys):
    members = {f"images/{stem}.jpg": encoded(GREY, "jpeg") for stem in "ab"}
    members["ground_truth_mask/a.png"] = encoded(half(9, 9))
    members["ground_truth_mask/b.png"] = encoded(half(20, 31))
    archive = write_archive(tmp_path / "all.zip", members)
    assert [still.name for still in read_stills("ecssd", [archive, archive])] == ["b"]
    assert "skipped 1 of 2" in capsys.readouterr().out


def cub(folder, masks):
    """CUB's two archives with images 12, 13 and 19, of which 12 and 19 are tested on."""
    listed = "".join(f"{i} 001.Albatross/A_{i}.jpg\n" for i in (12, 13, 19)).encode()
    images = {f"CUB_200_2011/images/001.Albatross/A_{i}.jpg": GREY for i in (19, 12, 13)}
    images = {name: encoded(pixels, "jpeg") for name, pixels in images.items()}
    images["CUB_200_2011/images/001.Albatross/A_12_rgb.jpg"] = b"a stray"
    named = {f"segmentations/001.Albatross/A_{i}.png": data for i, data in masks.items()}
    return [
        write_tar(folder / "images.tgz", images | {"CUB_200_2011/images.txt": listed}),
        write_tar(folder / "masks.tgz", named),
    ]


def test_birds_are_those_of_the_test_split_and_square(tmp_path):
    votes = np.array([[0, 51, 102, 153, 204, 255]], np.uint8).repeat(20, 0).repeat(5, 1)
    votes = np.pad(votes, ((0, 0), (0, 1)))
    stills = list(read_stills("cub", cub(tmp_path, {12: encoded(0 * votes), 19: encoded(votes)})))
    assert [still.name for still in stills] == ["001.Albatross__A_19", "001.Albatross__A_12"]
    assert stills[0].image.shape == (20, 20, 3)
    np.testing.assert_array_equal(stills[0].truth, votes[:, 6:26] >= 153)  # of most of five


def test_archives_that_are_not_the_official_ones_are_refused(tmp_path):
    with pytest.raises(ValueError, match=r"has no mask of .*A_19"):
        list(read_stills("cub", cub(tmp_path, {12: encoded(half(20, 31))})))
    (tmp_path / "cut.tgz").write_bytes((tmp_path / "images.tgz").read_bytes()[:200])
    with pytest.raises(ValueError, match="tar archive"):
        list(read_stills("cub", [tmp_path / "cut.tgz", tmp_path / "masks.tgz"]))
    other = write_archive(tmp_path / "other.zip", {"a.jpg": b""})
    with pytest.raises(ValueError, match="has no images in DUTS-TE/DUTS-TE-Image"):
        list(read_stills("duts", [other]))
    members = {
        "images/a.jpg": encoded(GREY, "jpeg"),
        "ground_truth_mask/a.png": encoded(half(9, 9)),
    }
    sizes = write_archive(tmp_path / "sizes.zip", members)
    with pytest.raises(ValueError, match=r"a is \(20, 31\) and its mask \(9, 9\)"):
        list(read_stills("ecssd", [sizes, sizes]))


@pytest.mark.long
def test_half_of_ecssd(mirror):
    archives = [mirror / name for name in BENCHMARKS["ecssd"].archives]
    if not archives[0].exists():
        pytest.skip("LRTL_MIRROR has no ECSSD-images.zip")
    names, shares = zip(
        *((s.name, s.truth.mean()) for s in read_stills("ecssd", archives)), strict=True
    )
    assert len(names) == len(set(names)) == 500
    assert 0.15 < np.mean(shares) < 0.35
