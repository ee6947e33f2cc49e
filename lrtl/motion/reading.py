"""Flow and tracks as the losses see them: in pixels of one reference frame, cut and smoothed."""

from collections.abc import Sequence
from functools import lru_cache
from typing import NamedTuple

import numpy as np
import torch
from torch import Tensor

from lrtl.motion.camera import camera_motion
from lrtl.motion.neighbours import MAX_REPEATS, FlowStep, flow_either_way, summarise_step
from lrtl.motion.store import TRACK_SCALE, FlowStore, TrackStore, fixed_positions
from lrtl.motion.windows import BOUNDARIES, rows_of, shifted_window
from lrtl.settings.stages import SamplesConfig, reach_from_end

REFERENCE = (480, 854)  # H, W of the frame in whose pixels losses are measured
MIN_REACH = 2  # frames in each direction of a fitted window


class Tracks(NamedTuple):
    """Which of the stored tracks a frame is trained on, through R frames in a row.

    The columns of all sources are numbered together. It holds no positions, so it is small.
    """

    sources: list[int]  # the query frames
    ends: np.ndarray  # (sources,) the column after the last one of each
    rows: np.ndarray  # (sources, R) the stored rows that show the frames
    query_index: int  # the row, of R, of the frame
    window: np.ndarray  # (T,) the rows, of R, of the window in the losses
    chosen: np.ndarray  # a packed bit for each column, see `choose_tracks`
    is_short: bool  # likewise
    times: np.ndarray | None = None  # (T,) fractional rows that `window` rounds, if it is fitted

    @property
    def usable(self) -> np.ndarray:
        """The columns to train on; none if there are too few."""
        return np.flatnonzero(np.unpackbits(self.chosen).view(bool))

    def smoothing(self, length: int) -> np.ndarray:
        """Weigh the frames (T, R) in the window's moving average over `length` frames, up to scale.

        It is taken before the window is cut: a frame has one position, wherever windows end. A
        fitted window is resampled first, so that a short one is not averaged away. It has half as
        many positions as a whole one, so the average is half as long, rounded to an odd length.
        """
        frames = np.arange(self.rows.shape[1])
        if self.times is None:
            return _within(self.window, frames, length // 2)
        places = np.arange(len(self.times))
        resampled = (1 - abs(self.times[:, None] - frames)).clip(min=0)
        return _within(places, places, length // 4) @ resampled


def _within(centres: np.ndarray, places: np.ndarray, reach: int) -> np.ndarray:
    return (abs(centres[:, None] - places) <= reach).astype(float)


def reference_scale(size: Sequence[int]) -> np.ndarray:
    """Give the reference pixels (2,) float32 along x and y of one pixel of frames (h, w)."""
    return np.array([REFERENCE[1] / size[1], REFERENCE[0] / size[0]], np.float32)


def read_flow(store: FlowStore, frame: int, gap: int, size, centre: str, clip: float) -> np.ndarray:
    """Read a flow (2, H, W) in reference pixels, resized (nearest) and clipped to +-`clip` of them.

    The flow loss does not change with a displacement that all pixels share; clipping does. With
    `centre` median the frame's median displacement is taken off first, so that what moves against a
    fast camera is not clipped away.
    """
    parts = read_unscaled_flow(store, frame, gap, size, centre)
    return scale_flow(*map(torch.from_numpy, parts), clip=clip).numpy()


def read_unscaled_flow(
    store: FlowStore, frame: int, gap: int, size: Sequence[int], centre: str
) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Read a flow (2, H, W) in its store's pixels, with its factors and centre for `scale_flow`."""
    flow = store.read(frame, gap)
    scale = reference_scale(flow.shape[1:])
    if flow.shape[1:] != tuple(size):
        y, x = _nearest(size, flow.shape[1:])
        flow = flow.take(y, 1).take(x, 2)
    if centre == "median":
        return flow, scale, np.median(flow * scale[:, None, None], axis=(1, 2))
    return flow, scale, np.zeros_like(scale)


def scale_flow(flow: Tensor, scale: Tensor, centre: Tensor, *, clip: float) -> Tensor:
    """Multiply flow (..., 2, H, W) by factors (..., 2), subtract a centre (..., 2), and clip it."""
    return (flow * scale[..., None, None]).sub_(centre[..., None, None]).clamp_(-clip, clip)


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
    store: TrackStore,
    frame: int,
    samples: SamplesConfig,
    use: str = "exact",
    future: bool | None = None,
) -> Tracks:
    """Choose the tracks to train a frame on, over the window of `context` frames either way.

    They are queried at the frame and at `neighbours` frames either way, or as many inside the
    video, and reach as far beyond the window as their moving average sees. `use` is
    `losses.track_use`. Unless `future` is None, a fitted window keeps only `one_side`.
    """
    frames, window, sources = _frames_and_sources(store, frame, samples)
    index, rows, sets = int(frame - frames[0]), [], []
    for source in sources:
        visibility, stored = _read_visibility(store, source)
        share = _share(store, source, visibility, stored, frames[window], use)
        rows.append(_rows(store, source, stored, frames))
        sets.append((visibility[rows[-1]], share))
    visibility, share = (np.concatenate(p, -1) for p in zip(*sets, strict=True))
    times = None
    if samples.fits_window:
        times, share = fit_window(visibility, index, samples)
        if future is not None:
            times, share = one_side(visibility, index, times, future)
        window = times.round().astype(int)
    usable, is_short = choose_tracks(visibility[index], share, samples, use)
    chosen = np.zeros(len(share), bool)
    chosen[usable] = True
    ends, packed = np.cumsum([len(share) for _, share in sets]), np.packbits(chosen)
    return Tracks(sources, ends, np.stack(rows), index, window, packed, is_short, times)


@lru_cache(maxsize=4)
def _read_visibility(store: TrackStore, source: int) -> tuple[np.ndarray, np.ndarray]:
    """Read a visibility, which the neighbouring frames need too."""
    return store.read_visibility(source)


def read_speeds(store: TrackStore, tracks: Tracks) -> np.ndarray:
    """Read the `own_speeds` (N,) of all columns of a frame's tracks."""
    parts = []
    for source, rows in zip(tracks.sources, tracks.rows, strict=True):
        query, steps, _, _, query_index = store.read_fixed(source)
        parts.append(fixed_positions(query, steps, query_index)[rows])
    positions, index = np.concatenate(parts, -1), tracks.query_index
    return own_speeds(positions[index], np.diff(positions, axis=0), index)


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


def one_side(
    visibility: np.ndarray, index: int, times: np.ndarray, future: bool
) -> tuple[np.ndarray, np.ndarray]:
    """Cut a fitted window at its frame, and return what `fit_window` does for the remaining side.

    A point next to a moving object is hidden on one side of its frame only. A window to both sides
    drops such points, and then nothing tells the loss where the object ends. At an end of the
    video, the only side remains.
    """
    first, last = round(times[0]), round(times[-1])
    if first < index < last:
        first, last = (index, last) if future else (first, index)
    return np.linspace(first, last, len(times)), visibility[first : last + 1].mean(0)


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
        rows, total = rows_of(stored, np.unique(stored)), store.attributes["frames"]
    else:
        rows, total = _rows(store, source, stored, window), len(window)
    return visibility[rows].view(np.uint8).sum(0, np.uint16) / total  # far faster than of bools


def _rows(store: TrackStore, source: int, window: np.ndarray, frames: np.ndarray) -> np.ndarray:
    """The rows of a stored window that show some frames."""
    try:
        return rows_of(window, frames)
    except ValueError as error:
        remedy = "lower samples.context or raise tracks.radius"
        raise ValueError(f"{store.path}, frame {source}: {error}; {remedy}") from error


def normalise_points(points: Tensor) -> Tensor:
    """Map reference pixels (..., 2, N) to [-1, 1] from edge to edge, as masks are sampled."""
    axes = zip(points.unbind(-2), REFERENCE[::-1], strict=True)
    return torch.stack([(2 * values + 1) / side - 1 for values, side in axes], -2)
