"""The trajectory loss of the true partition and of others: what a training could learn from it."""

from pathlib import Path

import numpy as np
import pandas as pd
import torch
from torch import Tensor

from lrtl.datasets.layout import Sequence, any_object
from lrtl.files.tables import write_csv
from lrtl.losses.sampling import sample_segments
from lrtl.losses.trajectory import excess_rank
from lrtl.motion.reading import Tracks, normalise_points, read_tracks
from lrtl.motion.store import TrackStore
from lrtl.settings.stages import LossConfig, SamplesConfig

PARTITIONS = ("true", "halves", "shifted", "random")
EVERY = 5  # frames between those that are compared
NOTHING = 1e-6  # of all singular values: a loss of one segment that is rounding alone
SHIFT = (1 / 6, 3 / 16)  # of the height and the width, by which the true mask is moved, wrapping


def write_landscape(
    sequence: Path, tracks: Path, out: Path, samples: SamplesConfig, losses: LossConfig
) -> None:
    """Compare the trajectory loss of the true partition of a sequence with that of others.

    A row per annotated frame that is `EVERY` frames or more after the last, losses relative to that
    of one segment.

    Columns `sequence, frame, tracks, true, halves, shifted, random`: the number of tracks used and
    Eq. 4 summed over the two segments of the ground truth, of left and right halves, of the ground
    truth moved by a sixth of the height and 3/16 of the width, and of a random half of the tracks.
    Frames that cannot be compared are left out and counted: those with as few tracks as the rank or
    no loss at all, and those whose truth is of one segment.

    Args:
        sequence: the prepared sequence, with ground truth.
        tracks: the sequence's track store.
        out: the CSV file to write, with one row per compared frame.
    """
    opened, store = Sequence.distinct(sequence), TrackStore.open(tracks)
    rows, left_out, due = [], 0, 0
    for index, name in enumerate(opened.frames):
        mask = opened.mask(index) if index >= due else None
        if mask is None:
            continue
        due = index + EVERY
        found = read_tracks(store, index, samples, losses.track_use)
        foreground = torch.from_numpy(any_object(mask))
        compared = compare_partitions(found, foreground, samples.track_filter, losses.rank, index)
        if compared:
            about = {"sequence": opened.name, "frame": name, "tracks": len(found.usable)}
            rows.append(about | compared)
        else:
            left_out += 1
    if left_out:
        what = "too few tracks, a loss of zero, or ground truth with one segment"
        print(f"{opened.name}: {left_out} of {left_out + len(rows)} frames left out: {what}")
    columns = ["sequence", "frame", "tracks", *PARTITIONS]
    write_csv(pd.DataFrame(rows, columns=columns), out)


def compare_partitions(
    found: Tracks, foreground: Tensor, track_filter: int, rank: int, seed: int
) -> dict[str, float] | None:
    """The losses in a row of the landscape, of a truth (H, W) bool; None if there are none."""
    if len(found.usable) <= rank or foreground.all() or not foreground.any():
        return None

    positions = found.positions(found.usable)
    points = torch.from_numpy(normalise_points(found.pixels(positions[found.query_index])))
    sides = _sides(foreground, points, np.random.default_rng(seed))
    return _compare(sides, torch.from_numpy(found.averaged(positions, track_filter)), rank)


def _sides(foreground: Tensor, points: Tensor, rng: np.random.Generator) -> dict[str, Tensor]:
    """How much tracks at points (2, N) are on the first side (N,) of each partition."""
    height, width = foreground.shape
    shift = (round(SHIFT[0] * height), round(SHIFT[1] * width))
    masks = {
        "true": foreground,
        "halves": torch.arange(width).expand(height, width) < width / 2,
        "shifted": foreground.roll(shift, (0, 1)),
    }
    read = sample_segments(torch.stack([*masks.values()])[None].double(), points[None].double())[0]
    half = torch.from_numpy(rng.random(points.shape[1]) < 0.5)
    return dict(zip(masks, read, strict=True)) | {"random": half.double()}


def _compare(sides: dict[str, Tensor], tracks: Tensor, rank: int) -> dict[str, float] | None:
    """Eq. 4 of partitions over that of one segment; None where that is rounding alone."""

    def loss(*weights: Tensor, rank: int = rank) -> float:
        return (
            excess_rank(torch.stack(weights)[None], tracks.flatten(0, 1)[None], rank).sum().item()
        )

    one = torch.ones(tracks.shape[-1], dtype=torch.float64)
    reference = loss(one)
    if reference <= NOTHING * loss(one, rank=0):
        return None
    return {name: round(loss(side, 1 - side) / reference, 6) for name, side in sides.items()}
