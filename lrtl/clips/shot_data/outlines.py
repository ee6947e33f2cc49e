"""The masks of a frame as one line of text, which the viewer draws and which loses no pixel.

A line has rings, separated by `!`. A ring is `ID X Y STEPS`: it begins at the pixel (X, Y). Each
character of STEPS moves it to a neighbouring pixel twice. The id 0 is foreground without an id.
"""

from collections import defaultdict
from collections.abc import Iterable

import cv2
import numpy as np

from lrtl.clips.regions import Region

FIRST_CODE = ord("(")  # a character is this + 9 * first step + second; a step is 3 dy + dx + 4
NO_STEP = 4


def trace(regions: Iterable[Region]) -> str:
    """Encode the outer boundaries and the holes of some regions."""
    rings = []
    for region in regions:
        found, _ = cv2.findContours(
            region.patch, cv2.RETR_LIST, cv2.CHAIN_APPROX_NONE, offset=region.corner
        )
        for ring in found:
            places = 3 * ring[:, 0, 1] + ring[:, 0, 0]
            steps = np.full(len(places) // 2 * 2, NO_STEP, np.uint8)
            steps[: len(places) - 1] = places[1:] - places[:-1] + NO_STEP
            text = (FIRST_CODE + 9 * steps[::2] + steps[1::2]).tobytes().decode()
            rings.append(f"{region.id} {ring[0, 0, 0]} {ring[0, 0, 1]} {text}")
    return "!".join(rings)


def fill(
    line: str, size: tuple[int, int], numbers: dict[int, int] | None = None
) -> tuple[np.ndarray, np.ndarray]:
    """Decode a line into ids (H, W) and a foreground (H, W) bool. Some ids get other `numbers`."""
    rings = defaultdict[int, list[np.ndarray]](list)
    for ring in filter(None, line.split("!")):
        number, x, y, text = ring.split(" ")
        codes = np.frombuffer(text.encode(), np.uint8).astype(np.int32) - FIRST_CODE
        steps = np.stack(np.divmod(codes, 9), 1).ravel()
        moves = np.vstack([[int(x), int(y)], np.stack([steps % 3, steps // 3], 1) - 1])
        rings[int(number)].append(moves.cumsum(0, np.int32))
    new = {number: (numbers or {}).get(number, number) for number in rings}
    ids = np.zeros(size, np.uint8 if max(new.values(), default=0) < 2**8 else np.int32)
    foreground = np.zeros(size, np.uint8)
    for number, own in rings.items():
        cv2.fillPoly(ids, own, new[number])
        cv2.fillPoly(foreground, own, 1)
    return ids, foreground.view(bool)


def ids_in(line: str) -> set[int]:
    """List the ids of a line."""
    return {int(ring.partition(" ")[0]) for ring in line.split("!") if ring} - {0}
