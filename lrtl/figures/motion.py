"""Sheets of motion: flow as a colour wheel, tracks as trails."""

from pathlib import Path

import numpy as np

from lrtl.datasets.layout import Sequence
from lrtl.figures.sheets import SHEET_FRAMES, Legend, spaced, write_sheet
from lrtl.figures.trails import draw_tracks, track_legend
from lrtl.figures.wheel import colour_flows
from lrtl.motion.store import FlowStore, TrackStore

REACH = 10  # frames either way that trails are drawn through; longer ones hide each other


def write_motion_sheet(sequence: Path, flow: Path, tracks: Path, out: Path) -> None:
    """Write a sheet (PNG) of frames, their flow at the smallest gap and their tracks.

    Args:
        sequence: the prepared sequence.
        flow: the sequence's flow store.
        tracks: the sequence's track store.
        out: the PNG file to write.

    Raises:
        ValueError: a store is damaged or of another sequence; it is named.
    """
    frames, field, points = (
        Sequence.distinct(sequence),
        FlowStore.open(flow),
        TrackStore.open(tracks),
    )
    chosen = _frames(frames, field, points)
    rows = {"frame": [frames.frame(i) for i in chosen]}
    gap = min(field.attributes["gaps"], key=lambda gap: (abs(gap), gap < 0))
    flows, flow_legend = _flow_rows(field, chosen, [gap])
    trails, trail_legend = _track_row(points, chosen, frames)
    title = f"{frames.name}: motion"
    columns = [frames.frames[i] for i in chosen]
    legend = flow_legend + trail_legend
    write_sheet(title, columns, rows | flows | trails, legend, out, frames.aspect)


def flow_sheet(store: FlowStore, sequence: Sequence | None, name: str, out: Path) -> None:
    """Write a sheet (PNG) of flow at every gap, under the frames of its sequence if there is one.

    Raises:
        ValueError: the store is damaged or of another sequence; it is named.
    """
    chosen = _frames(sequence, store)
    frames = {"frame": [sequence.frame(i) for i in chosen]} if sequence else {}
    gaps = store.attributes["gaps"]
    flows, legend = _flow_rows(store, chosen, gaps)
    if all(picture is None for row in flows.values() for picture in row):
        raise ValueError(f"{store.path} has no flow of frames {chosen.tolist()} at gaps {gaps}")
    title = f"{name}: flow, {store.attributes['estimator']}"
    aspect = sequence.aspect if sequence else 1.0
    write_sheet(title, _captions(chosen, sequence), frames | flows, legend, out, aspect)


def track_sheet(store: TrackStore, sequence: Sequence | None, name: str, out: Path) -> None:
    """Write a sheet (PNG) of the tracks of some query frames, on the frames if there are any.

    Raises:
        ValueError: the store is damaged or of another sequence; it is named.
    """
    chosen = _frames(sequence, store)
    trails, legend = _track_row(store, chosen, sequence)
    title = f"{name}: tracks, {store.attributes['tracker']}"
    aspect = sequence.aspect if sequence else 1.0
    write_sheet(title, _captions(chosen, sequence), trails, legend, out, aspect)


def _frames(sequence: Sequence | None, *stores: FlowStore | TrackStore) -> np.ndarray:
    """Evenly spaced frames; those at the ends, where flow is missing, only of short sequences.

    Raises:
        ValueError: a store has another number of frames than the sequence.
    """
    count = stores[0].attributes["frames"]
    for store in stores:
        expected = len(sequence.frames) if sequence else count
        if sequence and store.attributes["frames"] != expected:
            raise ValueError(
                f"{store.path} has {store.attributes['frames']} frames, {sequence.folder} has "
                f"{expected}; pass the sequence that it was made from, or run its rule again"
            )
    gaps = [gap for store in stores for gap in store.attributes.get("gaps", [])]
    first, end = max(0, -min(gaps, default=0)), count - max(0, max(gaps, default=0))
    inside = np.arange(first, end) if first < end else np.arange(count)
    for store in stores:
        inside = store.held_frames() if store.is_sparse else inside
    return inside[spaced(len(inside), SHEET_FRAMES)]


def _captions(chosen: np.ndarray, sequence: Sequence | None) -> list[str]:
    return [sequence.frames[i] if sequence else f"frame {i}" for i in chosen]


def _flow_rows(store: FlowStore, chosen: np.ndarray, gaps: list[int]) -> tuple[dict, Legend]:
    """A row of colours for every gap, None where there is no flow, and the wheel."""
    return colour_flows(
        {
            f"flow, gap {gap}": [store.read(i, gap) if store.has(i, gap) else None for i in chosen]
            for gap in gaps
        }
    )


def _track_row(
    store: TrackStore, chosen: np.ndarray, sequence: Sequence | None
) -> tuple[dict, Legend]:
    """Trails of the tracks of some query frames, and their colours in time."""
    about = store.attributes
    reach, seen = min(REACH, about["window"] // 2), (about["height"], about["width"])
    pictures = []
    for frame in chosen:
        positions, visibility, window, _ = store.read(int(frame))
        times, rows = np.unique(window, return_index=True)  # a reflected window shows some twice
        rows = rows[np.abs(times - frame) <= reach]
        under = sequence.frame(frame) if sequence else None
        tracks = positions[rows], visibility[rows], window[rows] - frame
        pictures.append(draw_tracks(under, tracks, seen, reach))
    return {"tracks": pictures}, track_legend(reach)
