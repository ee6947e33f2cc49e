"""Score a trained segmenter on benchmarks of still images: GWM's Table 3.

The foreground components are known from the training videos; see `lrtl.masks.shares`. Scores are
means over images, as in the authors' code.
"""

from importlib.resources import files
from pathlib import Path

import numpy as np
import pandas as pd
import torch.nn.functional as F
from tqdm import tqdm

from lrtl.datasets.stills import BENCHMARKS, read_stills
from lrtl.evaluate import layouts, legends
from lrtl.evaluate.tables import whole_numbers
from lrtl.evaluate.versions import write_versions
from lrtl.figures.stills import StillsSheet
from lrtl.files.tables import read_csv, write_csv
from lrtl.inference.components import soft_masks
from lrtl.inference.runs import load_run
from lrtl.masks.shares import read_foreground
from lrtl.models.inputs import undistorted
from lrtl.settings.left_out import describe_left_out

LEVELS = 255  # thresholds are k / 255, k = 1 to 254
BETA2 = 0.3  # the squared beta of the F-measure, which weights recall
MAX_SKIPPED_IMAGES = 2  # some copies of DUTS-TE have so many masks of another size
HEADINGS = {"accuracy": "Acc.", "J": "J", "F": "F"}  # of the versions in Markdown and LaTeX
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

    The CSV file has one row per image, with scores from 0 to 1. `accuracy` is the fraction of
    correct pixels. `J` and `F` score the mask, and F uses a squared beta of 0.3. `J_gt_choice` is
    the better J of the mask and its complement. `F_best` uses the threshold that is best for all
    images together. Ground truth chooses that threshold, as in papers on CUB.

    Args:
        benchmark: cub, duts, ecssd or omron.
        archives: the benchmark's official archives.
        weights: the weights file in a run's folder.
        shares: the CSV file from `lrtl foreground`, with each component's foreground fraction.
        out: the CSV file to write,
            `results/stills/{benchmark}/{dataset}/{experiment}/seed{seed}.csv`.
        sheet: the contact sheet to write, with evenly spaced images and those with the lowest J.
        backbone_weights: the pretrained weights of the backbone, if the network has one.
        dataset: the name of the training dataset, which is recorded in the CSV file.
        experiment: the experiment's name, which is recorded in the CSV file.
        seed: the run's seed, which is recorded in the CSV file.
    """
    model, network = load_run(weights, backbone_weights)
    combine = read_foreground(shares, network.components, weights)
    rows, curves, count = [], [], BENCHMARKS[benchmark].count
    stills, pictures = read_stills(benchmark, archives), StillsSheet(count)
    for index, still in enumerate(tqdm(stills, benchmark, count, unit="image")):
        fitted = undistorted(network, still.image.shape[:2])
        soft = combine(soft_masks(model, [still.image], fitted))[0]  # (h, w)
        large = F.interpolate(soft[None, None], still.truth.shape, mode="bilinear")[0, 0].numpy()
        rows.append({"image": still.name} | figures(large, still.truth))
        curves.append(f_curve(large, still.truth))
        pictures.add(index, still, large > 0.5, rows[-1]["J"])
    table = pd.DataFrame(rows)
    best = int(np.mean(curves, 0).argmax())
    table["F_best"] = [curve[best] for curve in curves]
    about = {"benchmark": benchmark, "dataset": dataset, "experiment": experiment, "seed": seed}
    title = f"{benchmark} by {experiment}" if experiment else benchmark
    pictures.write(f"{title}: examples, then the worst images, with J", sheet)
    write_csv(table.round(6).assign(**about)[[*about, *table]], out)


def write_stills_table(scores: list[Path], out: Path, *, left_out: list[str] | None = None) -> None:
    """Average the scores of still images, from 0 to 100, over images and then over seeds.

    Args:
        scores: the CSV files from `lrtl stills`, for all benchmarks, experiments and seeds.
        out: the CSV file to write, `results/{dataset}_stills.csv`.
        left_out: EXPERIMENT/BENCHMARK=REASON for each row that could not be made.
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
    scored = table.groupby("benchmark", sort=False)["images"].min().astype(int).items()
    subsets = {name: count for name, count in scored if _is_subset(name, count)}
    table = table[(table["source"] == "measured") | ~table["benchmark"].isin(subsets)].copy()
    notes = [
        f"Subset: these scores are for {count:,} of the {BENCHMARKS[name].count:,} images of "
        f"{name}, and cannot be compared with the papers' means."
        for name, count in subsets.items()
    ]
    marks = np.where(table["source"] == "measured", " (ours)", "")
    table["row"] = table["experiment"] + marks
    columns = {heading: layouts.score(name) for name, heading in HEADINGS.items()}
    text = layouts.lay_out(table.round(6), "row", columns, "benchmark", first=layouts.NAMES)
    legend = legends.legend(out, "Scores on still images", legends.STILLS)
    write_versions(text, out, legend, [*describe_left_out(left_out), *notes])


def _is_subset(benchmark: str, images: int) -> bool:
    return images < BENCHMARKS[benchmark].count - MAX_SKIPPED_IMAGES


def figures(soft: np.ndarray, truth: np.ndarray) -> dict[str, float]:
    """Score a soft mask (H, W) against the ground truth (H, W) bool; see `score_stills`."""
    mask = soft > 0.5
    right = float((mask == truth).mean())
    return {
        "accuracy": right,
        "J": _overlap(mask, truth),
        "F": float(_f(np.array((mask & truth).sum()), np.array(mask.sum()), truth.sum())),
        "J_gt_choice": max(_overlap(mask, truth), _overlap(~mask, truth)),
    }


def f_curve(soft: np.ndarray, truth: np.ndarray) -> np.ndarray:
    """Compute F (254,) of a soft mask (H, W) at all thresholds k / 255, k = 1 to 254."""
    level = np.ceil(soft.clip(0, 1).astype(np.float64) * LEVELS).astype(int) - 1
    level = level.clip(0, LEVELS - 1)  # a pixel exceeds k / 255 if its level is at least k

    def above(pixels: np.ndarray) -> np.ndarray:
        return np.bincount(pixels, minlength=LEVELS)[::-1].cumsum()[::-1][1:]

    return _f(above(level[truth]), above(level.ravel()), truth.sum())


def _f(shared: np.ndarray, found: np.ndarray, there: int) -> np.ndarray:
    """Compute the weighted F-measure from pixel counts. An empty prediction has precision 1."""
    precision = np.where(found > 0, shared / found.clip(1), 1.0)
    recall = shared / there if there else np.ones(shared.shape)
    both = BETA2 * precision + recall
    return np.where(both > 0, (1 + BETA2) * precision * recall / np.where(both > 0, both, 1), 0.0)


def _overlap(mask: np.ndarray, truth: np.ndarray) -> float:
    """Compute the intersection over union. As in GWM, it is 0 if both masks are empty."""
    union = (mask | truth).sum()
    return float((mask & truth).sum() / union) if union else 0.0
