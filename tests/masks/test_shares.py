"""Shares of components counted by hand."""

from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import torch

from lrtl.files.images import write_mask
from lrtl.files.whole import sha256_of
from lrtl.masks.fitted import fit_foreground
from lrtl.masks.shares import SHARES, find_shares, read_foreground, read_shares, write_shares
from lrtl.models.components import ComponentStore
from tests.conftest import write_labels
from tests.masks.helpers import scene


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
    assert not read_foreground(tmp_path / SHARES, 3, network)(torch.rand(1, 3, 4, 4)).any()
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


@pytest.mark.parametrize("contrast", [0.3, 30.0])
def test_prediction_finds_the_foreground_that_merging_found(tmp_path, network, contrast):
    soft, proposals, truth = scene(contrast)
    soft = (soft + torch.eye(4)[0, :, None, None]) / 2  # so the object's are nowhere the largest
    store = ComponentStore.build(tmp_path / "c.zarr", [*"01234"], 4, (40, 60), {})
    for t, mask in enumerate(fit_foreground(soft, proposals)(soft) > 0.5):
        store.write(t, soft[t].numpy())
        write_mask(tmp_path / f"masks/{t}.png", mask.numpy())
    store.finish()
    write_shares([tmp_path / "masks"], [store.path], tmp_path / SHARES)
    assert torch.equal(read_foreground(tmp_path / SHARES, 4, network)(soft) > 0.5, truth)


def test_a_file_without_a_fitted_map_weighs_components_by_their_shares(tmp_path, network):
    (tmp_path / SHARES).write_text("component,share\n0,0.25\n2,1\n")
    soft = torch.tensor([0.4, 0.5, 0.1]).view(1, 3, 1, 1)
    assert read_foreground(tmp_path / SHARES, 3, network)(soft).item() == pytest.approx(0.2)
