"""Synthetic arenas with exact masks."""

from typing import NamedTuple

import cv2
import numpy as np

from lrtl.fixed_camera.arena.masks import ArenaMasks
from lrtl.fixed_camera.choice import Candidates
from lrtl.machine.runner import SERIAL
from lrtl.postprocess.window import Stretch, Window

SIZE = 120, 160
FRAMES = 48


class Animal(NamedTuple):
    """An ellipse that circles a centre (x, y)."""

    centre: tuple
    colour: object = 30
    length: int = 9  # half of it
    radius: int = 18  # of its circle
    moves: tuple = (0.0, 1.0)  # between these fractions of the clip
    turn: float = 6.0  # radians around the circle in that time
    tail: int = 0  # grey level; 0 is none

    def pose(self, time):
        first, last = self.moves
        angle = self.turn * np.clip((time - first) / (last - first), 0, 1)
        place = np.add(self.centre, self.radius * np.array([np.cos(angle), np.sin(angle)]))
        return place, angle + np.pi / 2

    def body(self, time, size=SIZE):
        place, heading = self.pose(time)
        shape = tuple(place), (2 * self.length, self.length), np.degrees(heading)
        return cv2.ellipse(np.zeros(size, np.uint8), shape, 1, cv2.FILLED).view(bool)

    def tail_at(self, time, size=SIZE):
        place, heading = self.pose(time)
        tip = place - 2.5 * self.length * np.array([np.cos(heading), np.sin(heading)])
        ends = (tuple(np.rint(one).astype(int).tolist()) for one in (place, tip))
        line = cv2.line(np.zeros(size, np.uint8), *ends, 1, 2).view(bool)
        return line & ~self.body(time, size)


PAIR = Animal((40, 40)), Animal((115, 75))


def floor(level=170, texture=4, size=SIZE, seed=0):
    noise = cv2.GaussianBlur(np.random.default_rng(seed).normal(size=size), (0, 0), 1.5)
    return np.dstack([level + texture * noise / noise.std()] * 3)


def film(animals=PAIR, ground=None, count=FRAMES, under=None, over=None):
    """Return frames and the masks of the bodies. The hooks edit a float frame at a time, 0 to 1."""
    ground = floor() if ground is None else ground
    size, random = ground.shape[:2], np.random.default_rng(1)
    frames, masks = [], []
    for time in np.linspace(0, 1, count):
        frame, mask = ground.copy(), np.zeros(size, bool)
        if under:
            under(frame, time)
        for animal in animals:
            if animal.tail:
                frame[animal.tail_at(time, size)] = animal.tail
            frame[body := animal.body(time, size)] = animal.colour
            mask |= body
        if over:
            over(frame, time)
        frames.append((frame + random.normal(size=(*size, 1))).clip(0, 255).astype(np.uint8))
        masks.append(mask)
    return np.stack(frames), np.stack(masks)


def survey(frames, count=0):
    """Return the stretch of all frames with its arena, or None."""

    def read(indices):
        return (frames[t] for t in indices)

    whole = Stretch(0, len(frames), list)
    stretch = Candidates(1.0, count).choose(
        whole, frames[0].shape[:2], np.arange(len(frames)), read
    )
    return stretch if stretch.method == "arena" else None


def segment(frames, count=0):
    stretch = survey(frames, count)
    assert stretch, "the frames were not taken for an arena"
    return masks_in(stretch, frames)


def masks_in(stretch, frames, first=0, method=None):
    """The masks (F, H, W) bool of an arena's frames, from the index `first` on."""
    numbers = range(first, first + len(frames))
    window = Window(frames, np.zeros((len(frames), 1, 1)), [], [], numbers=numbers)
    masks = (method or ArenaMasks()).segment(stretch, window, SERIAL)
    return np.stack([mask.soft > 0.5 for mask in masks])


def worst_iou(found, truth):
    return ((found & truth).sum((1, 2)) / (found | truth).sum((1, 2))).min()


def blob_counts(masks):
    return {cv2.connectedComponents(mask.view(np.uint8))[0] - 1 for mask in masks}
