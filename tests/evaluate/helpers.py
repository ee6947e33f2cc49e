"""What several files of tests share."""

from pathlib import Path

import pandas as pd

ROOT = Path(__file__).parents[2]
# Frames 0..5 of J: DAVIS's protocol counts 1..4, the released code's 2..4.
CAT = [0.0, 0.9, 0.6, 0.6, 0.3, 0.0]  # means 0.6 and 0.5
DOG = [0.0, 0.2, 0.8, 0.8, 0.8, 0.0]  # means 0.65 and 0.8


def write_scores(path, sequences, dataset, experiment, seed, union=0.9):
    about = {"dataset": dataset, "experiment": experiment, "seed": seed, "network": "unet"}
    rows = []
    for name, values in sequences.items():
        last = len(values) - 1
        for t, value in enumerate(values):
            row = about | {"sequence": name, "frame": f"{t:05d}", "object": 1, "J": value}
            row |= {"J_gt_choice": max(value, 1 - value), "J_oracle": union if t > 1 else 0.8}
            row |= {"F": value / 2}
            rows.append(row | {"benchmark": 0 < t < last, "released": 1 < t < last})
    path.parent.mkdir(parents=True, exist_ok=True)
    pd.DataFrame(rows).to_csv(path, index=False)
