"""Flow and tracks of one sequence as Zarr stores, see `lrtl.files.store`."""

from functools import cached_property
from pathlib import Path
from typing import Self

import numpy as np

from lrtl.files.store import MISSING, Store, fixed_point, quantise, saturate

FLOW_SCALE = 1 / 64  # px
TRACK_SCALE = 1 / 32  # px


class FlowStore(Store):
    """Optical flow of a sequence, array `flow` (gap, frame, 2, H, W).

    `flow[g, t]` is the (x, y) displacement in pixels from frame t to frame t + gaps[g]; `done`
    (gap, frame) tells which pairs exist, `gap` is the gaps again, as a coordinate.
    """

    @classmethod
    def build(
        cls,
        path: Path,
        frames: int,
        size: tuple[int, int],
        attributes: dict,
        precision: str | None = None,
    ) -> Self:
        """Begin or continue a store; `attributes` has what made it, `gaps` among it."""
        gaps = len(attributes["gaps"])
        flow = {
            "shape": (gaps, frames, 2, *size),
            "dtype": "int16",
            "dimensions": ["gap", "frame", "xy", "y", "x"],
            "attributes": fixed_point(FLOW_SCALE),
        }
        attributes = attributes | {"frames": frames, "height": size[0], "width": size[1]}
        return cls._build(
            path, {"flow": flow}, {"gap": gaps, "frame": frames}, attributes, precision
        )

    def coordinates(self) -> dict[str, np.ndarray]:
        """The gaps, which xarray selects by."""
        return {"gap": np.array(self.attributes["gaps"], np.int32)}

    def write(self, index: int, frame: int, flow: np.ndarray) -> None:
        """Store the flow (2, H, W) of frame `frame` at the gap of an index."""
        where = f"flow of frame {frame} at gap {self.attributes['gaps'][index]} for {self.path}"
        self._put((index, frame), flow=quantise(flow, FLOW_SCALE, where))

    def has(self, frame: int, gap: int) -> bool:
        """Tell whether the flow of a frame is stored, at one of the store's gaps."""
        return self.is_done(self.attributes["gaps"].index(gap), frame)

    def read(self, frame: int, gap: int) -> np.ndarray:
        """Read the flow (2, H, W) float32 in pixels from frame `frame` to frame + `gap`."""
        index = self.attributes["gaps"].index(gap)
        if not self.is_done(index, frame):
            raise ValueError(f"{self.path} has no flow from frame {frame} at gap {gap}")
        flow = self._read("flow", (index, frame))
        if flow.flat[0] == MISSING:
            lost = f"{self.path} has lost the flow from frame {frame} at gap {gap}"
            raise ValueError(f"{lost}; delete the store, and run its rule again")
        return flow * np.float32(FLOW_SCALE)


class TrackStore(Store):
    """Point tracks of a sequence: one set per query frame, over a window of T frames.

    Arrays: `query` (frame, 2, N) the query points in pixels; `steps` (frame, T-1, 2, N) what a
    point moves from one frame of the window to the next; `visibility` (frame, T, N); `window`
    (frame, T) the video frame that each row shows; `query_index` (frame,) the row of the query
    frame; `count` (frame,) how many of the N columns are tracks.
    """

    @classmethod
    def build(
        cls,
        path: Path,
        frames: int,
        window: int,
        points: int,
        attributes: dict,
        precision: str | None = None,
    ) -> Self:
        """Begin or continue a store for `window` = T frames and at most `points` = N tracks."""
        fixed = {"dtype": "int16", "attributes": fixed_point(TRACK_SCALE)}
        arrays = {
            "query": fixed
            | {
                "shape": (frames, 2, points),
                "dtype": "int32",
                "dimensions": ["frame", "xy", "track"],
            },
            "steps": fixed
            | {
                "shape": (frames, window - 1, 2, points),
                "dimensions": ["frame", "step", "xy", "track"],
            },
            "visibility": {
                "shape": (frames, window, points),
                "dtype": "bool",
                "dimensions": ["frame", "time", "track"],
            },
            "window": {
                "shape": (frames, window),
                "dtype": "int32",
                "dimensions": ["frame", "time"],
            },
            "query_index": {"shape": (frames,), "dtype": "int32", "dimensions": ["frame"]},
            "count": {"shape": (frames,), "dtype": "int32", "dimensions": ["frame"]},
        }
        attributes = attributes | {"frames": frames, "window": window, "points": points}
        return cls._build(path, arrays, {"frame": frames}, attributes, precision)

    def write(self, frame: int, positions, visibility, window, query_index: int) -> None:
        """Store the tracks queried at `frame`.

        Args:
            frame: the query frame.
            positions: (T, 2, N) in pixels, (x, y).
            visibility: (T, N) bool.
            window: (T,) the video frame of each row.
            query_index: the row of the query frame.
        """
        where = f"tracks of frame {frame} for {self.path}"
        fixed = quantise(positions, TRACK_SCALE, where, np.int32)  # (T, 2, N)
        count, columns = positions.shape[-1], self._array("query").shape[-1]
        pad = [(0, 0), (0, 0), (0, columns - count)]
        steps = _steps(fixed, query_index, where)
        steps = np.pad(steps, pad, constant_values=MISSING)
        self._put(
            (frame,),
            query=np.pad(fixed[query_index], pad[1:], constant_values=MISSING),
            steps=steps,
            visibility=np.pad(visibility, pad[1:]),
            window=self.rows[window] if self.has_repeats else window,
            query_index=query_index,
            count=count,
        )
        self.__dict__.pop("_small", None)  # what was read of the small arrays is old now

    def read(self, frame: int) -> tuple[np.ndarray, np.ndarray, np.ndarray, int]:
        """Read positions (T, 2, N) float32 px, visibility (T, N), window (T,) and query index."""
        query, steps, visibility, window, index = self.read_fixed(frame)
        positions = fixed_positions(query, steps, index).astype(np.float32)
        return positions * np.float32(TRACK_SCALE), visibility, window, index

    def read_fixed(self, frame: int) -> tuple[np.ndarray, np.ndarray, np.ndarray, np.ndarray, int]:
        """Read what is stored of a frame, in units of TRACK_SCALE px.

        Returns:
            query (2, N) int32, steps (T-1, 2, N) int16, visibility (T, N), window (T,), query row.
        """
        if not self.is_done(frame):
            raise ValueError(f"{self.path} has no tracks of frame {frame}")
        counts, indices, windows = self._small
        query, steps, visibility = (
            self._read(name, (frame,))[..., : counts[frame]]
            for name in ("query", "steps", "visibility")
        )
        return query, steps, visibility, windows[frame], int(indices[frame])

    def read_visibility(self, frame: int) -> tuple[np.ndarray, np.ndarray]:
        """Read visibility (T, N) and window (T,) of a frame's tracks, without their positions."""
        if not self.is_done(frame):
            raise ValueError(f"{self.path} has no tracks of frame {frame}")
        counts, _, windows = self._small
        return self._read("visibility", (frame,))[:, : counts[frame]], windows[frame]

    @cached_property
    def _small(self) -> list[np.ndarray]:
        """The arrays `count`, `query_index` and `window`, whole."""
        counts, indices, rows = (self._read(n, ()) for n in ("count", "query_index", "window"))
        if self.has_repeats:
            rows = np.searchsorted(self.rows, rows).astype(rows.dtype)
        return [counts, indices, rows]


def fixed_positions(query: np.ndarray, steps: np.ndarray, index: int) -> np.ndarray:
    """Positions (T, 2, N) int32 from the query (2, N) at row `index` and the steps (T-1, 2, N)."""
    positions = np.empty((len(steps) + 1, *query.shape), np.int32)
    positions[index] = query
    for row in range(index, len(steps)):
        np.add(positions[row], steps[row], out=positions[row + 1])
    for row in range(index, 0, -1):
        np.subtract(positions[row], steps[row - 1], out=positions[row - 1])
    return positions


def _steps(fixed: np.ndarray, index: int, where: str) -> np.ndarray:
    """Steps (T-1, 2, N) int16 between positions (T, 2, N), which they add up to from row `index`.

    After a step too large for fixed point the next ones catch up with the positions.
    """
    steps = np.diff(fixed.astype(np.int64), axis=0)
    fitting = saturate(steps, TRACK_SCALE, where)
    if np.array_equal(fitting, steps):
        return fitting
    limit = np.iinfo(np.int16).max
    ahead, behind = (fixed[index:], fitting[index:]), (fixed[index::-1], fitting[:index][::-1])
    for sign, (goals, out) in ((1, ahead), (-1, behind)):
        at = goals[0].astype(np.int64)  # (2, N)
        for step, goal in zip(out, goals[1:], strict=True):
            moved = np.clip(goal - at, -limit, limit)
            step[:], at = sign * moved, at + moved
    return fitting
