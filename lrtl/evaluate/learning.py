"""Score the snapshots of a run under the paper's protocol, for its learning curve."""

import time
from collections.abc import Callable
from contextlib import closing
from itertools import groupby
from pathlib import Path
from typing import Annotated, Literal

import numpy as np
import pandas as pd
import torch
from cyclopts import Parameter
from pydantic import Field
from torch import Tensor
from tqdm import tqdm

from lrtl.datasets import folder_rules
from lrtl.datasets.layout import Sequence
from lrtl.datasets.registry import DATASETS
from lrtl.evaluate.batched import cut_components, score_components
from lrtl.evaluate.checkpoint import compare_scores
from lrtl.evaluate.score import corrected_frames
from lrtl.figures.learning import Example, learning_curve
from lrtl.figures.style import write_chart
from lrtl.files.code import code_of
from lrtl.files.digests import hash_values
from lrtl.files.formats import data_digest
from lrtl.files.journal import Journal
from lrtl.files.runs import CHECKPOINTS, read_settings
from lrtl.files.tables import write_csv
from lrtl.files.whole import whole_file
from lrtl.inference.components import in_batches
from lrtl.inference.snapshots import SnapshotModels
from lrtl.masks.affinity import appearance_affinity
from lrtl.masks.foreground import compare_stored
from lrtl.masks.merge import extents
from lrtl.media.spans import spread_over
from lrtl.models.feature_store import FeatureStore
from lrtl.models.features import features_of
from lrtl.models.inputs import network_input
from lrtl.settings.methods import DINOV2_AFFINITIES

SCORES = ["J_as_paper", "J_oracle"]
COLUMNS = ["experiment", "seed", "step", "sequence", "frames", *SCORES]
MAX_EXAMPLES = 4  # sequences whose middle frame is drawn

# Maps components (F, K, h, w) and their frames to their affinity and extents.
Compare = Callable[[Tensor, Sequence, list[int], FeatureStore | None], tuple[Tensor, ...]]
# Maps the index of a video and some frames to `SCORES` (F, S, 2) and components (F, S, K, h, w).
ScoreFrames = Callable[[int, list[int]], tuple[np.ndarray, Tensor]]


def score_snapshots(
    weights: Path,
    sequences: list[Path],
    out: Path,
    plot: Path,
    *,
    affinity: Literal[
        "dino_vits8", "dino_vitb8", "dinov2", "dinov2_salience", "dinov2_contrast", "colour"
    ],
    affinity_floor: Annotated[float, Field(gt=0, lt=1)],
    affinity_weights: Path | None = None,
    backbone_weights: Path | None = None,
    features: list[Path] | None = None,
    experiment: str | None = None,
    seed: int = 0,
    second_look: bool = False,
    corrected: Annotated[list[str] | None, Parameter(show=False)] = None,
) -> None:
    """Score each snapshot of a run and its last weights, and plot the learning curve.

    The CSV file has a row per step and sequence, with `J_as_paper` and `J_oracle` from 0 to 100.
    It has no rows if the run kept no snapshots. Missing or damaged ones are skipped, and counted in
    `lost_snapshots`. Frozen features are computed once per frame. An interrupted call resumes.

    A converted run has one step. A Markdown file beside `out` compares its score with the one that
    its checkpoint states.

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
        second_look: apply each network again, to a crop around the object that it finds.
        corrected: SEQUENCE/FRAME of the frames that the run was trained on. They are left out.
    """
    if (features or affinity in DINOV2_AFFINITIES) and len(features or ()) != len(sequences):
        raise ValueError(f"pass --features with a store for each of the {len(sequences)} sequences")
    run, snapshots = weights.parent, SnapshotModels(weights, backbone_weights)
    if not snapshots.models:
        print(f"{run} has no snapshots; to get them, pass --forcerun {weights}")
        sequences = []
    for path in snapshots.lost:
        print(f"Warning: the snapshot {path} is missing or damaged, and is skipped.")
    compare = _comparison(affinity, affinity_floor, affinity_weights, snapshots.network.resize)
    videos = [*map(Sequence.distinct, sequences)]
    frames = [_counted_frames(video, corrected or []) for video in videos]
    if not (kept := [i for i, own in enumerate(frames) if own]) and videos:
        raise ValueError(f"all annotated frames of {run} are corrected; annotate other frames")
    videos, frames = [videos[i] for i in kept], [frames[i] for i in kept]
    stores = [FeatureStore.open(features[i]) if features else None for i in kept]
    for video, store in zip(videos, stores, strict=True):
        if store:
            store.check(video)

    @torch.inference_mode()
    def score_frames(index: int, some: list[int]) -> tuple[np.ndarray, Tensor]:
        video, store = videos[index], stores[index]
        masks = snapshots.predict(video, some, store)
        if second_look:
            pairs = zip(map(video.frame, some), masks.cpu(), strict=True)
            masks = torch.stack([snapshots.look_again(*pair) for pair in pairs]).to(masks.device)
        return _score_frames(masks, video, some, store, compare), masks

    data = data_digest(filter(None, [weights, affinity_weights, *(features or ())]))
    key = [data, [*snapshots.models], affinity, affinity_floor, second_look, code_of([__name__])]
    with closing(Journal(Path(f"{out}.partial"))) as journal:
        scores, examples = _score_videos(videos, frames, score_frames, journal, key)
    rows = [
        [experiment, seed, step, video.name, len(of_frames), *means]
        for video, of_frames in zip(videos, scores, strict=True)
        for step, means in zip(snapshots.models, 100 * of_frames.mean(0), strict=True)
    ]
    table = pd.DataFrame(rows, columns=COLUMNS).assign(lost_snapshots=len(snapshots.lost))
    title = f"{experiment}, seed {seed}" if experiment else str(run)
    if checkpoints := read_settings(run).get(CHECKPOINTS):
        title = checkpoints[0]["name"]
        print(summary := compare_scores(checkpoints[0], table, videos[0].dataset), end="")
        with whole_file(out.with_suffix(".md")) as path:
            path.write_text(summary, "utf-8")
    write_chart(lambda: learning_curve(table, title, examples), plot)
    write_csv(table.round(4), out)
    journal.path.unlink()


def _comparison(affinity: str, floor: float, weights: Path | None, resize: str) -> Compare:
    encode = None if affinity in DINOV2_AFFINITIES else features_of(affinity, weights)

    def compare(
        masks: Tensor, video: Sequence, frames: list[int], store: FeatureStore | None
    ) -> tuple[Tensor, ...]:
        if encode is None:
            assert store is not None
            return compare_stored(masks.cpu(), frames, store, affinity, floor)
        images = network_input(
            [*map(video.frame, frames)], (masks.shape[2], masks.shape[3]), resize
        )
        pairs = zip(masks.split(1), encode(images).to(masks.device).split(1), strict=True)
        affinities = [appearance_affinity(*pair, floor) for pair in pairs]  # these enlarge features
        return torch.cat(affinities), *extents(masks)

    return compare


def _score_videos(
    videos: list[Sequence],
    frames: list[list[int]],
    score_frames: ScoreFrames,
    journal: Journal,
    key: object,
) -> tuple[list[np.ndarray], list[Example]]:
    """Compute each video's `SCORES` (F, S, 2), apart from those that a journal has under a key."""
    kinds = [hash_values([key, data_digest([video.folder])]) for video in videos]
    todo = [(i, t) for i, own in enumerate(frames) for t in own if journal.get(kinds[i], t) is None]
    if done := sum(map(len, frames)) - len(todo):
        print(f"resuming after {done} scored frames")
    shown = spread_over(len(videos), MAX_EXAMPLES)
    drawn = [(i, own[len(own) // 2]) for i, own in enumerate(frames) if i in shown]
    components, count = {}, 0
    batches = [
        (index, some)
        for index, own in groupby(todo, lambda pair: pair[0])
        for some in in_batches([frame for _, frame in own])
    ]
    with tqdm(desc="score", total=len(todo), unit="frame") as bar:
        for number, (index, some) in enumerate(batches):
            start = time.monotonic()
            for frame, scores, masks in zip(some, *score_frames(index, some), strict=True):
                journal.put(kinds[index], frame, scores)
                if (index, frame) in drawn:
                    components[index] = masks.cpu().numpy()
            journal.commit()
            bar.update(len(some))
            count += len(some)
            if number == 1:  # the first batch includes the device's warm-up
                minutes = (len(todo) - count) * (time.monotonic() - start) / len(some) / 60
                bar.write(f"The remaining frames take about {minutes:.1f} minutes.")
    for index, frame in drawn:
        if index not in components:
            components[index] = score_frames(index, [frame])[1][0].cpu().numpy()
    return (
        [np.array([journal.get(kinds[i], t) for t in own]) for i, own in enumerate(frames)],
        [Example(videos[i].name, videos[i].frame(t), components[i]) for i, t in drawn],
    )


def _counted_frames(video: Sequence, corrected: list[str]) -> list[int]:
    """List the frames that the authors' code scores, without the corrected ones."""
    counts, last = DATASETS.get(video.dataset, folder_rules).counts, len(video.frames) - 1
    frames = [
        frame
        for frame, name in enumerate(video.frames)
        if name in video.mask_names and counts(frame, name, last)["released"]
    ]
    if not frames:
        raise ValueError(f"{video.folder} has no frame that is scored; leave it out")
    seen = corrected_frames(Sequence.open(video.folder), corrected) if corrected else ()
    return [frame for frame in frames if video.frames[frame] not in seen]


def _score_frames(
    masks: Tensor, video: Sequence, frames: list[int], store: FeatureStore | None, compare: Compare
) -> np.ndarray:
    """Compute the `SCORES` (F, S, 2) of the snapshots' components (F, S, K, h, w) in frames."""
    truths = [np.asarray(video.mask(frame)) for frame in frames]  # while a GPU is still busy
    # All components of a frame are compared at once. Each snapshot has a block on the diagonal.
    affinity, *shares = (part.cpu() for part in compare(masks.flatten(1, 2), video, frames, store))
    shape = masks.shape[1:3]
    blocks = torch.einsum("fsksl->fskl", affinity.view(-1, *shape, *shape)).flatten(0, 1)
    border, area = (part.reshape(-1, shape[1]).numpy() for part in shares)
    sides = cut_components(blocks.numpy(), border, area).reshape(-1, *shape)
    scores = [score_components(*one) for one in zip(masks, sides, truths, strict=True)]
    return torch.stack(scores).cpu().numpy()
