"""The tracks of a batch: drawn on the host, and built from the stores' integers on any device.

A store has a track as its steps. Adding them up, cutting the window and the moving average are all
linear, so they are one matrix for each query frame. Its product is taken in float64, where sums of
integers are exact, so a CPU and a GPU build the same tracks.
"""

from typing import NamedTuple

import numpy as np
import torch
from torch import Tensor

from lrtl.models.interface import Batch
from lrtl.motion.reading import REFERENCE, Tracks, normalise_points, reference_scale
from lrtl.motion.store import TRACK_SCALE, TrackStore
from lrtl.settings.stages import SamplesConfig
from lrtl.train.loader import to_device

SPEED_CAP = 0.98  # quantile of a frame's speeds, see `favour_moving`
PAIR = 2  # rows after those of the window: the image and its partner


class DrawnTracks(NamedTuple):
    """The tracks of one image."""

    chosen: Tracks
    columns: np.ndarray  # (N,) those that were drawn; none if the frame has too few
    weights: np.ndarray  # (T + PAIR, R) of the frames in each position, up to scale
    shown: np.ndarray  # (T + PAIR,) the rows, of R, whose visibility counts


def draw_columns(
    rng: np.random.Generator, usable: np.ndarray, samples: SamplesConfig, speeds: np.ndarray | None
) -> np.ndarray:
    """Draw `track_count` of the usable columns without repeating any; of fewer, all and some again.

    With the `speeds` of all columns, each is drawn by itself, as `favour_moving` says.
    """
    count = samples.track_count
    if not len(usable):
        return usable
    if speeds is not None:
        return rng.choice(usable, count, p=favour_moving(speeds[usable], samples.moving_share))
    if len(usable) >= count:
        return rng.choice(usable, count, replace=False)
    return np.concatenate([usable, rng.choice(usable, count - len(usable))])


def pair_tracks(
    chosen: Tracks, columns: np.ndarray, offset: int, samples: SamplesConfig, smoothness: str
) -> DrawnTracks:
    """Say how the positions of some tracks are made, if the partner is `offset` frames later."""
    smoothing, frames = chosen.smoothing(samples.track_filter), np.eye(chosen.rows.shape[1])
    if smoothness == "released":
        middle = len(chosen.window) // 2
        later, pair = smoothing[middle + offset], chosen.window[[middle, middle + offset]]
    else:
        later, pair = frames[chosen.query_index + offset], PAIR * [chosen.query_index + offset]
    weights = np.vstack([smoothing, frames[chosen.query_index], later])
    return DrawnTracks(chosen, columns, weights, np.concatenate([chosen.window, pair]))


def favour_moving(speeds: np.ndarray, share: float) -> np.ndarray:
    """The probabilities of tracks: a share in proportion to their speeds, and the rest uniform.

    A small object then has enough tracks to count. The fastest tracks are often wrong, so speeds
    are capped.
    """
    capped = np.minimum(speeds, np.quantile(speeds, SPEED_CAP)).astype(float) + 1e-6
    return share * capped / capped.sum() + (1 - share) / len(speeds)


def read_steps(store: TrackStore, source: int) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Read the first positions (2, n), steps (S - 1, 2, n) and visibility (S, n) of some tracks."""
    query, steps, visibility, _, query_index = store.read_fixed(source)
    return query - steps[:query_index].sum(0, np.int32), steps, visibility


def describe_tracks(images: list[DrawnTracks], stores: list[TrackStore], count: int) -> Batch:
    """Join the tracks of B images, each of its own store, to the arrays that `build_tracks` takes.

    An image's columns are sorted by their query frames. A part is the run of one query frame.

    Returns:
        `parts` (P, 4): the image, the query frame, and the start and stop among its columns.
        `sums` (P, T + PAIR, S) and `rows` (P, T + PAIR): a part's matrix and rows of visibility.
        `columns` (B, N) within their query frames, and `places` (B, N), which undo the sorting.
        `totals` (B, T + PAIR) of the weights, and `scales` (B, 2) to reference pixels.
        `is_own` (B, T): whether a row of the window is the image's own frame.
    """
    length = max(store.attributes["window"] for store in stores)
    columns, places = np.zeros((2, len(images), count), np.int32)
    parts, sums, rows = [], [], []
    for image, (chosen, drawn, weights, shown) in enumerate(images):
        start, firsts = 0, [0, *chosen.ends[:-1]]
        sources = zip(chosen.sources, chosen.rows, firsts, chosen.ends, strict=True)
        for source, stored, first, end in sources if len(drawn) else ():
            own = np.flatnonzero((drawn >= first) & (drawn < end))
            stop = start + len(own)
            columns[image, start:stop] = drawn[own] - first
            places[image, own] = np.arange(start, stop)
            parts.append((image, source, start, stop))
            sums.append(weights @ (np.arange(length) <= stored[:, None]))
            rows.append(stored[shown])
            start = stop
    sizes = [(store.attributes["height"], store.attributes["width"]) for store in stores]
    return {
        "parts": np.array(parts, np.int64),
        "sums": np.array(sums),
        "rows": np.array(rows, np.int64),
        "columns": columns,
        "places": places,
        "totals": np.array([one.weights.sum(1) for one in images], np.float32),
        "scales": np.stack([*map(reference_scale, sizes)]),
        "is_own": np.stack([one.chosen.window == one.chosen.query_index for one in images]),
    }


def build_tracks(
    drawn: dict[str, Tensor], units: list[list[Tensor]], flips: list[bool], where: torch.device
) -> dict[str, Tensor]:
    """Build the tensors of tracks that `Quads.batch` describes, without waiting for a GPU.

    A step is `valid` if it is visible at both ends, or touches the frame itself. Without the latter
    a track that is lost at once, as on a fast limb, would say nothing.

    Args:
        drawn: the arrays of `describe_tracks`, on the host.
        units: for each of its parts the result of `read_steps`, on the device.
        flips: whether each image is mirrored.
        where: the device.
    """
    names = "sums", "rows", "columns", "places", "totals", "scales", "is_own"
    moved = to_device({name: drawn[name] for name in names}, where)
    sums, rows, columns, places, totals, scales, is_own = moved.values()
    parts, columns, places = drawn["parts"].tolist(), columns.long(), places.long()
    positions = totals.new_zeros(*totals.shape, 2, columns.shape[1])  # (B, T + PAIR, 2, N)
    seen = torch.zeros_like(positions[:, :, 0], dtype=torch.bool)
    for part, (image, _, start, stop) in enumerate(parts):
        (first, steps, visibility), own = units[part], columns[image, start:stop]
        moves = torch.cat([_take(first[None], own).double(), _take(steps, own).double()])
        summed = sums[part, :, : len(moves)] @ moves.flatten(1)
        positions[image, ..., start:stop] = summed.view(len(summed), *moves.shape[1:])
        seen[image, :, start:stop] = _take(visibility.index_select(0, rows[part]), own)
    scales = scales[:, None, :, None]
    positions.div_(totals[..., None, None]).mul_(TRACK_SCALE * scales).add_((scales - 1) / 2)
    seen = _take(seen, places[:, None])
    pair = normalise_points(_take(positions[:, -PAIR:], places[:, None, None]))
    window, is_own = seen[:, :-PAIR], is_own[..., None]
    batch = {
        "points": pair[:, 0].contiguous(),
        "tracks": _take(positions[:, :-PAIR], places[:, None, None]),
        "valid": (window[:, :-1] & window[:, 1:]) | (is_own[:, :-1] | is_own[:, 1:]),
        "later_points": pair[:, 1].contiguous(),
        "visible": seen[:, -2] & seen[:, -1],
    }
    tracked = sorted({image for image, *_ in parts})
    for image, is_flipped in enumerate(flips):
        if image not in tracked:
            for values in batch.values():
                values[image].zero_()
        elif is_flipped:
            batch["tracks"][image, :, 0].neg_().add_(REFERENCE[1] - 1)
            batch["points"][image, 0].neg_()
            batch["later_points"][image, 0].neg_()
    if len(tracked) < len(flips):
        batch |= to_device({"tracked": torch.tensor(tracked, dtype=torch.int64)}, where)
    return batch


def _take(values: Tensor, columns: Tensor) -> Tensor:
    """Select columns (..., n) of values (..., N); they are broadcast over the other axes."""
    return values.gather(-1, columns.expand(*values.shape[:-1], -1))
