"""Print the cells of the benchmarks' tables, for made-up scores, with any lrtl from 0.1.0 on.

The result is JSON. It maps the name of each row to its cells that are not empty.
"""

import json
from contextlib import redirect_stdout
from inspect import signature
from io import StringIO
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory

import pandas as pd

from lrtl.datasets.registry import DATASETS
from lrtl.evaluate.tables import write_tables

KEYS = ("experiment", "network", "source", "sequence", "compared_with")
FRAMES = 5


def write_scores(folder, dataset, experiment):
    about = {"dataset": dataset, "experiment": experiment, "seed": 0, "network": "unet"}
    rows = []
    for (number, name), t in product(enumerate(DATASETS[dataset].SCORED), range(FRAMES)):
        iou = (number + 7 * t + len(experiment)) % 16 / 16
        row = about | {"sequence": name, "frame": f"{t:05d}", "object": 1, "J": iou, "F": iou / 2}
        row |= {"J_gt_choice": max(iou, 1 - iou), "J_oracle": 1 - t / 16}
        rows.append(row | {"benchmark": 0 < t < FRAMES - 1, "released": 1 < t < FRAMES - 1})
    pd.DataFrame(rows).to_csv(path := folder / f"{experiment}.csv", index=False)
    return path


def cells_of(dataset, folder):
    scores, as_paper = (
        [write_scores(folder, dataset, name + suffix) for name in ("flow_only", "lrtl")]
        for suffix in ("", "_as_paper")
    )
    tables = [folder / f"{name}.csv" for name in ("table", "sequences", "differences")]
    options = {"as_paper": as_paper} if "as_paper" in signature(write_tables).parameters else {}
    with redirect_stdout(StringIO()):
        write_tables(dataset, scores, *tables, **options)
    for path in tables:
        for row in json.loads(pd.read_csv(path).to_json(orient="records")):
            name = " ".join([dataset, path.stem, *(row[key] for key in KEYS if key in row)])
            yield name, {column: value for column, value in row.items() if value is not None}


def all_cells():
    with TemporaryDirectory() as folder:
        datasets = "davis", "segtrackv2", "fbms59"
        return dict(row for dataset in datasets for row in cells_of(dataset, Path(folder)))


if __name__ == "__main__":
    print(json.dumps(all_cells(), sort_keys=True))
