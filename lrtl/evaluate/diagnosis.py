"""Diagnose a run on one video: a row of scores and losses, and a picture of three frames."""

from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Annotated, Any

import numpy as np
import pandas as pd
from cyclopts import Parameter

from lrtl.datasets.layout import Sequence, any_object
from lrtl.evaluate.failures import FAILURES, judge
from lrtl.evaluate.partitions import Partitions, choose_quads, compare_partitions, read_batch
from lrtl.evaluate.score import corrected_frames, score_sequence
from lrtl.figures.diagnosis import FrameView, TracksView, draw_diagnosis
from lrtl.figures.sheets import spaced
from lrtl.figures.style import write_chart
from lrtl.files.images import read_mask
from lrtl.files.tables import write_csv
from lrtl.losses.flow import flow_residuals
from lrtl.losses.sampling import sample_segments
from lrtl.losses.trajectory import singular_values, track_residuals
from lrtl.models.components import ComponentStore
from lrtl.motion.excerpts import first_frames
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.settings.stages import LossConfig, NetworkConfig, SamplesConfig
from lrtl.train.objective import prepare_tracks
from lrtl.train.samples import Image, Motion, Quads

DIGITS = 5  # significant digits of a loss
DECIMALS = 10  # a loss below this precision is rounding noise


def diagnose(
    sequence: Path,
    flow: Path,
    out: Path,
    picture: Path,
    samples: SamplesConfig,
    network: NetworkConfig,
    losses: LossConfig,
    *,
    tracks: Path | None = None,
    features: Path | None = None,
    stored_excerpts: str | None = None,
    positions: Path | None = None,
    soft_masks: Path | None = None,
    masks: Path | None = None,
    corrected: Annotated[list[str] | None, Parameter(show=False)] = None,
) -> None:
    """Compare the losses of a network's masks, the true mask and wrong masks on one sequence.

    Args:
        sequence: the prepared sequence, with or without ground truth.
        flow: the flow store that training reads.
        out: the CSV file to write, with one row.
        picture: the PNG file to write.
        samples: how training samples the motion.
        network: the segmenter, whose masks set the size of those that are compared.
        losses: the losses to compare.
        tracks: the track store that training reads, if a loss uses tracks.
        features: the feature store that training reads, for a user's loss.
        stored_excerpts: the excerpts that training reads, such as 3x0-1-5-6.
        positions: their file from `lrtl excerpts`.
        soft_masks: the network's component store. Without it, only the motion is judged.
        masks: the folder of the masks that were merged from those components.
        corrected: SEQUENCE/FRAME of the frames that the run was trained on. They get no scores.
    """
    if bool(soft_masks) != bool(masks):
        raise ValueError("--soft-masks and --masks belong together; pass both or neither")
    video = Sequence.distinct(sequence)
    stores = FlowStore.open(flow), TrackStore.open(tracks) if tracks else None
    motion = Motion.load(video, *stores, network, features=features)
    motion = replace(motion, starts=first_frames(video, stored_excerpts, positions))
    quads = Quads([motion], replace(samples, augment=False), _of_motion(losses))
    partitions = Partitions(video, ComponentStore.open(soft_masks) if soft_masks else None, network)

    chosen = choose_quads(quads, video)
    sampled = {video.frames[image.frame] for quad in chosen for image in quad}
    scores = _score(sequence, masks, soft_masks, corrected or [])
    row: dict[str, Any] = {"sequence": video.name}
    if len(scores):
        row["J"] = round(scores["J"].mean(), 2)
        row["J_union"] = round(scores["J_union"].mean(), 2)
        row["J_union_sampled"] = round(scores["J_union"][scores.index.isin(sampled)].mean(), 2)
    row["sampled_frames"] = len(sampled)
    compared = compare_partitions(quads, chosen, partitions)
    row |= {name: round(float(f"{loss:.{DIGITS}g}"), DECIMALS) for name, loss in compared.items()}
    row |= judge(row)

    shown = _choose_frames(quads, video, scores)
    views = [_view(quads, partitions, masks, *one) for one in shown.items()]
    trained = [int(video.numbers[frame]) for _, frame, _ in quads.frames]
    write_chart(partial(draw_diagnosis, _title(row), scores, trained, views), picture)
    write_csv(pd.DataFrame([row]), out)


def _of_motion(losses: LossConfig) -> LossConfig:
    """Leave out the loss of pseudo-labels. If no other remains, the flow loss takes its place."""
    has_others = losses.reads_flow or losses.reads_tracks or losses.custom_weight
    return replace(losses, target_weight=0.0, flow_weight=losses.flow_weight if has_others else 1.0)


def _score(
    sequence: Path, masks: Path | None, components: Path | None, corrected: list[str]
) -> pd.DataFrame:
    """Give `J`, `J_union` and the `number` of each frame that counts, by its name."""
    video = Sequence.open(sequence)
    if not (masks and video.annotated):
        return pd.DataFrame()
    rows = pd.DataFrame(score_sequence(sequence, masks, components))
    if rows.empty:
        return rows
    rows = rows[rows["benchmark"] & ~rows["frame"].isin(corrected_frames(video, corrected))]
    rows = rows.set_index("frame")
    numbers = pd.Index(video.frames).get_indexer(rows.index)
    scores = {"J": 100 * rows["J"], "J_union": 100 * rows["J_soft_union"], "number": numbers}
    return pd.DataFrame(scores)


def _choose_frames(quads: Quads, video: Sequence, scores: pd.DataFrame) -> dict[str, Image]:
    """Caption the best, a middle and the worst training frame; without scores, three in order."""
    images = {video.frames[t]: Image(t, gaps[-1]) for _, t, gaps in quads.frames}
    scored = scores[scores.index.isin([*images])]
    if len(scored):
        ranked = scored["J"].sort_values(ascending=False, kind="stable")
        places = {"best": 0, "middle": len(ranked) // 2, "worst": len(ranked) - 1}
        names = {rank: ranked.index[place] for rank, place in places.items()}
        return {f"{k}: {name}, J {ranked[name]:.0f}": images[name] for k, name in names.items()}
    known = [name for name in images if name in video.mask_names] or [*images]
    return {known[index]: images[known[index]] for index in spaced(len(known), 3)}


def _view(
    quads: Quads, partitions: Partitions, masks: Path | None, caption: str, image: Image
) -> FrameView:
    """Collect what the losses see in one frame. Without a network, that is the true mask."""
    video, losses, batch = partitions.video, quads.losses, read_batch(quads, [image])
    candidates = partitions.of(image.frame)
    kind = next(name for name in ("network", "true", "single") if name in candidates)
    soft, flow, tracks = candidates[kind], batch["flow"][0], None
    if losses.reads_tracks and "tracked" not in batch:
        weights = sample_segments(soft[None], batch["points"], losses.track_use)[0]
        matrix = prepare_tracks(batch, losses)["ranked"][0].flatten(0, 1)
        squared = track_residuals(weights, matrix, losses.rank) / batch["tracks"].shape[1]
        spectra = singular_values(weights, matrix).numpy()
        tracks = TracksView(
            batch["points"][0].numpy(), squared.sqrt().numpy(), spectra, losses.rank
        )
    ids, name = video.mask(image.frame), video.frames[image.frame]
    residuals = flow_residuals(soft, flow, losses.flow_model, losses.flow_loss)
    return FrameView(
        caption=caption,
        number=int(video.numbers[image.frame]),
        frame=video.frame(image.frame),
        truth=None if ids is None else any_object(ids),
        mask=read_mask(masks / f"{name}.png", video.size) > 0 if masks else None,
        kind=kind,
        components=soft.numpy(),
        flow=flow.numpy(),
        flow_residuals=np.sqrt(len(flow) * residuals.numpy()),
        tracks=tracks,
    )


def _title(row: dict[str, Any]) -> str:
    if "J" not in row:
        return row["sequence"]
    title = f"{row['sequence']}: J {row['J']:.1f}, best union {row['J_union']:.1f}"
    return f"{title}; {FAILURES[row['failure']]}" if row.get("failure") in FAILURES else title
