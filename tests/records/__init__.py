"""Compare a few steps of training in float32 with a record, in place of training to a score.

`pytest --renew-records` writes the records of the selected tests. A record only shows that training
is unchanged, so run `make bench-training` before you commit a new one.
"""

from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import torch
from torch.nn.functional import adaptive_avg_pool2d

from lrtl.train.metrics import TIMINGS
from lrtl.train.watching import METRICS

HERE = Path(__file__).parent
# Processors round differently. Errors are fractions of the largest recorded value of an array.
TOLERANCE = 0.03
GRID = 16, 24
# Rounding can move a track across these thresholds, and one more track would change every draw.
ALL_TRACKS = {"track_visibility": 0.0, "track_floor": 0.0, "window_survival": 0.0}


def metrics_of(run: Path) -> dict[str, np.ndarray]:
    """Read a run's losses, learning rate and gradient norm for each step."""
    table = pd.read_csv(run / METRICS).drop(columns=["step", *TIMINGS])
    return {name: column.to_numpy() for name, column in table.items()}


def coarse(masks) -> torch.Tensor:
    """Reduce soft masks (..., H, W) to the means of the cells of `GRID`."""
    masks = torch.as_tensor(masks).detach().float()
    return adaptive_avg_pool2d(masks.flatten(0, -3), GRID)


def relative_error(found: np.ndarray, recorded: np.ndarray) -> float:
    assert found.shape == recorded.shape
    scale = max(np.nanmax(np.abs(recorded)), np.finfo(np.float32).tiny)
    is_blank = np.isnan(found) & np.isnan(recorded)
    return float(np.where(is_blank, 0, np.abs(found - recorded)).max() / scale)


def pytest_addoption(parser):
    parser.addoption("--renew-records", action="store_true", help="write tests/records/ anew")


@pytest.fixture
def assert_as_recorded(request):
    """Compare named arrays with the record of that name."""

    def compare(name: str, arrays: dict, tolerance: float = TOLERANCE) -> None:
        path = HERE / f"{name}.npz"
        found = {key: np.asarray(array, np.float32) for key, array in arrays.items()}
        if request.config.getoption("renew_records"):
            np.savez_compressed(path, **found)
        with np.load(path) as record:
            assert found.keys() == record.keys()
            errors = {key: relative_error(found[key], record[key]) for key in found}
        print(f"{name} differs from its record by {max(errors.values()):.1e}")
        assert not {key: error for key, error in errors.items() if not error <= tolerance}

    return compare
