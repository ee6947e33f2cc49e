"""A user's folder as a dataset: layouts, errors and later edits."""

import json
import os
import re
import shutil

import numpy as np
import pytest
import yaml

from lrtl.datasets.folder import Folder, folder_changes
from lrtl.datasets.folder_rules import annotation_warnings
from lrtl.datasets.layout import Sequence
from lrtl.datasets.registry import prepare
from lrtl.evaluate.score import score_masks
from lrtl.files.digests import digest_of
from lrtl.files.images import write_mask
from lrtl.files.tables import read_csv
from lrtl.files.whole import write_sums
from lrtl.settings.loading import load_config
from lrtl.settings.resolve import sequence_names
from tests.datasets.helpers import IDS, save


@pytest.fixture
def root(tmp_path):
    for name in ("1.jpg", "2.JPG", "10.png"):
        save(tmp_path / "JPEGImages/a" / name, 100 * IDS)
    write_mask(tmp_path / "Annotations/a/1.png", IDS)
    return tmp_path


def prepared(root):
    prepare("mine", "a", root / "out/a", [root / name for name in Folder(root).archive_of("a")])
    return Sequence.open(root / "out/a")


def check(root):
    folder = Folder(root)
    folder.check()
    for name in folder.SEQUENCES:
        folder.check_case(name, root / "out")
        folder.archive_of(name)


@pytest.mark.parametrize("level", ["480p", "1080p", "Full-Resolution"])
@pytest.mark.parametrize("levelled", [[], ["JPEGImages"], ["JPEGImages", "Annotations"]])
def test_frames_are_in_natural_order_with_or_without_a_level(root, levelled, level, caplog):
    original = (root / "JPEGImages/a/1.jpg").read_bytes()
    for folder in ("JPEGImages", "JPEGImages/a", "Annotations", "Annotations/a"):
        save(root / folder / "@eaDir/1.jpg/SYNOPHOTO_THUMB_M.jpg")
        for name in ("._1.jpg", "Thumbs.db", "desktop.ini", "SHA256SUMS"):
            (root / folder / name).touch()
    (root / "Annotations/a/objects.json").touch()
    for kind in levelled:
        os.renames(root / kind / "a", root / kind / level / "a")
    check(root)
    sequence = prepared(root)
    assert (sequence.frames, sequence.annotated) == (("1", "2", "10"), ("1",))
    assert (sequence.folder / "frames/1.jpg").read_bytes() == original
    assert np.array_equal(sequence.mask(0), IDS)
    assert not caplog.text


@pytest.mark.parametrize(("frame", "mask"), [(".ppm", ".pgm"), (".jfif", ".gif"), (".bmp", ".tif")])
def test_other_formats_are_read(tmp_path, frame, mask):
    for stem in "01":
        save(tmp_path / f"JPEGImages/a/{stem}{frame}", np.dstack([100 * IDS] * 3))
    save(tmp_path / f"Annotations/a/1{mask}")
    assert np.array_equal(prepared(tmp_path).mask(1), IDS)


def test_prepare_reports_what_it_read(root, capsys):
    write_mask(root / "Annotations/a/2.png", np.uint8([0, 1, 255])[IDS])
    prepared(root)
    said = capsys.readouterr().err
    assert re.findall(r"[\d.]+", said) == ["3", "2", "2", "25.0", "8.3"]


@pytest.mark.parametrize(
    ("old", "new", "named"),
    [
        ("JPEGImages", "images", "JPEGImages/SEQUENCE"),
        ("Annotations", "annotation", "Annotations"),
        ("Annotations/a", "Annotations/b", "JPEGImages/b"),
        ("Annotations/a/1.png", "Annotations/1.png", "Annotations/SEQUENCE"),
        ("Annotations/a/1.png", "Annotations/a/01.png", "Annotations/a/1.png"),
        ("Annotations/a/1.png", "Annotations/a/1_mask.png", "Annotations/a/1.png"),
        ("Annotations/a/1.png", "Annotations/a/1.jpg.png", "Annotations/a/1.png"),
        ("Annotations/a/1.png", "Annotations/a/7.png", "Annotations/a/7.png"),
        ("Annotations/a/1.png", "JPEGImages/a/1_mask.png", "JPEGImages/a/1_mask.png"),
        ("JPEGImages/a/10.png", "JPEGImages/b/images/10.png", "JPEGImages/b/images"),
        ("JPEGImages/a/10.png", "JPEGImages/b/b.mp4", "JPEGImages/b/b.mp4"),
        ("JPEGImages/a/10.png", "JPEGImages/A/10.png", "JPEGImages/A"),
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
        check(root)


@pytest.mark.parametrize(
    ("added", "named"),
    [
        ("JPEGImages/b.mp4", None),
        ("JPEGImages/a/take.mov", None),
        ("JPEGImages/a/3.heic", None),
        ("JPEGImages/a/2.json", None),
        ("JPEGImages/a/cover.png", None),
        ("JPEGImages/a/more/3.png", "JPEGImages/a/more"),
        ("Annotations/a/all.json", None),
        ("Annotations/instances.json", None),
        ("Annotations_unsupervised/480p/a/1.png", "Annotations_unsupervised"),
        ("Masks/a/1.png", "Masks"),
        ("drawn/a/1.png", "drawn/a"),
    ],
)
def test_a_file_that_is_left_out_or_odd_is_named(root, added, named, caplog):
    shutil.rmtree(root / "Annotations")
    (root / added).parent.mkdir(parents=True, exist_ok=True)
    (root / added).touch()
    check(root)
    assert len(caplog.messages) == 1
    assert (named or added).removeprefix("JPEGImages/a/") in caplog.text


def test_a_sequence_that_is_named_like_masks_gives_a_warning(root, caplog):
    shutil.copytree(root / "JPEGImages/a", root / "JPEGImages/a_masks")
    check(root)
    assert "JPEGImages/a_masks" in caplog.text


def test_videos_in_place_of_folders_of_frames_get_the_remedy(tmp_path):
    (tmp_path / "JPEGImages").mkdir()
    (tmp_path / "JPEGImages/b.mp4").touch()
    with pytest.raises(ValueError, match=r"b\.mp4.*without JPEGImages"):
        check(tmp_path)


def test_names_that_differ_in_case_are_refused_unless_both_are_prepared(root):
    if (root / "JPEGImages/A").exists():
        pytest.skip("needs a file system that tells case apart")
    shutil.copytree(root / "JPEGImages/a", root / "JPEGImages/A")
    with pytest.raises(ValueError, match=r"JPEGImages/A .*JPEGImages/a "):
        check(root)
    for name in "aA":
        (root / "out" / name).mkdir(parents=True)
    check(root)


@pytest.mark.parametrize("name", ["JPEGImages/a/10.png", "Annotations/a/1.png"])
@pytest.mark.parametrize("spoil", [lambda p: save(p, IDS[:8]), lambda p: p.write_text("no image")])
def test_a_bad_file_is_named(root, name, spoil):
    spoil(root / name)
    with pytest.raises(ValueError, match=name):
        prepared(root)
    assert not (root / "out/a").exists()


def test_content_decides_what_has_changed(root):
    source = yaml.safe_load((prepared(root).folder / "sequence.json").read_text())["source"]
    folders = root / "JPEGImages/a", root / "Annotations/a"
    os.utime(folders[0] / "1.jpg", (0, 0))
    assert folder_changes(source, *folders) == []
    assert folder_changes(source, folders[0]) == ["Annotations has changed"]
    save(folders[0] / "1.jpg", 50 * IDS)
    assert str(folders[0]) in folder_changes(source, *folders)[0]


def test_files_beside_checksums_count_in_an_input(root):
    folder = root / "Annotations/a"
    before = digest_of(folder).data
    write_sums(folder)
    assert digest_of(folder, is_input=True).data == before
    write_mask(folder / "2.png", IDS)
    assert digest_of(folder).data == before != digest_of(folder, is_input=True).data


def test_masks_of_an_earlier_reader_are_compared_with_their_source(root):
    out, folders = prepared(root).folder, (root / "JPEGImages/a", root / "Annotations/a")
    about = json.loads((out / "sequence.json").read_text())
    about["source"] = {kind: {"sha256": one["sha256"]} for kind, one in about["source"].items()}
    (out / "sequence.json").write_text(json.dumps(about))
    assert str(out) in annotation_warnings(out)[0]
    assert folder_changes(about["source"], *folders, prepared=out) == []
    write_mask(out / "masks/1.png", IDS == 0)
    assert "Annotations/a/1.png" in folder_changes(about["source"], *folders, prepared=out)[0]


def test_scoring_repeats_a_guess(root, capsys):
    save(root / "Annotations/a/1.png", 100 * IDS)
    prepared(root)
    write_mask(root / "masks/a/1.png", IDS == 1)
    score_masks(root / "masks", "mine", root / "out")
    assert "Annotations/a/1.png" in capsys.readouterr().out


def test_a_single_annotation_of_the_first_frame_is_scored(root):
    prepared(root)
    write_mask(root / "masks/a/1.png", IDS == 1)
    score_masks(root / "masks", "mine", root / "out", out=root / "scores.csv")
    assert read_csv(root / "scores.csv")[["J", "benchmark"]].values.tolist() == [[0.5, True]]


def test_annotations_are_optional(root):
    shutil.rmtree(root / "Annotations")
    assert Folder(root).SCORED == prepared(root).annotated == ()


@pytest.mark.parametrize(
    "stated",
    [
        "fbms59: {folder: a}",
        "mine: {}",
        "mine: a",
        "my data: {folder: a}",
        "b: {folder: a}, B: {folder: b}",
    ],
)
def test_a_wrong_entry_in_the_config_is_named(tmp_path, stated):
    (tmp_path / "config.yaml").write_text(f"datasets: {{{stated}}}")
    with pytest.raises(ValueError, match=f"(?i)datasets.{stated.partition(':')[0]}"):
        load_config(tmp_path)


def test_a_sequence_is_chosen_however_its_accent_is_encoded():
    assert sequence_names({"sequences": "caf\u00e9"}, ("a", "cafe\u0301")) == ["cafe\u0301"]
