"""Score the snapshots of a run under the paper's protocol, for its learning curve."""

from collections.abc import Callable
from pathlib import Path
from typing import Annotated, Literal

import cv2
import numpy as np
import pandas as pd
import torch
from pydantic import Field
from torch import Tensor
from tqdm import tqdm

from lrtl.datasets import folder_rules
from lrtl.datasets.layout import VOID, Sequence, any_object
from lrtl.datasets.registry import DATASETS
from lrtl.evaluate.metrics import jaccard, soft_oracle_jaccard
from lrtl.figures.learning import Example, learning_curve
from lrtl.figures.style import write_chart
from lrtl.files.tables import write_csv
from lrtl.inference.snapshots import SnapshotModels
from lrtl.masks.foreground import compare_looks, compare_stored
from lrtl.masks.merge import merge_components
from lrtl.models.feature_store import FeatureStore
from lrtl.models.features import features_of
from lrtl.models.inputs import network_input
from lrtl.postprocess.window import spread_over
from lrtl.settings.methods import DINOV2_AFFINITIES

SCORES = ["J_as_paper", "J_oracle"]
MAX_EXAMPLES = 4  # sequences whose middle frame is drawn

# Maps components (1, K, h, w) and their frame to their affinity and extents.
Compare = Callable[[Tensor, Sequence, int, FeatureStore | None], tuple[Tensor, ...]]


def score_snapshots(
    weights: Path,
    sequences: list[Path],
    out: Path,
    plot: Path,
    *,
    affinity: Literal["dino_vits8", "dino_vitb8", "dinov2", "dinov2_salience", "colour"],
    affinity_floor: Annotated[float, Field(gt=0, lt=1)],
    affinity_weights: Path | None = None,
    backbone_weights: Path | None = None,
    features: list[Path] | None = None,
    experiment: str | None = None,
    seed: int = 0,
) -> None:
    """Score each snapshot of a run and its last weights, and plot the learning curve.

    The CSV file has a row per step and sequence, with `J_as_paper` and `J_oracle` from 0 to 100.
    It has no rows if the run has no snapshots. Frozen features are computed once for all of them.

    Args:
        weights: the weights file in a run's folder.
        sequences: the prepared sequences, with ground truth.
        out: the CSV file to write, `results/learning/{dataset}/{experiment}/seed{seed}.csv`.
        plot: the PNG file to write.
        affinity: the features by which the normalised cut groups the components.
        affinity_floor: the smallest affinity of two components.
        affinity_weights: DINO's pretrained weights, if its features are compared.
        backbone_weights: the pretrained weights of the backbone, if the network has one.
        features: one feature store per sequence, if the network or the cut reads them.
        experiment: the experiment's name, which is recorded in the CSV file.
        seed: the run's seed, which is recorded in the CSV file.
    """
    if (features or affinity in DINOV2_AFFINITIES) and len(features or ()) != len(sequences):
        raise ValueError(f"pass --features with a store for each of the {len(sequences)} sequences")
    snapshots, rows, examples = SnapshotModels(weights, backbone_weights), [], []
    if not snapshots.models:
        print(f"{weights.parent} has no snapshots; to get them, pass --forcerun {weights}")
        sequences = []
    compare = _comparison(affinity, affinity_floor, affinity_weights, snapshots.network.resize)
    for index, video in enumerate(map(Sequence.open, sequences)):
        store = FeatureStore.open(features[index]) if features else None
        if store:
            store.check(video)
        scores, example = _score_sequence(snapshots, video, store, compare)
        for step, means in zip(snapshots.models, 100 * scores.mean(0), strict=True):
            rows.append([experiment, seed, step, video.name, len(scores), *means])
        if index in spread_over(len(sequences), MAX_EXAMPLES):
            examples.append(example)
    table = pd.DataFrame(
        rows, columns=["experiment", "seed", "step", "sequence", "frames", *SCORES]
    )
    write_chart(lambda: learning_curve(table, str(weights.parent), examples), plot)
    write_csv(table.round(4), out)


def _comparison(affinity: str, floor: float, weights: Path | None, resize: str) -> Compare:
    encode = None if affinity in DINOV2_AFFINITIES else features_of(affinity, weights)

    def compare(
        masks: Tensor, video: Sequence, frame: int, store: FeatureStore | None
    ) -> tuple[Tensor, ...]:
        if encode is None:
            assert store is not None
            return compare_stored(masks, [frame], store, affinity, floor)
        image = network_input([video.frame(frame)], (masks.shape[2], masks.shape[3]), resize)
        return compare_looks(masks, [image], encode, floor)

    return compare


def _score_sequence(
    snapshots: SnapshotModels, video: Sequence, store: FeatureStore | None, compare: Compare
) -> tuple[np.ndarray, Example]:
    """Compute the `SCORES` (F, S, 2) of the frames that the authors' code counts."""
    counts, last = DATASETS.get(video.dataset, folder_rules).counts, len(video.frames) - 1
    frames = [
        frame
        for frame, name in enumerate(video.frames)
        if name in video.annotated and counts(frame, name, last)["released"]
    ]
    if not frames:
        raise ValueError(f"{video.folder} has no frame that is scored; leave it out")
    scores, examples = [], []
    for frame in tqdm(frames, f"snapshots {video.name}", unit="frame"):
        masks = snapshots.predict(video, frame, store).cpu()
        # All snapshots' components are compared at once. Each has a block on the diagonal.
        (affinity,), *extents = compare(masks.flatten(0, 1)[None], video, frame, store)
        shape = masks.shape[:2]
        blocks = torch.einsum("sksl->skl", affinity.view(*shape, *shape))
        border, area = (part.view(shape) for part in extents)
        sides = merge_components(blocks, border, area, "normalised_cut", "frame")
        ids = np.asarray(video.mask(frame))
        scores.append([_score(*one, ids) for one in zip(masks.numpy(), sides, strict=True)])
        if frame == frames[len(frames) // 2]:
            examples.append(Example(video.name, video.frame(frame), masks.numpy()))
    return np.array(scores), examples[0]


def _score(components: np.ndarray, side: np.ndarray, ids: np.ndarray) -> tuple[float, float]:
    """Score the better side (K,) bool of a cut of components (K, h, w), and their best sum."""
    seen, truth = ids != VOID, any_object(ids)
    soft = np.stack([cv2.resize(one, ids.shape[::-1]) for one in components]) * seen
    mask = soft[side].sum(0) > 0.5
    better = max(jaccard(mask, truth), jaccard(~mask & seen, truth))
    return better, soft_oracle_jaccard(soft, truth)
