"""Scores and tables leave out the corrected frames that a run was trained on."""

import numpy as np
import pytest

from lrtl.datasets.layout import REPEATS, Sequence, write_sequence
from lrtl.evaluate.objects import score_objects
from lrtl.evaluate.score import corrected_frames, score_masks
from lrtl.evaluate.tables import write_tables
from lrtl.files.images import encode_jpeg, write_mask
from lrtl.files.tables import read_csv
from lrtl.settings.origin import CORRECTED

TRUTH = np.pad(np.ones((8, 8), np.uint8), 8)


@pytest.fixture
def work(tmp_path):
    """Two sequences of three annotated frames, and masks that are right only in frame 0."""
    frames = [(str(t), encode_jpeg(np.zeros((24, 24, 3), np.uint8))) for t in range(3)]
    for name in "ab":
        truth = [(stem, TRUTH) for stem, _ in frames]
        write_sequence(tmp_path / "data" / name, "mine", name, frames, truth, {})
        for t in range(3):
            write_mask(tmp_path / f"masks/{name}/{t}.png", TRUTH * (t == 0))
    return tmp_path


@pytest.mark.long
@pytest.mark.parametrize(
    ("corrected", "frames", "j"), [(["a/0"], 5, 16.67), (["a/0", "a/1", "a/2", "b/1"], 2, 50)]
)
def test_a_table_marks_the_run_and_omits_its_frames_from_every_row(work, corrected, frames, j):
    scores = {name: work / f"{name}.csv" for name in ("plain", "taught")}
    for name, out in scores.items():
        more = {"experiment": name, "network": "unet", "corrected": corrected * (name == "taught")}
        score_masks(work / "masks", "mine", work / "data", out=out, **more)
        read_csv(out).assign(J_oracle=1.0).to_csv(out := out.with_suffix(".all"))
        scores[name] = out
    assert read_csv(scores["taught"])["J"].isna().sum() == len(corrected)
    paths = [work / f"{name}.csv" for name in ("table", "sequences", "differences")]
    write_tables("mine", [*scores.values()], *paths, origins=[f"taught={CORRECTED}"])
    assert read_csv(paths[0])[["frames", "J"]].to_numpy().tolist() == [[frames, j]] * 2
    assert read_csv(paths[2])["J_difference"][0] == 0
    assert "taught (not label-free)" in (work / "table.md").read_text()


def test_objects_are_scored_on_the_other_frames(work):
    corrected = ["a/0", "a/1", "a/2", "b/1"]
    score_objects(work / "masks", "mine", work / "data", out=work / "o.csv", corrected=corrected)
    assert read_csv(work / "o.csv")[["sequence", "frames", "J"]].to_numpy().tolist() == [
        ["b", 2, 0.5]
    ]


def test_a_repeat_of_a_corrected_picture_is_left_out_too(work):
    video = Sequence.open(work / "data/a")
    (video.folder / REPEATS).write_text("[2]")
    assert corrected_frames(video, ["a/2", "b/0"]) == corrected_frames(video, ["a/1"]) == {"1", "2"}
