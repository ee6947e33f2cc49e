"""Import flow or tracks, and compare the finished store with a few pairs of its frames.

Motion that the frames refute is refused. A good estimator also fails on some pairs, so a lesser
misfit is a warning. It is kept in the store's folder, from which the workflow repeats it.
"""

import logging
import shutil
from bisect import bisect
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import NamedTuple, NoReturn

import numpy as np

from lrtl.activity.agreement import MARGIN_POINTS, weigh_motion
from lrtl.activity.measure import sequence_activity
from lrtl.activity.placing import place_excerpts
from lrtl.datasets.layout import Sequence
from lrtl.datasets.own_motion import flow_folder, tracks_folder
from lrtl.files.whole import WARNINGS, whole_file
from lrtl.motion.chaining import pixel_grid
from lrtl.motion.importing import import_flow, import_tracks
from lrtl.motion.parts import Part
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.settings.excerpts import Excerpts
from lrtl.settings.stages import FlowConfig, TracksConfig

Points = tuple[np.ndarray, np.ndarray]  # (2, N) in a frame, and in the frame a gap later
MOVING_PAIRS, SPACED_PAIRS = 4, 6  # of each gap
TRACK_GAPS = (1, -1, 4, -4)  # slow motion shows only over several frames
REMEDY = "compute it on these very frames, as x and y in pixels of the size that each file states"
MIN_REFUTED_RATIO = 2  # of refuted to confirmed points in all pairs, for a refusal
INVERTED = "`vis` must be true where a point is visible, so invert it if it holds occlusion"

logger = logging.getLogger(__name__)


class Misfit(NamedTuple):
    """Evidence against the motion of one gap."""

    frame: int  # the first of a pair that speaks against it
    is_refuted: bool


def import_checked_flow(
    video: Sequence, root: Path | None, out: Path, config: FlowConfig, part: Part
) -> None:
    """Call `import_flow`, and raise `ValueError` if the frames refute the flow of some gap."""
    warnings = import_flow(video, root, out, config, part)
    if not (root and part.is_all):
        return
    store, grid = FlowStore.open(out), pixel_grid(config.size).reshape(2, -1)

    def points(frame: int, gap: int) -> Points:
        return grid, grid + store.read(frame, gap).reshape(2, -1)

    if misfits := _misfits(video, config.gaps, points, config.size, "flow"):
        folders = ", ".join(str(flow_folder(root, video.name, gap)) for gap in misfits)
        warnings.insert(0, _judge(out, folders, video, misfits))
    _report(out, warnings)


def import_checked_tracks(
    video: Sequence, root: Path | None, out: Path, config: TracksConfig, part: Part
) -> None:
    """Call `import_tracks`, and raise `ValueError` if the frames refute the visible points."""
    warnings = import_tracks(video, root, out, config, part)
    if not (root and part.is_all):
        return
    store = TrackStore.open(out)

    def points(frame: int, gap: int) -> Points:
        positions, visibility, window, query_index = store.read(frame)
        row = np.argmax(window == frame + gap)
        visible = visibility[row] & (window[row] == frame + gap)
        return positions[query_index][:, visible], positions[row][:, visible]

    size = store.attributes["height"], store.attributes["width"]
    files = f"{tracks_folder(root) / video.name}-*.pt"
    read = map(store.read, _spread(range(len(video.frames)), SPACED_PAIRS))
    if np.concatenate([visibility[own] for _, visibility, _, own in read]).mean() < 0.5:
        _refuse(out, f"Most points in {files} are not visible in their own frame; {INVERTED}")
    if misfits := _misfits(video, TRACK_GAPS, points, size, "tracks"):
        warnings.insert(0, _judge(out, files, video, misfits))
    _report(out, warnings)


def _misfits(
    video: Sequence,
    gaps: Iterable[int],
    points: Callable[[int, int], Points],
    size: tuple[int, int],
    kind: str,
) -> dict[int, Misfit]:
    """Find the gaps whose pairs of frames speak against the motion.

    Some pairs lie where something moves. The others are evenly spaced, for the camera.
    """
    activity, misfits, has_evidence = sequence_activity(video), {}, False
    for gap in gaps:
        pair = Excerpts(MOVING_PAIRS, (0, abs(gap)))
        firsts = {*place_excerpts(activity, pair)}
        firsts |= {*_spread(range(len(video.frames) - abs(gap)), SPACED_PAIRS)}
        shots = {t: {bisect(activity.cuts, t + offset) for offset in pair.frames} for t in firsts}
        pairs = {
            t: weigh_motion(video.frame(t), video.frame(t + gap), *points(t, gap), size)
            for t in sorted(first - min(gap, 0) for first in firsts if len(shots[first]) == 1)
        }
        has_evidence |= sum(map(sum, pairs.values())) > MARGIN_POINTS
        against = [t for t, one in pairs.items() if one.refuted > one.confirmed]
        lead = sum(pairs[t].refuted - pairs[t].confirmed for t in against)
        confirming = sum(one.confirmed > one.refuted for one in pairs.values())
        if lead > MARGIN_POINTS and 2 * len(against) > confirming:
            confirmed, refuted = map(sum, zip(*pairs.values(), strict=True))
            is_clear = refuted > MIN_REFUTED_RATIO * confirmed + MARGIN_POINTS
            misfits[gap] = Misfit(against[0], is_clear and len(against) > confirming)
    if not has_evidence:
        reason = "because too little moves at its points"
        logger.warning(f"The imported {kind} of {video.name} could not be checked, {reason}")
    return misfits


def _spread(frames: range, count: int) -> list[int]:
    places = np.linspace(0, len(frames) - 1, min(len(frames), count))
    return [frames[round(place)] for place in places]


def _judge(store: Path, files: str, video: Sequence, misfits: dict[int, Misfit]) -> str:
    """Refuse a store whose motion is refuted, or else return a warning."""
    gap = max(misfits, key=lambda gap: misfits[gap].is_refuted)
    frame, is_refuted = misfits[gap]
    pair = f"for example from {video.frames[frame]} to {video.frames[frame + gap]}"
    if is_refuted:
        problem = f"does not explain the frames of {video.name}, {pair}"
        _refuse(store, f"The motion in {files} {problem}; {REMEDY}")
    return f"The motion in {files} fits some frames of {video.name} poorly, {pair}"


def _refuse(store: Path, text: str) -> NoReturn:
    shutil.rmtree(store)
    raise ValueError(text)


def _report(store: Path, warnings: list[str]) -> None:
    for text in warnings:
        logger.warning(text)
    if warnings:
        with whole_file(store / WARNINGS, record=False) as path:
            path.write_text("\n".join(warnings) + "\n", "utf-8", "replace")
