"""The gain of one row of a paper's table over another, with its two kinds of interval."""

import numpy as np
import pandas as pd
from scipy import stats

from lrtl.evaluate.metrics import difference_interval
from lrtl.evaluate.protocols import is_pooled

MEASURES = {"J_as_paper": "J_gt_choice_released", "J_oracle": "J_oracle_released"}
NAMES = {"J_as_paper": "Under the paper's protocol", "J_oracle": "As the best union"}


def gain_of(higher: pd.DataFrame, lower: pd.DataFrame) -> dict[str, float]:
    """Compare two experiments on one dataset, each given by a row per seed and sequence.

    `seeds_low` and `seeds_high` bound Student's 95 % interval over the pairs of runs with the same
    seed. It tells whether the gain holds on these videos, and needs two seeds. `low` and `high`
    come from a bootstrap over seeds and videos, which tells whether to expect it on others.
    """
    figures = {}
    frames = higher.pivot(index="seed", columns="sequence", values="frames_released")
    weights = frames.iloc[0].to_numpy() if is_pooled(higher["dataset"].iloc[0]) else None
    for name, column in MEASURES.items():
        first, second = (
            rows.pivot(index="seed", columns="sequence", values=column).to_numpy()
            for rows in (higher, lower)
        )
        gains = pd.Series(np.average(first - second, 1, weights))
        reach = stats.t.ppf(0.975, len(gains) - 1) * gains.sem()
        low, high = difference_interval(first, second, weights)
        figures |= {
            f"{name}_gain": gains.mean(),
            f"{name}_gain_seeds_low": gains.mean() - reach,
            f"{name}_gain_seeds_high": gains.mean() + reach,
            f"{name}_gain_low": low,
            f"{name}_gain_high": high,
        }
    return figures


def describe_gain(figures: dict[str, float], higher: str, lower: str) -> list[str]:
    """Write a sentence for each measure of `gain_of`, with the intervals that it has."""
    texts = []
    for name, opening in NAMES.items():
        gain, text = f"{name}_gain", f"{opening}, {higher} minus {lower} is "
        text += f"{figures[gain]:+.1f}."
        for key, over in ((f"{gain}_seeds", "seeds"), (gain, "seeds and videos")):
            low, high = figures[f"{key}_low"], figures[f"{key}_high"]
            text += f" Over {over}, its 95 % interval is {low:.1f} to {high:.1f}." * pd.notna(low)
        texts.append(text)
    return texts
