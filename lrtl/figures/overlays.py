"""Draw masks and objects on frames."""

import cv2
import numpy as np

from lrtl.datasets.layout import any_object
from lrtl.figures.sheets import outline_width
from lrtl.files.images import PALETTE

Colour = tuple[int, ...]

FOREGROUND = (255, 64, 64)
TRUTH = (0, 230, 255)
WHITE = (255, 255, 255)
FOREGROUND_OPACITY, OBJECT_OPACITY = 0.45, 0.65
LABEL_WIDTH = 1400  # px of a frame on which an id has OpenCV's unit font size


def object_colour(number: int) -> Colour:
    """Return the RGB colour of an object id, which is its colour in the palette of mask files."""
    return tuple(PALETTE[3 * number : 3 * number + 3])


def object_areas(ids: np.ndarray) -> dict[int, int]:
    """Count the pixels of each object in a map of ids (H, W) below 256, where 0 is none."""
    ids = np.ascontiguousarray(ids, np.uint8)
    x, y, width, height = cv2.boundingRect(ids)
    counts = np.bincount(ids[y : y + height, x : x + width].ravel())
    return {int(number): int(counts[number]) for number in np.flatnonzero(counts[1:]) + 1}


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
    for number in object_areas(ids):
        _draw_object(picture, ids == number, number, outline_width(frame))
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
    _tint(picture, mask & (ids == 0), WHITE, FOREGROUND_OPACITY)
    boxes = [_draw_object(picture, ids == number, number, line) for number in numbers]
    for number, (_, top, *_) in zip(numbers, boxes, strict=True):
        _draw_id(picture, number, int(np.argmax(ids[top] == number)), top)
    return picture


def draw_outline(picture: np.ndarray, mask: np.ndarray, colour: Colour, width: int) -> None:
    """Outline a mask (H, W) bool in place."""
    contours, _ = cv2.findContours(mask.astype(np.uint8), cv2.RETR_LIST, cv2.CHAIN_APPROX_SIMPLE)
    cv2.drawContours(picture, contours, -1, colour, width, cv2.LINE_AA)


def _draw_object(picture: np.ndarray, mask: np.ndarray, number: int, line: int) -> cv2.typing.Rect:
    box = _tint(picture, mask, object_colour(number), OBJECT_OPACITY)
    draw_outline(picture, mask, WHITE, line)
    return box


def _tint(picture: np.ndarray, mask: np.ndarray, colour: Colour, opacity: float) -> cv2.typing.Rect:
    """Blend a colour into the pixels of a mask in place, and return the mask's bounding box."""
    mask = mask.astype(np.uint8)
    x, y, width, height = box = cv2.boundingRect(mask)
    if width:
        inside = np.s_[y : y + height, x : x + width]
        table = (1 - opacity) * np.arange(256)[None, :, None] + opacity * np.array(colour)
        tinted = cv2.LUT(picture[inside], table.round().astype(np.uint8))
        picture[inside] = cv2.copyTo(tinted, mask[inside], picture[inside].copy())
    return box


def _draw_id(picture: np.ndarray, number: int, x: int, y: int) -> None:
    """Write an id above the point (x, y), because some colours of the palette are alike."""
    scale = max(0.3, picture.shape[1] / LABEL_WIDTH)
    font, stroke, margin = cv2.FONT_HERSHEY_SIMPLEX, max(1, round(1.5 * scale)), round(6 * scale)
    (width, height), _ = cv2.getTextSize(str(number), font, scale, stroke)
    top = max(0, y - height - 3 * margin)
    corner = x + width + 2 * margin, top + height + 2 * margin
    cv2.rectangle(picture, (x, top), corner, object_colour(number), cv2.FILLED)
    origin = x + margin, top + height + margin
    cv2.putText(picture, str(number), origin, font, scale, WHITE, stroke, cv2.LINE_AA)
