"""Black bars beside a picture: they do not move with it, as if they stood before the camera."""

from itertools import permutations
from typing import NamedTuple

import cv2
import numpy as np

EVERY = 4  # frames, of which one is looked at
DARK = 24  # of 255: what is no brighter is black
FEW = 0.02  # of a line of a bar that may be brighter, beside letters in it
MIXED = 3  # lines between a bar and its picture that may show a part of both
FULL = 0.5  # of the picture's first line is brighter
WIDE = 0.1  # of height and width: what has so much black all round stands before it
# A change of a pixel, of 255, and the lines beside a picture into which compression spreads as much
CHANGES = {10: 12, 40: MIXED + 1}


class Bars(NamedTuple):
    """How many px of a frame are none of its picture, on every side."""

    top: int = 0
    bottom: int = 0
    left: int = 0
    right: int = 0

    def cut_off(self, frame: np.ndarray) -> np.ndarray:
        """The picture alone of a frame (H, W, ...)."""
        height, width = frame.shape[:2]
        return frame[self.top : height - self.bottom, self.left : width - self.right]

    def put_back(self, picture: np.ndarray) -> np.ndarray:
        """The frame (H, W, ...) of a picture, which has zeros there."""
        sides = ((self.top, self.bottom), (self.left, self.right))
        return np.pad(picture, (*sides, *[(0, 0)] * (picture.ndim - 2))) if any(self) else picture


NO_BARS = Bars()


def lit_lines(frame: np.ndarray) -> list[np.ndarray]:
    """Measure how much of each row (H,) and column (W,) of a frame is lit, as uint8 of 255.

    A third array (H, W) is the frame's brightness without its noise.
    """
    dark = cv2.inRange(frame, (0, 0, 0), (DARK,) * 3)  # (H, W), 255 or 0
    shares = (cv2.reduce(dark, axis, cv2.REDUCE_AVG, dtype=cv2.CV_32F) for axis in (1, 0))
    grey = cv2.blur(cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY), (3, 3))
    return [*((255 - share.ravel()).astype(np.uint8) for share in shares), grey]


class Lit:
    """How much of every row and column is lit, at most, in a shot, and where its frames change.

    Something moves if pixels both brighten and darken, twice in a row. A subtitle does not do that.
    """

    def __init__(self) -> None:
        self.lines: list[np.ndarray] = []
        self.grey: np.ndarray | None = None
        # On each side, the widest bar without any change, without movement, and without both
        # brighter and darker pixels in the last step.
        self.unchanged = self.unmoved = self.last_step = np.full(4, np.inf)

    def add(self, lines: list[np.ndarray]) -> None:
        """Add the `lit_lines` of a frame."""
        *shares, grey = lines
        self.lines = [*map(np.maximum, shares, self.lines or shares)]
        if self.grey is not None:
            steps = [_clear_of(cv2.subtract(a, b)) for a, b in permutations((grey, self.grey))]
            self.unchanged = np.min([self.unchanged, *steps], 0)
            self.unmoved = np.minimum(self.unmoved, np.max([self.last_step, *steps], 0))
            self.last_step = np.max(steps, 0)
        self.grey = grey

    def bars(self) -> Bars:
        """What of the frames is none of their picture.

        Wide black all round is a part of it: something large stands before that.

        >>> frame, lit = np.zeros((90, 160, 3), np.uint8), Lit()
        >>> frame[:, 20:140] = 200
        >>> lit.add(lit_lines(frame))
        >>> lit.bars()
        Bars(top=0, bottom=0, left=20, right=20)
        """
        rows, columns = (lines / 255 for lines in self.lines)
        left, right = _ends(columns)
        top, bottom = _ends(rows * len(columns) / (len(columns) - left - right))
        if min((top + bottom) / len(rows), (left + right) / len(columns)) > WIDE:
            return NO_BARS
        dark = top, bottom, left, right
        return Bars(*(self._bar(side, dark[side], dark[side ^ 1]) for side in range(4)))

    def _bar(self, side: int, dark: int, opposite: int) -> int:
        """Tell how many of the dark lines on a side are a bar, and no dark part of the scene.

        Only a bar that has its like on the opposite side may hold subtitles.
        """
        widths = (dark, opposite) if opposite < dark else (dark,)  # a night sky may adjoin a bar
        for width in widths:
            is_paired = abs(width - opposite) <= MIXED
            if width <= (self.unmoved if is_paired else self.unchanged)[side]:
                return width
        return 0


def bars_of(image: np.ndarray) -> Bars:
    """Find the bars of one image (H, W, 3) uint8. A bar on one side only must be quite black."""
    lit, lines = Lit(), lit_lines(image)
    lit.add(lines)
    lit.add([*map(np.zeros_like, lines)])
    return lit.bars()


def _clear_of(change: np.ndarray) -> np.ndarray:
    """Find the widest bar on each side (4,) that has none of the `CHANGES` in an image (H, W)."""
    rows, columns = change.max(1), change.max(0)
    widths = np.full(4, np.inf)
    for side, lines in enumerate((rows, rows[::-1], columns, columns[::-1])):
        for level, margin in CHANGES.items():
            first = np.flatnonzero(lines > level).min(initial=len(lines))
            widths[side] = min(widths[side], first + margin)
    return widths


def _ends(shares: np.ndarray) -> tuple[int, int]:
    """How many lines there are before and behind a picture.

    What is lit beyond it is in a bar if there is as large a one at the other end, too: letters.
    """
    first, last = _before(shares), _before(shares[::-1])
    if abs(first - last) <= MIXED:
        return first, last
    empty = [(shares[:first] <= FEW).all(), (shares[len(shares) - last :] <= FEW).all()]
    return first if empty[0] else 0, last if empty[1] else 0


def _before(shares: np.ndarray) -> int:
    """How many lines there are before a picture, if a dark one is next to it."""
    full = np.flatnonzero(shares > FULL)
    dark = np.flatnonzero(shares[: full[0]] <= FEW) if len(full) else []
    # The outermost line of a picture is often mixed with the bar.
    return int(dark[-1]) + 1 if len(dark) and full[0] - dark[-1] <= MIXED else 0
