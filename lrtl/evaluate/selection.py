"""Score how well a selector ranks good masks above bad ones (Xie et al. 2024, Tables 3 and 12)."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import pandas as pd
import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.datasets.layout import VOID, Sequence
from lrtl.files.tables import write_csv
from lrtl.inference.runs import load_run
from lrtl.refinement.cue_inference import read_clips, select_exemplars
from lrtl.refinement.inference import read_parts, score_masks
from lrtl.settings.stages import NetworkConfig

RANKED = 10  # frames, the best of an object and as many of the worst
CONTEXT_FRAMES, NEIGHBOURS, SEARCH_RADIUS, TEMPERATURE = 3, 5, 0.2, 0.1  # of `propagation_errors`


def score_selection(
    weights: Path,
    objects: Path,
    dataset: str,
    data: Path,
    names: str,
    out: Path,
    backbone_weights: Path | None = None,
    *,
    experiment: str,
    seed: int = 0,
) -> None:
    """Score how well a run's selector tells the good masks of objects from the bad ones.

    `AP` is its average precision, 0 to 1. Beside it stand `AP_propagation`, of masks that agree
    with those before them, see `propagation_errors`, and `AP_random`, which chance has on average.

    Args:
        weights: the weights file in a refiner's run folder.
        objects: a folder of indexed masks, {sequence}/{frame}.png.
        dataset: the dataset's name, which is recorded in the CSV file.
        data: the folder of prepared sequences.
        names: the sequences to score, separated by commas.
        out: the CSV file to write, with one row per object. A long video is scored in parts, which
            are averaged.
        backbone_weights: the pretrained weights of the backbone, if the network has one.
        experiment: the experiment's name, which is recorded in the CSV file.
        seed: the run's seed, which is recorded in the CSV file.

    Raises:
        ValueError: the run's network judges no masks, or no object has any.
    """
    model, network = load_run(weights, backbone_weights)
    if "masks" not in network.reads:
        raise ValueError(f"{weights} is a {network.network}, which has no selector")
    rows, about = [], {"dataset": dataset, "experiment": experiment, "seed": seed}
    for name in names.split(","):
        sequence, first = Sequence.open(data / name), 0
        for masks, features, scores in _scored_parts(model, sequence, objects / name, network):
            times = range(first, first + len(masks))
            first += len(masks)
            propagated = propagation_errors(features, masks.to(features.device).transpose(0, 1))
            scored = {"AP": scores.cpu().numpy(), "AP_propagation": -propagated.cpu().numpy()}
            truth = read_truth(sequence, times, network.output_size)
            found = precisions(masks.numpy() > 0, truth, scored)
            rows += [about | {"sequence": name} | row for row in found]
    if not rows:
        raise ValueError(f"{objects} has no object of {data} with both good and bad masks")
    table = pd.DataFrame(rows).groupby([*about, "sequence", "object"], sort=False).mean()
    table = table.round(6).reset_index()
    write_csv(table, out)
    print(f"{len(table)} objects: average precision {table['AP'].mean():.3f}")


def _scored_parts(
    model: Any, sequence: Sequence, objects: Path, network: NetworkConfig
) -> Iterator[tuple[Tensor, Tensor, Tensor]]:
    """Yield binary masks (T, K, H, W), features (T, C, h, w) and scores (K, T) of each part."""
    if "features" in network.reads:
        for clip, covered in read_clips(model, sequence, objects, network):
            scores = select_exemplars(model, clip, covered).scores
            yield covered.round(), clip.tokens.permute(0, 3, 1, 2), scores
    else:
        for frames, covered in read_parts(sequence, objects, network, model.objects):
            yield covered.round(), *score_masks(model, frames, covered.round())


def read_truth(sequence: Sequence, times: range, size: tuple[int, int]) -> dict[int, np.ndarray]:
    """Read the ids (h, w) of the annotated frames, keyed by their position in `times`."""
    read = {place: sequence.mask(t) for place, t in enumerate(times)}
    return {
        place: cv2.resize(ids, size[::-1], interpolation=cv2.INTER_NEAREST_EXACT)
        for place, ids in read.items()
        if ids is not None
    }


def precisions(
    masks: np.ndarray, truth: dict[int, np.ndarray], scored: dict[str, np.ndarray]
) -> Iterator[dict]:
    """Yield each object's average precision under every scoring, and that of chance.

    Frames where both the prediction and the ground truth lack the object do not count. Neither does
    an object whose best and worst frames tie.

    Args:
        masks: (T, K, h, w) bool predictions, matched to true objects once for all frames.
        truth: ids (h, w) by frame index.
        scored: scores (K, T) of the masks, by the name of the method.
    """
    from scipy.optimize import linear_sum_assignment  # a slow import

    if not truth:
        return
    known, ids = np.array([*truth]), np.stack([*truth.values()])  # (F,), (F, h, w)
    true = sorted({*map(int, np.unique(ids))} - {0, VOID})
    found = (masks[known] & (ids != VOID)[:, None])[:, :, None]  # (F, K, 1, h, w)
    each = ids[:, None, None] == np.array(true)[:, None, None]  # (F, 1, N, h, w)
    shared, either = (found & each).sum((3, 4)), (found | each).sum((3, 4))  # (F, K, N)
    overlaps = shared / either.clip(1)
    for k, i in zip(*linear_sum_assignment(overlaps.sum(0), maximize=True), strict=True):
        there = either[:, k, i] > 0
        ranked, frames = overlaps[there, k, i], known[there]
        count, ordered = min(RANKED, len(frames) // 2), np.sort(ranked)
        if count and ordered[count - 1] < ordered[-count]:
            values = {
                name: average_precision(way[k, frames], ranked) for name, way in scored.items()
            }
            yield {"object": true[i], **values, "AP_random": chance(len(frames))}


def average_precision(scores: np.ndarray, overlaps: np.ndarray) -> float:
    """Compute the average precision of scores (T,) for the best frames against the worst.

    Each group has ten frames, or half of the frames if there are fewer than twenty.
    """
    count, order = min(RANKED, len(overlaps) // 2), overlaps.argsort(kind="stable")
    asked = np.concatenate([order[:count], order[-count:]])  # the worst first: ties are no merit
    ranked = (np.arange(2 * count) >= count)[(-scores[asked]).argsort(kind="stable")]
    return float((np.cumsum(ranked) / np.arange(1, 2 * count + 1))[ranked].mean())


def chance(frames: int) -> float:
    """Return the expected average precision of random scores; it is 0.568 for 20 frames."""
    count = min(RANKED, frames // 2)
    harmonic = (1 / np.arange(1, 2 * count + 1)).sum()
    return (count - 1 + count / (2 * count) * harmonic) / (2 * count - 1)


def propagation_errors(features: Tensor, masks: Tensor) -> Tensor:
    """Measure how far masks differ from those propagated from earlier frames.

    As in Xie et al. 2022, labels come from the first frame and the previous three, by the nearest
    features in a neighbourhood. The paper uses DINO at full size; this uses the network's features.

    Args:
        features: (T, C, h, w).
        masks: (K, T, H, W) 0 or 1.

    Returns:
        (K, T) differences relative to the masks' area. The first frame gets the others' mean.
    """
    height, width = features.shape[-2:]
    tokens = F.normalize(features, dim=1).flatten(2).mT  # (T, N, C)
    known = F.adaptive_avg_pool2d(masks, (height, width)).flatten(2)  # (K, T, N)
    places = torch.cartesian_prod(*(torch.arange(side) for side in (height, width))).to(features)
    far = (places[:, None] - places).abs().amax(2) > SEARCH_RADIUS * height  # (N, N)
    errors = []
    for t in range(1, len(tokens)):
        before = sorted({0, *range(max(t - CONTEXT_FRAMES, 0), t)})
        similarity = torch.einsum("nc,smc->nsm", tokens[t], tokens[before]) / TEMPERATURE
        near = similarity.masked_fill(far[:, None], -torch.inf).flatten(1).topk(NEIGHBOURS)
        propagated = known[:, before].flatten(1)[:, near.indices]  # (K, N, 5)
        propagated = (propagated * near.values.softmax(1)).sum(2)
        area, wrong = (known[:, t] + propagated).sum(1) / 2, (known[:, t] - propagated).abs().sum(1)
        errors.append(torch.where(known[:, t].any(1), wrong / (area + 1e-6), 2.0))  # 2: the most
    each = torch.stack(errors, 1)
    return torch.cat([each.mean(1, keepdim=True), each], 1)
