"""What several files of tests share."""

import cv2
import numpy as np
import torch
import torch.nn.functional as F

from lrtl.files.images import read_mask
from lrtl.inference.sequences import write_foreground
from lrtl.postprocess.probe import Patches
from lrtl.postprocess.window import Window


def merged(store, sequence, flow, config, out, gap=1) -> np.ndarray:
    """The masks (F, H, W) of a sequence."""
    write_foreground(store.path, sequence.folder, flow, out=out, config=config, gap=gap)
    return np.stack([read_mask(out / f"{name}.png") for name in sequence.frames])


class Colours:
    calls = 0

    def describe(self, picture, soft, area):
        self.calls += 1
        small = torch.tensor(cv2.resize(picture, (20, 20), interpolation=cv2.INTER_AREA))
        return Patches(F.normalize(small.float(), dim=2).half(), torch.zeros(20, 20))


def crosses(places, side, rows=720, length=6):
    """Film red crosses against a pan. Return the window of their coarse masks, and the truth."""
    noise = np.random.default_rng(0).integers(60, 180, (rows // 6, rows // 3, 1), np.uint8)
    scene = cv2.resize(noise.repeat(3, 2), (2 * rows, rows), interpolation=cv2.INTER_CUBIC)
    frames = np.stack([scene[:, 3 * t :][:, : rows * 16 // 9] for t in range(length)])
    truth = np.zeros(frames.shape[:3], np.uint8)
    for t, mask in enumerate(truth):
        for x, y in places:
            cv2.drawMarker(mask, (x + 2 * t, y + t), 1, cv2.MARKER_CROSS, side, side // 4)
    frames[truth > 0] = 230, 30, 30
    blurred = (cv2.blur(one.astype(np.float32), (side // 2,) * 2) for one in truth)
    soft = np.stack([cv2.resize(2 * one, (144, 80)).clip(0, 1) for one in blurred])
    return Window(frames, soft, [], []), truth > 0
