"""Shares of components counted by hand."""

from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from lrtl.files.images import write_mask
from lrtl.files.whole import sha256_of
from lrtl.masks.shares import SHARES, find_shares, read_shares, write_shares
from tests.conftest import write_labels


@pytest.fixture
def network(tmp_path) -> Path:
    """Weights that made all components."""
    (tmp_path / "weights.safetensors").write_bytes(b"weights")
    return tmp_path / "weights.safetensors"


def sequence_of(folder, components, foreground):
    """Masks and components of two frames that are alike."""
    for t in range(2):
        write_mask(folder / "masks" / f"{t}.png", foreground)
    about = {"weights_sha256": sha256_of(folder.parent / "weights.safetensors")}
    write_labels(folder / "components.zarr", ("0", "1"), np.stack([components] * 2), about)
    return folder


def test_shares_are_means_over_sequences_in_which_a_component_is_present(tmp_path, network):
    quarter = np.repeat([0, 1, 2, 2], 25)[None].repeat(40, 0)  # (40, 100)
    dust = np.zeros((40, 100), int)
    dust[0, :3] = 1  # below a thousandth
    sequences = [
        sequence_of(tmp_path / "a", quarter, quarter == 0),
        sequence_of(tmp_path / "b", quarter, (quarter == 0) | (np.arange(100) >= 90)),
        sequence_of(tmp_path / "c", dust, dust == 1),
        sequence_of(tmp_path / "still", quarter, quarter == 9),
    ]
    masks, components = ([s / name for s in sequences] for name in ("masks", "components.zarr"))
    write_shares(masks, components, tmp_path / SHARES)
    table = pd.read_csv(tmp_path / SHARES)
    assert table["component"].tolist() == [0, 1, 2]
    assert table["sequences"].tolist() == [3, 2, 2]
    assert table["share"].tolist() == pytest.approx([2 / 3, 0, 0.1])
    known = read_shares(tmp_path / SHARES, 4, network)
    assert known.tolist() == pytest.approx([2 / 3, 0, 0.1, 0], abs=1e-5)


def test_a_training_in_which_nothing_moved_predicts_nothing(tmp_path, network, capsys):
    still = sequence_of(tmp_path / "still", np.zeros((4, 4)), np.zeros((4, 4)))
    write_shares([still / "masks"], [still / "components.zarr"], tmp_path / SHARES)
    assert read_shares(tmp_path / SHARES, 3, network).tolist() == [0, 0, 0]
    assert "no component was mostly foreground; masks will be empty" in capsys.readouterr().out


def test_shares_of_an_earlier_network_are_refused(tmp_path, network):
    """As where a training has ended and what follows it has not."""
    moving = sequence_of(tmp_path / "a", np.ones((4, 4), int), np.ones((4, 4)))
    write_shares([moving / "masks"], [moving / "components.zarr"], tmp_path / SHARES)
    network.write_bytes(b"others")
    with pytest.raises(ValueError, match=r"foreground\.csv .*weights\.safetensors"):
        read_shares(tmp_path / SHARES, 2, network)


def test_shares_are_found_in_the_folder_of_a_run_and_where_the_workflow_has_them(tmp_path):
    run = tmp_path / "results/runs/demo/lrtl/seed0"
    made = tmp_path / "results/foreground/demo/lrtl/seed0.csv"
    for path in (run, made.parent):
        path.mkdir(parents=True)
    with pytest.raises(
        ValueError, match=r"is missing.* results/runs/demo/lrtl/seed0/foreground.csv"
    ):
        find_shares(run)
    made.touch()
    assert find_shares(run) == made
    (run / SHARES).touch()
    assert find_shares(run) == run / SHARES
    with pytest.raises(ValueError, match=r"/model/foreground\.csv is missing"):
        find_shares(Path("/model"))
