"""CPU seconds of linking a synthetic street with eight busy lanes, against its length.

python -m bench.linking [--frames 300 --frames 3000]
"""

import time
from collections.abc import Iterator, Sequence

import cv2
import numpy as np
from cyclopts import run

from lrtl.clips.qualities import Options
from lrtl.motion.points import NO_POINTS
from lrtl.objects.linking import ObjectLinker
from lrtl.settings.stages import ObjectsConfig

SIZE, ROAD, LANES, LANE_WIDTH, SPEED = (160, 200), 200, 8, 18, 3
HALF_CAR = np.array([6, 4])
ARRIVALS = 0.12  # the probability of a new car, in each frame in which its lane has room
MIN_HEADWAY = 26  # pixels
WARM_UP = 80  # frames in which the street fills


def street(frames: int) -> Iterator[np.ndarray]:
    """Yield frames of two-way traffic. Each car crosses the view once."""
    random = np.random.default_rng(0)
    cars: list[tuple[int, int, list[int]]] = []  # the lane, the first frame and the colour
    for t in range(-WARM_UP, frames):
        cars = [car for car in cars if t - car[1] < WARM_UP]
        busy = {lane for lane, first, _ in cars if SPEED * (t - first) <= MIN_HEADWAY}
        for lane in sorted({*range(LANES)} - busy):
            if random.random() < ARRIVALS:
                cars.append((lane, t, random.integers(0, 110, 3).tolist()))
        frame = np.full((*SIZE, 3), ROAD, np.uint8)
        for lane, first, colour in cars:
            driven = SPEED * (t - first) - HALF_CAR[0]
            centre = driven if 2 * lane >= LANES else SIZE[1] - driven, LANE_WIDTH * (lane + 1)
            cv2.rectangle(frame, centre - HALF_CAR, centre + HALF_CAR, colour, -1)
        if t >= 0:
            yield frame


def link(frames: int) -> tuple[float, int]:
    """Return the CPU seconds and the number of ids."""
    pictures = [*street(frames)]
    linker = ObjectLinker(ObjectsConfig(**Options().settings["objects"]))
    start = time.process_time()
    for frame in pictures:
        linker.add(frame[..., 0] != ROAD, NO_POINTS, fixed_camera=True, frame=frame)
    ids = int(linker.ids().max())
    return time.process_time() - start, ids


def main(*, frames: Sequence[int] = (300, 3000)) -> None:
    cv2.setNumThreads(1)
    link(WARM_UP)  # does the imports
    for count in frames:
        seconds, ids = link(count)
        print(f"{count} frames: {seconds:.1f} s, {ids} ids")


if __name__ == "__main__":
    run(main)
