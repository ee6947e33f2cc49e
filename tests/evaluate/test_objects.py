"""Scores of objects: one assignment a video, void, and what is missing or too many."""

import numpy as np
import pandas as pd
import pytest

from lrtl.datasets.layout import VOID, Sequence, write_sequence
from lrtl.datasets.registry import DATASETS
from lrtl.evaluate import objects
from lrtl.evaluate.metrics import boundary_measure, jaccard, similarities
from lrtl.evaluate.objects import score_objects, score_sequence, write_objects_table
from lrtl.files.images import encode_jpeg, write_mask
from lrtl.files.tables import write_csv

SIZE, NAMES = (40, 60), ("00000", "00001", "00002")


@pytest.fixture
def truth() -> np.ndarray:
    """Two squares that move apart, (3, 40, 60)."""
    ids = np.zeros((3, *SIZE), np.uint8)
    for t in range(3):
        ids[t, 5:15, 5 + t : 20 + t], ids[t, 20:35, 30 - t : 50 - t] = 1, 2
    return ids


@pytest.fixture
def score(tmp_path, truth):
    """Score ids (3, 40, 60) against the truth, or another one."""

    def of(predicted: np.ndarray, truth: np.ndarray = truth) -> pd.DataFrame:
        folder = tmp_path / "data/squares"
        black = encode_jpeg(np.zeros((*SIZE, 3), np.uint8))
        frames = ((name, black) for name in NAMES)
        write_sequence(folder, "davis", "squares", frames, zip(NAMES, truth, strict=True), {})
        for name, ids in zip(NAMES, predicted, strict=True):
            write_mask(tmp_path / f"objects/squares/{name}.png", ids)
        return score_sequence(Sequence.open(folder), tmp_path / "objects/squares")

    return of


def test_ids_mean_nothing_but_must_last(score, truth):
    swapped = np.choose(truth, [0, 9, 4]).astype(np.uint8)
    rows = score(swapped)
    assert rows[["J", "F", "J_and_F"]].to_numpy().tolist() == [[1, 1, 1]] * 2
    assert rows["found"].tolist() == [9, 4]
    swapped[2] = np.choose(truth[2], [0, 4, 9])
    assert (score(swapped)["J"] < 0.7).all()


def test_what_is_missing_is_empty_and_what_is_too_many_is_free(score, truth):
    rows = score(np.where(truth == 1, 1, 0))
    assert rows["J"].tolist() == [1, 0] and rows["found"].tolist() == [1, 0]
    more = truth.copy()
    more[:, :3] = 5
    assert score(more)["J"].tolist() == [1, 1]


def test_what_is_found_counts_where_its_object_is_not(score, truth):
    """As the official evaluator has it: no object is taken for missing while ids are left."""
    rare, found = truth.copy(), truth.copy()
    rare[1:][rare[1:] == 1] = 0
    found[:] = np.where(truth == 2, 2, 0)
    found[:, 37:] = 1
    rows = score(found, rare)
    assert rows["found"].tolist() == [1, 2] and rows["J"].tolist() == [0, 1]
    assert score(np.where(found == 1, 3, found), rare)["J"].tolist() == [2 / 3, 1]  # 1 is empty


def test_void_does_not_count(score, truth):
    wrong, known = truth.copy(), truth.copy()
    wrong[:, 36:], known[:, 36:] = 1, VOID
    assert score(wrong, known)["J"].tolist() == [1, 1]


def test_an_object_may_enter_late_and_a_sequence_without_any_is_refused(score, truth):
    later = np.where(truth == 2, 2, 0).astype(np.uint8)
    later[1:, :3] = 1
    rows = score(later, later)
    assert rows["object"].tolist() == [1, 2] and rows["J"].tolist() == [1, 1]
    with pytest.raises(ValueError, match="squares has no ground truth"):
        score(truth, np.zeros_like(truth))


def test_ground_truth_may_say_anew_in_every_clip_which_object_is_which(score, truth, monkeypatch):
    """Two ids that change places behind the first of three frames."""
    monkeypatch.setattr(objects, "CLIP", 2)
    swapped = np.where((truth > 0) & (truth < 3), 3 - truth, truth)
    rows = score(np.concatenate([truth[:2], swapped[2:]]))
    np.testing.assert_allclose(rows["J"], 2 / 3, atol=1e-6)
    assert rows["J_gt_identity"].tolist() == [1, 1]


def test_pairs_are_scored_as_single_masks(truth):
    masks = np.stack([truth[0] == 1, truth[1] == 1, truth[2] == 2, truth[0] > 2])
    both = similarities(masks, masks[:2])
    for i, mask in enumerate(masks):
        for k, other in enumerate(masks[:2]):
            expected = jaccard(mask, other), boundary_measure(mask, other)
            assert tuple(both[:, i, k]) == expected


def test_a_table_averages_over_objects_then_seeds(score, truth, tmp_path):
    scores = [tmp_path / f"seed{seed}.csv" for seed in range(2)]
    for seed, path in enumerate(scores):
        score(truth if seed else np.where(truth == 1, 1, 0))
        about = {"experiment": "lrtl", "seed": seed}
        score_objects(tmp_path / "objects", "davis", tmp_path / "data", "squares", path, **about)
    write_objects_table(scores, tmp_path / "davis_objects.csv")
    table = pd.read_csv(tmp_path / "davis_objects.csv")
    assert table["source"].tolist() == ["measured"]
    assert table.loc[0, ["J_and_F", "J", "F", "seeds", "objects"]].tolist() == [75, 75, 75, 2, 2]


def test_papers_tables_have_their_own_figures_beside(score, truth, tmp_path, monkeypatch):
    monkeypatch.setattr(DATASETS["davis17m"], "SCORED", ("squares",))
    score(truth)
    about = {"experiment": "ar", "out": tmp_path / "seed0.csv"}
    score_objects(tmp_path / "objects", "davis", tmp_path / "data", "squares", **about)
    rows = pd.read_csv(tmp_path / "seed0.csv").assign(dataset="davis17m")
    write_csv(rows, tmp_path / "seed0.csv")
    write_objects_table(
        [tmp_path / "seed0.csv"],
        tmp_path / "ar_table4.csv",
        "ar_table4",
        labels=["ar=AR without adaptation"],
    )
    latex = (tmp_path / "ar_table4.tex").read_text()
    assert r"AR without adaptation & \textbf{100.0} & \textbf{60.0} & \textbf{100.0}" in latex
    table = pd.read_csv(tmp_path / "ar_table4.csv")
    assert table["experiment"].tolist() == ["ar", "OCLR-flow", "AR without adaptation"]
    assert table["J"].tolist() == [100, 54.5, 60]


@pytest.mark.parametrize("is_whole", [False, True])
def test_a_subset_stands_beside_no_reported_result(tmp_path, is_whole):
    """A selector's scores lack some sequences, also if all were scored."""
    names = DATASETS["davis17m"].SCORED
    row = {"dataset": "davis17m", "experiment": "ar", "seed": 0, "sequence": names[0]}
    row |= dict.fromkeys(objects.SELECTION, 0.5)
    write_csv(pd.DataFrame([row]), scores := tmp_path / "seed0.csv")
    tried = [f"davis17m/{name}" for name in (names if is_whole else names[:2])]
    write_objects_table([scores], tmp_path / "t.csv", "ar_table3", sequences=tried)
    for text in ((tmp_path / name).read_text() for name in ("t.md", "t.tex")):
        assert ("in the paper" in text) == is_whole == ("2 of the 30" not in text)
