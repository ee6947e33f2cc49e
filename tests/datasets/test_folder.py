"""A user's folder as a dataset: layouts, kinds of annotation, errors and later edits."""

import os
import re
import shutil

import numpy as np
import pytest
import yaml
from PIL import Image

from lrtl.datasets.folder import Folder, folder_changes
from lrtl.datasets.layout import Sequence
from lrtl.datasets.registry import prepare
from lrtl.evaluate.score import score_masks
from lrtl.files.images import write_mask
from lrtl.files.tables import read_csv
from lrtl.settings.loading import load_config

IDS = np.tile(np.arange(3, dtype=np.uint8).repeat(8), (16, 1))


def save(path, pixels=IDS):
    path.parent.mkdir(parents=True, exist_ok=True)
    Image.fromarray(pixels).save(path)


@pytest.fixture
def root(tmp_path):
    for name in ("1.jpg", "2.JPG", "10.png"):
        save(tmp_path / "JPEGImages/a" / name, 100 * IDS)
    write_mask(tmp_path / "Annotations/a/1.png", IDS)
    return tmp_path


def prepared(root):
    prepare("mine", "a", root / "out/a", [root / name for name in Folder(root).archive_of("a")])
    return Sequence.open(root / "out/a")


@pytest.mark.parametrize("levelled", [[], ["JPEGImages"], ["JPEGImages", "Annotations"]])
def test_frames_are_in_natural_order_with_or_without_480p(root, levelled):
    original = (root / "JPEGImages/a/1.jpg").read_bytes()
    for name in ("._1.jpg", "Thumbs.db"):
        (root / "JPEGImages/a" / name).touch()
    for kind in levelled:
        os.renames(root / kind / "a", root / kind / "480p/a")
    sequence = prepared(root)
    assert (sequence.frames, sequence.annotated) == (("1", "2", "10"), ("1",))
    assert (sequence.folder / "frames/1.jpg").read_bytes() == original
    assert np.array_equal(sequence.mask(0), IDS)


@pytest.mark.parametrize(
    ("values", "ids"),
    [
        (np.array([False, True, True]), [0, 1, 1]),
        (np.uint8([0, 255, 255]), [0, 1, 1]),
        (np.uint8([0, 0, 0]), [0, 0, 0]),
        (np.uint8([0, 3, 255]), [0, 3, 255]),
        (np.uint8([0, 128, 255]), [0, 1, 2]),
        (np.uint16([0, 1000, 65535]), [0, 1, 2]),
        (np.uint8([[0, 0, 0], [0, 0, 255], [128, 0, 0]]), [0, 1, 2]),
        (np.uint8([[255, 0], [255, 255], [0, 255]]), [0, 1, 0]),
    ],
)
def test_kinds_of_annotation(root, values, ids):
    save(root / "Annotations/a/1.png", values[IDS])
    assert np.array_equal(prepared(root).mask(0), np.array(ids)[IDS])


@pytest.mark.parametrize(
    ("old", "new", "named"),
    [
        ("JPEGImages", "images", "JPEGImages/SEQUENCE"),
        ("Annotations", "annotation", "Annotations"),
        ("Annotations/a", "Annotations/b", "JPEGImages/b"),
        ("Annotations/a/1.png", "Annotations/1.png", "Annotations/SEQUENCE"),
        ("Annotations/a/1.png", "Annotations/a/01.png", "JPEGImages/a/01.jpg"),
        ("Annotations/a/1.png", "Annotations/a/1.jpg", "Annotations/a/1.png"),
        ("Annotations/a/1.png", "Annotations/a/cat/1.png", "Annotations/a/1.png"),
        ("JPEGImages/a/10.png", "JPEGImages/a/1.png", "JPEGImages/a/1.png"),
        ("JPEGImages/a/10.png", "JPEGImages/b/10.png", "JPEGImages/b/00000.jpg"),
        ("JPEGImages/a/10.png", "JPEGImages/b,c/10.png", "JPEGImages/b,c:"),
    ],
)
def test_a_wrong_layout_names_the_expected_path(root, old, new, named):
    os.renames(root / old, root / new)
    with pytest.raises(ValueError, match=re.escape(str(root / named))):
        Folder(root)


@pytest.mark.parametrize("name", ["JPEGImages/a/10.png", "Annotations/a/1.png"])
@pytest.mark.parametrize("spoil", [lambda p: save(p, IDS[:8]), lambda p: p.write_text("no image")])
def test_a_bad_file_is_named(root, name, spoil):
    spoil(root / name)
    with pytest.raises(ValueError, match=name):
        prepared(root)
    assert not (root / "out/a").exists()


def test_a_soft_mask_is_refused(root):
    save(root / "Annotations/a/1.png", np.arange(IDS.size).astype(np.uint8).reshape(IDS.shape))
    with pytest.raises(ValueError, match="Annotations/a/1"):
        prepared(root)


def test_content_decides_what_has_changed(root):
    source = yaml.safe_load((prepared(root).folder / "sequence.json").read_text())["source"]
    folders = root / "JPEGImages/a", root / "Annotations/a"
    os.utime(folders[0] / "1.jpg", (0, 0))
    assert folder_changes(source, *folders) == []
    assert folder_changes(source, folders[0]) == ["Annotations has changed"]
    save(folders[0] / "1.jpg", 50 * IDS)
    assert str(folders[0]) in folder_changes(source, *folders)[0]


def test_a_single_annotation_of_the_first_frame_is_scored(root):
    prepared(root)
    write_mask(root / "masks/a/1.png", IDS == 1)
    score_masks(root / "masks", "mine", root / "out", out=root / "scores.csv")
    assert read_csv(root / "scores.csv")[["J", "benchmark"]].values.tolist() == [[0.5, True]]


def test_annotations_are_optional(root):
    shutil.rmtree(root / "Annotations")
    assert Folder(root).SCORED == prepared(root).annotated == ()


@pytest.mark.parametrize("stated", ["davis: {folder: a}", "mine: {}", "my data: {folder: a}"])
def test_a_wrong_entry_in_the_config_is_named(tmp_path, stated):
    (tmp_path / "config.yaml").write_text(f"datasets: {{{stated}}}")
    with pytest.raises(ValueError, match=f"datasets.{stated.partition(':')[0]}"):
        load_config(tmp_path)
