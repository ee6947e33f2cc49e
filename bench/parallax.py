"""How much of a still scene `lrtl segment` calls foreground when the camera moves through it."""

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

import lrtl
from lrtl.datasets import sprites
from lrtl.synthetic.render import Scene

FRAMES = range(11, 19)


def parallax() -> Iterator[tuple]:
    """Rows: the share of foreground without and with things that stand before the background."""
    scenes = still_scenes()
    for name, things in (("plane", False), ("things", True)):
        some = [one for one in scenes if (len(one.layers) > 1) == things]
        for way, drop in (("kept", False), ("dropped", True)):
            share = np.mean([foreground_share(one, drop) for one in some])
            yield f"parallax_{name}_{way}", 100 * share, "%", f"0 is right; {len(some)} scenes"


def still_scenes() -> list[Scene]:
    """The scenes of the data set `sprites` without their objects."""
    scenes = []
    for scene in map(sprites.scene, range(len(sprites.SEQUENCES))):
        still = [one for one, owner in zip(scene.layers, scene.objects, strict=True) if not owner]
        scenes.append(replace(scene, layers=tuple(still), objects=(0,) * len(still)))
    return scenes


def foreground_share(scene: Scene, drop: bool = False) -> float:
    """Of all pixels of some frames, 0 to 1."""
    frames = np.stack([scene.frame(t) for t in FRAMES])
    return float(np.mean(lrtl.segment(frames, drop_parallax=drop).masks))
