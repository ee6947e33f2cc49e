"""Draw masks and objects on frames."""

from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.datasets.layout import any_object
from lrtl.figures.sheets import outline_width
from lrtl.files.images import PALETTE

Colour = tuple[int, ...]
Box = tuple[slice, slice]
Patch = tuple[int, np.ndarray, tuple[int, int]]  # an id, its mask (h, w) uint8, and x and y of that

FOREGROUND = (255, 64, 64)
TRUTH = (0, 230, 255)
WHITE, BLACK = (255, 255, 255), (0, 0, 0)
LUMA, MAX_DARK = (0.299, 0.587, 0.114), 150  # an id on a brighter colour is written in black
FOREGROUND_OPACITY, OBJECT_OPACITY = 0.45, 0.65
LABEL_WIDTH = 1400  # px of a frame on which an id has OpenCV's unit font size


class Plane(NamedTuple):
    """A picture in RGB (H, W, 3), or one component (h, w) of a video's frame, to draw on."""

    pixels: np.ndarray  # uint8
    halvings: int = 0  # of the picture's sides
    level_of: Callable[[Colour], Colour] = tuple  # gives its values for an RGB colour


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
        _draw_object(Plane(picture), _patch(ids, number, box), outline_width(frame))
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
    picture, boxes = frame.copy(), object_boxes(ids)
    unlabelled = ((mask > 0) & (ids == 0)).view(np.uint8)
    objects = [_patch(ids, number, boxes[number]) for number in numbers]
    draw_patches([Plane(picture)], [(0, unlabelled, (0, 0)), *objects])
    return picture


def draw_patches(planes: Sequence[Plane], patches: Iterable[Patch]) -> None:
    """Do what `draw_segmentation` does in place. The first plane has the full size; 0 is no id."""
    line, objects = overlay_line(planes[0].pixels.shape[1]), []
    for patch in patches:
        objects += [patch] if patch[0] else []
        for plane in planes:
            _draw_object(plane, patch, line)
    for number, mask, (left, top) in objects:
        _draw_id(planes, number, left + int(mask[0].argmax()), top)


def _patch(ids: np.ndarray, number: int, box: Box) -> Patch:
    return number, (ids[box] == number).view(np.uint8), (box[1].start, box[0].start)


def draw_outline(picture: np.ndarray, mask: np.ndarray, colour: Colour, width: int) -> None:
    """Outline a mask (H, W) bool in place."""
    contours, _ = cv2.findContours(mask.astype(np.uint8), cv2.RETR_LIST, cv2.CHAIN_APPROX_SIMPLE)
    cv2.drawContours(picture, contours, -1, colour, width, cv2.LINE_AA)


def _draw_object(plane: Plane, patch: Patch, line: int) -> None:
    number, mask, (left, top) = patch
    step = 2**plane.halvings
    mask = np.ascontiguousarray(mask[-top % step :: step, -left % step :: step])
    x, y = -(-left // step), -(-top // step)
    colour = plane.level_of(object_colour(number) if number else WHITE)
    below = plane.pixels[y : y + mask.shape[0], x : x + mask.shape[1]]
    opacity = OBJECT_OPACITY if number else FOREGROUND_OPACITY
    _tint(below, mask[: below.shape[0], : below.shape[1]], colour, opacity)
    if number and mask.size:
        contours, _ = cv2.findContours(mask, cv2.RETR_LIST, cv2.CHAIN_APPROX_SIMPLE, offset=(x, y))
        cv2.drawContours(plane.pixels, contours, -1, colour, max(line // step, 1))


def _tint(picture: np.ndarray, mask: np.ndarray, colour: Colour, opacity: float) -> None:
    """Blend a colour into the pixels of a mask in place."""
    mask = mask.astype(np.uint8)
    x, y, width, height = cv2.boundingRect(mask)
    if width:
        inside = np.s_[y : y + height, x : x + width]
        tinted = cv2.LUT(picture[inside], _blend_table(tuple(colour), opacity))
        picture[inside] = cv2.copyTo(tinted, mask[inside], picture[inside].copy())


@lru_cache(1024)
def _blend_table(colour: Colour, opacity: float) -> np.ndarray:
    table = (1 - opacity) * np.arange(256)[None, :, None] + opacity * np.array(colour)
    return table.round().astype(np.uint8)


def _draw_id(planes: Sequence[Plane], number: int, x: int, y: int) -> None:
    """Write an id above the point (x, y), because some colours of the palette are alike."""
    picture, colour = planes[0].pixels, object_colour(number)
    scale = max(0.3, picture.shape[1] / LABEL_WIDTH)
    font, stroke, margin = cv2.FONT_HERSHEY_SIMPLEX, max(1, round(1.5 * scale)), round(6 * scale)
    (width, height), _ = cv2.getTextSize(str(number), font, scale, stroke)
    top = max(0, y - height - 3 * margin)
    corner = x + width + 2 * margin, top + height + 2 * margin
    for pixels, halvings, level_of in planes:
        cv2.rectangle(pixels, (x, top), corner, level_of(colour), cv2.FILLED, shift=halvings)
    origin = x + margin, top + height + margin
    ink = planes[0].level_of(BLACK if np.dot(colour, LUMA) > MAX_DARK else WHITE)
    cv2.putText(picture, str(number), origin, font, scale, ink, stroke, cv2.LINE_AA)
