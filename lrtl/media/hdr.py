"""Convert HDR frames (PQ and HLG of ITU-R BT.2100) to standard dynamic range.

Light is measured relative to the reference white of ITU-R BT.2408, which becomes SDR white.
FFmpeg's own conversion takes seconds to build its tables for each video, and clips all highlights.
"""

from functools import cache

import av
import cv2
import numpy as np

PQ, HLG = 16, 18  # transfer characteristics, numbered as in ITU-T H.273
BT709, P3 = 1, 12  # colour primaries, likewise; HDR video with any other number is BT.2020
REFERENCE_WHITE = 203  # cd/m²
PQ_PEAK, HLG_PEAK = 10_000, 1000  # cd/m²
HLG_GAMMA = 1.2  # at that peak
SDR_GAMMA = 2.4  # ITU-R BT.1886
KNEE = 0.8  # brighter light is compressed into the remaining range instead of being clipped
STEPS = 4096  # entries of the output table per unit of the square root of light
STRIP = 32  # rows converted at a time, which keeps the intermediate arrays in the cache
LUMINANCE = np.array([[0.2627, 0.6780, 0.0593]], np.float32)
FROM_BT2020 = np.array(
    [[1.6605, -0.5876, -0.0728], [-0.1246, 1.1329, -0.0083], [-0.0182, -0.1006, 1.1187]], np.float32
)
TO_BT709 = {
    BT709: np.eye(3, dtype=np.float32),
    P3: np.array(
        [[1.2249, -0.2249, 0], [-0.0421, 1.0421, 0], [-0.0196, -0.0786, 1.0983]], np.float32
    ),
}


def is_hdr(frame: av.VideoFrame) -> bool:
    """Tell whether a frame is tagged as PQ or HLG."""
    return frame.color_trc in (PQ, HLG)


def tone_map(signal: np.ndarray, transfer: int, primaries: int) -> np.ndarray:
    """Convert an HDR signal, RGB (H, W, 3) uint16, to BT.709 RGB (H, W, 3) uint8."""
    matrix = TO_BT709.get(primaries, FROM_BT2020)
    shown = np.empty(signal.shape, np.uint8)
    for top in range(0, len(signal), STRIP):
        light = _light_table(transfer).take(signal[top : top + STRIP])
        if transfer == HLG:  # scene light to display light
            luminance = cv2.transform(light, LUMINANCE)
            gain = HLG_PEAK / REFERENCE_WHITE * luminance ** (HLG_GAMMA - 1)
            light *= cv2.cvtColor(gain, cv2.COLOR_GRAY2RGB)
        root = np.sqrt(np.maximum(cv2.transform(light, matrix), 0))
        _signal_table().take((STEPS * root).astype(np.uint16), out=shown[top : top + STRIP])
    return shown


@cache
def _light_table(transfer: int) -> np.ndarray:
    """Tabulate linear light for each 16-bit signal: display light for PQ, scene light for HLG."""
    signal = np.linspace(0, 1, 2**16)
    if transfer == HLG:
        bright = (np.exp((signal - 0.55991073) / 0.17883277) + 0.28466892) / 12
        return np.where(signal <= 0.5, signal**2 / 3, bright).astype(np.float32)
    power = signal ** (1 / 78.84375)
    ratio = np.maximum(power - 0.8359375, 0) / (18.8515625 - 18.6875 * power)
    return (PQ_PEAK / REFERENCE_WHITE * ratio ** (1 / 0.1593017578125)).astype(np.float32)


@cache
def _signal_table() -> np.ndarray:
    """Tabulate the 8-bit SDR signal by the square root of light, in units of 1 / `STEPS`."""
    light = ((np.arange(2**16) + 0.5) / STEPS) ** 2
    excess = np.maximum(light - KNEE, 0) / (1 - KNEE)
    shown = np.minimum(light, KNEE) + (1 - KNEE) * excess / (1 + excess)
    return np.rint(255 * shown ** (1 / SDR_GAMMA)).astype(np.uint8)
