"""The place and size of each object in each frame, from which tables and timelines are made."""

from array import array
from collections.abc import Iterable, Mapping
from typing import NamedTuple, Self

import numpy as np

from lrtl.clips.regions import Region, regions_of, touching_pairs
from lrtl.clips.shot_data.outlines import trace

FIELDS = ("frame", "id", "x", "y", "left", "top", "width", "height", "area")
ROW = np.dtype([(name, "<i4") for name in FIELDS])
SUBPIXELS = 100  # units of x and y in a pixel
MAX_UNLABELLED = 0.2  # fraction of a frame's foreground that may lack an id without a notice

Changes = Mapping[int, int]  # the new number of each id that changes; 0 is none


class Masks(NamedTuple):
    """The foreground and the ids (H, W) of a frame, and its objects."""

    mask: np.ndarray
    ids: np.ndarray
    regions: list[Region]
    with_unlabelled: list[Region]  # those, after one of the id 0 for any other foreground
    foreground: int  # pixels

    @classmethod
    def of(cls, ids: np.ndarray, mask: np.ndarray) -> Self:
        """Find the objects of a frame."""
        regions, foreground, rest = regions_of(ids), int(np.count_nonzero(mask)), []
        if foreground != sum(region.area for region in regions):
            rest = regions_of(((mask > 0) & (ids == 0)).view(np.uint8))
        return cls(
            mask, ids, regions, [*(one._replace(id=0) for one in rest), *regions], foreground
        )

    def outline(self) -> str:
        """Encode both masks as a line of `lrtl.clips.shot_data.outlines`."""
        return trace(self.with_unlabelled)


class Measures(NamedTuple):
    """The measurements of F frames, which are counted from 0."""

    rows: np.ndarray  # (n,) of `ROW`, ordered by frame and id
    contacts: np.ndarray  # (m, 3) a frame, and two ids that touch in it
    foreground: np.ndarray  # (F,) pixels

    @classmethod
    def of(cls, frames: Iterable[Masks]) -> Self:
        """Measure frames."""
        rows, contacts, foreground = array("i"), array("i"), array("i")
        for t, masks in enumerate(frames):
            foreground.append(masks.foreground)
            for region in masks.regions:
                centre = (round(SUBPIXELS * round(value, 2)) for value in region.centre)
                rows.extend([t, region.id, *centre, *region.box, region.area])
            for pair in touching_pairs(masks.regions):
                contacts.extend([t, *pair])
        table = np.array(rows, "<i4").view(ROW)
        return cls(table, np.array(contacts, np.int32).reshape(-1, 3), np.array(foreground))

    def replaced(self, frames: Iterable[int], other: Measures) -> Measures:
        """Take the measurements of some frames from `other`, which has only those."""
        places = np.fromiter(frames, int)
        if not len(places):
            return self
        foreground = self.foreground.copy()
        foreground[places] = other.foreground
        moved = other.moved(places, len(foreground))
        rows = np.concatenate([self.rows[~np.isin(self.rows["frame"], places)], moved.rows])
        contacts = np.vstack([self.contacts[~np.isin(self.contacts[:, 0], places)], moved.contacts])
        return Measures(_ordered(rows), contacts, foreground)

    def moved(self, places: np.ndarray, length: int) -> Measures:
        """Give the frames other places (F,) among `length` frames; those at -1 are left out."""
        rows, contacts = self.rows.copy(), self.contacts.copy()
        rows["frame"] = places[rows["frame"]]
        contacts[:, 0] = places[contacts[:, 0]]
        foreground = np.zeros(length, int)
        foreground[places[places >= 0]] = self.foreground[places >= 0]
        return Measures(rows[rows["frame"] >= 0], contacts[contacts[:, 0] >= 0], foreground)

    def relabelled(self, repairs: Iterable[tuple[int, Changes]]) -> Measures:
        """Change ids, each time from a frame on. Joined objects keep their separate rows."""
        rows, contacts = self.rows.copy(), self.contacts.copy()
        frames, ids = rows["frame"].copy(), rows["id"].copy()
        for start, changes in repairs:
            later = frames.searchsorted(start)
            ids[later:] = relabel(ids[later:], changes)
            is_later = contacts[:, 0] >= start
            contacts[is_later, 1:] = relabel(contacts[is_later, 1:], changes)
        rows["id"] = ids
        return Measures(_ordered(rows[ids > 0]), contacts[contacts[:, 1:].all(1)], self.foreground)

    def rows_of(self, ids: Iterable[int], start: int = 0) -> np.ndarray:
        """Select the rows of some objects from a frame on."""
        return self.rows[np.isin(self.rows["id"], [*ids]) & (self.rows["frame"] >= start)]

    def in_contact(self) -> np.ndarray:
        """Tell for each row whether its object touches another."""
        touching = _keys(self.contacts[:, :1], self.contacts[:, 1:])
        return np.isin(_keys(self.rows["frame"], self.rows["id"]), touching)

    def count_unlabelled(self) -> int:
        """Count the frames in which much foreground belongs to no object."""
        labelled = np.bincount(self.rows["frame"], self.rows["area"], len(self.foreground))
        return int(np.count_nonzero(lacks_ids(self.foreground, labelled)))


def lacks_ids(foreground: np.ndarray | int, labelled: np.ndarray | int) -> np.ndarray:
    """Tell whether much of a frame's foreground belongs to no object, given both in pixels."""
    return np.asarray(foreground - labelled > MAX_UNLABELLED * foreground)


def relabel(ids: np.ndarray, changes: Changes) -> np.ndarray:
    """Change some ids in an array, all at once, into int32."""
    new = ids.astype(np.int32)
    for old, number in changes.items():
        new[ids == old] = number
    return new


def _keys(frames: np.ndarray, ids: np.ndarray) -> np.ndarray:
    return frames.astype(np.int64) << 32 | ids


def _ordered(rows: np.ndarray) -> np.ndarray:
    return rows[np.argsort(_keys(rows["frame"], rows["id"]), kind="stable")]


def box_gaps(one: np.ndarray, other: np.ndarray) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Compare the `Measures.rows` of two objects.

    Returns:
        The frames (n,) that show both, the gaps (n,) between their boxes, and the longer sides
        (2, n) of those boxes, in pixels.
    """
    frames, in_one, in_other = np.intersect1d(one["frame"], other["frame"], return_indices=True)
    boxes = np.stack([one[in_one], other[in_other]])
    corners = np.stack([boxes["left"], boxes["top"]])  # (axis, object, frame)
    sides = np.stack([boxes["width"], boxes["height"]])
    gaps = (corners.max(1) - (corners + sides).min(1)).max(0)
    return frames, gaps, sides.max(0)
