"""Synthetic recordings of a yard, with the ids (F, H, W) of the things that pass."""

from fractions import Fraction

import av
import cv2
import numpy as np

from lrtl.activity.camera import ALIGN_AREA
from lrtl.inference.survey import Survey, Surveyor
from lrtl.masks.pixels import reduce
from lrtl.postprocess.window import WORKING_AREA

RED, GREEN, DARK = (210, 40, 40), (40, 210, 40), (20, 20, 60)
CAR, WALKER = (22, 11), (7, 20)  # half axes


def yard(width=320, height=180, seed=0):
    """A scene of dull patches, with a few strong colours."""
    rng = np.random.default_rng(seed)
    scene = np.full((height, width, 3), 120.0)
    for _ in range(width * height // 500):
        x, y, w, h = rng.integers((0, 0, 6, 6), (width, height, 50, 30))
        scene[y : y + h, x : x + w] = rng.uniform(90, 160) + rng.uniform(-25, 25, 3)
    for x, y, colour in ((40, 30, (40, 130, 30)), (230, 50, (30, 70, 170))):
        scene[y : y + 22, x : x + 30] = colour
    return cv2.blur(scene + rng.normal(0, 14, (height, width, 1)), (3, 3)).astype(np.uint8)


def record(count, things, scene=None):
    """Draw the textured ellipses (x, y, half axes, colour) that `things(t)` lists."""
    scene = yard() if scene is None else scene
    frames, ids = np.stack([scene] * count), np.zeros((count, *scene.shape[:2]), np.uint8)
    grain = cv2.blur(np.random.default_rng(1).normal(0, 35, scene.shape[:2]), (3, 3))
    for t, (frame, truth) in enumerate(zip(frames, ids, strict=True)):
        for number, (x, y, axes, colour) in enumerate(things(t), 1):
            inside = cv2.ellipse(np.zeros_like(truth), (x, y), axes, 0, 0, 360, 1, -1) > 0
            frame[inside] = (np.roll(grain, (y, x), (0, 1))[inside, None] + colour).clip(0, 255)
            truth[inside] = number
    return frames, ids


def walk(count, scene=None, speed=4):
    return record(count, lambda t: [(50 + speed * t, 130, WALKER, DARK)], scene)


def turned(images, first, last, speed):
    """Crop wide images (F, H, W, ...) as a camera that turns from frame `first` to `last`."""
    lefts = speed * (np.arange(len(images)).clip(first, last) - first)
    return np.stack([one[:, x : x + 320] for one, x in zip(images, lefts, strict=True)])


def at_dusk(frames, first, length):
    """Fade frames to the grey picture of an infrared lamp."""
    y, x = np.mgrid[:180, :320]
    lamp = 0.35 + 0.9 * np.exp(-((x - 160) ** 2 + (y - 130) ** 2) / 16200)
    night = (frames @ np.float32([0.6, 0.3, 0.1]) * lamp.astype(np.float32))[..., None]
    share = ((np.arange(len(frames), dtype=np.float32) - first) / length).clip(0, 1)
    return (frames + share[:, None, None, None] * (night - frames)).clip(0, 255).astype(np.uint8)


def lit(frames, gains, seed=0):
    """Multiply each frame by its gain, and add sensor noise."""
    noise = np.random.default_rng(seed).normal(0, 2, frames.shape)
    return (frames * np.reshape(gains, (-1, 1, 1, 1)) + noise).clip(0, 255).astype(np.uint8)


def shaken(images, amplitude, seed):
    """Crop images (F, H, W, ...) at random offsets of up to `amplitude` pixels either way."""
    corners = np.random.default_rng(seed).integers(0, 2 * amplitude + 1, (len(images), 2))
    height, width = np.subtract(images.shape[1:3], 2 * amplitude)
    pairs = zip(images, corners, strict=True)
    return np.stack([one[y : y + height, x : x + width] for one, (x, y) in pairs])


def write_h264(path, frames, milliseconds=None):
    """Write a video as a recorder would, at 25 frames a second or with the time of each frame."""
    with av.open(str(path), "w") as file:
        options = {"crf": "18", "preset": "ultrafast", "threads": "1"}
        stream = file.add_stream("libx264", rate=25, options=options)
        (stream.cctx.height, stream.cctx.width), stream.cctx.pix_fmt = (
            frames[0].shape[:2],
            "yuv420p",
        )
        stream.time_base = stream.codec_context.time_base = Fraction(1, 1000)
        for t, pixels in enumerate(frames):
            frame = av.VideoFrame.from_ndarray(pixels, format="rgb24")
            frame.pts = 40 * t if milliseconds is None else milliseconds[t]
            frame.time_base = stream.codec_context.time_base
            file.mux(stream.encode(frame))
        file.mux(stream.encode())


def survey_frames(frames):
    """Survey the frames (H, W, 3) uint8 of one shot, and keep the samples in memory."""
    stretches = []
    surveyor = Surveyor(stretches.append)
    for frame in frames:
        surveyor.add(image := reduce(frame, WORKING_AREA), reduce(image, ALIGN_AREA))
    return Survey(surveyor.count, surveyor.close(), stretches)


def id_on(ids, truth, number):
    """The commonest id on a true object."""
    return int(np.bincount(np.asarray(ids)[truth == number]).argmax())
