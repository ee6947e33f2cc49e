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

LARGE_PX = 1.0  # an error of a pixel's flow, or the mean error of a track, that counts as large
MAX_LARGE = 0.01  # fraction of the pixels or tracks
FLOW_LIMITS = {"median_px": 0.05, "large_errors": MAX_LARGE}
# The authors store tracks as float16, which rounds them by up to 0.25 px.
TRACK_LIMITS = {"median_px": 0.25, "visibility_differs": 0.02, "large_errors": MAX_LARGE}
LAST_BITS = 1 + 2**-22  # a factor that changes the last two bits of a float32
DECIMALS = 5

MAX_PAIRS = 48  # of frames, among which the sample is chosen
THUMBNAIL = (160, 90)  # width and height in px
MIN_CHANGE = 16  # grey levels, above the noise of compression
MAX_CHANGED = 0.5  # fraction of the pixels; more may be a cut, at which every network is chaotic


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


def flow_figures(found: np.ndarray, expected: np.ndarray) -> Figures:
    """Compare two flows (2, H, W) in px."""
    return _distance_figures(found[None], expected[None])


def track_figures(
    found: tuple[np.ndarray, np.ndarray], expected: tuple[np.ndarray, np.ndarray]
) -> Figures:
    """Compare two sets of tracks, each as positions (T, 2, N) in px and visibility (T, N)."""
    differs = round(float((found[1] != expected[1]).mean()), DECIMALS)
    figures = _distance_figures(found[0], expected[0]) | {"visibility_differs": differs}
    return {name: figures[name] for name in TRACK_LIMITS}


def _distance_figures(found: np.ndarray, expected: np.ndarray) -> Figures:
    """Compare vectors (T, 2, ...) of some points or pixels in T frames."""
    if not (np.isfinite(found).all() and np.isfinite(expected).all()):
        return {"median_px": None, "large_errors": None}
    distances = np.linalg.norm(found - expected, axis=1)
    large = distances.mean(0) > LARGE_PX
    return {
        "median_px": round(float(np.median(distances)), DECIMALS),
        "large_errors": round(float(large.mean()), DECIMALS),
    }


def moving_frame(video: Sequence, gap: int) -> int:
    """Find a frame from which much moves within `gap` frames, without a cut if there is one."""
    last = len(video.frames) - 1 - gap
    firsts = np.unique(np.linspace(0, last, MAX_PAIRS).round().astype(int)).tolist()
    needed = sorted({*firsts, *(first + gap for first in firsts)})
    thumbnails = {frame: _thumbnail(video.frame(frame)) for frame in needed}

    def rank(first: int) -> float:
        difference = cv2.absdiff(thumbnails[first], thumbnails[first + gap])
        changed = float((difference > MIN_CHANGE).mean())
        return changed if changed <= MAX_CHANGED else -changed

    return max(firsts, key=rank)


def _thumbnail(image: np.ndarray) -> np.ndarray:
    small = cv2.resize(image, THUMBNAIL, interpolation=cv2.INTER_AREA)
    return cv2.cvtColor(small, cv2.COLOR_RGB2GRAY)
