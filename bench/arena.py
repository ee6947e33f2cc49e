"""Draw the tutorial's videos: three synthetic mice and a ball before a fixed camera.

python -m bench.arena lrtl/datasets/data/arena
"""

from collections.abc import Iterator
from pathlib import Path

import cv2
import numpy as np
from cyclopts import run

from lrtl.figures.videos import write_video

HEIGHT, WIDTH, RATE = 240, 320, 25
SCALE = 4  # the mice are drawn this much larger, for smooth edges
VIDEOS = {"first": range(48), "later": range(200, 260)}  # their frames in one recording
COATS = (62, 52, 48), (62, 52, 48), (112, 78, 52)
TAIL_COLOUR = 120, 84, 84
SHEEN = 0.018  # grey levels by which a coat brightens from row to row, which misleads the linker
LOOPS = (  # the centre and radii of each mouse's loop, and its turn per frame
    ((80, 92), (42, 48), 0.070),
    ((226, 76), (56, 34), -0.075),
    ((96, 192), (52, 18), 0.085),
)
MEETING, PLACE = 230, np.array([160, 88])  # where the first two cross in `later`
BALL_LOOP, BALL_COLOUR, BALL_RADIUS = ((246, 190), (36, 20), -0.09), (70, 170, 90), 10


def on_loop(loop: tuple, time: float, phase: int) -> np.ndarray:
    centre, radii, turn = loop
    angle = turn * time + 2 * phase + 0.25 * np.sin(time / 9 + phase)
    wobble = 1 + 0.1 * np.sin(2.3 * angle)
    return centre + wobble * np.multiply(radii, (np.cos(angle), np.sin(angle)))


def position(mouse: int, time: float) -> np.ndarray:
    if mouse == 2 or time < MEETING / 2:
        return on_loop(LOOPS[mouse], time, mouse)
    since = time - MEETING
    return PLACE + np.array([3.6 * since, (2 * mouse - 1) * 56 * np.tanh(-since / 20)])


def texture(random: np.random.Generator, blur: float) -> np.ndarray:
    noise = cv2.GaussianBlur(random.normal(size=(HEIGHT, WIDTH)), (0, 0), blur)
    return (noise / noise.std())[..., None]


def draw(times: range) -> Iterator[tuple[np.ndarray, np.ndarray]]:
    """Yield each frame, and the ids of the mice's bodies without their tails."""
    random = np.random.default_rng(0)
    floor = (206, 196, 172) + 5 * texture(random, 1) + 4 * texture(random, 14)
    cv2.rectangle(floor, (0, 0), (WIDTH - 1, HEIGHT - 1), (140, 142, 148), 14)
    fur = 7 * texture(random, 1.2)
    for time in times:
        frame, ids = floor.copy(), np.zeros((HEIGHT, WIDTH), np.uint8)
        circle = cv2.ellipse2Poly((0, 0), (BALL_RADIUS,) * 2, 0, 0, 360, 20)
        ball = cover([circle], np.c_[np.eye(2), on_loop(BALL_LOOP, time, 0)])
        frame += ball * (BALL_COLOUR - frame)
        for mouse, colour in enumerate(COATS):
            centre = position(mouse, time)
            x, y = position(mouse, time + 1) - position(mouse, time - 1)
            pose = np.c_[np.array([[x, -y], [y, x]]) / np.hypot(x, y), centre]
            along = np.linspace(0, 1, 12)
            tail = np.c_[-14 - 26 * along, 4 * along * np.sin(4 * along - time / 3 + mouse)]
            parts = [((0, 0), (16, 9)), ((13, 0), (9, 5)), ((11, 6), (3, 3)), ((11, -6), (3, 3))]
            outlines = [cv2.ellipse2Poly(at, radii, 0, 0, 360, 20) for at, radii in parts]
            body, tail = cover(outlines, pose), cover([tail], pose, thickness=3)
            coat = colour + cv2.warpAffine(fur, pose, None, borderMode=cv2.BORDER_WRAP)[..., None]
            frame += tail * (TAIL_COLOUR - frame)
            frame += body * (coat + SHEEN * (centre[1] - PLACE[1]) - frame)
            ids[body[..., 0] > 0.5] = mouse + 1
        yield np.uint8(frame.clip(0, 255)), ids


def cover(lines: list[np.ndarray], pose: np.ndarray, thickness: int = 0) -> np.ndarray:
    """Give the fraction of each pixel under some strokes, or without a thickness, polygons."""
    canvas = np.zeros((SCALE * HEIGHT, SCALE * WIDTH), np.uint8)
    for line in lines:
        points = [np.int32(SCALE * (line @ pose[:, :2].T + pose[:, 2] + 0.5))]
        if thickness:
            cv2.polylines(canvas, points, False, 255, SCALE * thickness)
        else:
            cv2.fillPoly(canvas, points, 255)
    return cv2.resize(canvas, (WIDTH, HEIGHT), interpolation=cv2.INTER_AREA)[..., None] / 255


def main(folder: Path) -> None:
    folder.mkdir(exist_ok=True)
    for name, times in VIDEOS.items():
        write_video((frame for frame, _ in draw(times)), folder / f"{name}.mp4", RATE)


if __name__ == "__main__":
    run(main)
