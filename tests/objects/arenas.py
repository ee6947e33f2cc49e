"""Small arenas with a plain floor, whose true foreground goes straight to the linker."""

from typing import NamedTuple

import cv2
import numpy as np

from lrtl.motion.points import NO_POINTS
from lrtl.objects.linking import ObjectLinker
from lrtl.settings.stages import ObjectsConfig

SIZE, FLOOR, BLACK, WHITE = (120, 200), 190, 30, 235


class Thing(NamedTuple):
    x: float
    y: float
    axes: tuple = (8, 4)
    colour: object = BLACK


def draw(things, hidden=np.s_[:0], size=SIZE):
    """A frame, and the number of the thing at each pixel. None stands for an absent thing."""
    frame, truth = np.full((*size, 3), FLOOR, np.uint8), np.zeros(size, np.uint8)
    for number, one in enumerate(things, 1):
        if one:
            x, y, axes, colour = Thing(*one)
            cv2.ellipse(truth, (round(x), round(y)), axes, 0, 0, 360, number, -1)
            frame[truth == number] = colour
    frame[hidden], truth[hidden] = FLOOR, 0
    return frame, truth


def new_linker(count=0, rate=None):
    return ObjectLinker(ObjectsConfig(0.002, 10, 0.1, 8, "components", count), rate=rate)


def link(frames, things, hidden=np.s_[:0], count=0, rate=None):
    """The linker after some frames of `things(t)`, and the truth (F, H, W)."""
    linker, truths = new_linker(count, rate), []
    for t in range(frames):
        frame, truth = draw(things(t), hidden)
        linker.add(truth > 0, NO_POINTS, fixed_camera=True, frame=frame)
        truths.append(truth)
    return linker, np.stack(truths)


def ids_of_things(*args, **options):
    """For each thing, the ids that it has in turn, each on most of its pixels; 0 for none."""
    linker, truth = link(*args, **options)
    found = [[] for _ in range(truth.max())]
    for ids, true in zip(linker.objects(), truth, strict=True):
        for number in np.unique(true[true > 0]):
            own = int(np.bincount(ids[true == number]).argmax())
            if found[number - 1][-1:] != [own]:
                found[number - 1].append(own)
    return found


def to_and_fro(t, low, high, speed=2):
    """A coordinate that starts at `low`."""
    return high - abs(speed * t % (2 * (high - low)) - (high - low))
