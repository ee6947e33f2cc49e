"""Training into a run's folder again deletes only what lrtl wrote there."""

import torch

from lrtl.files.whole import whole_file
from lrtl.train.runs import save_run


def test_only_a_recorded_foreground_goes_with_its_weights(tmp_path):
    shares, own = tmp_path / "foreground.csv", tmp_path / "foreground.csv.mine"
    own.write_text("mine")
    with whole_file(shares) as path:
        path.write_text("stale")
    save_run(tmp_path, torch.nn.Linear(1, 1), "{}")
    assert not shares.exists() and own.exists()
    shares.write_text("mine too")
    save_run(tmp_path, torch.nn.Linear(1, 1), "{}")
    assert shares.read_text() == "mine too"
