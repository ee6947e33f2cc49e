"""The papers' tables: rows by hand, their text, and the config that repeats them."""

import pandas as pd
import pytest
from scipy.stats import ttest_rel

from lrtl.datasets.registry import DATASETS
from lrtl.evaluate.papers import COLUMNS, write_paper_table
from lrtl.workflow.planning.notices import print_new_tables
from tests.evaluate.helpers import CAT, DOG, ROOT, write_scores
from tests.small import read_config

PUBLISHED = pd.read_csv(ROOT / "lrtl/published/papers.csv")


def paper_table(folder, name, rows, runs, as_paper=None):
    """The table of `rows`, name to experiment, and of `runs`, (dataset, experiment, seed) to J.

    `as_paper` are the experiments with the paper's merging, by default the same.
    """
    scores = []
    for run, sequences in runs.items():
        scores.append(folder / "scores" / f"{'_'.join(map(str, run))}.csv")
        write_scores(scores[-1], sequences, *run)
    out = folder / "tables" / f"{name}.csv"
    experiments = list(rows.values())
    write_paper_table(name, list(rows), experiments, as_paper or experiments, scores, out)
    table = pd.read_csv(out)
    is_whole = all({*names} == {*DATASETS[run[0]].SCORED} for run, names in runs.items())
    assert table.columns.tolist() == COLUMNS + ["note"] * (not is_whole)
    return table.set_index(["row", "dataset"])


def test_rows_by_hand(tmp_path):
    runs = {("davis", "lrtl", seed): {"cat": CAT, "dog": DOG} for seed in (0, 1)}
    runs |= {("davis", "rank_3", 0): {"cat": CAT, "dog": CAT}}
    rows = {"r = 3": "rank_3", "r = 5": "lrtl"}
    table = paper_table(tmp_path, "lrtl_table5", rows, runs)
    assert [row for row, _ in table.index] == ["r = 3", "r = 4", "r = 5", "r = 6"]
    assert table["J_paper"].fillna(0).tolist() == [0, 79.6, 0, 80.9]  # none beside our subset
    assert table["experiment"].fillna("").tolist() == ["rank_3", "", "lrtl", ""]
    ours = table.loc["r = 5", "davis"]
    assert (ours["J"], ours["J_std"], ours["seeds"], ours["frames"]) == (62.5, 0, 2, 8)
    assert (ours["J_low"], ours["J_high"]) == (60, 65)  # the lower and the upper of two
    assert ours["J_as_paper"] == 71.67  # ground truth chooses: of 63.33 and 80
    assert ours["J_oracle"] == 90  # of the same frames, the last three that count
    assert table.loc["r = 4"][["J", "seeds", "J_as_paper"]].isna().all(axis=None)


def test_a_row_without_the_papers_merging_has_no_such_score(tmp_path):
    runs = {("davis", "lrtl", 0): {"cat": CAT}}
    row = paper_table(tmp_path, "lrtl_table5", {"r = 5": "lrtl"}, runs, [""]).loc["r = 5", "davis"]
    assert row["J"] == 60 and pd.isna(row["J_as_paper"])


def test_the_papers_figure_is_compared_with_its_merging(tmp_path):
    experiments = {"lrtl": DOG, "lrtl_published": CAT}
    runs = {("davis", name, 0): {"cat": J} for name, J in experiments.items()}
    table = paper_table(tmp_path, "lrtl_table10", {"LRTL (Ours)": "lrtl"}, runs, ["lrtl_published"])
    apart = paper_table(tmp_path / "apart", "lrtl_table10", {"LRTL (Ours)": "lrtl"}, runs)
    other = {"LRTL (Ours)": "lrtl_published"}
    published = paper_table(tmp_path / "published", "lrtl_table10", other, runs)
    row = "LRTL (Ours)", "davis"
    assert table.loc[row, "J"] == apart.loc[row, "J"] != published.loc[row, "J"]
    assert table.loc[row, "J_as_paper"] == published.loc[row, "J_as_paper"]
    assert table.loc[row, "J_as_paper"] != apart.loc[row, "J_as_paper"]
    assert table.loc[row, "as_paper"] == "lrtl_published"


def test_the_papers_average_some_datasets_over_frames(tmp_path):
    runs = {
        (name, "lrtl", 0): {"cat": [1.0] * 12, "dog": [0.6] * 6} for name in ("davis", "fbms59")
    }
    table = paper_table(tmp_path, "lrtl_table2", {"LRTL": "lrtl"}, runs).loc["LRTL"]
    assert table.loc["davis", ["J", "J_as_paper"]].tolist() == [80, 80]
    assert table.loc["fbms59", "J"] == 80
    assert table.loc["fbms59", "J_frames"] == 88.57  # 10 and 4 frames
    assert table.loc["fbms59", "J_as_paper"] == 90  # 9 and 3 frames
    assert table["J_paper"].dropna().to_dict() == {"segtrackv2": 81.2}


@pytest.mark.long
def test_a_reported_mean_stands_only_beside_a_whole_benchmark(tmp_path):
    whole = dict.fromkeys(DATASETS["segtrackv2"].SCORED, CAT)
    runs = {("davis", "lrtl", 0): {"dog": DOG}, ("segtrackv2", "lrtl", 0): whole}
    table = paper_table(tmp_path, "lrtl_table2", {"LRTL": "lrtl"}, runs).loc["LRTL"]
    assert table["J_paper"].dropna().to_dict() == {"segtrackv2": 81.2, "fbms59": 79.6}
    for suffix in (".md", ".tex", ".html"):
        text = (tmp_path / f"tables/lrtl_table2{suffix}").read_text()
        assert "81.2" in text and "82.2" not in text and "1 of the 20 scored videos" in text
    header = (tmp_path / "tables/lrtl_table2.md").read_text().splitlines()[0]
    assert "SegTrackv2: Reported" in header and "DAVIS-2016: Reported" not in header


def test_the_text_of_a_subset_has_only_our_rows(tmp_path):
    paper_table(tmp_path, "lrtl_table4", {"L_t": "lrtl"}, {("davis", "lrtl", 0): {"dog": DOG}})
    header, _, row, gap, *_ = (tmp_path / "tables/lrtl_table4.md").read_text().splitlines()
    assert "in the paper" not in header and row.startswith("| L_t ") and not gap


def test_a_table_of_ones_own_has_no_published_figures(tmp_path):
    runs = {("davis", "no_smoothness", 0): {"cat": CAT, "dog": DOG}}
    table = paper_table(tmp_path, "own", {"without": "no_smoothness"}, runs)
    assert table["J"].tolist() == [62.5] and table["J_paper"].isna().all()


def test_the_text_beside(tmp_path, monkeypatch):
    monkeypatch.setattr(DATASETS["davis"], "SCORED", ("cat", "dog"))
    runs = {("davis", "tracks_only", s): {"cat": CAT, "dog": DOG if s else CAT} for s in (0, 1)}
    paper_table(tmp_path, "lrtl_table4", {"L_t": "tracks_only"}, runs)
    lines = (tmp_path / "tables/lrtl_table4.md").read_text().splitlines()
    cells = [[cell.strip() for cell in line.strip("|").split("|")] for line in lines]
    assert cells[0] == ["Method", "J, paper's protocol", "J in the paper", "J, label-free"]
    assert cells[2:4] == [
        ["L_f", "", "78.5", ""],
        ["L_t", "67.5 ± 5.9", "71.9", "61.2 ± 1.8 [60.0, 62.5]"],
    ]
    latex = (tmp_path / "tables/lrtl_table4.tex").read_text()
    row = r"\textbf{67.5} $\pm$ 5.9 & 71.9 & \textbf{61.2} $\pm$ 1.8 [60.0, 62.5] \\"
    assert rf"$\mathcal{{L}}_{{\mathrm{{t}}}}$ & {row}" in latex and r"\textbf{82.2}" in latex
    assert latex.startswith(r"\begin{tabular}{lccc}") and r"\bottomrule" in latex


def test_a_table_of_ones_own_has_no_empty_column(tmp_path):
    paper_table(tmp_path, "own", {"σ = 2": "lrtl"}, {("davis", "lrtl", 0): {"cat": CAT}}, [""])
    latex = (tmp_path / "tables/own.tex").read_text()
    assert r"Method & J, label-free \\" in latex and r"$\sigma$ = 2 & \textbf{60.0}" in latex


@pytest.mark.parametrize("has_scores", [True, False])
def test_a_row_that_is_left_out_keeps_its_reported_result_and_gets_its_reason(tmp_path, has_scores):
    write_scores(scores := tmp_path / "seed0.csv", {"cat": CAT}, "davis", "cotracker", 0)
    names, out = ["tapir", "cotracker"], tmp_path / "lrtl_table8.csv"
    left_out = [f"{name}/davis=It is absent." for name in names[: 2 - has_scores]]
    rows = ["TAPIR", "CoTracker"], names, names
    write_paper_table("lrtl_table8", *rows, [scores] * has_scores, out, left_out=left_out)
    table = pd.read_csv(out).set_index("row")
    assert table.loc["TAPIR", ["J_paper", "note"]].tolist() == [73.4, "It is absent."]
    assert table["J"].notna().tolist() == [False, False, False, has_scores]
    for suffix in (".md", ".tex"):
        assert "on davis. It is absent." in out.with_suffix(suffix).read_text()


def test_text_is_rounded_once(tmp_path):
    paper_table(tmp_path, "own", {"ours": "lrtl"}, {("davis", "lrtl", 0): {"cat": [0.60749] * 6}})
    text = (tmp_path / "tables/own.md").read_text()
    assert "60.7" in text and "60.8" not in text  # not by way of 60.75


@pytest.mark.long
@pytest.mark.parametrize("name", sorted(set(PUBLISHED["table"])))
def test_the_config_repeats_rows_the_paper_has(name):
    """A row's name that the paper does not have would stand alone."""
    table = read_config()["paper_tables"][name]
    published = PUBLISHED[PUBLISHED["table"] == name]
    assert set(table["rows"]) <= set(published["row"])
    assert set(table["datasets"]) <= set(published["dataset"])


def test_published_figures():
    assert not PUBLISHED.duplicated(["table", "row", "dataset"]).any()
    assert PUBLISHED["J"].between(0, 100).all()
    assert PUBLISHED.groupby("table").size().to_dict() == {
        **{"lrtl_table2": 35, "lrtl_table3": 5, "lrtl_table4": 4, "lrtl_table5": 4},
        **{"lrtl_table6": 4, "lrtl_table7": 4, "lrtl_table8": 4, "lrtl_table9": 3},
        **{"lrtl_table10": 3, "gwm_table1": 45, "gwm_table2": 6, "gwm_table4": 12},
        **{"gwm_table5": 18, "gwm_table6": 12, "gwm_table7": 3, "gwm_table8": 3, "ar_table2": 15},
        "maskformer_table4": 4,
        "maskformer_tracks": 2,
    }
    of_lrtl = PUBLISHED["table"].str.startswith("lrtl") & (PUBLISHED["dataset"] == "davis")
    published = PUBLISHED[of_lrtl].set_index(["table", "row"])["J"]
    best = published.groupby("table").max().drop("lrtl_table8")
    assert best["lrtl_table3"] == published["lrtl_table4", "L_t"] == 71.9
    assert (best.drop("lrtl_table3") == 82.2).all()


def protocol_table(folder):
    """Table 2 under the protocol alone, from the scores that `paper_table` has written."""
    out, scores = folder / "tables/lrtl_table2_as_paper.csv", [*folder.glob("scores/*.csv")]
    rows = ["LRTL", "merged otherwise"], ["unscored", "other"], ["lrtl", ""]
    write_paper_table("lrtl_table2", *rows, scores, out, protocol_only=True)
    ((_, row),) = pd.read_csv(out).iterrows()
    return row


@pytest.mark.parametrize("dataset", ["davis", "segtrackv2"])
def test_the_protocol_alone_has_the_score_of_the_whole_table(tmp_path, dataset):
    runs = {(dataset, "lrtl", s): {"cat": [0.6 + s / 10] * 6, "dog": [0.9] * 12} for s in (0, 1)}
    whole = paper_table(tmp_path, "lrtl_table2", {"LRTL": "lrtl"}, runs).loc["LRTL", dataset]
    row = protocol_table(tmp_path)
    assert row["J_as_paper"] == whole["J_as_paper"]
    assert (row["J_as_paper_low"], row["J_as_paper_high"]) == (65, 90)
    weight = 1 / 2 if dataset == "davis" else 3 / 12  # of the cat
    assert row["J_as_paper_std"] == round(10 * weight / 2**0.5, 2)
    assert pd.isna(row["J_paper"]) and not {"J", "J_std", "F"} & {*row.index}
    for suffix in (".md", ".tex", ".html"):
        text = (tmp_path / f"tables/lrtl_table2_as_paper{suffix}").read_text()
        assert "Not made: merged otherwise." in text


@pytest.mark.long
def test_all_sequences_are_printed_beside_the_reported_result(tmp_path, monkeypatch, capsys):
    runs = {("davis", "lrtl", 0): dict.fromkeys(DATASETS["davis"].SCORED, CAT)}
    whole = paper_table(tmp_path / "results", "lrtl_table2", {"LRTL": "lrtl"}, runs)
    row = protocol_table(tmp_path / "results")
    assert (row["J_paper"], row["J_oracle"]) == (82.2, whole["J_oracle"]["LRTL", "davis"])
    monkeypatch.chdir(tmp_path)
    print_new_tables(0)
    assert capsys.readouterr().out.count("82.2") == 1


def test_a_pair_of_rows_gets_its_gain_with_the_interval_of_a_paired_t_test(tmp_path):
    cats = {"flow_only": (0.6, 0.7, 0.65), "lrtl": (0.7, 0.74, 0.81)}
    scores = []
    for name, own in cats.items():
        for seed, score in enumerate(own):
            scores.append(tmp_path / f"{name}{seed}.csv")
            write_scores(scores[-1], {"cat": [score] * 6, "dog": [0.9] * 6}, "demo", name, seed)
    out = tmp_path / "pair.csv"
    write_paper_table("pair", ["a", "b"], [*cats], [*cats], scores, out, protocol_only=True)
    row = pd.read_csv(out).iloc[1]
    expected = 50 * pd.Series(ttest_rel(cats["lrtl"], cats["flow_only"]).confidence_interval())
    assert row["J_as_paper_gain"] == 5 and row["J_as_paper_gain_low"] <= 0
    seeds = row["J_as_paper_gain_seeds_low"], row["J_as_paper_gain_seeds_high"]
    assert seeds == pytest.approx([*expected], abs=0.01)
    assert "b minus a is +5.0" in out.with_suffix(".md").read_text().replace("\\", "")
