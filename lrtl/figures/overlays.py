"""Draw masks and objects on frames."""

import cv2
import numpy as np

from lrtl.datasets.layout import any_object
from lrtl.figures.sheets import outline_width
from lrtl.files.images import PALETTE

Colour = tuple[int, ...]
Box = tuple[slice, slice]

FOREGROUND = (255, 64, 64)
TRUTH = (0, 230, 255)
WHITE, BLACK = (255, 255, 255), (0, 0, 0)
LUMA, MAX_DARK = (0.299, 0.587, 0.114), 150  # an id on a brighter colour is written in black
FOREGROUND_OPACITY, OBJECT_OPACITY = 0.45, 0.65
LABEL_WIDTH = 1400  # px of a frame on which an id has OpenCV's unit font size


def object_colour(number: int) -> Colour:
    """Return the RGB colour of an id in the palette of mask files, which repeats after 255."""
    entry = number and (number - 1) % 255 + 1
    return tuple(PALETTE[3 * entry : 3 * entry + 3])


def object_areas(ids: np.ndarray) -> dict[int, int]:
    """Count the pixels of each object in a map of ids (H, W), where 0 is none."""
    inside = ids[_bounds(ids)]
    numbers, counts = np.unique(inside[inside > 0], return_counts=True)
    return dict(zip(map(int, numbers), counts.tolist(), strict=True))


def object_boxes(ids: np.ndarray) -> dict[int, Box]:
    """Map each id in (H, W), in ascending order, to the rows and columns that enclose it."""
    rows, columns = _bounds(ids)
    inside = ids[rows, columns]
    if not inside.size:
        return {}
    is_start = np.ones(inside.shape, bool)  # of a run of equal ids within a row
    np.not_equal(inside[:, 1:], inside[:, :-1], out=is_start[:, 1:])
    starts = np.flatnonzero(is_start)
    y, x = np.divmod(starts, inside.shape[1])
    order = np.argsort(inside[y, x], kind="stable")
    numbers, firsts = np.unique(inside[y, x][order], return_index=True)
    ends = x + np.diff(starts, append=inside.size)
    top, left = (np.minimum.reduceat(low[order], firsts) for low in (y, x))
    bottom, right = (np.maximum.reduceat(high[order], firsts) for high in (y + 1, ends))
    corners = np.stack([top, bottom, left, right], 1) + np.repeat([rows.start, columns.start], 2)
    pairs = zip(map(int, numbers), corners.tolist(), strict=True)
    return {number: np.s_[a:b, c:d] for number, (a, b, c, d) in pairs if number}


def _bounds(ids: np.ndarray) -> Box:
    """Return the rows and columns that enclose all nonzero pixels."""
    narrow = ids if ids.dtype in (np.bool_, np.uint8) else ids > 0
    x, y, width, height = cv2.boundingRect(np.ascontiguousarray(narrow).view(np.uint8))
    return np.s_[y : y + height, x : x + width]


def overlay_line(width: int) -> int:
    """Return the thickness in px of an outline on a picture that is shown at its own width."""
    return max(1, round(width / 400))


def draw_foreground(
    frame: np.ndarray, mask: np.ndarray, truth: np.ndarray | None, line: int
) -> np.ndarray:
    """Tint and outline a mask on a frame, and outline the ground truth half as thick.

    Args:
        frame: (H, W, 3) uint8, RGB.
        mask: (H, W) bool.
        truth: (H, W) ids of objects as of `Sequence.mask`; None if there are none.
        line: thickness of the mask's outline in px.
    """
    picture = frame.copy()
    _tint(picture, mask, FOREGROUND, FOREGROUND_OPACITY)
    draw_outline(picture, mask, FOREGROUND, line)
    if truth is not None:
        draw_outline(picture, any_object(truth), TRUTH, max(1, line // 2))
    return picture


def draw_objects(frame: np.ndarray, ids: np.ndarray) -> np.ndarray:
    """Colour and outline the objects (H, W) on a frame (H, W, 3) for a contact sheet."""
    picture = frame.copy()
    for number, box in object_boxes(ids).items():
        _draw_object(picture, ids, number, box, outline_width(frame))
    return picture


def draw_segmentation(
    frame: np.ndarray, mask: np.ndarray, ids: np.ndarray, numbers: list[int]
) -> np.ndarray:
    """Draw objects in their colours with their ids, and the rest of the foreground in white.

    Args:
        frame: (H, W, 3) uint8, RGB.
        mask: (H, W) bool, the foreground.
        ids: (H, W) object ids, 0 for none.
        numbers: the ids that occur in this frame.
    """
    picture, line = frame.copy(), overlay_line(frame.shape[1])
    inside, boxes = _bounds(mask), object_boxes(ids)
    _tint(picture[inside], (mask[inside] > 0) & (ids[inside] == 0), WHITE, FOREGROUND_OPACITY)
    for number in numbers:
        _draw_object(picture, ids, number, boxes[number], line)
    for number in numbers:
        _draw_id(picture, number, *_top_of(ids, number, boxes[number]))
    return picture


def _top_of(ids: np.ndarray, number: int, box: Box) -> tuple[int, int]:
    return int(np.argmax(ids[box[0].start] == number)), box[0].start


def draw_outline(picture: np.ndarray, mask: np.ndarray, colour: Colour, width: int) -> None:
    """Outline a mask (H, W) bool in place."""
    contours, _ = cv2.findContours(mask.astype(np.uint8), cv2.RETR_LIST, cv2.CHAIN_APPROX_SIMPLE)
    cv2.drawContours(picture, contours, -1, colour, width, cv2.LINE_AA)


def _draw_object(picture: np.ndarray, ids: np.ndarray, number: int, box: Box, line: int) -> None:
    mask, corner = (ids[box] == number).view(np.uint8), (box[1].start, box[0].start)
    _tint(picture[box], mask, object_colour(number), OBJECT_OPACITY)
    contours, _ = cv2.findContours(mask, cv2.RETR_LIST, cv2.CHAIN_APPROX_SIMPLE, offset=corner)
    cv2.drawContours(picture, contours, -1, object_colour(number), line, cv2.LINE_AA)


def _tint(picture: np.ndarray, mask: np.ndarray, colour: Colour, opacity: float) -> None:
    """Blend a colour into the pixels of a mask in place."""
    mask = mask.astype(np.uint8)
    x, y, width, height = cv2.boundingRect(mask)
    if width:
        inside = np.s_[y : y + height, x : x + width]
        table = (1 - opacity) * np.arange(256)[None, :, None] + opacity * np.array(colour)
        tinted = cv2.LUT(picture[inside], table.round().astype(np.uint8))
        picture[inside] = cv2.copyTo(tinted, mask[inside], picture[inside].copy())


def _draw_id(picture: np.ndarray, number: int, x: int, y: int) -> None:
    """Write an id above the point (x, y), because some colours of the palette are alike."""
    scale = max(0.3, picture.shape[1] / LABEL_WIDTH)
    font, stroke, margin = cv2.FONT_HERSHEY_SIMPLEX, max(1, round(1.5 * scale)), round(6 * scale)
    (width, height), _ = cv2.getTextSize(str(number), font, scale, stroke)
    top = max(0, y - height - 3 * margin)
    corner = x + width + 2 * margin, top + height + 2 * margin
    cv2.rectangle(picture, (x, top), corner, object_colour(number), cv2.FILLED)
    origin = x + margin, top + height + margin
    ink = BLACK if np.dot(object_colour(number), LUMA) > MAX_DARK else WHITE
    cv2.putText(picture, str(number), origin, font, scale, ink, stroke, cv2.LINE_AA)
