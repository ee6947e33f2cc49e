"""Tracks as trails through a frame, coloured by time."""

import cv2
import numpy as np

from lrtl.figures.sheets import SHEET_WIDTH, Legend
from lrtl.motion.grids import resized_points

CELLS = 20  # trails across a frame, at most
WIDTH, DOT = 2, 2  # px of a trail, and of the radius of the dot where it is in the frame
INK = (30, 30, 30)  # of the dots
MAP, BRIGHTEST = cv2.COLORMAP_PLASMA, 230  # of its 255 colours; the last ones fade on white
PAPER = 240  # grey level under trails where there is no frame
WASH = 0.45  # fraction of white in a frame under trails
FRACTION = 4  # bits of a pixel's fraction that OpenCV draws with


def time_colours(reach: int) -> np.ndarray:
    """Colours (2 reach + 1, 3) uint8, RGB, from `reach` frames before, dark, to as many after."""
    steps = np.linspace(0, BRIGHTEST, 2 * reach + 1).round().astype(np.uint8)
    return cv2.applyColorMap(steps[:, None], MAP)[:, 0, ::-1]


def draw_trails(
    picture: np.ndarray,
    positions: np.ndarray,
    visibility: np.ndarray,
    offsets: np.ndarray,
    reach: int,
) -> None:
    """Draw some tracks that are visible in a frame, one for every cell of a grid, and their dots.

    A part between two frames is drawn where the track is visible in both, in the colour of the one
    that is further from the frame.

    Args:
        picture: (H, W, 3) uint8, RGB; changed in place.
        positions: (T, 2, N) in px of the picture, (x, y).
        visibility: (T, N) bool.
        offsets: (T,) frames from the picture's to each row's, rising; 0 is among them.
        reach: the largest offset that has a colour.
    """
    (now,) = np.flatnonzero(offsets == 0)
    tracks = np.flatnonzero(visibility[now])
    cells = (positions[now][:, tracks] * (CELLS / picture.shape[1])).astype(int)  # (2, n)
    tracks = tracks[np.unique(cells, axis=1, return_index=True)[1]]
    points = (positions[..., tracks] * 2**FRACTION).round().astype(np.int32)  # (T, 2, n)
    colours = time_colours(reach)[offsets + reach].tolist()
    for row in range(1, len(points)):
        seen = visibility[row - 1, tracks] & visibility[row, tracks]
        ends = points[row - 1 : row + 1, :, seen].transpose(2, 0, 1)  # (n, 2, 2)
        colour = colours[row if row > now else row - 1]
        cv2.polylines(picture, list(ends), False, colour, WIDTH, cv2.LINE_AA, FRACTION)
    for x, y in points[now].T.tolist():
        cv2.circle(picture, (x, y), DOT << FRACTION, INK, cv2.FILLED, cv2.LINE_AA, FRACTION)


def draw_tracks(
    frame: np.ndarray | None, tracks: tuple, seen: tuple[int, int], reach: int
) -> np.ndarray:
    """Draw tracks, as `draw_trails` takes them but in px of a size (h, w), on a pale frame."""
    width = 2 * SHEET_WIDTH  # drawn at twice the size
    size = (width, round(width * seen[0] / seen[1]))
    picture = np.full((size[1], size[0], 3), PAPER, np.uint8)
    if frame is not None:
        picture = cv2.resize(frame, size, interpolation=cv2.INTER_AREA)
        picture = cv2.convertScaleAbs(picture, alpha=1 - WASH, beta=255 * WASH)
    positions, visibility, offsets = tracks
    draw_trails(picture, resized_points(positions, seen, size[::-1]), visibility, offsets, reach)
    return picture


def track_legend(reach: int, ahead: bool = True) -> Legend:
    """Make the legend of trails that reach back in time, and also `ahead`."""
    colours, after = time_colours(50), f" to {reach} after" if ahead else ""
    bar = np.repeat(colours[None, : None if ahead else 51], 13, 0)
    return [(f"{reach} frame{'s' * (reach != 1)} before{after}", bar)]
