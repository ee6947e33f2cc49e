"""Paste real objects into real scenes: python -m bench.cut_outs DAVIS-data.zip FOLDER.

All pictures come from DAVIS's training videos. `python -m bench.footage annotated` scores the
masks of the clips. The groups are:

- `still`: something passes a person, an animal or a car that never moves.
- `unfamiliar`: a box of real texture moves beside a familiar object.
- `leaving`: a person stands for half of the clip, and then leaves.
- `small`: objects of 60 pixels in Full HD, whose scene is enlarged from 480 rows.
"""

import sys
from collections.abc import Callable
from functools import cache, partial
from pathlib import Path
from typing import NamedTuple
from zipfile import ZipFile

import av
import cv2
import numpy as np

from lrtl.datasets import davis

FRAMES, NOISE = 24, 1.5  # the noise is in grey levels


class Actor(NamedTuple):
    """A cut-out. Its lengths are fractions of the frame's height, and its place is in the scene."""

    picture: Callable[[int], np.ndarray]  # RGBA at a time
    height: float
    place: tuple[float, float]
    velocity: tuple[float, float] = (0, 0)
    waits: int = 0  # frames before it starts


@cache
def read(archive, name, t):
    with ZipFile(archive) as files:
        path = f"{davis.FRAMES}/{name}/{t:05}"
        paths = f"{path}.jpg", f"{path.replace('JPEGImages', 'Annotations')}.png"
        frame, mask = (np.frombuffer(files.read(one), np.uint8) for one in paths)
    return cv2.imdecode(frame, cv2.IMREAD_COLOR_RGB), cv2.imdecode(mask, cv2.IMREAD_GRAYSCALE) > 0


def empty_scene(archive, name):
    frame, mask = read(archive, name, 0)
    hole = cv2.dilate(mask.view(np.uint8), np.ones((15, 15)))
    return cv2.inpaint(frame, hole, 3, cv2.INPAINT_TELEA)


def cut_out(archive, name, t):
    frame, mask = read(archive, name, 10 + t)
    return np.dstack([frame, 255 * mask.view(np.uint8)])


def box(archive, name, _):
    picture = np.dstack([read(archive, name, 0)[0][20:180, 20:230], np.full((160, 210), 255)])
    return np.pad(picture.astype(np.uint8), ((8, 8), (8, 8), (0, 0)))


def layer(actor, t, left, size):
    """Draw an actor as RGBA, with colours that are multiplied by an alpha from 0 to 1."""
    t = max(t - actor.waits, 0) if any(actor.velocity) else 0
    scale = actor.height * size[1] / actor.picture(0)[..., 3].any(1).sum()
    picture = actor.picture(t).astype(np.float32)
    picture[..., 3] /= 255
    picture[..., :3] *= picture[..., 3:]
    picture = cv2.resize(picture, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA)
    centre = np.argwhere(picture[..., 3] > 0.5).mean(0)[::-1]
    shift = size[1] * (actor.place + t * np.array(actor.velocity)) - centre - (left, 0)
    return cv2.warpAffine(picture, np.c_[np.eye(2), shift], size)


def film(scene, pan, actors, rows=360):
    """Yield each frame with the ids of its moving actors. Later actors are in front."""
    size, step = (rows * 16 // 9, rows), round(pan * rows)
    scene = cv2.resize(scene, (size[0] + step * FRAMES, rows), interpolation=cv2.INTER_CUBIC)
    rng = np.random.default_rng(0)
    for t in range(FRAMES):
        frame = scene[:, step * t :][:, : size[0]].astype(np.float32)
        ids = np.zeros(size[::-1], np.uint8)
        for number, actor in enumerate(actors, 1):
            drawn = layer(actor, t, step * t, size)
            shown = drawn[..., 3] > 0
            frame[shown] = drawn[shown, :3] + (1 - drawn[shown, 3:]) * frame[shown]
            ids[drawn[..., 3] > 0.5] = number * any(actor.velocity)
        frame += NOISE * rng.standard_normal((*ids.shape, 1), np.float32)
        yield frame.clip(0, 255).astype(np.uint8), ids


def clips(archive):
    """Return the frames and ids of each clip by its name, as generators."""
    scene = partial(empty_scene, archive)
    hiker, woman, bear, car, horse = (
        partial(cut_out, archive, name)
        for name in ("hike", "lucia", "bear", "car-turn", "horsejump-low")
    )
    rocks, wall = (partial(box, archive, name) for name in ("bear", "breakdance-flare"))
    walker = Actor(hiker, 0.5, (0.6, 0.62), (0.03, 0))
    driver = Actor(car, 0.22, (1.3, 0.68), (-0.025, 0.002))
    followed = Actor(horse, 0.4, (0.8, 0.4), (0.012, 0))
    casts = {
        "still/person": ("tennis", [Actor(woman, 0.5, (0.95, 0.55)), walker]),
        "still/car": ("rollerblade", [Actor(car, 0.24, (1, 0.56)), driver]),
        "still/bear": ("car-turn", [Actor(bear, 0.4, (1, 0.6)), walker]),
        "unfamiliar/rocks": ("hike", [followed, Actor(rocks, 0.2, (1.5, 0.82), (-0.018, 0))]),
        "unfamiliar/wall": ("hockey", [followed, Actor(wall, 0.18, (0.4, 0.85), (0.025, -0.004))]),
        "leaving/woman": ("motorbike", [Actor(woman, 0.5, (0.8, 0.55), (0.02, 0), FRAMES // 2)]),
    }
    made = {
        f"{name}-{camera}": film(scene(place), pan, actors)
        for name, (place, actors) in casts.items()
        for camera, pan in (("fixed", 0), ("panning", 0.01))
    }
    small = 60 / 1080
    casts = {
        "hiker": ("tennis", [Actor(hiker, small, (1.2, 0.75), (-0.003, 0.0005))]),
        "car": ("car-turn", [Actor(car, small, (0.6, 0.7), (0.009, 0.001))]),
        "bear": ("hike", [Actor(bear, small, (1.1, 0.6), (-0.004, 0.001))]),
        "pair": (
            "rollerblade",
            [
                Actor(horse, small, (1.5, 0.8), (-0.006, 0)),
                Actor(woman, small, (0.4, 0.85), (0.004, -0.001)),
            ],
        ),
    }
    for name, (place, actors) in casts.items():
        made[f"small/{name}"] = film(scene(place), 0.005, actors, 1080)
    made["small/hiker-fixed"] = film(scene("tennis"), 0, casts["hiker"][1], 1080)
    return made


def write(path, clip):
    frames, ids = zip(*clip, strict=True)
    path.parent.mkdir(parents=True, exist_ok=True)
    with av.open(path.with_suffix(".mp4"), "w") as file:
        stream = file.add_stream("libx264", rate=25, options={"crf": "18", "preset": "veryfast"})
        stream.cctx.height, stream.cctx.width = ids[0].shape
        for frame in (*(av.VideoFrame.from_ndarray(one, "rgb24") for one in frames), None):
            file.mux(stream.encode(frame))
    np.savez_compressed(path, frames=np.arange(len(ids)), ids=np.stack(ids))


if __name__ == "__main__":
    for name, clip in clips(sys.argv[1]).items():
        write(Path(sys.argv[2], name), clip)
