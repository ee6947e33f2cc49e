"""Each benchmark's table: the paper's way of averaging, its results, and subsets and copies."""

from itertools import product

import numpy as np
import pandas as pd
import pytest

from lrtl.datasets.layout import write_sequence
from lrtl.datasets.registry import DATASETS
from lrtl.evaluate.coverage import coverage_of
from lrtl.evaluate.papers import write_paper_table
from lrtl.evaluate.protocols import BEST_CHECKPOINT, with_best_checkpoint
from lrtl.evaluate.reported import read_reported
from lrtl.evaluate.tables import write_tables
from tests.datasets.images import encoded, scene
from tests.evaluate.helpers import CAT, write_scores

# The authors' code counts 1 and 3 of these frames.
TWO = {"cars1": [0.9] * 4, "cars10": [0.6] * 6}


def tables(folder, dataset, sequences, prepared=None):
    """The CSV table and the printed one, of two experiments. `flow_only` has 0.8 everywhere."""
    even = {name: [0.8] * len(values) for name, values in sequences.items()}
    paths = {}
    for suffix in ("", "_as_paper"):
        paths[suffix] = [folder / f"{name}{suffix}.csv" for name in ("flow_only", "lrtl")]
        for path, values in zip(paths[suffix], (even, sequences), strict=True):
            write_scores(path, values, dataset, path.stem, 0)
    out = [folder / f"{name}.csv" for name in "tsd"]
    write_tables(dataset, paths[""], *out, as_paper=paths["_as_paper"], prepared=prepared)
    table = pd.read_csv(out[0]).set_index(["experiment", "source"])
    return table.sort_index(), (folder / "t.md").read_text()


def printed_row(text, name):
    (line,) = (line for line in text.splitlines() if line.startswith(f"| {name} "))
    return [cell.strip() for cell in line.split("|")[2:-1]]


def tiny_copy(folder, dataset, *names):
    frames = [(str(t), encoded(scene(50), "JPEG")) for t in range(2)]
    for name in names:
        write_sequence(folder / name, dataset, name, frames, [], {})
    return [folder / name for name in names]


@pytest.mark.parametrize("dataset", ["segtrackv2", "fbms59"])
def test_gwms_two_means_are_over_frames_and_over_videos(dataset):
    """The authors' code scores every annotated frame but the last."""
    means = read_reported("tables.csv", dataset).set_index("experiment")
    for name, rows in read_reported("sequences.csv", dataset).groupby("experiment"):
        frames = [max(DATASETS[dataset].EXTENTS[video].masks) - 1 for video in rows["sequence"]]
        found = np.average(rows["J_paper"], weights=frames), rows["J_paper"].mean()
        expected = means.loc[name, ["J_paper", "J_paper_by_sequence"]].tolist()
        assert found == pytest.approx(expected, abs=0.06)


def test_a_subset_says_so_and_has_gwm_on_the_same_videos(tmp_path):
    table, text = tables(tmp_path, "fbms59", TWO)
    ours, gwm = table.loc["lrtl", "measured"], table.loc["gwm", "GWM Table 12, same videos"]
    assert (ours["J_as_paper"], ours["J_as_paper_by_sequence"]) == (67.5, 75)
    assert pd.isna(ours["J_paper"]) and "2 of the 30" in ours["note"] and ours["note"] in text
    assert gwm["J_paper"] == pytest.approx((86.9 + 3 * 64.6) / 4, abs=0.01)
    assert (gwm["J_paper_by_sequence"], gwm["sequences"]) == (75.75, 2)
    assert table.loc[("lrtl", "LRTL Table 2"), ["J_paper", "sequences"]].tolist() == [79.6, 30]
    assert printed_row(text, "lrtl") == ["67.5", "", "75.0", "37.5", "90.0"]
    assert printed_row(text, "GWM Table 12, same videos")[:3] == ["", "70.2", ""]
    assert "75.0 for lrtl" in text and "79.6" not in text and "77.4" not in text
    (pair,) = pd.read_csv(tmp_path / "d.csv").itertuples()
    assert (pair.J_difference, pair.J_as_paper_difference) == (-5, -12.5)


@pytest.mark.long
@pytest.mark.parametrize(
    ("dataset", "lrtl", "gwm"),
    [("davis", 82.2, 79.5), ("segtrackv2", 81.2, 78.3), ("fbms59", 79.6, 77.4)],
)
def test_a_whole_benchmark_stands_beside_the_papers(tmp_path, dataset, lrtl, gwm):
    table, text = tables(tmp_path, dataset, dict.fromkeys(DATASETS[dataset].SCORED, CAT))
    assert table.loc[("lrtl", "measured"), "J_paper"] == lrtl and "note" not in table
    assert printed_row(text, "lrtl")[:3] == ["63.3", str(lrtl), "60.0"]
    assert printed_row(text, "GWM Table")[1] == str(gwm) and "same videos" not in text
    theirs = table.drop("measured", level="source").dropna(axis=1, how="all")
    repeated = {name for name in theirs.filter(regex="^[JF]") if not name.startswith("J_paper")}
    assert repeated <= {"J_gt_choice", "J_recall", "J_decay"}
    over_videos = theirs.get("J_paper_by_sequence", theirs["J_paper"])
    assert theirs["J_gt_choice"].equals(over_videos)


def test_a_score_and_its_best_union_come_from_the_same_run(tmp_path):
    runs = [tmp_path / f"{name}.csv" for name in ("lrtl", "lrtl_as_paper")]
    for path, union in zip(runs, (0.7, 0.9), strict=True):
        write_scores(path, {"cars1": CAT}, "fbms59", path.stem, 0, union)
    write_tables("fbms59", runs[:1], *(tmp_path / f"{n}.csv" for n in "tsd"), as_paper=runs[1:])
    ours = pd.read_csv(tmp_path / "t.csv").iloc[0]
    assert (ours["J_oracle_released"], ours["J_oracle_as_paper"]) == (70, 90)
    for alone in (False, True):
        out, row = tmp_path / "paper.csv", (["LRTL"], ["lrtl"], ["lrtl_as_paper"])
        write_paper_table("lrtl_table2", *row, runs, out, protocol_only=alone)
        assert pd.read_csv(out)["J_oracle"].dropna().tolist() == [90]


def test_the_note_of_a_row_is_in_its_cell_and_below_the_text(tmp_path):
    names, notes = ["flow_only", "lrtl"], ["lrtl=It has = fewer tracks."]
    merged = [f"{name}_as_paper" for name in names]
    runs = [tmp_path / f"{name}.csv" for name in (*names, *merged)]
    for path in runs:
        write_scores(path, {"cat": CAT}, "mine", path.stem, 0)
    outs = [tmp_path / f"{name}.csv" for name in ("t", "both", "alone")]
    write_tables("mine", runs[:2], outs[0], tmp_path / "s.csv", tmp_path / "d.csv", notes=notes)
    for out, alone in zip(outs[1:], (False, True), strict=True):
        write_paper_table("own", names, names, merged, runs, out, protocol_only=alone, notes=notes)
    for out in outs:
        assert pd.read_csv(out)["note"].fillna("").tolist() == ["", "It has = fewer tracks."]
        assert out.with_suffix(".md").read_text().endswith("\nIt has = fewer tracks.\n")
    assert "Deviation" not in (tmp_path / "t.md").read_text()
    assert "J in the paper" not in (tmp_path / "alone.md").read_text()


def test_videos_that_gwm_does_not_report_get_no_mean_of_gwm(tmp_path):
    table, text = tables(tmp_path, "fbms59", {"cars1": CAT, "cars2": CAT})
    assert "GWM" not in text and not any("same videos" in source for _, source in table.index)


def test_a_folder_has_both_protocols_and_nothing_reported(tmp_path):
    table, text = tables(tmp_path, "mine", TWO)
    assert table["J_as_paper"].tolist() == [80, 75] and table["J_paper"].isna().all()
    assert "note" not in table and text.endswith("|\n")


@pytest.mark.long
def test_an_altered_copy_is_named_and_stands_beside_no_reported_result(tmp_path):
    prepared = tiny_copy(tmp_path, "davis", "bear")
    scores = dict.fromkeys(DATASETS["davis"].SCORED, CAT)
    table, text = tables(tmp_path, "davis", scores, prepared)
    ours = table.loc["lrtl", "measured"]
    assert pd.isna(ours["J_paper"]) and "82.2" not in text and "GWM" not in text
    assert "J in the paper" not in (tmp_path / "s.md").read_text()
    assert all("bear has 2 frames instead of 82" in said for said in (ours["note"], text))
    rows, runs = (["LRTL"], ["lrtl"], ["lrtl_as_paper"]), [*tmp_path.glob("lrtl*.csv")]
    for alone in (False, True):
        out = tmp_path / "paper.csv"
        write_paper_table("lrtl_table2", *rows, runs, out, protocol_only=alone, prepared=prepared)
        for suffix in (".csv", ".md", ".tex"):
            assert "bear has 2 frames" in out.with_suffix(suffix).read_text()
    assert pd.read_csv(out)["J_paper"].isna().all()


def test_many_altered_videos_are_counted_and_so_is_a_smaller_training_set(tmp_path):
    scored = DATASETS["davis"].SCORED
    prepared = tiny_copy(tmp_path, "davis", *scored[:5]) + tiny_copy(tmp_path, "fbms59", "cars1")
    subset, altered = coverage_of("davis", scored, prepared).notes
    assert "5 of the 50" in subset and "2 more" in altered and "cars1" not in altered
    assert coverage_of("davis", scored, prepared, trains=False).notes == [altered]


@pytest.mark.parametrize(("pooled", "best"), [(False, [90, 50]), (True, [50, 80])])
def test_the_best_checkpoint_has_the_best_mean_of_the_paper(pooled, best):
    curves = pd.DataFrame({"step": [1, 1, 2, 2], "sequence": [*"abab"], "frames": [1, 9, 1, 9]})
    curves = curves.assign(experiment="lrtl", seed=0, J_as_paper=[90, 50, 50, 80])
    assert with_best_checkpoint(curves[2:], curves, pooled)[BEST_CHECKPOINT].tolist() == best


def test_remarks_and_missing_rows_are_in_every_version_but_the_csv(tmp_path):
    runs = [tmp_path / f"{name}.csv" for name in ("flow_only", "lrtl")]
    for path in runs:
        write_scores(path, {"cat": CAT}, "mine", path.stem, 0)
    outs, names = [tmp_path / f"{name}.csv" for name in "tsdp"], [path.stem for path in runs]
    written = []
    for notes in ({}, {"remarks": ["Networks redraw."], "left_out": ["other/mine=It is absent."]}):
        write_tables("mine", runs, *outs[:3], **notes)
        write_paper_table("own", names, names, ["", ""], runs, outs[3], **notes)
        written.append([out.read_text() for out in outs[:3]])
    assert written[0] == written[1] and "redraw" not in outs[3].read_text()
    for out, suffix in product(outs, (".md", ".tex", ".html")):
        text = out.with_suffix(suffix).read_text()
        assert "Networks redraw." in text and "Not made: other on mine. It is absent." in text
