"""Simulate recording artifacts in frames: blur, exposure, noise, compression and captions."""

import cv2
import numpy as np

from lrtl.synthetic.shapes import log_uniform

BLOCK = 8  # pixels of a codec's block


def record(
    rng: np.random.Generator, frames: list[np.ndarray], times: np.ndarray
) -> list[np.ndarray]:
    """Degrade frames (h, w, 3) uint8. The first is the middle one, and `times` (T,) are theirs."""
    height, width = frames[0].shape[:2]
    if rng.random() < 0.08:
        _add_weather(rng, frames)
    blur = rng.uniform(0.25, 0.55) if rng.random() < 0.75 else rng.uniform(0.55, 1.3)
    contrast = 1 if rng.random() < 0.82 else rng.uniform(0.3, 1)
    level = rng.uniform(10, 170) * (1 - contrast)
    gains = contrast * (1 + rng.normal(0, 0.002) * times * (rng.random() < 0.3))
    gains = gains * rng.normal(1, log_uniform(rng, 0.0005, 0.01), len(times))
    noise = log_uniform(rng, 0.15, 1.2) if rng.random() < 0.8 else rng.uniform(1, 4)
    grain = rng.standard_normal((height + 32, width + 32), np.float32) * np.float32(noise)
    quality = int(rng.uniform(45, 95)) if rng.random() < 0.25 else 0
    caption = rng.uniform(0, 0.9, 2) * (width, height) if rng.random() < 0.08 else None
    text, scale = "".join(map(chr, rng.integers(48, 123, 8))), rng.uniform(0.25, 0.6)
    recorded = []
    for frame, gain in zip(frames, gains, strict=True):
        if caption is not None:
            origin = caption.astype(int).tolist()
            cv2.putText(frame, text, origin, 0, scale, (240, 240, 240), 1, cv2.LINE_AA)
        top, left = rng.integers(32, size=2)
        own = cv2.cvtColor(grain[top : top + height, left : left + width], cv2.COLOR_GRAY2RGB)
        blurred = cv2.GaussianBlur(frame.astype(np.float32), (0, 0), blur)
        seen = cv2.addWeighted(blurred, gain, own, 1, level, dtype=cv2.CV_8U)
        recorded.append(_compressed(seen, quality) if quality else seen)
    if rng.random() < 0.2:
        _skip_blocks(recorded, times, rng.uniform(1, 3.5))
    return recorded


def _add_weather(rng: np.random.Generator, frames: list[np.ndarray]) -> None:
    """Add snow or rain, which is elsewhere in every frame."""
    count, streak = int(log_uniform(rng, 10, 300)), rng.normal((0, 1), 0.4) * log_uniform(rng, 1, 9)
    opacity = rng.uniform(0.15, 0.7)
    for frame in frames:
        starts = rng.uniform(0, 1, (count, 2)) * frame.shape[1::-1]
        lines = np.stack([starts, starts + streak], 1).astype(np.int32)
        flakes = cv2.polylines(frame.copy(), [*lines], False, (235, 235, 235), 1, cv2.LINE_AA)
        frame[:] = cv2.addWeighted(flakes, opacity, frame, 1 - opacity, 0)


def _compressed(frame: np.ndarray, quality: int) -> np.ndarray:
    data = cv2.imencode(".jpg", frame, [cv2.IMWRITE_JPEG_QUALITY, quality])[1]
    return np.asarray(cv2.imdecode(data, cv2.IMREAD_COLOR))


def _skip_blocks(frames: list[np.ndarray], times: np.ndarray, tolerance: float) -> None:
    """Copy the blocks of the middle frame to its neighbours where they hardly differ."""
    size = frames[0].shape[1::-1]
    blocks = size[0] // BLOCK, size[1] // BLOCK
    for frame in (frames[t] for t in np.flatnonzero(np.abs(times) == 1)):
        change = cv2.resize(cv2.absdiff(frame, frames[0]), blocks, interpolation=cv2.INTER_AREA)
        same = (change.max(2) < tolerance).view(np.uint8)
        cv2.copyTo(frames[0], cv2.resize(same, size, interpolation=cv2.INTER_NEAREST), frame)
