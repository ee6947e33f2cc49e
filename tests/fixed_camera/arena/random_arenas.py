"""Arenas with random floors, coats, visitors, lamps, dusk, clocks, cables, bars and a large mover.

python -m tests.fixed_camera.arena.random_arenas FIRST END

prints the share of those seeds that are taken for arenas, with a row on every animal's body
and no id besides.
"""

import sys

import cv2
import numpy as np

from lrtl.fixed_camera.arena.light import LOGARITHM
from lrtl.objects.centres import body_centre
from tests.fixed_camera.arena.helpers import Animal, film, floor, masks_in, survey
from tests.postprocess.helpers import linked

SIZE = 150, 160
ROOM = 160  # columns beside the arena, in which a person may stand
FRAMES = 48
PLACES = (38, 58), (120, 58)  # about which the residents circle
LANE = 128  # the row of the visitor
VISIT = 12  # frames
PLAIN = 40  # percent of the light by which an animal in plain view differs from every floor
MIN_FOUND = 0.95  # of an animal's frames


def plain_coat(random, floors):
    gaps = np.abs(LOGARITHM[:, None].astype(int) - LOGARITHM[floors])
    is_outside = (np.arange(256) < min(floors)) | (np.arange(256) > max(floors))
    return int(random.choice(np.flatnonzero((gaps.min(1) > PLAIN) & is_outside)))


def random_arena(seed):
    """Return the frames, for each animal its body in those that show it, and all movers' number."""
    random = np.random.default_rng(seed)
    has_band, has_visitor, has_lamp, has_clock, has_cable = random.random(5) < 0.4
    later = np.random.default_rng([seed, 1])
    has_bars, has_person = (later.random(2) < 0.3).tolist()
    size = (SIZE[0], SIZE[1] + ROOM * has_person)
    level = int(random.integers(70, 210))
    ground, floors = floor(level, random.uniform(1, 4), size, seed), [level]
    if has_band:
        floors.append(round(level * (shade := random.uniform(0.5, 0.8))))
        ground[:, :30] *= shade
    turns = random.choice([-1, 1], 2) * random.uniform(5, 9, 2)
    residents = [
        Animal(PLACES[n], plain_coat(random, floors), later.uniform(8, 12), turn=turns[n])
        for n in range(random.integers(1, 3))
    ]
    visitor = Animal((0, LANE), plain_coat(random, floors), radius=0, turn=0)
    arrival, switch = random.integers(4, FRAMES - VISIT - 4, 2)
    rows, columns = np.indices(size)
    glow = 1 + 0.3 * np.exp(-(np.hypot(columns - 160, rows - 60) ** 2) / 4000)[..., None]
    bodies = [{t: one.body(t / (FRAMES - 1), size) for t in range(FRAMES)} for one in residents]
    if has_visitor:
        walk = (visitor._replace(centre=(45 + 5 * step, LANE)) for step in range(VISIT))
        bodies.append({arrival + step: one.body(0, size) for step, one in enumerate(walk)})

    middle = SIZE[1] + ROOM / 2, SIZE[0] / 2
    person = Animal(middle, plain_coat(later, floors), later.uniform(25, 48), 25, turn=turns[1])
    pitch = later.integers(8, 14)
    across = (rows, columns)[later.integers(2)] + later.integers(pitch)
    bars, metal = across % pitch < later.integers(1, pitch // 4 + 1), later.integers(256)

    if later.random() < 0.25:  # a single wire across the residents' paths
        bars &= np.abs(across - PLACES[0][1]) < pitch / 2
    cable = residents[0].colour if later.random() < 0.5 else int(later.integers(256))
    dimming = later.uniform(0.3, 0.7) if later.random() < 0.2 else 1
    dusk = later.integers(4, FRAMES - 4)

    def over(frame, time):
        t = round(time * (FRAMES - 1))
        if has_visitor and t in bodies[-1]:
            frame[bodies[-1][t]] = visitor.colour
        if has_cable:
            head = np.rint(residents[0].pose(time)[0]).astype(int).tolist()
            cv2.line(frame, head, (0, 100), (cable,) * 3)
        if has_bars:
            frame[bars] = metal
        if has_lamp and switch <= t < switch + VISIT:
            frame *= glow
        if t >= dusk:
            frame *= dimming
        if has_clock:
            text = f"10:{t + 10:02d}"
            stamp = cv2.putText(np.zeros((18, 60, 3), np.uint8), text, (4, 14), 0, 0.5, (255,) * 3)
            frame[:18, :60] = stamp

    frames = film(residents + [person] * has_person, ground, FRAMES, over=over)[0]
    return frames, bodies, len(bodies) + has_person


def failure(seed):
    """Say what is wrong with the rows of a seed's arena, or return None."""
    frames, bodies, movers = random_arena(seed)
    if not (stretch := survey(frames)):
        return "it is no arena"
    objects = linked(masks_in(stretch, frames), frames)
    centres = [
        [body_centre((ids == n).view(np.uint8)) for n in np.unique(ids[ids > 0])] for ids in objects
    ]
    for number, own in enumerate(bodies):
        found = [any(body[round(y), round(x)] for x, y in centres[t]) for t, body in own.items()]
        if np.mean(found) < MIN_FOUND:
            return f"animal {number} has a row in {sum(found)} of {len(found)} frames"
    ids = len(np.unique(objects)) - 1
    return f"{movers} movers have {ids} ids" if ids > movers else None


if __name__ == "__main__":
    seeds = range(*map(int, sys.argv[1:]))
    passed = 0
    for seed in seeds:
        if wrong := failure(seed):
            print(f"{seed}: {wrong}", flush=True)
        passed += not wrong
    print(f"{passed} of {len(seeds)} pass")
