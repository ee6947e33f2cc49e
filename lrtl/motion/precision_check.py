"""Measure whether float16 changes flow or tracks more than the rounding of float32 does.

A median shows an error of the whole picture. The background decides it, so the fraction of large
errors is limited too. A chaotic network differs from itself when the last bits of its input change.
That difference is measured in float32, and added to each limit.
"""

from typing import NamedTuple

import cv2
import numpy as np

from lrtl.datasets.layout import Sequence

Figures = dict[str, float | None]  # None stands for a value that is not finite
type Tracks = tuple[np.ndarray, np.ndarray]  # positions (T, 2, N) in px, and visibility (T, N)

LARGE_PX = 1.0  # an error of a pixel's flow, or the mean error of a track, that counts as large
MAX_LARGE = 0.01  # fraction of the pixels or tracks
FLOW_LIMITS = {"median_px": 0.05, "large_errors": MAX_LARGE}
# The authors store tracks as float16, which rounds them by up to 0.25 px.
TRACK_LIMITS = {"median_px": 0.25, "visibility_differs": 0.02, "large_errors": MAX_LARGE}
LAST_BITS = 1 + 2**-22  # a factor that changes the last two bits of a float32
ROUNDING_RATIO = 2**13  # of float16 to float32
SCATTER_MEDIANS = 2  # nearly all errors of a scatter are within so many of its medians
DECIMALS = 5

MAX_PAIRS = 48  # of frames, among which the sample is chosen
THUMBNAIL = (160, 90)  # width and height in px
MIN_CHANGE = 16  # grey levels, above the noise of compression
MIN_CHANGED_PIXELS = 8  # from which something moves


class Comparison(NamedTuple):
    """How far two computations of a sample are from the one in float32."""

    float16: Figures
    float32: Figures  # with the last bits of its input changed
    limits: dict[str, float]

    @property
    def allowed(self) -> dict[str, float]:
        """The largest figures with which float16 is used."""
        return {
            name: round(limit + (self.float32[name] or 0), DECIMALS)
            for name, limit in self.limits.items()
        }

    @property
    def agrees(self) -> bool:
        """Whether every figure of float16 is finite and allowed."""
        allowed = self.allowed
        return all(x is not None and x <= allowed[name] for name, x in self.float16.items())

    def describe(self) -> str:
        """List each figure of float16 with what is allowed."""
        allowed = self.allowed
        return ", ".join(
            f"{name} {'not finite' if value is None else value} (limit {allowed[name]})"
            for name, value in self.float16.items()
        )

    def record(self) -> dict[str, float | Figures | None]:
        """Give the figures as a store states them."""
        return {**self.float16, "float32": self.float32}


def compare_flows(half: np.ndarray, exact: np.ndarray, nudged: np.ndarray) -> Comparison:
    """Compare flow (2, H, W) in float16, and in float32 with `LAST_BITS` changed, with `exact`.

    RAFT is stable wherever it finds a match. Elsewhere it amplifies any rounding, so a pixel's
    error is large only beyond what that amplification explains.
    """
    half_px, nudged_px = (_distances(flow[None], exact[None]) for flow in (half, nudged))
    large_px = LARGE_PX + ROUNDING_RATIO * nudged_px[0]
    return Comparison(_figures(half_px, large_px), _figures(nudged_px, large_px), FLOW_LIMITS)


def compare_tracks(half: Tracks, exact: Tracks, nudged: Tracks) -> Comparison:
    """Compare tracks in float16, and in float32 with `LAST_BITS` changed, with `exact`.

    Chaos scatters all tracks, so a track's error is large only beyond that scatter.
    """
    large_px = LARGE_PX + SCATTER_MEDIANS * np.median(_distances(nudged[0], exact[0]))

    def figures(tracks: Tracks) -> Figures:
        found = _figures(_distances(tracks[0], exact[0]), large_px)
        found["visibility_differs"] = round(float((tracks[1] != exact[1]).mean()), DECIMALS)
        return {name: found[name] for name in TRACK_LIMITS}

    return Comparison(figures(half), figures(nudged), TRACK_LIMITS)


def _distances(found: np.ndarray, expected: np.ndarray) -> np.ndarray:
    """Measure the distances (T, ...) between vectors (T, 2, ...) in T frames."""
    with np.errstate(invalid="ignore"):
        return np.linalg.norm(found - expected, axis=1)


def _figures(distances: np.ndarray, large_px: np.ndarray | float) -> Figures:
    if not (np.isfinite(distances).all() and np.isfinite(large_px).all()):
        return {"median_px": None, "large_errors": None}
    return {
        "median_px": round(float(np.median(distances)), DECIMALS),
        "large_errors": round(float((distances.mean(0) > large_px).mean()), DECIMALS),
    }


def moving_frame(video: Sequence, gap: int) -> int:
    """Find a typical one of the frames from which something moves within `gap` frames."""
    last = len(video.frames) - 1 - gap
    firsts = np.unique(np.linspace(0, last, MAX_PAIRS).round().astype(int)).tolist()
    needed = sorted({*firsts, *(first + gap for first in firsts)})
    thumbnails = {frame: _thumbnail(video.frame(frame)) for frame in needed}

    def changed_pixels(first: int) -> int:
        return int((cv2.absdiff(thumbnails[first], thumbnails[first + gap]) > MIN_CHANGE).sum())

    ranked = sorted(firsts, key=changed_pixels)
    moving = [first for first in ranked if changed_pixels(first) >= MIN_CHANGED_PIXELS] or ranked
    return moving[(len(moving) - 1) // 2]


def _thumbnail(image: np.ndarray) -> np.ndarray:
    small = cv2.resize(image, THUMBNAIL, interpolation=cv2.INTER_AREA)
    return cv2.cvtColor(small, cv2.COLOR_RGB2GRAY)
