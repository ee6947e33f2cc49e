"""Score J and F for each object, as in the unsupervised track of DAVIS-2017 (Caelles et al. 2019).

Predicted ids are arbitrary. They are matched to the ground truth once for each video.
"""

from dataclasses import replace
from importlib.resources import files
from pathlib import Path
from typing import Annotated

import numpy as np
import pandas as pd
from cyclopts import Parameter

from lrtl.datasets.layout import VOID, Sequence, checked_masks
from lrtl.datasets.registry import scored_sequences
from lrtl.evaluate import layouts, legends
from lrtl.evaluate.coverage import coverage_of
from lrtl.evaluate.metrics import similarities
from lrtl.evaluate.score import check_sequences, corrected_frames
from lrtl.evaluate.tables import by_experiment_name, whole_numbers
from lrtl.evaluate.versions import write_versions
from lrtl.files.images import read_mask
from lrtl.files.tables import read_csv, write_csv
from lrtl.files.text_tables import LABELS
from lrtl.settings.left_out import describe_left_out

FIGURES = ["J_and_F", "J", "F", "J_gt_identity"]
SELECTION = ["AP", "AP_propagation", "AP_random"]  # the columns of lrtl/evaluate/selection.py
CLIP = 30  # frames; the published evaluation matches ids to the ground truth again after each clip


def score_objects(
    objects: Path,
    dataset: str,
    data: Path | None = None,
    names: str | None = None,
    out: Path | None = None,
    *,
    experiment: str | None = None,
    seed: int = 0,
    corrected: Annotated[list[str] | None, Parameter(show=False)] = None,
) -> None:
    """Score each object with J and F, given a folder of masks in DAVIS's layout.

    Args:
        objects: a folder of indexed masks, {sequence}/{frame}.png.
        dataset: the name of the dataset, such as davis17m.
        data: the folder of prepared sequences. The default is results/datasets/DATASET.
        names: the sequences to score, separated by commas. The default is all with ground truth.
        out: or -o, a CSV file for the scores, with one row per object. By default none is written.
        experiment: the experiment's name, which is recorded in the CSV file.
        seed: the run's seed, which is recorded in the CSV file.
        corrected: SEQUENCE/FRAME of frames that some run was trained on. They are left out.
    """
    data = data or Path("results/datasets") / dataset
    known = scored_sequences(dataset, data)
    chosen = names.split(",") if names else known
    check_sequences(chosen, known, {data: "", objects: ""})
    scored = []
    for name in chosen:
        video = Sequence.open(data / name)
        seen = corrected_frames(video, corrected or ())
        if (left := tuple(frame for frame in video.annotated if frame not in seen)) or not seen:
            scored.append(score_sequence(replace(video, annotated=left), objects / name))
    if not scored:
        raise ValueError(f"all annotated frames of {dataset} are corrected; annotate other frames")
    rows = pd.concat(scored).round(6)
    means = 100 * rows[FIGURES].mean()
    print(f"{len(rows)} objects: " + ", ".join(f"{name} {means[name]:.2f}" for name in FIGURES))
    if out:
        about = {"dataset": dataset, "experiment": experiment, "seed": seed}
        write_csv(rows.assign(**about)[[*about, *rows]], out)


def score_sequence(sequence: Sequence, objects: Path) -> pd.DataFrame:
    """Score each ground-truth object of a sequence from 0 to 1, over all annotated frames.

    Ids are matched so that the total of J and F is largest. `found` is the matched predicted id, or
    0. A frame in which both masks are empty scores 1. `VOID` pixels are ignored. `J_gt_identity`
    repeats the matching every 30 frames, as the published evaluation of OCLR does.
    """
    checked_masks(objects, sequence)
    size = sequence.size
    truths = {
        t: truth for t in range(len(sequence.frames)) if (truth := sequence.mask(t)) is not None
    }
    true = sorted({*map(int, np.unique([*truths.values()]))} - {0, VOID})
    if not true:
        raise ValueError(f"{sequence.folder} has no ground truth to score against; leave it out")
    predicted = {t: read_mask(objects / f"{sequence.frames[t]}.png", size) for t in truths}
    ids = np.unique(np.concatenate([np.unique(one) for one in predicted.values()]))
    ids = ids[ids > 0]
    unused = max(int(ids.max(initial=0)), len(true)) - len(ids)  # DAVIS-2017 counts these, too
    ids = np.concatenate([ids, np.zeros(min(unused, len(true)), int)])  # 0 is an empty mask
    frames = []
    for t, truth in truths.items():
        seen = truth != VOID
        found = (predicted[t] == ids[:, None, None]) & (ids > 0)[:, None, None] & seen
        frames.append(similarities(found, truth == np.array(true)[:, None, None]))
    pairs = np.stack(frames)  # (frames, 2, predicted, true)
    chosen, each = assign(pairs), np.arange(len(true))
    j, f = pairs[:, :, chosen, each].mean(0)
    clips = np.split(pairs, np.flatnonzero(np.diff(np.array(list(truths)) // CLIP)) + 1)
    anew = np.concatenate([clip[:, 0, assign(clip), each] for clip in clips])
    return pd.DataFrame(
        {
            "sequence": sequence.name,
            "object": true,
            "found": ids[chosen],
            "frames": len(truths),
            "J_and_F": (j + f) / 2,
            "J": j,
            "F": f,
            "J_gt_identity": anew.mean(0),
        }
    )


def assign(pairs: np.ndarray) -> np.ndarray:
    """Match a predicted object to each ground-truth object, and return their indices (N,).

    `pairs` (frames, 2, P, N) holds J and F of all pairs of P predicted and N ground-truth objects.
    """
    from scipy.optimize import linear_sum_assignment  # a slow import

    chosen, true = linear_sum_assignment(pairs.sum((0, 1)), maximize=True)
    return chosen[np.argsort(true)]


def write_objects_table(
    scores: list[Path],
    out: Path,
    table: str = "ar_table1",
    *,
    labels: list[str] | None = None,
    sequences: list[str] | None = None,
    remarks: list[str] | None = None,
    left_out: list[str] | None = None,
) -> None:
    """Average object scores, from 0 to 100, over all objects of a dataset and then over seeds.

    The papers' reported results follow the measured rows. In those results, ground truth links the
    objects from clip to clip. The versions for readers show them only beside a whole benchmark.

    Args:
        scores: the CSV files from `lrtl score-objects` or `lrtl score-selection`, for all
            experiments and seeds.
        out: the CSV file to write: `results/{dataset}_objects.csv`, or `results/tables/{name}.csv`
            for a paper's table.
        table: the table in `lrtl/published/objects.csv` whose reported results are appended.
        labels: EXPERIMENT=TEXT, the paper's name of a row. The versions in Markdown and LaTeX show
            the reported result of that name beside it.
        sequences: DATASET/SEQUENCE of all that were scored. By default, they are those in `scores`,
            but the scores of a selector lack a sequence without both good and bad masks.
        remarks: sentences that say what the scores are, for all versions but the CSV file.
        left_out: EXPERIMENT/DATASET=REASON for each row that could not be made.
    """
    rows = pd.concat([read_csv(path, dtype={"sequence": str}) for path in scores])
    keys = ["dataset", "experiment"]
    runs = rows.groupby([*keys, "seed"], sort=False)
    first, *others = FIGURES if "J" in rows else SELECTION
    means = 100 * runs[[first, *others]].mean()
    measured = means.groupby(keys, sort=False).mean()
    measured[f"{first}_std"] = means[first].groupby(keys).std()
    measured["seeds"] = means.groupby(keys).size()
    measured["objects"] = runs.size().groupby(keys).first()
    measured["sequences"] = runs["sequence"].nunique().groupby(keys).first()
    published = pd.read_csv(str(files("lrtl.published") / "objects.csv"))
    published = published.assign(table=published["table"].str.split()).explode("table")
    known = published["dataset"].isin(rows["dataset"]) & (published["table"] == table)
    published = published[known].drop(columns="table").dropna(axis=1, how="all")
    measured = measured.reset_index().assign(source="measured")
    write_csv(whole_numbers(pd.concat([measured, published])), out)
    measured = measured.replace({"experiment": by_experiment_name(labels)})
    notes = [*(remarks or []), *describe_left_out(left_out)]
    for dataset, names in rows.groupby("dataset", sort=False)["sequence"]:
        tried = {path.name for path in map(Path, sequences or []) if path.parent.name == dataset}
        coverage = coverage_of(str(dataset), tried or {*names})
        notes += coverage.notes
        if not coverage.is_comparable and len(published):
            published = published[published["dataset"] != dataset]
    both, heading = pd.concat([published, measured]).round(6), LABELS if labels else layouts.NAMES
    datasets = ", ".join(layouts.TITLES.get(name, name) for name in rows["dataset"].unique())
    legend = legends.legend(out, f"Scores of objects on {datasets}", legends.OBJECTS)
    write_versions(_lay_out(both, heading, is_selection="J" not in rows), out, legend, notes)


def _lay_out(table: pd.DataFrame, heading: str, is_selection: bool) -> pd.DataFrame:
    """Put our figures beside the reported ones of the same protocol."""
    if is_selection:
        columns = {
            "AP": layouts.score("AP", "measured"),
            "AP in the paper": layouts.score("AP", "reported"),
        }
        first = table[table["source"] == "measured"].drop_duplicates("dataset")
        baselines = [
            first.assign(experiment=name, AP=first[f"AP_{name}"], AP_std=np.nan)
            for name in ("random", "propagation")
        ]
        table = pd.concat([table, *baselines])
        return layouts.lay_out(table, "experiment", columns, "dataset", first=heading)
    columns = {
        layouts.AS_PAPER_HEADING: layouts.score("J_gt_identity", "measured"),
        layouts.REPORTED_HEADING: layouts.score("J", "reported"),
        layouts.LABEL_FREE_HEADING: layouts.score("J", "measured"),
    }
    return layouts.lay_out(table, "experiment", columns, "dataset", first=heading)
