"""How much a trained selector and corrector make of masks of sprites that they have not seen."""

from collections.abc import Callable, Iterator
from copy import copy
from pathlib import Path

import numpy as np
import pandas as pd
import torch
from torch import Tensor

from lrtl.evaluate.selection import average_precision
from lrtl.inference.runs import WEIGHTS, load_run
from lrtl.motion.estimators.dis import DisFlow
from lrtl.motion.following import sample
from lrtl.motion.grids import query_grid
from lrtl.refinement.inference import correct, refine, score_masks
from lrtl.refinement.label_propagation import Exemplars, propagate_labels
from lrtl.refinement.proposed import Proposed
from lrtl.refinement.refiner import Refiner
from lrtl.refinement.tasks import proposed_clip
from lrtl.settings.stages import FlowConfig

RUNS = Path("results/runs/synthetic")
CLIPS, SEED = 48, 777  # no training has this seed


def of_seeds(experiment: str, measure: Callable[[Path], Iterator[tuple]]) -> Iterator[tuple]:
    """The rows that `measure` makes of the weights of every seed that has been trained."""
    trained = sorted((RUNS / experiment).glob(f"seed*/{WEIGHTS}"))
    if not trained:
        print(f"{experiment} is left out: make {RUNS / experiment}/seed0/{WEIGHTS} with snakemake")
    for weights in trained:
        for name, *rest in measure(weights):
            yield f"{name}, {weights.parent.name}", *rest


def refined_masks(weights: Path) -> Iterator[tuple]:
    """Rows: J of objects as proposed and in all `WAYS`, gains, and how well frames are ranked."""
    model, network = load_run(weights)
    clips = (proposed_clip(np.random.default_rng([SEED, i]), network) for i in range(CLIPS))
    table = pd.DataFrame([row for clip in clips for row in objects_of(model, clip)])
    by_flow, source = table.pop("by_flow"), f"{len(table)} objects of {CLIPS} drawn clips"
    for name, mean in table.mean().items():
        yield name, 100 * mean, "%", source
    gains, rank = table["J refined"] - table["J as proposed"], table["J as proposed"].rank(pct=True)
    groups = {
        "damaged masks": ~by_flow,
        "the proposer's masks": by_flow,
        "the worst third": rank <= 1 / 3,
        "the middle third": (rank > 1 / 3) & (rank <= 2 / 3),
        "the best third": rank > 2 / 3,
    }
    for name, some in groups.items():
        yield f"gain of {name}", 100 * gains[some].mean(), "points of J", source


def objects_of(model: Refiner, clip: Proposed) -> Iterator[dict]:
    """Figures of each object of a clip that is there and was proposed."""
    frames, masks = torch.from_numpy(clip.frames).float(), torch.from_numpy(clip.masks).float()
    found = {name: way(model, frames, masks).argmax(1).numpy() for name, way in WAYS.items()}
    areas = np.log1p(clip.masks.sum((2, 3)).T)  # (K, T)
    rankings = {
        "the selector": score_masks(model, frames, masks)[1].cpu().numpy(),
        "a usual area": -np.abs(areas - np.median(areas, 1, keepdims=True)),
        "the neighbours' masks": like_neighbours(clip),
    }
    for k in np.flatnonzero(clip.truth.any((0, 2, 3)) & clip.masks.any((0, 2, 3))):
        truth = clip.truth[:, k]
        before = each_overlap(clip.masks[:, k], truth)
        chosen = rankings["the selector"][k].argsort()[-model.exemplars :]
        yield {
            "by_flow": clip.by_flow,
            "J as proposed": before.mean(),
            "J of the exemplars": before[chosen].mean(),
            **{f"J {way}": each_overlap(ids == k + 1, truth).mean() for way, ids in found.items()},
            **{f"AP by {way}": average_precision(of[k], before) for way, of in rankings.items()},
        }


def like_neighbours(clip: Proposed) -> np.ndarray:
    """Overlap (K, T) of masks with those of the frames either side, carried by DIS's flow."""
    size, masks = clip.frames.shape[2:], torch.from_numpy(clip.masks).float()
    estimator = DisFlow(FlowConfig("dis", size, (-1, 1), 1, "float32"))
    frames = [estimator.encode(frame.transpose(1, 2, 0).copy()) for frame in clip.frames]

    def overlap(t: int, other: int) -> np.ndarray:
        (flow,) = estimator.flow([frames[t]], [frames[other]])
        places = torch.from_numpy(query_grid(size, 1, 0) + flow.reshape(2, -1))
        carried = sample(masks[other, None], places).unflatten(1, size).numpy() > 0.5
        return each_overlap(clip.masks[t], carried) * clip.masks[t].any((1, 2))

    times = range(len(frames))
    return np.stack(
        [np.mean([overlap(t, s) for s in times if abs(s - t) == 1], 0) for t in times], 1
    )


def any_frames(model: Refiner, frames: Tensor, masks: Tensor) -> Tensor:
    """As `refine`, by exemplars that nobody chose."""
    other, generator = copy(model), torch.Generator().manual_seed(0)
    other.judge = lambda frames, masks, coarse: torch.rand(1, len(frames), generator=generator)
    return refine(other, frames, masks)


def no_features(model: Refiner, frames: Tensor, masks: Tensor) -> Tensor:
    """As `refine`, by frames and masks alone."""
    other = copy(model)
    other.look = lambda frames: [torch.zeros_like(part) for part in model.look(frames)]
    return refine(other, frames, masks)


def draft_alone(model: Refiner, frames: Tensor, masks: Tensor) -> Tensor:
    """As `refine`, without what the published architecture adds to a draft."""
    with model.corrector.up.register_forward_hook(lambda _module, _given, logits: 0 * logits):
        return refine(model, frames, masks)


@torch.inference_mode()
def propagate(model: Refiner, frames: Tensor, masks: Tensor) -> Tensor:
    """As `refine`, by the exemplars' nearest features: nothing is learnt."""
    _, exemplars, scores = correct(model, frames, masks)
    features = model.cpu().look(frames)[0]
    known = Exemplars.of(frames, masks, features, scores, exemplars)
    soft = propagate_labels(features, torch.arange(len(frames)), known)
    return torch.cat([torch.full_like(soft[:, :1], 0.5), soft], 1)


def each_overlap(masks: np.ndarray, truth: np.ndarray) -> np.ndarray:
    """Intersection over union (T,) of masks (T, h, w) bool; 1 where both are empty."""
    shared, either = (masks & truth).sum((1, 2)), (masks | truth).sum((1, 2))
    return np.where(either, shared / either.clip(1), 1)


WAYS = {
    "refined": refine,
    "by any frames": any_frames,
    "without features": no_features,
    "by the draft alone": draft_alone,
    "propagated": propagate,
}
