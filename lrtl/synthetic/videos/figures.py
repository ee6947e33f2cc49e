"""Jointed figures: people, animals, vehicles and things of no particular kind.

A figure stands at the origin, faces right, and is about one unit tall or long; y points down.
"""

from collections.abc import Callable

import numpy as np

from lrtl.synthetic.shapes import blob, capsule, log_uniform
from lrtl.synthetic.videos.paint import Part, Surface, draw_surface, shifts, turns

CIRCLE = np.stack([f(np.linspace(0, 2 * np.pi, 20, endpoint=False)) for f in (np.cos, np.sin)], 1)
DOWN = np.pi / 2


class Builder:
    """Collect the parts of one figure.

    Args:
        rng: the random generator.
        light: (3,) the scene's typical colour.
        gait: (T,) the phase of the figure's stride in each frame.
    """

    def __init__(self, rng: np.random.Generator, light: np.ndarray, gait: np.ndarray) -> None:
        self.rng, self.light, self.gait, self.parts = rng, light, gait, list[Part]()
        self.kinship = rng.uniform(0.5, 1) if rng.random() < 0.15 else rng.uniform(0, 0.2)
        self.rest = np.tile(np.eye(3), (len(gait), 1, 1))
        self.main = draw_surface(rng, light, self.kinship, 0.25)

    def surface(self, same: float = 0.0) -> Surface:
        """Sample a surface, which is the figure's main one with the probability `same`."""
        if self.rng.random() < same:
            return self.main
        return draw_surface(self.rng, self.light, self.kinship, 0.3)

    def add(self, outline: np.ndarray, surface: Surface, motion: np.ndarray | None = None) -> None:
        """Add a part in front of the others."""
        self.parts.append(Part(outline, surface, self.rest if motion is None else motion))

    def oval(self, centre: np.ndarray, radii: tuple[float, float], bumps: float) -> np.ndarray:
        """Sample the outline of an ellipse with bumps."""
        return centre + CIRCLE * radii * (1 + self.rng.normal(0, bumps, (len(CIRCLE), 1)))

    def limb(
        self,
        joint: np.ndarray,
        bones: list[tuple[float, float, float, Surface]],
        swing: float,
        phase: float,
        motion: np.ndarray | None = None,
    ) -> tuple[np.ndarray, np.ndarray]:
        """Add a chain of bones (angle, length, radius, surface); return its end and motion."""
        motion = self.rest if motion is None else motion
        for index, (angle, length, radius, surface) in enumerate(bones):
            end = joint + length * np.array([np.cos(angle), np.sin(angle)])
            motion = motion @ turns(joint, swing * np.sin(self.gait + phase - index))
            self.add(capsule(joint, end, radius), surface, motion)
            joint = end
        return joint, motion


def person(figure: Builder) -> None:
    """Add the parts of a person who walks or gestures."""
    rng = figure.rng
    girth, wild = rng.uniform(0.9, 1.9), log_uniform(rng, 0.08, 0.7)
    legs, skin, stride = figure.surface(0.25), figure.surface(), rng.uniform(0.1, 0.55)
    hip = np.array([0, -0.48])
    for side in (-1, 1):
        angle = DOWN + rng.normal(0, wild / 2)
        calves = legs if rng.random() < 0.75 else skin
        bones = [(angle, 0.23, 0.04 * girth, legs), (angle + 0.2, 0.23, 0.027 * girth, calves)]
        figure.limb(hip + np.array([0.04 * side, 0]), bones, stride, side * DOWN)
    lean = turns(hip, rng.normal(0, wild / 2) + 0.15 * stride * np.sin(0.7 * figure.gait))
    width, long = 0.075 * girth, rng.uniform(0, 0.2) * (rng.random() < 0.25)
    trunk = [(-1, -0.79), (-0.4, -0.84), (0.4, -0.84), (1, -0.79), (0.9, -0.6), (1, long - 0.46)]
    trunk = np.array([*trunk, (-1, long - 0.46), (-0.9, -0.6)]) * (width, 1)
    figure.add(trunk + rng.normal(0, 0.008, trunk.shape), figure.main, lean)
    if rng.random() < 0.5:
        figure.add(blob(rng, np.array([0, -0.7]), 0.04), figure.surface(), lean)
    nod = lean @ turns(np.array([0, -0.84]), 0.4 * stride * np.sin(figure.gait + rng.uniform(0, 7)))
    figure.add(figure.oval(np.array([0, -0.925]), (0.055, 0.06), 0.04), figure.surface(), nod)
    face = np.array([rng.normal(0, 0.015), -0.89])
    figure.add(figure.oval(face, (0.04, 0.06), 0.03), skin, nod)
    for side in (-1, 1):
        angle, sleeve = DOWN - side * 0.15 + rng.normal(0, 1.5 * wild), figure.surface(0.85)
        hand = (angle - abs(rng.normal(0, 1)), 0.18, 0.02 * girth, [sleeve, skin][rng.integers(2)])
        shoulder = np.array([0.85 * side * width, -0.78])
        figure.limb(
            shoulder, [(angle, 0.16, 0.026 * girth, sleeve), hand], stride, -side * DOWN, lean
        )


def _animal(figure: Builder) -> None:
    rng = figure.rng
    leg, radii = log_uniform(rng, 0.05, 0.25), (rng.uniform(0.25, 0.45), rng.uniform(0.11, 0.24))
    centre, thick = np.array([0, -2 * leg - radii[1] / 2]), log_uniform(rng, 0.008, 0.06)
    stride, hide = rng.uniform(0.15, 0.6), figure.surface(0.7)
    for x in [(), (-0.1, 0.1), (-0.7, -0.6, 0.6, 0.7)][rng.choice(3, p=(0.15, 0.25, 0.6))]:
        angle = DOWN + rng.normal(0, 0.2)
        bones = [(angle, leg, 1.4 * thick, hide), (angle + 0.1, leg, thick, hide)]
        hip = np.add(centre, (x * radii[0], radii[1] / 2))
        figure.limb(hip, bones, stride, rng.uniform(0, 7))
    tail = (np.pi + rng.normal(0, 0.7), rng.uniform(0.08, 0.3), rng.uniform(0.01, 0.05), hide)
    figure.limb(centre - (0.9 * radii[0], 0), [tail], stride, 0)
    figure.add(figure.oval(centre, radii, 0.05), figure.main)
    for _ in range(rng.choice(3, p=(0.6, 0.2, 0.2))):
        figure.add(blob(rng, centre + rng.normal(0, 0.07, 2), 0.08), figure.surface())
    neck = (rng.normal(-0.7, 0.5), rng.uniform(0.1, 0.35), rng.uniform(0.03, 0.09), figure.main)
    head = (
        rng.normal(0.3, 0.4),
        rng.uniform(0.05, 0.14),
        rng.uniform(0.04, 0.09),
        figure.surface(0.6),
    )
    shoulder = np.add(centre, (0.75 * radii[0], -0.03))
    figure.limb(shoulder, [neck, head], stride / 4, rng.uniform(0, 7))
    if rng.random() < 0.15:
        for angle in rng.normal((-DOWN, DOWN), 0.6):
            figure.limb(centre, [(angle, rng.uniform(0.3, 0.6), 0.06, hide)], stride, angle)


def _vehicle(figure: Builder) -> None:
    rng = figure.rng
    half, waist, roof = rng.uniform(0.3, 0.65), rng.uniform(0.16, 0.3), rng.uniform(0.08, 0.25)
    back, front = half * rng.uniform(0.4, 1), half * rng.uniform(0.2, 0.9)
    cabin = np.array([(-back, 0), (-0.8 * back, -roof), (0.7 * front, -roof), (front, 0)])
    cabin, dark = cabin - (0, waist), figure.surface()
    dark = dark._replace(palette=dark.palette // rng.integers(1, 6, dtype=np.uint8))
    nose = [(half, -0.8 * waist), (half, -0.05), (-half, -0.05), (-half, -0.9 * waist)]
    figure.add(np.array([*cabin, *nose]), figure.main)
    glass = cabin.mean(0) + (cabin - cabin.mean(0)) * rng.uniform(0.6, 0.9, 2)
    figure.add(glass, dark if rng.random() < 0.6 else figure.surface())
    radius = rng.uniform(0.04, 0.1)
    for x in (-0.65 * half, 0.65 * half) * (rng.random() < 0.85):
        figure.add(np.array([x, -radius]) + radius * CIRCLE, dark)
    for _ in range(rng.integers(3)):
        start = np.array([rng.uniform(-half, half), -rng.uniform(0.08, waist)]) * (0.8, 1)
        figure.add(capsule(start, start * (rng.uniform(), 1), 0.015), figure.surface())


def _thing(figure: Builder) -> None:
    rng = figure.rng
    places = np.array([0, -0.3]) + rng.normal(0, 0.12, (rng.integers(1, 4), 2))
    swing = rng.uniform(0, 0.5) * (rng.random() < 0.6)
    for _ in range(rng.integers(5)):
        angles, surface = rng.uniform(0, 7) + rng.normal(0, 0.4, 2), figure.surface(0.5)
        length, radius = rng.uniform(0.15, 0.4), log_uniform(rng, 0.01, 0.07)
        bones = [(angle, length, radius, surface) for angle in angles.tolist()]
        figure.limb(rng.choice(places), bones, swing, rng.uniform(0, 7))
    for place in places:
        wobble = turns(places[0], swing / 3 * np.sin(figure.gait + rng.uniform(0, 7)))
        figure.add(blob(rng, place, rng.uniform(0.15, 0.32)), figure.surface(0.5), wobble)


def _rider(figure: Builder) -> None:
    rng = figure.rng
    if rng.random() < 0.4:
        _animal(figure)
    elif rng.random() < 0.5:  # a board or a boat
        ends = np.array([[-1, 0], [1, 0]]) * rng.uniform(0.3, 1.2)
        figure.add(capsule(ends[0], ends[1], log_uniform(rng, 0.02, 0.15)), figure.main)
    else:
        for x in (-0.3, 0.3):
            figure.add(figure.oval(np.array([x, -0.16]), (0.16, 0.16), 0), figure.surface())
        figure.add(blob(rng, np.array([0, -0.3]), 0.18), figure.main)
    top = min(part.outline[:, 1].mean() for part in figure.parts)
    rider = Builder(rng, figure.light, figure.gait * rng.uniform(0.2, 1))
    person(rider)
    seat = shifts(np.array([0, min(top + 0.25, 0)]))
    figure.parts += [part._replace(motion=seat @ part.motion) for part in rider.parts]


KINDS: dict[Callable[[Builder], None], float] = {
    person: 0.32,
    _animal: 0.18,
    _vehicle: 0.2,
    _thing: 0.2,
    _rider: 0.1,
}


def draw_kind(rng: np.random.Generator) -> Callable[[Builder], None]:
    """Sample a kind of figure."""
    return [*KINDS][rng.choice(len(KINDS), p=[*KINDS.values()])]
