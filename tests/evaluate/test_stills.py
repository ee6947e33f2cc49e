"""Scores of still images, by their definitions, and the table of them."""

import numpy as np
import pandas as pd
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from hypothesis.extra.numpy import arrays
from PIL import Image

from lrtl.datasets.stills import BENCHMARKS
from lrtl.evaluate.stills import f_curve, figures, score_stills, write_stills_table
from lrtl.files.tables import write_csv
from tests.datasets.images import write_archive
from tests.datasets.photos import encoded, half

SHAPE = (5, 7)
soft_masks = arrays(np.float32, SHAPE, elements=st.floats(0, 1, width=32))
truths = arrays(bool, SHAPE)


def f_measure(mask, truth):
    shared = (mask & truth).sum()
    precision = shared / mask.sum() if mask.any() else 1
    recall = shared / truth.sum() if truth.any() else 1
    both = 0.3 * precision + recall
    return 1.3 * precision * recall / both if both else 0


@pytest.mark.long
@settings(deadline=None)
@given(soft_masks, truths)
def test_f_at_every_threshold_is_that_of_its_mask(soft, truth):
    curve = f_curve(soft, truth)
    expected = [f_measure(soft.astype(np.float64) > k / 255, truth) for k in range(1, 255)]
    np.testing.assert_allclose(curve, expected, atol=1e-12)


@settings(deadline=None)
@given(soft_masks, truths)
def test_figures_of_a_mask(soft, truth):
    found, mask = figures(soft, truth), soft > 0.5
    assert found["accuracy"] == pytest.approx((mask == truth).mean())
    assert found["F"] == pytest.approx(f_measure(mask, truth))
    union = (mask | truth).sum()
    assert found["J"] == pytest.approx((mask & truth).sum() / union if union else 0)
    other = (~mask | truth).sum()
    inverse = (~mask & truth).sum() / other if other else 0
    assert found["J_gt_choice"] == pytest.approx(max(found["J"], inverse))


def test_a_network_is_scored_on_images_of_any_size(untrained, tmp_path, monkeypatch):
    images, truth = {}, {}
    for number, (height, width) in enumerate([(40, 60), (61, 33)]):
        pixels = np.repeat(half(height, width)[..., None], 3, 2)
        images[f"images/{number}.jpg"] = encoded(pixels, "jpeg")
        truth[f"ground_truth_mask/{number}.png"] = encoded(half(height, width))
    archives = [write_archive(tmp_path / "i.zip", images), write_archive(tmp_path / "m.zip", truth)]
    shares = pd.DataFrame({"component": [0, 1, 2], "sequences": 1, "share": [1.0, 1.0, 0.9]})
    write_csv(shares, tmp_path / "shares.csv")
    scores = []
    for seed in (0, 1):
        scores.append(tmp_path / f"seed{seed}.csv")
        about = {"dataset": "davis", "experiment": "lrtl", "seed": seed}
        given = archives, untrained, tmp_path / "shares.csv", scores[-1], tmp_path / "sheet.png"
        score_stills("ecssd", *given, **about)
    assert Image.open(tmp_path / "sheet.png").width > 3 * 280  # one of the spaced, two worst
    rows = pd.read_csv(scores[0])
    assert rows["accuracy"].tolist() == pytest.approx([0.5, 16 / 33], abs=1e-6)  # all is foreground
    write_csv(rows.assign(J=0.0, seed=1), scores[1])
    monkeypatch.setitem(BENCHMARKS, "ecssd", BENCHMARKS["ecssd"]._replace(count=2))
    write_stills_table(scores, tmp_path / "davis_stills.csv")
    table = pd.read_csv(tmp_path / "davis_stills.csv").set_index("experiment")
    assert table.loc["lrtl", "J"] == pytest.approx(50 * rows["J"].mean(), abs=0.01)
    assert (table.loc["lrtl", "images"], table.loc["lrtl", "seeds"]) == (2, 2)
    assert table.loc["GWM", "J"] == 56.1 and set(table["benchmark"]) == {"ecssd"}
    latex = (tmp_path / "davis_stills.tex").read_text()
    assert "lrtl (ours) & " in latex and r"GWM & 88.5 & " in latex.replace("\\textbf{", "").replace(
        "}", ""
    )
    known = rows.assign(F=0.2, F_best=0.7)
    write_csv(pd.concat([known, known.assign(benchmark="cub")]), scores[0])
    write_stills_table(scores[:1], tmp_path / "davis_stills.csv")
    both = pd.read_csv(tmp_path / "davis_stills.csv").query("experiment == 'lrtl'")
    assert both.set_index("benchmark")["F"].to_dict() == {"cub": 70, "ecssd": 20}


def test_every_benchmark_has_published_figures():
    from tests.evaluate.helpers import ROOT

    published = pd.read_csv(ROOT / "lrtl/published/stills.csv")
    assert set(published["benchmark"]) == set(BENCHMARKS)


@pytest.mark.parametrize("missing", [0, 10])
def test_a_subset_of_the_images_stands_beside_no_reported_result(tmp_path, missing):
    about = {"benchmark": "ecssd", "experiment": "mine", "seed": 0}
    scores = dict.fromkeys(["accuracy", "J", "F", "F_best", "J_gt_choice"], 0.5)
    images = range(BENCHMARKS["ecssd"].count - missing)
    write_csv(pd.DataFrame(about | scores, images), tmp_path / "seed0.csv")
    write_stills_table([tmp_path / "seed0.csv"], tmp_path / "t.csv")
    text = (tmp_path / "t.md").read_text()
    assert (text.count("\n|") == 2) == bool(missing) == ("990 of the 1,000 images" in text)
