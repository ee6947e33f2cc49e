"""Scores of masks written by hand, and the errors for predictions that cannot be scored."""

import io
import subprocess
import sys

import numpy as np
import pandas as pd
import pytest
from PIL import Image

from lrtl.datasets.layout import write_sequence
from lrtl.evaluate.score import check_sequences, score, score_sequence
from lrtl.evaluate.tables import sequence_figures
from lrtl.files.images import write_mask
from tests.conftest import write_labels

HEIGHT, WIDTH, LENGTH = 12, 16, 6
STEMS = [f"{t:05d}" for t in range(LENGTH)]
COLUMNS = [
    "sequence",
    "frame",
    "object",
    "J",
    "J_gt_choice",
    "J_oracle",
    "J_union",
    "F",
    "benchmark",
    "released",
    "J_soft_union",
]


def truth(t):
    """Two objects side by side, 3 rows x 8 columns together, a row lower every frame."""
    ids = np.zeros((HEIGHT, WIDTH), np.uint8)
    ids[t : t + 3, 4:8], ids[t : t + 3, 8:12] = 1, 2
    return ids


def jpeg():
    file = io.BytesIO()
    Image.new("RGB", (WIDTH, HEIGHT)).save(file, "jpeg")
    return file.getvalue()


def write(folder, stems=STEMS, annotated=range(LENGTH)):
    masks = [(stems[t], truth(t)) for t in annotated]
    write_sequence(folder, "davis", folder.name, [(s, jpeg()) for s in stems], masks, {})


@pytest.fixture
def folders(tmp_path):
    """Predictions: the first object alone; components: both objects and what is around them."""
    folders = [tmp_path / "sequences" / "ball", tmp_path / "masks", tmp_path / "components.zarr"]
    write(folders[0])
    for t, stem in enumerate(STEMS):
        write_mask(folders[1] / f"{stem}.png", truth(t) == 1)
    write_components(folders[2])
    return folders


def write_components(path, stems=STEMS):
    write_labels(path, stems, np.stack([truth(t) for t in range(LENGTH)]))


@pytest.fixture
def ids(folders, tmp_path):
    """Predictions of both objects, by their ids."""
    for t, stem in enumerate(STEMS):
        write_mask(tmp_path / "ids" / f"{stem}.png", truth(t))
    return tmp_path / "ids"


def test_one_row_per_frame(folders):
    rows = score(*([folder] for folder in folders))
    assert rows.columns.tolist() == COLUMNS
    assert rows["frame"].tolist() == STEMS
    assert set(rows["sequence"]) == {"ball"} and set(rows["object"]) == {1}
    assert rows["benchmark"].tolist() == [False, True, True, True, True, False]
    assert rows["released"].tolist() == [False, False, True, True, True, False]


def test_objects_are_one_foreground(folders):
    for row in score_sequence(*folders):
        assert row["J"] == row["J_gt_choice"] == 0.5
        assert row["J_oracle"] == 1


def test_ground_truth_may_choose_the_complement(folders):
    for t, stem in enumerate(STEMS):
        write_mask(folders[1] / f"{stem}.png", truth(t) == 0)
    rows = score_sequence(*folders)
    assert {row["J"] for row in rows} == {0}
    assert {row["J_gt_choice"] for row in rows} == {1}


def test_only_annotated_frames_count(folders, tmp_path):
    write(tmp_path / "few", annotated=[0, 3, 5])
    rows = score_sequence(tmp_path / "few", *folders[1:])
    assert [row["frame"] for row in rows] == ["00000", "00003", "00005"]
    assert [row["benchmark"] for row in rows] == [False, True, False]


def test_the_released_protocol_goes_by_the_number_in_the_name(folders, tmp_path):
    stems = [f"{t + 1:05d}" for t in range(LENGTH)]
    write(tmp_path / "later", stems)
    for old, new in reversed(list(zip(STEMS, stems, strict=True))):
        (folders[1] / f"{old}.png").rename(folders[1] / f"{new}.png")
    write_components(tmp_path / "later.zarr", stems)
    rows = score_sequence(tmp_path / "later", folders[1], tmp_path / "later.zarr")
    assert [row["released"] for row in rows] == [False, True, True, True, True, False]
    assert [row["benchmark"] for row in rows] == [False, True, True, True, True, False]


def test_a_missing_prediction_is_named(folders):
    (folders[1] / "00003.png").unlink()
    message = r"masks/00003.png is missing.*empty mask"
    with pytest.raises(ValueError, match=message):
        score_sequence(*folders)


def test_a_prediction_of_another_size_is_named_with_both_sizes(folders):
    write_mask(folders[1] / "00002.png", np.zeros((HEIGHT, WIDTH - 1), np.uint8))
    with pytest.raises(ValueError, match=r"00002.png is \(12, 15\).* expected \(12, 16\)"):
        score_sequence(*folders)


def test_a_grey_mask_that_is_not_binary_is_named(folders):
    Image.fromarray(truth(1), "L").save(folders[1] / "00001.png")
    message = r"00001.png has the values 0, 1, 2,.*threshold"
    with pytest.raises(ValueError, match=message):
        score_sequence(*folders)


def test_ids_of_objects_count_together_and_it_is_said(folders, ids, capsys):
    expected = [row["J"] for row in score_sequence(folders[0], ids)]
    assert expected == [1] * LENGTH
    said = f"{ids}: ids of 2 objects are scored together as one foreground\n"
    assert capsys.readouterr().out == said
    score_sequence(*folders[:2])
    assert capsys.readouterr().out == ""


def test_void_among_ids_is_no_prediction(folders, ids):
    """Also where no frame has both: 255 alone would be a binary mask."""
    write_mask(ids / "00003.png", 255 * (truth(3) > 0).astype(np.uint8))
    with pytest.raises(ValueError, match=r"ids .*1, 2, 255.*void"):
        score_sequence(folders[0], ids)


@pytest.mark.parametrize(
    "name", ["00006.png", "frame_00002.png", "00002.PNG", "2.png"], ids=["from one", "", "", ""]
)
def test_a_mask_of_no_frame_is_named(folders, name):
    """The first frame counts under no protocol and may lack its mask."""
    (folders[1] / "00000.png").rename(folders[1] / name)
    (folders[1] / "._00001.png").write_bytes(b"what macOS leaves")
    message = f"{name} .*ball, 00000.png to 00005.png.* 1 of 6 PNGs"
    with pytest.raises(ValueError, match=message):
        score_sequence(*folders)


def test_the_oracle_chooses_among_components_alone(folders, tmp_path):
    """The first component has one of the objects, and the other object lies in the background."""
    labels = np.stack([truth(t) == 1 for t in range(LENGTH)]).astype(int)
    write_labels(tmp_path / "half.zarr", STEMS, labels)
    for t, stem in enumerate(STEMS):
        write_mask(folders[1] / f"{stem}.png", truth(t) > 0)
    rows = score_sequence(*folders[:2], tmp_path / "half.zarr")
    assert {(row["J"], row["J_union"]) for row in rows} == {(1, 0.5)}
    assert sequence_figures(pd.DataFrame(rows))["J_oracle"].tolist() == [50]


def test_void_of_the_truth_counts_neither_way(folders):
    """Half of the second object is void: J by hand, whatever is predicted there."""
    ids = truth(2)
    ids[2:5, 10:12] = 255
    write_sequence(
        folders[0].parent / "void",
        "davis",
        "void",
        [(s, jpeg()) for s in STEMS],
        [("00002", ids)],
        {},
    )
    (row,) = score_sequence(folders[0].parent / "void", *folders[1:])
    assert row["J"] == 12 / 18 and row["J_oracle"] == 1
    write_mask(folders[1] / "00002.png", (truth(2) > 0))
    (row,) = score_sequence(folders[0].parent / "void", *folders[1:])
    assert row["J"] == row["F"] == 1


def test_a_mask_may_be_grey_and_its_foreground_any_value(folders):
    expected = score_sequence(*folders)
    for t, stem in enumerate(STEMS):
        grey = np.where(truth(t) == 1, 255, 0).astype(np.uint8)
        Image.fromarray(grey, "L").save(folders[1] / f"{stem}.png")
    assert score_sequence(*folders) == expected


def test_frames_that_do_not_count_may_lack_their_mask(folders):
    for stem in (STEMS[0], STEMS[-1]):
        (folders[1] / f"{stem}.png").unlink()
    assert [row["frame"] for row in score_sequence(*folders)] == STEMS[1:-1]


def test_without_components_there_is_no_oracle(folders):
    rows = score_sequence(*folders[:2])
    assert all("J_oracle" not in row for row in rows)
    assert [row["J"] for row in rows] == [row["J"] for row in score_sequence(*folders)]


@pytest.fixture
def lrtl_score(folders, tmp_path):
    """`lrtl score` of a folder of masks with `ball`, against prepared `ball` and `cone`."""
    masks, data = tmp_path / "theirs", folders[0].parent
    masks.mkdir()
    folders[1].rename(masks / "ball")
    write(data / "cone")

    def run(*arguments, data=data, masks=masks):
        command = [sys.executable, "-m", "lrtl", "score", masks, "--dataset", "davis"]
        command = [*command, "--data", data, *arguments]
        return subprocess.run(list(map(str, command)), capture_output=True, text=True)

    return run


@pytest.mark.long
def test_a_folder_of_masks_is_scored_from_the_command_line(lrtl_score, tmp_path):
    before = sorted(tmp_path.rglob("*"))
    run = lrtl_score("--names", "ball")
    assert run.returncode == 0, run.stderr
    lines = [line.split() for line in run.stdout.splitlines()]
    assert lines[0] == ["mean", "recall", "decay", "of", "all", "frames"]
    assert lines[1:3] == [["J", "50.00", "0.00", "0.00", "50.00"], ["J_gt_choice"] + ["50.00"] * 2]
    assert lines[3][0] == "F" and len(lines[3]) == 5
    assert " ".join(lines[4]) == "means over 1 sequences, 4 scored frames"
    assert sorted(tmp_path.rglob("*")) == before  # nothing is written
    with_file = lrtl_score("--names", "ball", "--out", tmp_path / "scores.csv")
    assert with_file.stdout == run.stdout
    rows = pd.read_csv(tmp_path / "scores.csv")
    assert rows["J"].tolist() == [0.5] * LENGTH and set(rows["dataset"]) == {"davis"}


@pytest.mark.long
def test_sequences_that_are_not_there_are_named_with_those_that_are(lrtl_score, tmp_path):
    run = lrtl_score("--names", "ball,cone")
    assert run.returncode == 1 and len(run.stderr.splitlines()) == 1
    expected = "theirs lacks 1 of 2 sequences, cone; score the available ones with --names ball\n"
    assert run.stderr.endswith(expected)
    run = lrtl_score("--names", "cone", masks=tmp_path / "nowhere")
    assert "nowhere lacks 1 of 1 sequences, cone; no sequence" in run.stderr
    run = lrtl_score(data=tmp_path / "nowhere")
    assert "there is no folder" in run.stderr and "snakemake" in run.stderr


def test_by_default_all_sequences_with_ground_truth_are_looked_for(tmp_path):
    data, masks = tmp_path / "data", tmp_path / "masks"
    for folder in (data / "dog", data / "goat", masks / "dog"):
        folder.mkdir(parents=True)
    with pytest.raises(ValueError, match=r"data lacks 1 of 3 sequences, cows; .* --names dog$"):
        check_sequences(["dog", "goat", "cows"], ["dog", "goat", "cows"], {data: "", masks: ""})
    with pytest.raises(ValueError, match=r"masks lacks 1 of 1 sequences, goat; .* --names dog$"):
        check_sequences(["goat"], ["dog", "goat", "cows"], {data: "", masks: ""})
    check_sequences(["dog"], ["dog", "goat", "cows"], {data: "", masks: ""})
    with pytest.raises(ValueError, match="no ground truth"):
        check_sequences([], [], {data: "", masks: ""})


def test_a_mask_in_colour_is_named(folders):
    Image.new("RGB", (WIDTH, HEIGHT)).save(folders[1] / "00001.png")
    with pytest.raises(ValueError, match=r"00001\.png has 3 channels"):
        score_sequence(*folders)


def test_a_sequence_without_ground_truth_cannot_be_scored(folders, tmp_path):
    write(tmp_path / "none", annotated=[])
    with pytest.raises(ValueError, match="none has no ground truth"):
        score_sequence(tmp_path / "none", *folders[1:])


@pytest.mark.long
def test_nothing_is_written_when_a_sequence_fails(lrtl_score, tmp_path):
    (tmp_path / "theirs/ball/00003.png").unlink()
    run = lrtl_score("--names", "ball", "--out", tmp_path / "scores" / "seed0.csv")
    assert run.returncode == 1 and "00003.png is missing" in run.stderr
    assert not (tmp_path / "scores").exists()
