"""Where an object is and how it moves, which tells whether two sightings can be of one object."""

from typing import NamedTuple, Self

import cv2
import numpy as np

BORDER = 0.01  # fraction of the frame's longer side within which a box touches its edge
MIN_INSIDE = 0.25  # fraction of an expected box inside the frame; with less, its object has left
REACH = 2.0  # sides of an object by which it may be off its expected place
MAX_SPEEDUP = 2.0  # of an occluded object, relative to its speed before and after
MAX_TRAVEL_FRAMES = 100  # an occluded object is assumed to move on for this many frames


class Place(NamedTuple):
    """An object's bounding box in one frame."""

    time: int  # the frame's index in the clip
    box: np.ndarray  # (2, 2) px: the top left and the bottom right corner, as (x, y)
    velocity: np.ndarray  # (2,) px per frame

    @classmethod
    def of(cls, mask: np.ndarray, time: int, other: Place | None = None) -> Self:
        """Locate a mask (H, W) bool. Its velocity comes from its place in another frame."""
        x, y, width, height = cv2.boundingRect(mask.view(np.uint8))
        box = np.array([[x, y], [x + width, y + height]], float)
        if other is None or other.time == time:
            return cls(time, box, np.zeros(2) if other is None else other.velocity)
        # A side that the frame cuts off does not move with the object.
        is_free = ~(_at_border(box, mask.shape) | _at_border(other.box, mask.shape))
        shift = ((box - other.box) * is_free).sum(0) / is_free.sum(0).clip(1)
        return cls(time, box, shift / (time - other.time))

    @property
    def side(self) -> float:
        """The longer side of the box."""
        return float(np.ptp(self.box, axis=0).max())

    def is_outside(self, time: int, size: tuple[int, ...]) -> bool:
        """Tell whether the object's velocity takes it out of a frame (H, W) at another time."""
        moved = self.box + self.velocity * (time - self.time)
        inside = np.ptp(moved.clip(0, size[1::-1]), axis=0).prod()
        return bool(inside < MIN_INSIDE * np.ptp(moved, axis=0).prod())

    def can_reach(self, later: Place) -> bool:
        """Tell whether an object that was lost here can have moved unseen to a later place."""
        step, reach = later.box.mean(0) - self.box.mean(0), REACH * max(self.side, later.side)
        speed = max(np.hypot(*self.velocity), np.hypot(*later.velocity))
        frames = min(max(later.time - self.time, 0), MAX_TRAVEL_FRAMES)
        if np.hypot(*step) > reach + MAX_SPEEDUP * speed * frames:
            return False
        # On a road or a conveyor, the next object appears behind the last and moves the same way.
        return not all(
            step @ one.velocity < -reach * np.hypot(*one.velocity) for one in (self, later)
        )


def _at_border(box: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """Tell which sides (2, 2) of a box touch the edge of a frame (H, W)."""
    return np.abs(box - [(0, 0), size[1::-1]]) <= BORDER * max(size[:2])
