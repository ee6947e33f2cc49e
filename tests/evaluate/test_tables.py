"""Tables of scores small enough to average by hand, beside the papers' rows."""

from importlib.resources import files

import pandas as pd
import pytest

from lrtl.datasets.registry import DATASETS
from lrtl.evaluate.tables import DIFFERENCES, SEQUENCES, TABLE, summary, write_tables
from lrtl.settings.methods import NETWORKS
from tests.evaluate.helpers import CAT, DOG, write_scores


def tables(folder, runs, dataset="demo"):
    scores = []
    for (experiment, seed), sequences in runs.items():
        scores.append(folder / "scores" / f"{experiment}_seed{seed}.csv")
        write_scores(scores[-1], sequences, dataset, experiment, seed)
    out = [folder / f"{name}.csv" for name in ("table", "sequences", "differences")]
    write_tables(dataset, scores, *out)
    table, per_sequence = (pd.read_csv(path, dtype={"sequence": str}) for path in out[:2])
    reported = ["J_paper_recall", "J_paper_decay"] * (dataset == "davis")
    assert table.columns[:4].tolist() == ["experiment", "source", "J_as_paper", "J_paper"]
    assert table.columns.tolist() == TABLE + reported + ["note"] * (dataset == "davis")
    assert per_sequence.columns.tolist() == SEQUENCES + reported
    return table, per_sequence


def test_means_by_hand(tmp_path):
    runs = {("lrtl", 0): {"cat": CAT, "dog": DOG}, ("lrtl", 1): {"cat": CAT, "dog": CAT}}
    table, _ = tables(tmp_path, runs)
    (row,) = table.to_dict("records")
    assert row["experiment"] == "lrtl" and row["network"] == "unet" and row["source"] == "measured"
    assert row["seeds"] == 2 and row["sequences"] == 2 and row["frames"] == 8
    assert row["J"] == 61.25  # of 62.5 and 60
    assert row["J_std"] == 1.77  # 2.5 / sqrt(2)
    assert row["J_released"] == 57.5  # of 65 and 50
    assert row["J_gt_choice"] == 72.5  # of (70 + 80) / 2 and 70
    assert row["J_gt_choice_released"] == 67.5  # of (63.33 + 80) / 2 and 63.33
    assert (row["J_oracle"], row["J_oracle_released"]) == (87.5, 90)  # frame 1 has 80
    assert row["F"] == pytest.approx(61.25 / 2, abs=0.01)
    assert row["J_recall"] == 75 and row["F_recall"] == 0
    assert row["J_decay"] == 15  # of (30 - 30) / 2 and 30
    assert row["F_decay"] == 7.5


def test_a_sequence_weighs_the_same_whatever_its_length(tmp_path):
    table, _ = tables(tmp_path, {("lrtl", 0): {"cat": [1.0] * 60, "dog": [0.0] * 6}})
    assert table["J"].item() == 50
    assert table["J_frames"].item() == 93.55  # 58 of the 62 frames that count


def test_scores_without_a_network_have_a_row(tmp_path):
    """As `lrtl score --out --components` writes them of anybody's masks."""
    write_scores(tmp_path / "scores.csv", {"cat": CAT}, "demo", "mine", 0)
    rows = pd.read_csv(tmp_path / "scores.csv").assign(network=None)
    rows.to_csv(tmp_path / "scores.csv", index=False)
    write_tables("demo", [tmp_path / "scores.csv"], *(tmp_path / f"{n}.csv" for n in "abc"))
    assert pd.read_csv(tmp_path / "a.csv")["J"].tolist() == [60]


def test_one_seed_has_no_deviation(tmp_path):
    table, sequences = tables(tmp_path, {("lrtl", 0): {"cat": CAT}})
    assert table["J_std"].isna().all() and sequences["J_std"].isna().all()
    assert table["seeds"].tolist() == [1]


def test_sequences_by_hand(tmp_path):
    runs = {("lrtl", seed): {"cat": CAT, "01": DOG} for seed in (0, 1)}
    _, sequences = tables(tmp_path, runs)
    assert sequences.columns[:3].tolist() == ["experiment", "sequence", "source"]
    assert sequences["sequence"].tolist() == ["cat", "'01"]  # a spreadsheet would read 1
    cat, dog = sequences.to_dict("records")
    assert (cat["J"], dog["J"]) == (60, 65)
    assert (cat["J_std"], cat["seeds"], cat["frames"]) == (0, 2, 4)
    assert (cat["J_recall"], dog["J_recall"]) == (75, 75)
    assert (cat["J_decay"], dog["J_decay"]) == (30, -30)  # bins of two frames
    assert (cat["F"], cat["F_recall"], cat["F_decay"]) == (30, 0, 15)


def test_rows_come_in_the_order_given_and_papers_last(tmp_path):
    runs = {(name, 0): {"cat": CAT, "dog": DOG} for name in ("tracks_only", "flow_only", "lrtl")}
    table, sequences = tables(tmp_path, runs, "davis")
    assert table["experiment"][:3].tolist() == ["tracks_only", "flow_only", "lrtl"]
    assert (table["source"] == "measured").tolist() == [True] * 3 + [False] * (len(table) - 3)
    assert sequences["experiment"][:4].tolist() == ["tracks_only"] * 2 + ["flow_only"] * 2


def test_rows_are_compared_by_hand(tmp_path):
    """Each with those above it, on the same sequences."""
    even, better = {"cat": CAT, "dog": CAT}, {"cat": CAT, "dog": DOG}  # J 60, 60 and 60, 65
    tables(tmp_path, {("one", 0): even, ("two", 0): better, ("two", 1): better, ("three", 0): even})
    differences = pd.read_csv(tmp_path / "differences.csv")
    assert differences.columns.tolist() == DIFFERENCES
    assert differences.to_numpy().tolist() == [
        ["two", "one", 2.5, 0, 5, 1, 0, 2],
        ["three", "one", 0, 0, 0, 0, 0, 2],
        ["three", "two", -2.5, -5, 0, 0, 0, 2],
    ]
    tables(tmp_path, {("one", 0): even})
    assert pd.read_csv(tmp_path / "differences.csv").empty


def test_a_gain_on_average_does_not_hide_the_sequences_that_lose(tmp_path):
    before = {name: [0.5] * 4 for name in "abc"}
    after = {"a": [0.9] * 4, "b": [0.46] * 4, "c": [0.44] * 4}
    tables(tmp_path, {("before", 0): before, ("after", 0): after})
    (row,) = pd.read_csv(tmp_path / "differences.csv").to_dict("records")
    assert (row["J_difference"], row["higher_in"], row["harmed_in"]) == (10, 1, 1)


def test_headroom_is_of_the_ten_best_frames_that_count(tmp_path):
    uneven = [1.0, *[0.8, 0.2] * 10, 1.0]
    _, sequences = tables(tmp_path, {("lrtl", 0): {"uneven": uneven, "short": CAT}})
    assert sequences["J_headroom"].tolist() == [30, 0]


def test_papers_figures_stand_in_their_own_columns_and_in_ours(tmp_path):
    table, sequences = tables(tmp_path, {("lrtl", 0): {"cat": CAT}}, "davis")
    papers = table[table["source"] != "measured"].set_index(["experiment", "network"])
    assert papers[["J", "J_gt_choice_released"]].isna().all(axis=None)
    for rows in (papers, sequences[sequences["source"] != "measured"]):
        assert rows["J_gt_choice"].notna().all() and rows["J_gt_choice"].equals(rows["J_paper"])
        assert rows["J_recall"].equals(rows["J_paper_recall"])
        assert rows["J_decay"].equals(rows["J_paper_decay"])
    assert papers["seeds"].isna().all() and set(papers["sequences"]) == {20}
    assert set(papers.index.get_level_values("network")) <= set(NETWORKS)
    figures = papers["J_paper"]
    assert figures["flow_only", "maskformer_dino"] == 78.5
    assert figures["tracks_only", "maskformer_dino"] == 71.9
    assert figures["lrtl", "maskformer_dino"] == 82.2
    assert figures["gwm", "unet"] == 78.3 and figures["lrtl", "unet"] == 80.6
    gwm = sequences[(sequences["source"] != "measured") & (sequences["experiment"] == "gwm")]
    assert len(gwm) == gwm["sequence"].nunique() == 20
    assert gwm["J_paper"].mean() == pytest.approx(figures["gwm", "maskformer_dino"], abs=0.06)
    whole = papers.loc["gwm", "maskformer_dino"]
    assert (whole["J_paper_recall"], whole["J_paper_decay"]) == (95.3, 5.8)
    assert gwm["J_paper_recall"].mean() == pytest.approx(95.3, abs=0.4)
    assert gwm["J_paper_decay"].mean() == pytest.approx(5.8, abs=0.06)
    assert papers["F_recall"].isna().all()


@pytest.mark.parametrize(("dataset", "count"), [("davis", 20), ("segtrackv2", 14), ("fbms59", 30)])
def test_published_sequences_have_the_published_averages(dataset, count):
    """Of those that the data set has; with the dense CRF and without."""
    folder = files("lrtl.published")
    rows, means = (pd.read_csv(str(folder / name)) for name in ("sequences.csv", "tables.csv"))
    rows = rows[rows["dataset"] == dataset]
    chosen = means["source"].isin(rows["source"]) & (means["dataset"] == dataset)
    whole = means[chosen].set_index("experiment")
    whole = whole["J_by_sequence"].fillna(whole["J"])
    assert set(rows["sequence"]) == set(DATASETS[dataset].SCORED) and len(rows) == 2 * count
    for experiment in ("gwm", "gwm_crf"):
        J = rows.loc[rows["experiment"] == experiment, "J"]
        assert J.mean() == pytest.approx(whole[experiment], abs=0.06)


def test_other_datasets_have_no_paper(tmp_path):
    table, sequences = tables(tmp_path, {("lrtl", 0): {"cat": CAT}})
    assert set(table["source"]) == set(sequences["source"]) == {"measured"}


def test_runs_on_different_sequences_do_not_share_a_table(tmp_path):
    with pytest.raises(ValueError, match=r"seed1\.csv .*seed0\.csv"):
        tables(tmp_path, {("lrtl", 0): {"cat": CAT, "dog": DOG}, ("lrtl", 1): {"cat": CAT}})


def test_scores_of_an_earlier_version_are_named(tmp_path):
    """They did not say what they are of: the rule to force is named."""
    path = tmp_path / "seed0.csv"
    path.write_text("sequence,frame,J,J_oracle,F\n")
    expected = r"seed0.csv has no columns dataset, experiment, .*seed0.csv --forcerun score"
    with pytest.raises(ValueError, match=expected):
        write_tables("demo", [path], *(tmp_path / name for name in ("a.csv", "b.csv", "c.csv")))


def test_a_summary_by_hand():
    lengths = {"cat": 1.0, "dog": 0.0}
    rows = pd.DataFrame(
        {"sequence": name, "J": value, "F": value, "benchmark": True, "released": True}
        for name, count in (("cat", 3), ("dog", 1))
        for value in [lengths[name]] * count
    )
    assert summary(rows).splitlines() == [
        "   mean  recall  decay  of all frames",
        "J 50.00   50.00   0.00          75.00",
        "F 50.00   50.00   0.00          75.00",
        "means over 2 sequences, 4 scored frames",
    ]


def test_a_summary_has_recall_and_decay_of_j_and_f_alone():
    rows = pd.DataFrame({"sequence": ["cat"] * 4, "J": CAT[1:5], "F": 0.25, "J_gt_choice": 1.0})
    lines = summary(rows.assign(benchmark=True, released=True)).splitlines()
    assert [line.split() for line in lines[1:4]] == [
        ["J", "60.00", "75.00", "30.00", "60.00"],
        ["J_gt_choice", "100.00", "100.00"],
        ["F", "25.00", "0.00", "0.00", "25.00"],
    ]


def test_a_sequence_without_a_frame_that_counts_is_named(tmp_path):
    with pytest.raises(ValueError, match=r"dog .*first two"):
        tables(tmp_path, {("lrtl", 0): {"cat": CAT, "dog": [0.5, 0.5]}})
