"""A folder of videos as a dataset."""

import numpy as np
import pytest
import yaml

from lrtl.datasets.decoding import decoding_of
from lrtl.datasets.folder_rules import annotation_warnings
from lrtl.datasets.layout import Sequence
from lrtl.datasets.listing import entries
from lrtl.datasets.registry import prepare
from lrtl.datasets.video_folder import open_folder
from lrtl.files.images import write_mask
from lrtl.media.decoding import decode
from tests.conftest import snakemake
from tests.datasets.videos import scene, write_video
from tests.media.helpers import record_deep, warm


def video(path, count=4):
    path.parent.mkdir(parents=True, exist_ok=True)
    write_video(path, [scene(0, t) for t in range(count)])
    return path


def prepared(root, name):
    sources = [root / path for path in open_folder(root).archive_of(name)]
    prepare("mine", name, root.parent / "out" / name, sources)
    return Sequence.open(root.parent / "out" / name)


@pytest.fixture
def root(tmp_path):
    video(tmp_path / "videos/a.mp4")
    return tmp_path / "videos"


def test_videos_at_any_depth_get_usable_names(root):
    for name in ("cam 1/a.MOV", "-b, {c}.mp4", "._a.mp4", "out/a.mp4", "other/b.mp4"):
        (root / name).parent.mkdir(exist_ok=True)
        (root / name).touch()
    (root / "out/pipeline").mkdir()
    (root / "out/pipeline/shots.json").write_text('{"a": []}')
    (root / "other/JPEGImages").mkdir()
    (root / "loop").symlink_to(root)
    assert {*open_folder(root).SEQUENCES} == {"a", "cam_1_a", "_b_c_"}


@pytest.mark.parametrize(
    ("overlay", "marks"),
    [
        ("masks/a.mp4", ["masks/a/predicted.json"]),
        ("b.mp4", ["b/predicted.json"]),
        ("masks/a.mp4", ["masks/a/SHA256SUMS", "masks/a/00000.png"]),
        ("masks/a.mp4", ["masks/pipeline/shots.json", "masks/a/SHA256SUMS"]),
        ("masks/earlier.results/1/a.mp4", []),
        ("a_tracks.mp4", ["a_tracks.csv", "a_tracks.npz"]),
        ("results/pictures/mine/lrtl/seed0/a.mp4", ["results/datasets/mine/a/sequence.json"]),
        ("Corrections/a.mp4", []),
    ],
)
def test_no_output_of_lrtl_is_a_sequence(root, overlay, marks):
    for name in (overlay, *marks, "own_tracks.mp4", "own_tracks.csv"):
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).touch()
    assert open_folder(root).SEQUENCES == ("a", "own_tracks")


def test_an_output_folder_hides_no_video_of_the_user(root):
    masks = "b/SHA256SUMS", "photo/objects.json", "photo.png", "pipeline/together/b.mp4"
    for name in (*masks, "b.mp4", "own.mp4", "b.mov", "photo.mp4", "night/c.mp4"):
        (root / "cam" / name).parent.mkdir(parents=True, exist_ok=True)
        (root / "cam" / name).touch()
    (root / "cam/pipeline/shots.json").write_text('{"b": [], "photo": []}')
    found = {path.relative_to(root).as_posix() for path in open_folder(root).videos.values()}
    assert found == {"a.mp4", "cam/own.mp4", "cam/b.mov", "cam/photo.mp4", "cam/night/c.mp4"}


def test_a_dataset_of_frames_gains_no_sequence_from_a_video(root):
    (root / "JPEGImages/b").mkdir(parents=True)
    assert open_folder(root).SEQUENCES == ("b",)


def test_the_frames_are_those_that_segment_reads_and_masks_go_by_number(root):
    frames = [*decode(root / "a.mp4")]
    ids = np.pad(np.full((16, 16), 2, np.uint8), [(8, side - 24) for side in frames[0].shape[:2]])
    write_mask(root / "Annotations/a/00002.png", ids)
    sequence = prepared(root, "a")
    assert len(sequence.frames) == 4 and sequence.annotated == ("00002",) and sequence.rate
    assert np.array_equal(sequence.mask(2), ids) and not annotation_warnings(sequence.folder)
    errors = [np.abs(sequence.frame(2) - frame.astype(int)).mean() for frame in frames]
    assert np.argmin(errors) == 2 and errors[2] < 3


@pytest.mark.parametrize(
    "added", ["A.mov", "Annotations/b/00000.png", "Annotations/a/00004.png", "Annotations/a/2.png"]
)
def test_an_ambiguous_or_misplaced_file_is_named(root, added):
    (root / added).parent.mkdir(parents=True, exist_ok=True)
    (root / added).touch()
    with pytest.raises(ValueError, match=added.removesuffix("/00000.png")):
        open_folder(root).check()
        prepared(root, "a")


@pytest.mark.long
def test_the_workflow_names_a_damaged_video_before_training_and_goes_on_without_it(root, checkout):
    whole = video(root / "cut.mp4", 30).read_bytes()
    (root / "cut.mp4").write_bytes(whole[: len(whole) // 2])
    config = {"preset": "short", "datasets": {"mine": {"folder": str(root)}}}
    (checkout / "config.yaml").write_text(yaml.safe_dump(config))
    run = snakemake(checkout, "results/runs/mine/flow_only/seed0/metrics.csv", config=())
    assert run.returncode and str(root / "cut.mp4") in run.stdout + run.stderr
    assert not (checkout / "logs/train").exists()
    (root / "cut.mp4").unlink()
    target = "results/masks/mine/proposals/seed0/a"
    for count in (4, 6):  # another video under the same name is read again
        video(root / "a.mp4", count)
        assert not snakemake(checkout, target, config=()).returncode
        assert len([*(checkout / target).glob("*.png")]) == count


def mask(path):
    write_mask(path, np.pad(np.ones((20, 30), np.uint8), [(20, 20), (30, 38)]))


@pytest.mark.parametrize(
    "place",
    [
        "Annotations/cam_1_dog",
        "Annotations/480p/cam_1_dog",
        "Annotations/cam 1/dog",
        "Annotations/1080p/cam 1/Dog",
        "Annotations/cam 1/dog.mp4",
        "cam 1/Annotations/dog",
        "cam 1/Annotations/480p/dog",
    ],
)
def test_masks_reach_a_video_in_a_subfolder(root, place, caplog):
    video(root / "cam 1/dog.mp4")
    mask(root / place / "00000.png")
    open_folder(root).check()
    assert open_folder(root).SCORED == ("cam_1_dog",) and not caplog.text
    assert prepared(root, "cam_1_dog").annotated == ("00000",)


def test_of_several_levels_480p_is_read(root):
    for level in ("1080p", "480p"):
        mask(root / "Annotations" / level / "a/00000.png")
    assert open_folder(root).archive_of("a")[1] == str(root / "Annotations/480p/a")


@pytest.mark.parametrize(
    "places",
    [
        ["Annotations/train/a"],
        ["Annotations/a/mouse"],
        ["annotation/a"],
        ["Annotations"],
        ["Annotations/480p/other"],
        ["Annotations/720p/a", "Annotations/1080p/a"],
    ],
)
def test_masks_that_reach_no_video_stop_its_sequence(root, places):
    for place in places:
        mask(root / place / "00000.png")
    with pytest.raises(ValueError, match=places[0]):
        open_folder(root).archive_of("a")


@pytest.mark.parametrize("added", ["Masks/a/00000.png", "Annotations/a/all.json"])
def test_other_files_that_may_be_annotations_are_named(root, added, caplog):
    (root / added).parent.mkdir(parents=True)
    (root / added).touch()
    open_folder(root).check()
    assert added.removesuffix("/00000.png") in caplog.text


def test_an_unreadable_subfolder_hides_only_its_own_videos(root, monkeypatch, caplog):
    def refusing(folder):
        if folder.name == "private":
            raise PermissionError(13, "Permission denied")
        return entries(folder)

    video(root / "private/b.mp4")
    monkeypatch.setattr("lrtl.datasets.video_folder.entries", refusing)
    (folder := open_folder(root)).check()
    assert folder.SEQUENCES == ("a",) and "private" in caplog.text
    (root / "Annotations/private").mkdir(parents=True)
    with pytest.raises(ValueError, match="Annotations/private"):
        open_folder(root).archive_of("a")


def test_only_a_video_with_its_own_range_outdates_earlier_outputs(root):
    thermal = record_deep(root / "thermal.mkv", warm(7400, 250), "gray16le")
    assert decoding_of([str(thermal)]) and not decoding_of([str(root / "a.mp4"), str(root)])
