"""The columns of a dataset's table that follow the LRTL paper's protocol."""

import numpy as np
import pandas as pd

from lrtl.datasets.registry import DATASETS
from lrtl.evaluate.metrics import difference_interval
from lrtl.settings.resolve import AS_PAPER

KEYS = ["experiment", "seed", "sequence"]
BEST_CHECKPOINT = "J_as_paper_gt_checkpoint"
BEST_UNION = "J_oracle_as_paper"
BY_SEQUENCE = "_by_sequence"  # marks a mean over videos, where the paper's is over frames


def is_pooled(dataset: str) -> bool:
    """Tell whether the paper averages a dataset over all frames, instead of over its videos."""
    return dataset in DATASETS and DATASETS[dataset].OVER_FRAMES


def with_paper_protocol(runs: pd.DataFrame, merged: pd.DataFrame) -> pd.DataFrame:
    """Add `J_as_paper` and its best union to the scores, from the runs with the paper's merging.

    Raises:
        ValueError: the two do not have the same seeds and sequences for an experiment.
    """
    names = merged["experiment"].str.removesuffix(AS_PAPER)
    merged = merged.assign(experiment=names, J_as_paper=merged["J_gt_choice_released"])
    merged[BEST_UNION] = merged["J_oracle_released"]
    both = runs.merge(merged[[*KEYS, "J_as_paper", BEST_UNION]], "left", KEYS)
    if not both["J_as_paper"].count() == len(merged) == both["experiment"].isin(names).sum():
        raise ValueError("--as-paper has other runs or sequences than --scores; score both again")
    return both


def with_best_checkpoint(
    runs: pd.DataFrame, curves: pd.DataFrame, pooled: bool = False
) -> pd.DataFrame:
    """Add the scores per sequence of each run's best snapshot, which ground truth chooses.

    The column is empty for an experiment unless all its seeds have a learning curve. A run that has
    lost all its snapshots has none. If `pooled`, the best snapshot has the best mean over frames.
    """
    if "lost_snapshots" in curves:
        steps = curves.groupby(KEYS[:2])["step"].transform("nunique")
        curves = curves[(steps > 1) | ~(curves["lost_snapshots"] > 0)]
    if curves.empty:
        return runs.assign(**{BEST_CHECKPOINT: float("nan")})
    weighted = curves.assign(J_as_paper=curves["J_as_paper"] * (curves["frames"] if pooled else 1))
    means = weighted.groupby([*KEYS[:2], "step"])["J_as_paper"].mean().reset_index()
    best = means.loc[means.groupby(KEYS[:2])["J_as_paper"].idxmax(), [*KEYS[:2], "step"]]
    scores = curves.merge(best).rename(columns={"J_as_paper": BEST_CHECKPOINT})
    both = runs.merge(scores[[*KEYS, BEST_CHECKPOINT]], "left", KEYS)
    is_complete = both[BEST_CHECKPOINT].notna().groupby(both["experiment"]).transform("all")
    return both.assign(**{BEST_CHECKPOINT: both[BEST_CHECKPOINT].where(is_complete).astype(float)})


def with_protocol_means(table: pd.DataFrame, runs: pd.DataFrame, pooled: bool) -> pd.DataFrame:
    """Average the protocol's columns as the paper does.

    Args:
        table: the means over sequences and seeds, a row per experiment.
        runs: the scores, a row per run and sequence.
        pooled: whether the paper averages over frames. The mean over videos then gets a column too.
    """
    scores = runs.filter(["J_as_paper", BEST_CHECKPOINT, BEST_UNION])
    weights = runs["frames_released"] if pooled else pd.Series(1, runs.index)
    sums = scores.mul(weights, axis=0).groupby(runs["experiment"]).sum(min_count=1)
    means = sums.div(weights.groupby(runs["experiment"]).sum(), axis=0)
    if pooled:
        table = table.assign(**{f"J_as_paper{BY_SEQUENCE}": table["J_as_paper"]})
    return table.assign(**{name: table["experiment"].map(means[name]) for name in means})


def with_protocol_differences(
    pairs: pd.DataFrame, runs: pd.DataFrame, pooled: bool = False
) -> pd.DataFrame:
    """Add the paired differences in `J_as_paper` and `J_oracle`, if the runs have both."""
    if "J_as_paper" not in runs:
        return pairs
    frames = runs.groupby("sequence")["frames_released"].first().to_numpy() if pooled else None
    for measure, weights in (("J_as_paper", frames), ("J_oracle", None)):
        scores = runs.pivot(index=KEYS[:2], columns="sequence", values=measure)
        rows = []
        for names in pairs[["experiment", "compared_with"]].to_numpy():
            one, other = (scores.loc[name].to_numpy() for name in names)
            difference = np.average(one.mean(0) - other.mean(0), weights=weights)
            rows.append([difference, *difference_interval(one, other, weights)])
        columns = [f"{measure}_{part}" for part in ("difference", "low", "high")]
        pairs = pairs.join(pd.DataFrame(rows, columns=columns).round(2))
    return pairs
