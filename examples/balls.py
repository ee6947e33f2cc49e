"""Render a ball in front of a wall into mirror/balls.zip."""

import zipfile
from pathlib import Path

import cv2
import numpy as np

rng = np.random.default_rng(0)
wall, ball = (cv2.blur(rng.integers(low, 255, (120, 200, 3), np.uint8), (5, 5)) for low in (0, 120))
Path("mirror").mkdir(exist_ok=True)
with zipfile.ZipFile("mirror/balls.zip", "w") as archive:
    for sequence, step in (("left", -5), ("right", 5)):
        for t in range(12):
            mask = np.zeros((120, 200), np.uint8)
            cv2.circle(mask, (100 + step * (t - 6), 60), 25, 255, -1)
            moved = np.roll(ball, step * t, axis=1)
            frame = np.where(mask[..., None] > 0, moved, np.roll(wall, -t, axis=1))
            for folder, suffix, image in (("frames", ".jpg", frame), ("masks", ".png", mask)):
                data = cv2.imencode(suffix, image)[1].tobytes()
                archive.writestr(f"{folder}/{sequence}/{t:03d}{suffix}", data)
