"""Flow and tracks as the losses see them: in pixels of one reference frame, cut and smoothed."""

from collections.abc import Sequence
from functools import lru_cache
from typing import NamedTuple

import numpy as np
import torch

from lrtl.motion.camera import camera_motion
from lrtl.motion.grids import resized_points
from lrtl.motion.neighbours import MAX_REPEATS, FlowStep, flow_either_way, summarise_step
from lrtl.motion.store import TRACK_SCALE, FlowStore, TrackStore, fixed_positions
from lrtl.motion.windows import BOUNDARIES, rows_of, shifted_window
from lrtl.settings.stages import SamplesConfig, reach_from_end

REFERENCE = (480, 854)  # H, W of the frame in whose pixels losses are measured
MIN_REACH = 2  # frames in each direction of a fitted window


class Tracks(NamedTuple):
    """The tracks that a frame is trained on, through R frames in a row, in stores' fixed point."""

    query: np.ndarray  # (2, N) integers, where they are in the frame
    steps: np.ndarray  # (R-1, 2, N) int16
    visibility: np.ndarray  # (R, N)
    query_index: int  # the row, of R, of the frame
    window: np.ndarray  # (T,) the rows, of R, of the window in the losses
    usable: np.ndarray  # columns to train on, see `choose_tracks`; none if there are too few
    size: tuple[int, int]  # (h, w) of the frames in whose px they are stored
    times: np.ndarray | None = None  # (T,) fractional rows that `window` rounds, if it is fitted
    speeds: np.ndarray | None = None  # (N,) see `own_speeds`, if tracks are sampled by them

    def positions(self, columns: np.ndarray) -> np.ndarray:
        """Positions (R, 2, n) int32 of some columns, in stores' fixed point."""
        query, steps = self.query.take(columns, -1), self.steps.take(columns, -1)
        return fixed_positions(query, steps, self.query_index)

    def pixels(self, positions: np.ndarray) -> np.ndarray:
        """Positions (..., 2, n) in stores' fixed point as float32 reference pixels."""
        stored = positions.astype(np.float32, copy=False) * np.float32(TRACK_SCALE)
        return resized_points(stored, self.size, REFERENCE)

    def averaged(self, positions: np.ndarray, length: int) -> np.ndarray:
        """The window's part (T, 2, n), in reference pixels, of the average over `length` frames.

        It is taken before the window is cut: a frame has one position, wherever windows end. A
        fitted window is resampled first, so that a short one is not averaged away. It has half as
        many positions as a whole one, so the average is half as long, rounded to an odd length.
        """
        if self.times is not None:
            before = self.times.astype(int).clip(max=len(positions) - 2)
            share = (self.times - before).astype(np.float32)[:, None, None]
            resampled = positions[before] + share * (positions[before + 1] - positions[before])
            return self.pixels(moving_average(resampled, length // 2 | 1))
        return self.pixels(moving_average(positions, length)[self.window])

    def valid_steps(self, columns: np.ndarray) -> np.ndarray:
        """Which steps (T - 1, n) of the window are visible at both ends, or touch the frame itself.

        Without the latter a track that is lost at once, as on a fast limb, would say nothing.
        """
        visible = self.visibility.take(columns, -1)[self.window]
        own = (self.window == self.query_index)[:, None]
        return (visible[:-1] & visible[1:]) | own[:-1] | own[1:]


def read_flow(store: FlowStore, frame: int, gap: int, size, centre: str, clip: float) -> np.ndarray:
    """Read a flow (2, H, W) in reference pixels, resized (nearest) and clipped to +-`clip` of them.

    The flow loss does not change with a displacement that all pixels share; clipping does. With
    `centre` median the frame's median displacement is taken off first, so that what moves against a
    fast camera is not clipped away.
    """
    flow = store.read(frame, gap)
    scale = np.array([REFERENCE[1] / flow.shape[2], REFERENCE[0] / flow.shape[1]], np.float32)
    if flow.shape[1:] != tuple(size):
        y, x = _nearest(size, flow.shape[1:])
        flow = flow[:, y[:, None], x]
    flow *= scale[:, None, None]
    if centre == "median":
        flow -= np.median(flow, axis=(1, 2), keepdims=True)
    return np.clip(flow, -clip, clip, out=flow)


def _nearest(size: Sequence[int], stored: Sequence[int]) -> list[np.ndarray]:
    """The stored rows and columns that are nearest to the centres of pixels of another size."""
    return [(2 * np.arange(n) + 1) * old // (2 * n) for n, old in zip(size, stored, strict=True)]


def flow_around(store: FlowStore, frame: int, gap: int, size: tuple[int, int]) -> np.ndarray:
    """Flow (2, 2, h, w) to a frame `gap` later, and from one as much earlier, in px of `size`.

    See `flow_either_way`.
    """
    ahead, behind = (steps_from(store, frame, way * gap, size, MAX_REPEATS) for way in (1, -1))
    return flow_either_way(ahead, behind, size)


def steps_from(
    store: FlowStore, frame: int, gap: int, size: tuple[int, int], most: int
) -> list[FlowStep]:
    """Read the flow over a signed gap from a frame and the next ones that way, up to `most`.

    Raises:
        ValueError: the store has no flow of this gap, both ways.
    """
    if not {-gap, gap} <= set(store.attributes["gaps"]):
        stored, remedy = store.attributes["gaps"], "set flow.gaps and run its rule again"
        needed = f"needs {abs(gap)} and -{abs(gap)}"
        raise ValueError(f"{store.path} has flow of gaps {stored}, but {needed}; {remedy}")
    way, frames = 1 if gap > 0 else -1, range(store.attributes["frames"])
    starts = range(frame, frame + way * most, way)
    return [_step(store, t, gap, tuple(size)) for t in starts if t in frames and t + gap in frames]


@lru_cache(maxsize=64)
def _step(store: FlowStore, frame: int, gap: int, size: tuple[int, int]) -> FlowStep:
    """Read a step, which neighbouring frames need too."""
    return summarise_step(store.read(frame, gap), store.read(frame + gap, -gap), size)


def read_tracks(
    store: TrackStore, frame: int, samples: SamplesConfig, use: str = "exact"
) -> Tracks:
    """Read the tracks to train a frame on, over the window of `context` frames either way.

    They are queried at the frame and at `neighbours` frames either way, or as many inside the
    video, and read as far beyond the window as their moving average sees. `use` is
    `losses.track_use`.
    """
    about = store.attributes
    frames, window, sources = _frames_and_sources(store, frame, samples)
    index = int(frame - frames[0])
    sets = []
    for source in sources:
        query, steps, visibility, stored, query_index = store.read_fixed(source)
        share = _share(store, source, visibility, stored, frames[window], use)
        rows = _rows(store, source, stored, frames)
        if not np.array_equal(stored, frames) or query_index != index:
            positions = fixed_positions(query, steps, query_index)[rows]  # (R, 2, N)
            query, steps = positions[index], np.diff(positions, axis=0).astype(np.int16)
        sets.append((query, steps, visibility[rows], share))
    query, steps, visibility, share = (np.concatenate(p, -1) for p in zip(*sets, strict=True))
    times = None
    if samples.fits_window:
        times, share = fit_window(visibility, index, samples)
        window = times.round().astype(int)
    usable, _ = choose_tracks(visibility[index], share, samples, use)
    size = about["height"], about["width"]
    speeds = own_speeds(query, steps, index) if samples.moving_share else None
    return Tracks(query, steps, visibility, index, window, usable, size, times, speeds)


def own_speeds(query: np.ndarray, steps: np.ndarray, index: int) -> np.ndarray:
    """How fast tracks (N,) move against the camera, in the steps nearest to their frame."""
    near = steps[max(index - MIN_REACH, 0) : index + MIN_REACH]
    points, moves = (torch.from_numpy(x.astype(np.float32) * TRACK_SCALE) for x in (query, near))
    centred, trust = points - points.mean(1, keepdim=True), torch.ones_like(moves[:, 0])
    own = moves - camera_motion(centred, moves, trust, points.shape[1])
    return own.square().sum((0, 1)).sqrt().numpy()


def fit_window(
    visibility: np.ndarray, index: int, samples: SamplesConfig
) -> tuple[np.ndarray, np.ndarray]:
    """Shorten a frame's window to the time that most of its tracks survive.

    Each direction ends before the first frame in which less than `window_survival` of the tracks
    are visible. It reaches between `MIN_REACH` and `context` frames, within the video.

    Args:
        visibility: (R, N) bool in consecutive frames.
        index: the row of the frame.
        samples: the two settings named.

    Returns:
        `context + 1` evenly spaced fractional rows, and the fraction (N,) of the window in which
        each track is visible.
    """
    alive = visibility.sum(1) >= samples.window_survival * visibility[index].sum()
    behind, ahead = (
        min(max(int(side.cumprod().sum()), MIN_REACH), len(side), samples.context)
        for side in (alive[:index][::-1], alive[index + 1 :])
    )
    times = np.linspace(index - behind, index + ahead, samples.context + 1)
    return times, visibility[index - behind : index + ahead + 1].mean(0)


def one_side(tracks: Tracks, future: bool, samples: SamplesConfig) -> Tracks:
    """Cut a fitted window at its frame, and choose the tracks for the side that remains.

    A point next to a moving object is hidden on one side of its frame only. A window to both sides
    drops such points, and then nothing tells the loss where the object ends. At an end of the
    video, the only side remains.
    """
    index, first, last = tracks.query_index, tracks.window[0], tracks.window[-1]
    if first < index < last:
        first, last = (index, last) if future else (first, index)
    times, visibility = np.linspace(first, last, len(tracks.window)), tracks.visibility
    usable, _ = choose_tracks(visibility[index], visibility[first : last + 1].mean(0), samples)
    return tracks._replace(times=times, window=times.round().astype(int), usable=usable)


def count_tracks(
    store: TrackStore, frame: int, samples: SamplesConfig, use: str = "exact"
) -> tuple[int, bool]:
    """How many tracks a frame is trained on, and whether it is short of them; reads visibility."""
    frames, window, sources = _frames_and_sources(store, frame, samples)
    shown = frames if samples.fits_window else np.array([frame])
    index, sets = int(frame - shown[0]), []
    for source in sources:
        visibility, stored = store.read_visibility(source)
        share = _share(store, source, visibility, stored, frames[window], use)
        sets.append((visibility[_rows(store, source, stored, shown)], share))
    visibility, share = (np.concatenate(p, -1) for p in zip(*sets, strict=True))
    if samples.fits_window:
        _, share = fit_window(visibility, index, samples)
    usable, short = choose_tracks(visibility[index], share, samples, use)
    return len(usable), short


def choose_tracks(
    seen: np.ndarray, share: np.ndarray, samples: SamplesConfig, use: str = "exact"
) -> tuple[np.ndarray, bool]:
    """Choose the tracks that a frame is trained on.

    They are visible in the frame and in `track_visibility` of its window. A frame with fewer than
    `track_least` of these is short: it takes as many, the most visible, of those that are visible
    in `track_floor` of the window, and none at all where these are fewer too.

    Args:
        seen: (N,) bool, whether tracks are visible in the frame.
        share: (N,) of the window in which they are; `use` released: of the video.
        samples: the three settings named.
        use: `released` takes what is above the share alone.

    Returns:
        Their columns, rising, and whether the frame is short.
    """
    above = np.greater if use == "released" else np.greater_equal
    usable = np.flatnonzero(seen & above(share, samples.track_visibility))
    if len(usable) >= samples.track_least:
        return usable, False
    enough = np.flatnonzero(seen & above(share, samples.track_floor))
    least = samples.track_least if len(enough) >= samples.track_least else 0
    best = np.argsort(-share[enough], kind="stable")[:least]
    return np.sort(enough[best]), True


def can_shift(store: TrackStore, samples: SamplesConfig) -> bool:
    """Tell whether a store's tracks cover the windows that are shifted at its video's ends."""
    about = store.attributes
    reach = reach_from_end(about["window"] // 2, about.get("windows", "reflected"))
    return reach >= min(samples.shifted_reach, about["frames"] - 1)


def _frames_and_sources(store: TrackStore, frame: int, samples: SamplesConfig):
    """Frames (R,) to read a frame's tracks in, its window's rows (T,) there, and query frames."""
    count, half = store.attributes["frames"], samples.margin
    boundary = samples.boundary
    if boundary == "auto":
        boundary = "released" if can_shift(store, samples) else "paper"
    window, _ = BOUNDARIES[boundary](frame, samples.context, count)
    first, last = max(window.min() - half, 0), min(window.max() + half, count - 1)
    sources, _ = shifted_window(frame, samples.neighbours, count)
    return np.arange(first, last + 1), window - first, np.unique(sources).tolist()


def _share(store, source: int, visibility, stored, window, use: str) -> np.ndarray:
    """The share (N,) of a window's frames in which tracks (S, N) through `stored` are visible.

    `use` released: of the video's frames; one that the store does not reach is without them.
    """
    if use == "released":
        rows = rows_of(stored, np.unique(stored))
        return visibility[rows].sum(0) / store.attributes["frames"]
    return visibility[_rows(store, source, stored, window)].mean(0)


def _rows(store: TrackStore, source: int, window: np.ndarray, frames: np.ndarray) -> np.ndarray:
    """The rows of a stored window that show some frames."""
    try:
        return rows_of(window, frames)
    except ValueError as error:
        remedy = "lower samples.context or raise tracks.radius"
        raise ValueError(f"{store.path}, frame {source}: {error}; {remedy}") from error


def moving_average(values: np.ndarray, window: int) -> np.ndarray:
    """Average values over `window` entries along the first axis, fewer at the ends: float32.

    Integers are summed as such, so that only the division rounds.
    """
    half, length = window // 2, len(values)
    total = values[: half + 1].sum(0, dtype=values.dtype)
    out = np.empty(values.shape, np.float32)
    for i in range(length):
        count = min(i + half, length - 1) - max(i - half, 0) + 1
        np.divide(total, count, out=out[i], dtype=np.float32, casting="same_kind")
        if i + half + 1 < length:
            total += values[i + half + 1]
        if i >= half:
            total -= values[i - half]
    return out


def normalise_points(points: np.ndarray) -> np.ndarray:
    """Reference pixels (2, N) to [-1, 1] from edge to edge of the frame, as masks are sampled."""
    size = np.array(REFERENCE[::-1], np.float32)[:, None]
    return (2 * points + 1) / size - 1
