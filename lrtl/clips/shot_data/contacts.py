"""Tell from the ids before and after an uncertain contact whether it has been repaired.

Repairs count by their combined effect on the ids, so it does not matter which commands made them.
Frames are counted from 0 in their shot.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np

from lrtl.clips.distances import MIN_GAP
from lrtl.clips.shot_data.measures import Changes, box_gaps

MAX_SEARCH = 250  # frames before and after a contact in which its objects may part


class Contact(NamedTuple):
    """An uncertain contact of two objects, or a gap of one or two."""

    first: int
    last: int
    swap_from: int  # the frame at which a wrong outcome would begin
    ids: list[int]


class Review(NamedTuple):
    """A contact with the two frames that the viewer shows for it, whose ids decide its state."""

    contact: Contact
    before: int
    after: int
    repaired_from: int | None


class Swap(NamedTuple):
    """A frame at which an object's id passes to another object."""

    frame: int
    old: int
    new: int


class IdHistory:
    """The ids that repairs have given to the objects of a shot, in each of its frames.

    Args:
        repairs: the first frame and the changes of each, in the order in which they were made.
        ids: of further objects to follow.
    """

    def __init__(self, repairs: Sequence[tuple[int, Changes]], ids: Iterable[int] = ()) -> None:
        named = {number for _, changes in repairs for pair in changes.items() for number in pair}
        self.starts = np.unique([start for start, _ in repairs]).astype(int)
        # A column for each object. The first row is before all starts, and each start adds one.
        self.table = np.tile(sorted({*named, *ids} - {0}), (len(self.starts) + 1, 1))
        for start, changes in repairs:
            later = self.table[self.starts.searchsorted(start, "right") :]
            for places, new in [(later == old, new) for old, new in changes.items()]:
                later[places] = new

    def at(self, frame: int) -> np.ndarray:
        """Return the id of each object in a frame; 0 is none."""
        return self.table[self.starts.searchsorted(frame, "right")]

    def swaps(self) -> list[Swap]:
        """List where objects exchange ids, in both directions. Joins and removals are none."""
        found = set[Swap]()
        for n, start in enumerate(self.starts.tolist()):
            before, after = self.table[n : n + 2]
            moves = (before != after) & (before > 0) & (after > 0) & np.isin(before, after)
            pairs = zip(before[moves].tolist(), after[moves].tolist(), strict=True)
            found |= {Swap(start, old, new) for old, new in pairs}
        return sorted(found)


def describe_contacts(
    about: Mapping[str, Any], frames: Sequence[str], read_rows: Callable[[], np.ndarray]
) -> dict[str, Any]:
    """Give the keys of a shot's summary that tell the viewer about its contacts and swaps.

    Args:
        about: its `objects.json`.
        frames: their names.
        read_rows: as for `review_contacts`.

    Returns:
        `uncertain` lists each `Contact`, and behind a repaired one the frame from which it is so.
        `apart` has the frames before and after each. `swaps` lists each `Swap`.
        An empty list is left out.
    """
    uncertain, done = about.get("uncertain", ()), about.get("repairs", ())
    index = {name: t for t, name in enumerate(frames)} if uncertain or done else {}
    listed = [
        Contact(
            index[entry["first"]], index[entry["last"]], index[entry["swap_from"]], entry["ids"]
        )
        for entry in uncertain
    ]
    repairs = [(index[entry["first"]], changes_of(entry["kind"], entry["ids"])) for entry in done]
    reviewed = review_contacts(listed, repairs, read_rows)
    keys = {
        "uncertain": [[*contact] if t is None else [*contact, t] for contact, _, _, t in reviewed],
        "apart": [[one.before, one.after] for one in reviewed],
        "swaps": [[*swap] for swap in IdHistory(repairs).swaps()],
    }
    return {key: value for key, value in keys.items() if value}


def count_open(summary: Mapping[str, Any]) -> int:
    """Count the contacts and gaps in a result of `describe_contacts` that are not repaired."""
    return sum(len(entry) == len(Contact._fields) for entry in summary.get("uncertain", ()))


def changes_of(kind: str, ids: Sequence[int]) -> dict[int, int]:
    """Give the new number of each id that a swap, a join or a removal changes; 0 is none."""
    one, other = ids[0], ids[-1]
    return {"swap": {one: other, other: one}, "join": {other: one}, "remove": {one: 0}}[kind]


def find_reversed(
    repairs: Sequence[tuple[int, Changes]], are_one: Callable[[int, int], bool] = lambda *_: True
) -> int | None:
    """Find the nearest swap in force that the last of some repairs takes back, if there is one.

    Args:
        repairs: as for `IdHistory`.
        are_one: tells whether swaps from two frames are meant for the same encounter.

    >>> swap, other = changes_of("swap", [1, 2]), changes_of("swap", [3, 4])
    >>> find_reversed([(10, swap), (5, other), (30, swap)]), find_reversed([(10, swap), (5, other)])
    (0, None)
    """
    *earlier, (start, changes) = repairs
    if {*changes} != {*changes.values()}:  # a join or a removal
        return None
    named = {number for _, one in repairs for pair in one.items() for number in pair}
    history = IdHistory(earlier, named)
    own = np.isin(history.at(start), [*changes])

    def exchanges(before: np.ndarray, after: np.ndarray) -> bool:
        return {*before[own]} == {*after[own]} and bool((before != after)[own].all())

    frames = [t for t in history.starts.tolist() if exchanges(history.at(t - 1), history.at(t))]
    for frame in sorted((t for t in frames if are_one(t, start)), key=lambda t: abs(t - start)):
        for n in (n for n in reversed(range(len(earlier))) if earlier[n][0] == frame):
            if exchanges(*(IdHistory(earlier[:end], named).at(frame) for end in (n, n + 1))):
                return n
    return None


def review_contacts(
    listed: Sequence[Contact],
    repairs: Sequence[tuple[int, Changes]],
    read_rows: Callable[[], np.ndarray],
) -> list[Review]:
    """Review contacts, and give each its ids at `swap_from`.

    Args:
        listed: with the ids that their objects have at `last`, as in `objects.json`.
        repairs: as for `IdHistory`.
        read_rows: gives the `Measures.rows` of the repaired shot. It is called at most once.
    """
    if not listed:
        return []
    history = IdHistory(repairs, (number for contact in listed for number in contact.ids))
    rows = read_rows()
    objects = [np.isin(history.at(contact.last), contact.ids) for contact in listed]
    same_objects: dict[bytes, list[Contact]] = {}
    for contact, own in zip(listed, objects, strict=True):
        same_objects.setdefault(own.tobytes(), []).append(contact)
    spans = {key: np.array([one[:2] for one in some]) for key, some in same_objects.items()}
    reviewed = []
    for contact, own in zip(listed, objects, strict=True):
        before, after = _frames_apart(contact, spans[own.tobytes()], history, rows)
        ids = {*history.at(contact.swap_from)[own].tolist()} - {0}
        # A join within the contact leaves more objects than it names.
        contact = contact._replace(ids=sorted(ids) if len(ids) == len(contact.ids) else contact.ids)
        reviewed.append(Review(contact, before, after, None))
    ends = {(own.tobytes(), one.after) for own, one in zip(objects, reviewed, strict=True)}
    for n, (own, (contact, before, after, _)) in enumerate(zip(objects, reviewed, strict=True)):
        # A swap from the frame before is meant for this contact, unless it ends another.
        is_swapped = before > 0 and (history.at(before - 1) != history.at(before))[own].any()
        before -= bool(is_swapped) and (before == after or (own.tobytes(), before) not in ends)
        starts = history.starts[(before < history.starts) & (history.starts <= after)].tolist()
        reviewed[n] = Review(contact, before, after, _repaired_from(contact, starts, history, own))
    return reviewed


def _frames_apart(
    contact: Contact, spans: np.ndarray, history: IdHistory, rows: np.ndarray
) -> tuple[int, int]:
    """Find the last frame before a contact in which its objects are apart, and the first after.

    The search ends at their other contacts, whose first and last frames are in `spans` (n, 2).
    Where they never part, it gives the frame in which they are furthest apart.
    """
    earlier, later = spans[spans[:, 1] < contact.first, 1], spans[spans[:, 0] > contact.last, 0]
    earliest = earlier.max(initial=contact.first - MAX_SEARCH)
    latest = later.min(initial=contact.last + MAX_SEARCH)
    begin, end = rows["frame"].searchsorted([earliest, latest + 1])
    frames, gaps = _gaps(rows[begin:end], contact, history)

    def search(start: int, is_on_side: np.ndarray, neighbour: int | None) -> int:
        candidates, own = frames[is_on_side], gaps[is_on_side]
        if not len(candidates):
            return start
        if own.max() >= MIN_GAP:
            candidates, target = candidates[own >= MIN_GAP], start
        else:  # two contacts then agree on the frame between them
            candidates = candidates[own == own.max()]
            target = start if neighbour is None else (start + neighbour) // 2
        return int(candidates[np.abs(candidates - target).argmin()])

    return (
        search(contact.first, frames <= contact.first, earliest if len(earlier) else None),
        search(contact.last, frames >= contact.last, latest if len(later) else None),
    )


def _gaps(rows: np.ndarray, contact: Contact, history: IdHistory) -> tuple[np.ndarray, np.ndarray]:
    """List the frames that show a contact's objects, and their gaps in lengths of the smaller."""
    ids_in_rows = history.table[history.starts.searchsorted(rows["frame"], "right")]
    one, other = (
        rows[(ids_in_rows[:, history.at(contact.last) == number] == rows["id"][:, None]).any(1)]
        for number in (contact.ids[0], contact.ids[-1])
    )
    frames, gaps, sides = box_gaps(one, other)
    distances = (gaps + 1) / sides.min(0)  # between the centres of their nearest pixels
    return frames, distances if len(contact.ids) > 1 else np.full(len(frames), np.inf)


def _repaired_from(
    contact: Contact, starts: list[int], history: IdHistory, own: np.ndarray
) -> int | None:
    """Find the last of some starts that changes a contact's outcome; None if it is as it was."""
    changing = [t for t in starts if (history.at(t - 1) != history.at(t))[own].any()]
    if not changing:
        return None
    before = history.at(changing[0] - 1)[own].tolist()
    after = history.at(changing[-1])[own].tolist()
    if before == after:
        return None
    if len(contact.ids) == 1:
        return changing[-1]
    direct = [t for t in changing if _passes_among(history.at(t - 1)[own], history.at(t)[own])]
    if {*before} == {*after}:
        return (direct or changing)[-1]
    # One of them was swapped with a third object, which decides nothing between these two.
    return direct[-1] if len(direct) % 2 else None


def _passes_among(before: np.ndarray, after: np.ndarray) -> bool:
    """Tell whether one of some objects takes over an id that another of them gives up."""
    changed = before != after
    return bool(np.isin(after[changed], before[changed & (before > 0)]).any())
