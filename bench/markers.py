"""`lrtl.track` and Lucas-Kanade on drawn markers: python -m bench.markers PHOTO HEIGHT.

Markers of four kinds and sizes cross a panning photo, turn, and pass behind a pole. The video is
compressed as H.264. Errors are in pixels, over the frames in which a marker is wholly in view.
"""

import sys
from io import BytesIO
from itertools import product

import av
import cv2
import numpy as np
import pandas as pd

import lrtl
from bench.lucas_kanade import lucas_kanade

KINDS, DIAMETERS = ("ball", "ring", "quadrants", "textured"), (8, 16, 24, 40)
FRAMES, PAN = 26, 3  # px a frame
POLE = (130, 210)  # its edges, in px from the markers' start
SUPERSAMPLING = 4


def draw_marker(frame, place, kind, diameter, angle=0.0):
    side = diameter + 4
    left, top = np.round(place).astype(int) - side // 2
    y, x = (np.mgrid[: side * SUPERSAMPLING, : side * SUPERSAMPLING] + 0.5) / SUPERSAMPLING - 0.5
    z = (x + left - place[0] + 1j * (y + top - place[1])) * np.exp(-1j * angle) * 2 / diameter
    if kind == "textured":
        skin = np.random.default_rng(diameter).uniform(0, 255, (7, 7, 3)).astype(np.float32)
        colours = cv2.remap(skin, *np.float32([3 + 3 * z.real, 3 + 3 * z.imag]), cv2.INTER_LINEAR)
    elif kind == "ball":
        colours = (0.9 - 0.1 * z.imag[..., None]) * (255, 120, 20)
    else:
        is_white = abs(z) > 0.5 if kind == "ring" else z.real * z.imag > 0
        colours = np.where(is_white[..., None], (240,) * 3, (15,) * 3)
    layer = np.dstack([colours, np.ones(z.shape)]) * (abs(z) < 1)[..., None]
    layer = cv2.resize(layer, (side, side), interpolation=cv2.INTER_AREA)
    behind = frame[top : top + side, left : left + side]
    behind[:] = (layer[..., :3] + (1 - layer[..., 3:]) * behind).round()


def film(photo, height):
    """Return frames, the markers' places (T, N, 2), and their distance (T, N) from the pole."""
    width, markers = height * 16 // 9, [*product(KINDS, DIAMETERS)]
    scene = cv2.resize(photo, (width + PAN * FRAMES, height), interpolation=cv2.INTER_CUBIC)
    t, n = np.ogrid[:FRAMES, : len(markers)]
    x, y = (11.3 + 0.3 * n) * t, (n + 1) * height / 17 + 20 * np.sin(t / 5 + n / 3)
    places, frames = np.stack([x + width // 3, y], 2), []
    for index, row in enumerate(places):
        frames.append(scene[:, PAN * index :][:, :width].copy())
        for place, marker in zip(row, markers, strict=True):
            draw_marker(frames[-1], place, *marker, angle=0.02 * index)
        frames[-1][:, width // 3 + POLE[0] : width // 3 + POLE[1]] = 90
    return compressed(frames), places, np.maximum(POLE[0] - x, x - POLE[1])


def compressed(frames, crf=18):
    options = {"crf": str(crf), "preset": "veryfast", "threads": "1"}
    with av.open(data := BytesIO(), "w", "mp4") as file:
        stream = file.add_stream("libx264", rate=25, options=options)
        stream.cctx.height, stream.cctx.width = frames[0].shape[:2]
        for frame in (*(av.VideoFrame.from_ndarray(one, "rgb24") for one in frames), None):
            file.mux(stream.encode(frame))
    with av.open(BytesIO(data.getvalue())) as file:
        return [frame.to_ndarray(format="rgb24") for frame in file.decode()]


def score(found, seen, places, clearance):
    rows = {}
    for n, (kind, diameter) in enumerate(product(KINDS, DIAMETERS)):
        error = np.linalg.norm(found[:, n] - places[:, n], axis=1)
        is_clear, is_after = clearance[:, n] > diameter / 2, np.cumsum(clearance[:, n] < 0) > 0
        rows[kind, diameter] = {
            "error before": error[is_clear & ~is_after][1:].mean(),
            "error after": error[is_clear & is_after].mean(),
            "called visible": seen[is_clear, n].mean(),
            "visible but off": np.mean(seen[:, n] & (error > diameter / 2)),
        }
    return pd.DataFrame(rows).T


if __name__ == "__main__":
    frames, places, clearance = film(cv2.imread(sys.argv[1])[..., ::-1], int(sys.argv[2]))
    (tracks,), (visible,) = lrtl.track(frames, np.insert(places[0], 0, 0, 1))
    results = {"lrtl": (tracks, visible), "Lucas-Kanade": lucas_kanade(frames, places[0])}
    for name, result in results.items():
        table = score(*result, places, clearance)
        print(name, table.round(2), table.agg(["mean", "median", "max"]).round(2), sep="\n")
