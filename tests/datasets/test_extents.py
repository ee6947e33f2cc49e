"""Copies of a benchmark are compared with the published lengths and sizes of its videos."""

import shutil

import numpy as np
import pytest

from lrtl.datasets import davis, fbms59, segtrackv2
from lrtl.datasets.layout import Sequence
from lrtl.datasets.registry import DATASETS, alteration, extent_of, prepare
from lrtl.evaluate.score import score
from lrtl.files.archive import Archive
from tests.datasets.helpers import FIRST, colour, girl, make_archive
from tests.datasets.images import write_archive


def sequence(dataset, name, frames, masks, size):
    stems = tuple(map(str, range(frames)))
    return Sequence(None, dataset, name, stems, stems[:masks], *size, None)


@pytest.mark.parametrize(
    ("copy", "difference"),
    [
        (("davis", "blackswan", 50, 50, (480, 854)), ""),
        (("davis", "blackswan", 20, 20, (480, 854)), "blackswan has 20 frames instead of 50"),
        (("davis", "libby", 49, 49, (128, 224)), "libby has 224 x 128 pixels instead of 854 x 480"),
        (("fbms59", "cars3", 19, 2, (480, 640)), "cars3 has 2 masks instead of 3"),
        (("fbms59", "camel01", 100, 6, (10, 10)), ""),  # its size is not known
        (("segtrackv2", "worm", 154, 154, (10, 10)), ""),
        (("segtrackv2", "worm", 243, 243, (10, 10)), ""),
        (("segtrackv2", "worm", 99, 99, (10, 10)), "worm has 99 frames instead of 154 or 243"),
        (("mine", "blackswan", 20, 20, (10, 10)), ""),
    ],
)
def test_a_difference_is_named(copy, difference):
    assert alteration(sequence(*copy)) == difference


def test_davis_has_the_published_numbers_of_frames():
    frames = {name: max(extent.frames) for name, extent in davis.EXTENTS.items()}
    assert (sum(frames.values()), sum(map(frames.get, davis.SCORED))) == (3455, 1376)


@pytest.mark.parametrize("is_unpacked", [False, True])
def test_a_short_copy_of_davis_is_prepared_and_scored_with_a_warning(tmp_path, capsys, is_unpacked):
    shutil.unpack_archive(archive := make_archive(tmp_path / davis.ARCHIVE), tmp_path)
    prepare("davis", "dog", out := tmp_path / "dog", [tmp_path if is_unpacked else archive])
    warning = capsys.readouterr().out
    for part in ("Warning", str(out), "3 frames instead of 60", "32 x 24", davis.ARCHIVE):
        assert part in warning
    assert score([out], [out / "masks"])["J"].tolist() == [1, 1, 1]
    assert capsys.readouterr().out == warning


@pytest.mark.parametrize(
    ("dataset", "name", "files", "difference"),
    [
        ("fbms59", "cars3", colour() | {FIRST: None}, "2 masks instead of 3"),
        ("fbms59", "cars3", colour() | {"Trainingset/cars3/cars3_0004.jpg": None}, "18 frames"),
        ("segtrackv2", "girl", girl(20), "20 frames instead of 21"),
    ],
)
def test_other_short_copies_get_the_warning(tmp_path, capsys, dataset, name, files, difference):
    archive = write_archive(tmp_path / "copy.zip", {k: v for k, v in files.items() if v})
    prepare(dataset, name, tmp_path / name, [archive])
    assert f"{name} has {difference}" in capsys.readouterr().out
    assert Sequence.open(tmp_path / name).annotated


@pytest.mark.long
@pytest.mark.parametrize(
    ("dataset", "name", "objects"),
    [
        ("davis", "bmx-bumps", 1),
        ("fbms59", "cars3", 2),  # as its definition file counts them
        ("fbms59", "marple8", 2),
        ("fbms59", "cars1", 2),
        ("segtrackv2", "bmx", 2),
        ("segtrackv2", "soldier", 1),
    ],
)
def test_a_real_video_is_read_as_published(mirror, tmp_path, capsys, dataset, name, objects):
    archive = mirror / DATASETS[dataset].archive_of(name).rpartition("/")[2]
    if not archive.exists() or not any(f"/{name}/" in one for one in Archive(archive).members):
        pytest.skip(f"LRTL_MIRROR has no {archive.name} with {name}")
    prepare(dataset, name, out := tmp_path / name, [archive])
    assert "Warning" not in capsys.readouterr().out
    video = Sequence.open(out)
    assert video.size == extent_of(dataset, name).size
    masks = np.stack([video.mask(video.frames.index(stem)) for stem in video.annotated])
    assert len(np.unique(masks)) == 1 + objects and 0.005 < (masks > 0).mean() < 0.5
    rows = score([out], [out / "masks"])
    assert (rows["J"] == 1).all() and len(rows) == max(extent_of(dataset, name).masks)
    assert not rows["released"].iloc[-1]


@pytest.mark.parametrize("data", [davis, fbms59, segtrackv2])
def test_every_video_of_the_papers_benchmarks_has_an_extent(data):
    assert (*data.EXTENTS,) == data.SEQUENCES
