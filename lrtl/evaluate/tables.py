"""Scores -> result tables: means over seeds beside the papers' figures."""

from itertools import combinations
from pathlib import Path

import pandas as pd

from lrtl.evaluate import layouts, legends
from lrtl.evaluate.coverage import coverage_of
from lrtl.evaluate.metrics import difference_interval, statistics
from lrtl.evaluate.protocols import (
    BEST_CHECKPOINT,
    BEST_UNION,
    BY_SEQUENCE,
    is_pooled,
    with_best_checkpoint,
    with_paper_protocol,
    with_protocol_differences,
    with_protocol_means,
)
from lrtl.evaluate.reported import (
    REPORTED,
    baseline_of,
    in_both_columns,
    read_reported,
    reported_means,
    with_reported,
)
from lrtl.evaluate.summary import describe_custom_rows, write_summary
from lrtl.evaluate.versions import write_versions
from lrtl.figures.pages import write_page
from lrtl.files.tables import read_csv, write_csv
from lrtl.settings.left_out import describe_left_out

CHOICES = ("J", "J_gt_choice", "J_oracle", "F", "J_crf")
BEST = 10  # frames of a sequence, as many as refinement takes for exemplars
HARM = 5.0  # points of J that a sequence loses
FRAME_KEYS = ["dataset", "sequence", "frame"]
ALL_CORRECTED = "all annotated frames are corrected, so none is scored; annotate other frames"
RUN = ["dataset", "experiment", "network", "seed"]
COMPARABLE = ["experiment", "source", "J_as_paper", "J_paper"]  # a table begins with these
TABLE = [
    *(*COMPARABLE, "network", "seeds"),
    *("J", "J_std", "J_gt_choice", "J_oracle", "J_recall", "J_decay"),
    *("J_released", "J_gt_choice_released", "J_oracle_released"),
    *("J_frames", "F", "F_recall", "F_decay"),
    *("sequences", "frames", "origin"),
]
SEQUENCES = [
    *("experiment", "sequence", *COMPARABLE[1:], "network", "seeds"),
    *("J", "J_std", "J_gt_choice", "J_oracle", "J_recall", "J_decay"),
    *("J_released", "J_gt_choice_released", "J_oracle_released"),
    *("J_headroom", "F", "F_recall", "F_decay"),
    "frames",
]
OPTIONAL = [  # columns that follow those, where a table has them
    *("J_crf", BEST_CHECKPOINT, BEST_UNION, f"J_as_paper{BY_SEQUENCE}"),
    *(*REPORTED[1:], "note"),
]
DIFFERENCES = [
    *("experiment", "compared_with", "J_difference", "low", "high"),
    *("higher_in", "harmed_in", "sequences"),
]
_NAMES = {"sequence": str, "frame": str}  # columns that may look like numbers and are not


def write_tables(
    dataset: str,
    scores: list[Path],
    table: Path,
    sequences: Path,
    differences: Path,
    origins: list[str] | None = None,
    as_paper: list[Path] | None = None,
    learning: list[Path] | None = None,
    prepared: list[Path] | None = None,
    notes: list[str] | None = None,
    remarks: list[str] | None = None,
    left_out: list[str] | None = None,
) -> None:
    """Write the result table of a dataset, the same per sequence, and how far its rows differ.

    Figures are in 0..100. `J` is the mean over a sequence's frames, over sequences and over seeds,
    with the honest choice of foreground, under the dataset's protocol; `J_std` its standard
    deviation over seeds, empty for one seed; `J_frames` its mean over all frames, whatever their
    sequence; `F` the boundary measure; `_recall` and `_decay` of `J` and `F` are of each sequence's
    frames, see `metrics.statistics`, and averaged as these are; `_gt_choice` as in `score`, and
    `_oracle` its `J_soft_union`; `_released` under the released code's protocol. Papers' rows stand
    below, with their figure under `J_paper`, which compares only with `J_as_paper`, and their mean
    over sequences under `J_gt_choice` too. The column
    `note` says if the scores are of a subset or of an altered copy of a benchmark.
    `J_headroom` is how far a sequence's ten best frames lie above its mean: what they could teach
    the others. Beside each CSV file is a page of the same name, and a short version as Markdown
    and LaTeX.

    Args:
        dataset: the name of the dataset, such as davis.
        scores: the CSV files from `lrtl score`, one per run. If there are none, as for a dataset
            without ground truth, the tables have no rows.
        table: the CSV file to write, with one row per experiment.
        sequences: the CSV file to write, with one row per experiment and sequence.
        differences: the CSV file to write, with the difference in J of each pair of experiments.
        origins: EXPERIMENT=TEXT for the column `origin`, which marks our additions.
        as_paper: the CSV files of the runs EXPERIMENT_as_paper. They add the columns `J_as_paper`,
            under the paper's protocol, and `J_paper`, the reported result, and more differences.
        learning: the CSV files from `lrtl score-snapshots`. They add `J_as_paper_gt_checkpoint`, of
            the snapshot that ground truth chooses in each run, as the authors do.
        prepared: the folders of all sequences that the runs used. Their lengths and sizes are
            compared with the benchmark's.
        notes: EXPERIMENT=TEXT for the column `note`, which says how a row differs from the others.
        remarks: sentences that say what the scores are, for all versions but the CSV files.
        left_out: EXPERIMENT/DATASET=REASON for each row that could not be made.

    Raises:
        ValueError: runs cover different sequences, or a sequence has no frame that counts.
    """
    of_table = legends.of_scores(table, dataset)
    of_sequences = legends.of_scores(sequences, dataset, by_video=True)
    of_differences = legends.of_differences(differences, dataset, HARM)
    if not scores:
        print(f"{dataset} has no ground truth, so {table} has no rows; see results/masks/{dataset}")
        for csv, columns in ((table, TABLE), (sequences, SEQUENCES), (differences, DIFFERENCES)):
            write_csv(pd.DataFrame(columns=columns), csv)
        write_page(table, write_summary(pd.DataFrame(columns=TABLE), table), of_table)
        write_versions(pd.DataFrame(columns=["Sequence"]), sequences, of_sequences)
        write_versions(
            layouts.by_pair(pd.DataFrame(columns=DIFFERENCES)), differences, of_differences
        )
        return
    measured, pooled = read_runs(scores), is_pooled(dataset)
    coverage = coverage_of(dataset, {*measured["sequence"]}, prepared or [])
    reported = reported_means(dataset, measured, coverage)
    if as_paper:
        measured = with_paper_protocol(measured, read_runs(as_paper))
    if learning:
        curves = pd.concat(read_csv(path, dtype=_NAMES) for path in learning).infer_objects()
        measured = with_best_checkpoint(measured, curves, pooled)
    by_experiment = over_seeds(over_sequences(measured), ["experiment"])
    if as_paper:
        by_experiment = with_protocol_means(by_experiment, measured, pooled)
        by_experiment = with_reported(by_experiment, reported, coverage)
    stated, own_notes = by_experiment_name(origins), by_experiment_name(notes)
    by_experiment["origin"] = by_experiment["experiment"].map(stated)
    if coverage.notes:
        print(*coverage.notes, sep="\n")
    if coverage.notes or own_notes:
        by_experiment["note"] = [
            join_notes(own_notes.get(name), *coverage.notes) for name in by_experiment["experiment"]
        ]
    by_sequence = over_seeds(measured, ["experiment", "sequence"])
    write_csv(_with_published(by_experiment, reported, TABLE), table)
    pairs = with_protocol_differences(compared(measured), measured, pooled)
    below = [*(remarks or []), *describe_left_out(left_out), *own_notes.values(), *coverage.notes]
    findings, baseline = describe_custom_rows(pairs, stated), baseline_of(reported, coverage)
    all_notes = write_summary(by_experiment.round(6), table, baseline, [*findings, *below])
    write_page(table, all_notes, of_table)
    published = read_reported("sequences.csv", dataset)
    write_csv(_with_published(by_sequence, published, SEQUENCES), sequences)
    text = layouts.by_sequence(
        by_sequence.round(6), published[:0] if coverage.is_altered else published
    )
    write_versions(text, sequences, of_sequences, below, best_in_rows=True)
    write_csv(pairs, differences)
    write_versions(layouts.by_pair(pairs), differences, of_differences, below)


def by_experiment_name(pairs: list[str] | None) -> dict[str, str]:
    """Read the values of a flag of the form EXPERIMENT=TEXT."""
    return dict(one.partition("=")[::2] for one in pairs or [])


def join_notes(*notes: str | None) -> str | None:
    """Join the notes of a row into one cell, which is empty if there are none."""
    return " ".join(filter(None, notes)) or None


def corrected_in(scores: list[Path]) -> set[tuple[str, ...]]:
    """Find the frames that any run was trained on. To be fair, all rows of a table omit them."""
    tables = (read_csv(path, dtype=_NAMES) for path in scores)
    marked = (rows.loc[rows["corrected"], FRAME_KEYS] for rows in tables if "corrected" in rows)
    return {keys for rows in marked for keys in rows.itertuples(index=False, name=None)}


def read_runs(scores: list[Path]) -> pd.DataFrame:
    """Figures of every run, a row per sequence, from its scores.

    Raises:
        ValueError: runs cover different sequences, or scores lack a column.
    """
    measured, first, omitted = [], {}, corrected_in(scores)
    for path in scores:
        rows = read_csv(path, dtype=_NAMES)
        if "experiment" not in rows:
            from lrtl.compat.scores import migrate_scores
            from lrtl.files.yaml_files import load_yaml

            rows = migrate_scores(rows, path, load_yaml)
        if missing := {*RUN, "J_oracle", "F"} - set(rows):
            remedy = f"score its masks again: `snakemake --cores 1 {path} --forcerun score`"
            if missing == {"J_oracle"}:
                remedy = "score its masks again with --components"
            raise ValueError(f"{path} has no columns {', '.join(sorted(missing))}; {remedy}")
        if omitted:
            rows["corrected"] = pd.MultiIndex.from_frame(rows[FRAME_KEYS]).isin(omitted)
        figures, run = sequence_figures(rows), rows.loc[0, RUN].fillna("")
        measured.append(figures.assign(**run))
        other, covered = first.setdefault(run["dataset"], (path, set(rows["sequence"])))
        if set(rows["sequence"]) != covered:
            raise ValueError(f"{path} covers other sequences than {other}; score both again")
    if not (measured := [figures for figures in measured if len(figures)]):
        raise ValueError(f"{scores[0]}: {ALL_CORRECTED}")
    return pd.concat(measured)


def sequence_figures(rows: pd.DataFrame) -> pd.DataFrame:
    """Figures of scores, a row per sequence: means over the frames that count, 0 to 100."""
    figures, rows = [], rows[~rows["corrected"]] if "corrected" in rows else rows
    for column in ("J_union", "J_soft_union"):  # scores of earlier releases lack one or both
        rows = rows.assign(J_oracle=rows[column]) if column in rows else rows
    for sequence, frames in rows.groupby("sequence", sort=False):
        if not (frames["benchmark"].any() and frames["released"].any()):
            fault = f"{sequence} has ground truth only in its first two frames and its last"
            raise ValueError(f"{fault}, which are not scored; leave it out of the sequences")
        figure = {"sequence": sequence}
        for suffix, counted in (("", "benchmark"), ("_released", "released")):
            figure[f"frames{suffix}"] = int(frames[counted].sum())
            for choice in frames.columns.intersection(list(CHOICES)):
                figure[f"{choice}{suffix}"] = 100 * frames.loc[frames[counted], choice].mean()
        for measure in ("J", "F"):
            shape = statistics(frames.loc[frames["benchmark"], measure].to_numpy())
            figure |= {f"{measure}_{name}": 100 * shape[name] for name in ("recall", "decay")}
        best = frames.loc[frames["benchmark"], "J"].nlargest(BEST)
        figures.append(figure | {"J_headroom": 100 * best.mean() - figure["J"]})
    return pd.DataFrame(figures)


def summary(rows: pd.DataFrame) -> str:
    """Scores as a table to print, 0 to 100, of the frames that count.

    Means over sequences with J's and F's recall and decay, and beside them means over all frames.
    """
    figures = sequence_figures(rows)
    if figures.empty:
        return ALL_CORRECTED
    choices = [choice for choice in CHOICES if choice in figures]
    counted, means = figures["frames"].sum(), figures.mean(numeric_only=True)
    table = pd.DataFrame(
        {
            "mean": means[choice],
            "recall": means.get(f"{choice}_recall"),
            "decay": means.get(f"{choice}_decay"),
            "of all frames": (figures[choice] * figures["frames"]).sum() / counted,
        }
        for choice in choices
    )
    text = table.set_axis(choices).to_string(float_format="%.2f", na_rep="")
    return f"{text}\nmeans over {len(figures)} sequences, {counted} scored frames"


def over_sequences(rows: pd.DataFrame) -> pd.DataFrame:
    """Means of each run over sequences, with `_frames` over all frames of all sequences."""
    pooled = {
        "J_frames": rows["J"] * rows["frames"],
        "J_gt_choice_released_frames": rows["J_gt_choice_released"] * rows["frames_released"],
    }
    groups = rows.assign(**pooled).groupby(RUN, sort=False)
    table, sums = groups.mean(numeric_only=True), groups.sum(numeric_only=True)
    table["J_frames"] = sums["J_frames"] / sums["frames"]
    released = sums["J_gt_choice_released_frames"] / sums["frames_released"]
    return table.assign(
        J_gt_choice_released_frames=released, frames=sums["frames"], sequences=groups.size()
    ).reset_index()


def over_seeds(rows: pd.DataFrame, keys: list[str]) -> pd.DataFrame:
    """Means over the seeds of a group, with the deviation of J and the number of seeds."""
    groups = rows.groupby([*keys, "network"], sort=False)
    table = groups.mean(numeric_only=True)
    table["J_std"], table["seeds"] = groups["J"].std(), groups.size()
    return table.reset_index().assign(source="measured")


def compared(runs: pd.DataFrame) -> pd.DataFrame:
    """How much higher J of each experiment is than that of each one above it in the table.

    `J_difference` is of means over seeds and sequences; `low` and `high` bound its 95 % interval,
    see `metrics.difference_interval`; `higher_in` so many of the sequences J is higher, `harmed_in`
    so many it is lower by more than five.
    """
    figures = {
        experiment: rows.pivot(index="seed", columns="sequence", values="J")
        for experiment, rows in runs.groupby("experiment", sort=False)
    }
    rows = []
    for (other, lower), (experiment, higher) in combinations(figures.items(), 2):
        gains = higher.mean() - lower.mean()
        interval = difference_interval(higher.to_numpy(), lower.to_numpy())
        counts = (gains > 0).sum(), (gains < -HARM).sum(), len(gains)
        rows.append((experiment, other, gains.mean(), *interval, *counts))
    return pd.DataFrame(rows, columns=DIFFERENCES).round(2)


def whole_numbers(table: pd.DataFrame) -> pd.DataFrame:
    """Round figures to 0.01, and have counts as integers, empty where they are missing."""
    counts = table.columns.intersection(["seeds", "frames", "sequences", "objects", "images"])
    return table.round(2).astype(dict.fromkeys(counts, "Int64"))


def _with_published(ours: pd.DataFrame, theirs: pd.DataFrame, columns: list[str]) -> pd.DataFrame:
    """Append the papers' rows, and select the columns to write."""
    table = whole_numbers(pd.concat([ours, in_both_columns(theirs)], ignore_index=True))
    return table.reindex(columns=[*columns, *(name for name in OPTIONAL if name in table)])
