"""How well the good masks of an object are found: by hand, by chance, and of a whole run."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
import torch

from lrtl.evaluate.objects import write_objects_table
from lrtl.evaluate.selection import (
    average_precision,
    chance,
    precisions,
    propagation_errors,
    score_selection,
)
from lrtl.files.images import write_mask
from lrtl.files.tables import write_csv
from lrtl.refinement.refiner import build_correspondence_refiner
from lrtl.train.runs import save_run, settings_text
from tests.small import NETWORK


@pytest.mark.long
def test_chance_has_the_published_precision():
    """0.568 of 20 frames; and what random scores have."""
    assert chance(50) == pytest.approx(0.568, abs=5e-4)
    rng = np.random.default_rng(0)
    drawn = [average_precision(rng.random(8), np.arange(8)) for _ in range(20_000)]
    assert np.mean(drawn) == pytest.approx(chance(8), abs=0.005)


def test_objects_are_told_apart_by_the_truth_and_frames_by_scores():
    """The second mask is of the only object, and bad in the last frames of four."""
    truth = {place: np.zeros((8, 12), np.uint8) for place in (0, 1, 3, 4, 5)}  # none is known of 2
    masks = np.zeros((6, 3, 8, 12), bool)
    for place, ids in truth.items():
        if place == 5:  # it is gone, and nothing found: such frames do not count
            continue
        ids[2:6, 2:8], ids[0] = 7, 255  # neither does the first row
        masks[place, 1, 2:6, 2 : 8 if place < 2 else 4] = True
        masks[place, 1, 0] = True
    good = np.array([[0] * 6, [4, 3, 9, 2, 1, 9], [0] * 6])
    (row,) = precisions(masks, truth, {"good": good, "bad": -good})
    expected = {"object": 7, "good": 1, "bad": 5 / 12, "AP_random": chance(4)}
    assert row == pytest.approx(expected)
    masks[:, 1, 2:6, 2:8] = True  # one frame is as good as the other
    del truth[5]
    assert not [*precisions(masks, truth, {"good": good})]


def test_a_mask_unlike_those_before_it_has_the_largest_error():
    generator = torch.Generator().manual_seed(0)
    features = torch.randn(1, 16, 4, 6, generator=generator).expand(6, -1, -1, -1)
    masks = torch.zeros(2, 6, 32, 48)
    masks[:, :, 8:24, 16:32] = 1
    masks[0, 4], masks[1] = 0, 0
    masks[1, 3, 8:24, 16:32] = 1
    errors = propagation_errors(features, masks)
    assert errors[0].argmax() == 4 and errors[0, 4] == pytest.approx(2, abs=1e-3)
    assert errors[1].tolist() == pytest.approx([2] * 6, abs=1e-3)  # where there is none, too
    assert errors[0, 0] == pytest.approx(errors[0, 1:].mean())


@pytest.mark.long
def test_a_run_has_a_row_for_each_object_and_a_table_their_mean(comet, tmp_path):
    for t, name in enumerate(comet.frames):
        write_mask(tmp_path / f"objects/comet/{name}.png", comet.mask(t) * np.uint8(t % 3 > 0))
    network = replace(NETWORK, network="refiner_correspondence", width=8)
    about = settings_text({"network": vars(network)})
    save_run(tmp_path / "run", build_correspondence_refiner(network), about)
    weights, scores = tmp_path / "run/weights.safetensors", tmp_path / "scores.csv"
    data = (tmp_path / "objects", "davis17m", comet.folder.parent, "comet", scores)
    score_selection(weights, *data, experiment="ar")
    rows = pd.read_csv(scores)
    assert rows["object"].tolist() == [1]
    assert rows["AP"].item() == 1 and rows["AP_propagation"].item() > 0.75  # the worst are empty
    write_csv(rows, scores)
    write_objects_table([scores], tmp_path / "ar_table12.csv", "ar_table12")
    table = pd.read_csv(tmp_path / "ar_table12.csv")
    assert table["AP"][0] == pytest.approx(100 * rows["AP"][0], abs=0.01)
    assert table["AP"].tolist()[1:] == [89.3, 88.6, 89.7, 89.2]
