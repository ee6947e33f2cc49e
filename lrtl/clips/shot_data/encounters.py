"""Tell whether two swaps of a pair are meant for the same encounter.

Only then does the second reverse the first. The viewer's `repairs.js` has the same rule.
"""

from collections.abc import Collection, Mapping
from typing import Any

import numpy as np

from lrtl.clips.distances import MIN_GAP
from lrtl.clips.shot_data.contacts import MAX_SEARCH
from lrtl.clips.shot_data.measures import box_gaps


class Encounters:
    """The listed contacts of two ids, and the frames in which their objects are close.

    Args:
        ids: the pair.
        contacts: a shot's result of `describe_contacts`.
        rows: its `Measures.rows`.
    """

    def __init__(self, ids: Collection[int], contacts: Mapping[str, Any], rows: np.ndarray) -> None:
        listed = zip(contacts.get("uncertain", ()), contacts.get("apart", ()), strict=True)
        self.listed = sorted(apart for (_, _, _, own, *_), apart in listed if {*own} == {*ids})
        self.frames, gaps, sides = box_gaps(*(rows[rows["id"] == number] for number in ids))
        self.is_close = gaps + 1 < MIN_GAP * sides.min(0)

    def are_one(self, one: int, other: int) -> bool:
        """Tell whether swaps from two frames belong to one encounter."""
        early, late = sorted((one, other))
        contacts = self._contact_at(early), self._contact_at(late)
        if None not in contacts:
            return contacts[0] == contacts[1]
        is_close = self.is_close[(early - 1 <= self.frames) & (self.frames <= late + 1)]
        meetings = np.count_nonzero(is_close & ~np.r_[False, is_close[:-1]])
        return bool(late - early <= MAX_SEARCH and meetings < 2)

    def _contact_at(self, frame: int) -> list[int] | None:
        return next((span for span in self.listed if span[0] <= frame <= span[1]), None)
