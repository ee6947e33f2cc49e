"""How well networks that see flow find the objects of videos that they have not learnt from."""

from collections.abc import Iterator
from itertools import combinations, permutations
from pathlib import Path

import numpy as np
import torch

from bench.refinement import each_overlap
from lrtl.datasets import sprites
from lrtl.inference.runs import WEIGHTS, load_run
from lrtl.losses.layers import compose
from lrtl.motion.estimators.dis import DisFlow
from lrtl.motion.neighbours import smaller_flow
from lrtl.proposer.inference import propose
from lrtl.refinement.layered import flow_input
from lrtl.settings.methods import SHIPPED
from lrtl.synthetic.render import Scene, front_of
from lrtl.synthetic.sprites import points_of

HIDDEN = 0.2  # of an object, at least, whose whole mask is looked at
FOUND = 0.25  # J, at least, of both objects of a pair that is told apart while they meet


def layered_objects(weights: Path) -> Iterator[tuple]:
    """Rows: J of foreground, objects and what is hidden of them, and how often order is right."""
    (model, network), (unet, _) = map(load_run, (weights, SHIPPED / "proposals/seed0" / WEIGHTS))
    size, found = network.input_size, {name: [] for name in ("layered", "proposals", "objects")}
    hidden, order, apart = [], [], []
    for index in range(len(sprites.SEQUENCES)):
        scene = sprites.scene(index)
        flows, (ids, whole) = flows_of(scene, size), truth_of(scene, size)
        with torch.inference_mode():
            logits, places = model(torch.from_numpy(np.stack([*map(flow_input, flows)]))[None])
            seen = compose(logits.sigmoid(), places)[0].numpy() > 0.5  # (T, K, h, w)
        layers, count = logits[0].numpy() > 0, whole.shape[1]
        found["layered"].append(overlap(seen.any(1), ids > 0))
        soft = propose(unet, flows, [*map(scene.frame, range(scene.length))])[:, 1].numpy()
        found["proposals"].append(overlap(soft > 0.5, ids > 0))
        ways = permutations(range(layers.shape[1]), count)
        way = max(
            ways, key=lambda way: sum(overlap(layers[:, way[k]], whole[:, k]) for k in range(count))
        )
        for k in range(count):
            found["objects"].append(overlap(seen[:, way[k]], ids == k + 1))
            half = (ids == k + 1).sum((1, 2)) < (1 - HIDDEN) * whole[:, k].sum((1, 2))
            if half.any():
                three = (layers[half, way[k]], seen[half, way[k]], ids[half] == k + 1)
                hidden.append([overlap(masks, whole[half, k]) for masks in three])
        for back, front in combinations(range(count), 2):
            if (meet := (whole[:, back] & whole[:, front]).any((1, 2))).any():
                order.append(bool(places[0, way[back]] > places[0, way[front]]))
                both = [overlap(seen[meet, way[k]], ids[meet] == k + 1) for k in (back, front)]
                apart.append(min(both) >= FOUND)
    for name, values in found.items():
        yield f"J on sprites, {name}", 100 * np.mean(values), "%", "bench/layers.py"
    whole, own, visible = 100 * np.mean(hidden, 0)
    beside = f"their visible part has {own:.1f} as found, {visible:.1f} as it is"
    yield "J of whole objects, partly hidden", whole, "%", beside
    yield "order of objects that meet", 100 * np.mean(order), "% right", f"{len(order)} pairs"
    yield "objects that meet, told apart", 100 * np.mean(apart), "%", "order is a guess in the rest"


def flows_of(scene: Scene, size: tuple[int, int]) -> list[np.ndarray]:
    """DIS flow at every frame, as `flow_input` wants it."""
    dis = DisFlow()
    frames = [dis.encode(scene.frame(t)) for t in range(scene.length)]
    there, back = dis.flow(frames[:-1], frames[1:]), -dis.flow(frames[1:], frames[:-1])
    ahead, behind = [*there, back[-1]], [there[0], *back]
    return [
        np.stack([smaller_flow(f, size) for f in pair]) for pair in zip(ahead, behind, strict=True)
    ]


def truth_of(scene: Scene, size: tuple[int, int]) -> tuple[np.ndarray, np.ndarray]:
    """Ids (T, h, w) of what is in sight, and whole objects (T, K, h, w) bool."""
    points, owners = points_of(size), np.array(scene.objects)
    covering = [scene.covering(t, points) for t in range(scene.length)]
    ids = np.stack([owners[front_of(one)] for one in covering]).reshape(-1, *size)
    whole = [[one[owners == k].any(0) for k in range(1, owners.max() + 1)] for one in covering]
    return ids, np.array(whole).reshape(scene.length, -1, *size)


def overlap(masks: np.ndarray, truth: np.ndarray) -> float:
    """Mean intersection over union of masks (T, h, w) bool."""
    return float(each_overlap(masks, truth).mean())
