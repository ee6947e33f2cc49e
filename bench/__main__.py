"""Speed and error figures into results/benchmarks.csv: `python -m bench`.

Rows: `name, value, unit, reference`. Ratios are of runs taken in turn in one process.
"""

from pathlib import Path

import pandas as pd
import torch

from bench.layers import layered_objects
from bench.parallax import parallax
from bench.pipeline import pipeline
from bench.precision import half_precision
from bench.raft import raft_speed, raft_winograd
from bench.refinement import of_seeds, refined_masks
from bench.step import step_losses
from bench.stores import stores
from bench.trackers import (
    shared_point_frames,
    tracker_point_frames,
    tracker_precision,
    tracker_seconds,
)
from bench.trajectory import trajectory_loss_errors, trajectory_loss_speed
from lrtl.files.tables import write_csv


def main() -> None:
    """Run every benchmark and write the table."""
    torch.set_num_threads(2)
    rows = [
        *trajectory_loss_speed(),
        *trajectory_loss_errors(),
        *step_losses(),
        *half_precision(),
        *raft_speed(),
        *raft_winograd(),
        *tracker_point_frames(),
        *shared_point_frames(),
        *tracker_seconds(),
        *tracker_precision(),
        *stores(),
        *parallax(),
        *of_seeds("layered", layered_objects),
        *of_seeds("refined", refined_masks),
        *pipeline(),
    ]
    table = pd.DataFrame(rows, columns=["name", "value", "unit", "reference"])
    write_csv(table, Path(__file__).parents[1] / "results" / "benchmarks.csv")
    print(table.to_string(index=False))


if __name__ == "__main__":
    main()
