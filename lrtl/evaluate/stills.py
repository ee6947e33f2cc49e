"""Score a trained segmenter on benchmarks of still images: GWM's Table 3.

The foreground components are known from the training videos; see `lrtl.masks.shares`. Scores are
means over images, as in the authors' code.
"""

from importlib.resources import files
from pathlib import Path

import numpy as np
import pandas as pd
import torch
import torch.nn.functional as F
from tqdm import tqdm

from lrtl.datasets.stills import BENCHMARKS, read_stills
from lrtl.evaluate.tables import whole_numbers
from lrtl.figures.pages import write_page
from lrtl.figures.stills import StillsSheet
from lrtl.files.tables import read_csv, write_csv
from lrtl.inference.components import soft_masks
from lrtl.inference.runs import load_run
from lrtl.masks.shares import read_shares

LEVELS = 255  # thresholds are k / 255, k = 1 to 254
BETA2 = 0.3  # weight of recall, squared
FIGURES = ["accuracy", "J", "F", "J_gt_choice"]


def score_stills(
    benchmark: str,
    archives: list[Path],
    weights: Path,
    shares: Path,
    out: Path,
    sheet: Path,
    backbone_weights: Path | None = None,
    *,
    dataset: str | None = None,
    experiment: str | None = None,
    seed: int = 0,
) -> None:
    """Segment the images of a benchmark and score them.

    Writes a row per image, 0 to 1: `accuracy`, the share of pixels that are right; `J` and `F`, of
    a squared beta of 0.3, of the mask; `J_gt_choice`, of the better of mask and complement; and
    `F_best`, at the threshold that is best for all images together, which ground truth chooses, as
    papers on CUB do.

    Args:
        benchmark: cub, duts, ecssd or omron.
        archives: its published files.
        weights: of a run, beside its settings.
        shares: how much of each component is foreground.
        out: `results/stills/{benchmark}/{dataset}/{experiment}/seed{seed}.csv`.
        sheet: a picture of images, evenly spaced and the worst by ground truth.
        backbone_weights: the file of weights that the network was built on, if it was.
        dataset: whose videos the network was trained on, for tables.
        experiment: of its run.
        seed: of its run.
    """
    model, network = load_run(weights, backbone_weights)
    known = torch.from_numpy(read_shares(shares, network.components, weights))[:, None, None]
    rows, curves, count = [], [], BENCHMARKS[benchmark].count
    stills, pictures = read_stills(benchmark, archives), StillsSheet(count)
    for index, still in enumerate(tqdm(stills, benchmark, count, unit="image")):
        soft = (soft_masks(model, [still.image], network)[0] * known).sum(0)  # (h, w)
        large = F.interpolate(soft[None, None], still.truth.shape, mode="bilinear")[0, 0].numpy()
        rows.append({"image": still.name} | figures(large, still.truth))
        curves.append(f_curve(large, still.truth))
        pictures.add(index, still, large > 0.5, rows[-1]["J"])
    table = pd.DataFrame(rows)
    best = int(np.mean(curves, 0).argmax())
    table["F_best"] = [curve[best] for curve in curves]
    about = {"benchmark": benchmark, "dataset": dataset, "experiment": experiment, "seed": seed}
    pictures.write(f"{benchmark} by {experiment}: examples, then the worst images, with J", sheet)
    write_csv(table.round(6).assign(**about)[[*about, *table]], out)


def write_stills_table(scores: list[Path], out: Path) -> None:
    """Average scores of still images, 0 to 100, over images and then over seeds.

    Args:
        scores: what `score_stills` wrote, of all benchmarks, experiments and seeds.
        out: `results/{dataset}_stills.csv`.
    """
    rows = pd.concat([read_csv(path) for path in scores])
    best = rows["benchmark"].map(lambda name: BENCHMARKS[name].best_threshold)
    rows["F"] = rows["F_best"].where(best, rows["F"])
    keys = ["benchmark", "experiment"]
    runs = rows.groupby([*keys, "seed"], sort=False)
    means = 100 * runs[FIGURES].mean()
    table = means.groupby(keys, sort=False).mean()
    table["J_std"] = means["J"].groupby(keys).std()
    table["seeds"] = means.groupby(keys).size()
    table["images"] = runs.size().groupby(keys).first()
    published = pd.read_csv(str(files("lrtl.published") / "stills.csv"))
    known = published[published["benchmark"].isin(rows["benchmark"])]
    table = pd.concat([table.reset_index().assign(source="measured"), known])
    order = {name: place for place, name in enumerate(BENCHMARKS)}
    table = table.sort_values("benchmark", key=lambda names: names.map(order), kind="stable")
    write_csv(whole_numbers(table), out)
    write_page(out)


def figures(soft: np.ndarray, truth: np.ndarray) -> dict[str, float]:
    """Accuracy, J, F and J of the better side, of a soft mask (H, W) and the truth (H, W) bool."""
    mask = soft > 0.5
    right = float((mask == truth).mean())
    return {
        "accuracy": right,
        "J": _overlap(mask, truth),
        "F": float(_f(np.array((mask & truth).sum()), np.array(mask.sum()), truth.sum())),
        "J_gt_choice": max(_overlap(mask, truth), _overlap(~mask, truth)),
    }


def f_curve(soft: np.ndarray, truth: np.ndarray) -> np.ndarray:
    """F (254,) of a soft mask (H, W) at all thresholds k / 255, k = 1 to 254."""
    level = np.ceil(soft.clip(0, 1).astype(np.float64) * LEVELS).astype(int) - 1
    level = level.clip(0, LEVELS - 1)  # above k / 255 where it is k or more

    def above(pixels: np.ndarray) -> np.ndarray:
        return np.bincount(pixels, minlength=LEVELS)[::-1].cumsum()[::-1][1:]

    return _f(above(level[truth]), above(level.ravel()), truth.sum())


def _f(shared: np.ndarray, found: np.ndarray, there: int) -> np.ndarray:
    """The weighted F measure, by counts of pixels; of nothing found precision is 1."""
    precision = np.where(found > 0, shared / found.clip(1), 1.0)
    recall = shared / there if there else np.ones(shared.shape)
    both = BETA2 * precision + recall
    return np.where(both > 0, (1 + BETA2) * precision * recall / np.where(both > 0, both, 1), 0.0)


def _overlap(mask: np.ndarray, truth: np.ndarray) -> float:
    """Intersection over union; 0 where both are empty, as GWM has it."""
    union = (mask | truth).sum()
    return float((mask & truth).sum() / union) if union else 0.0
