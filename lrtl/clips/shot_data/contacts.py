"""Tell from the ids before and after an uncertain contact whether it has been repaired.

Repairs count by their combined effect on the ids, so it does not matter which commands made them.
Frames are counted from 0 in their shot.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np

from lrtl.clips.shot_data.measures import Changes, box_gaps

MAX_SEARCH = 250  # frames before and after a contact in which its objects may part
MIN_GAP = 0.25  # between two objects that are apart, as a fraction of the smaller one's length


class Contact(NamedTuple):
    """An uncertain contact of two objects, or a gap of one or two."""

    first: int
    last: int
    swap_from: int  # the frame at which a wrong outcome would begin
    ids: list[int]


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
        `swaps` lists each `Swap`. An empty list is left out.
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
        "uncertain": [[*contact] if t is None else [*contact, t] for contact, t in reviewed],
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


def review_contacts(
    listed: Sequence[Contact],
    repairs: Sequence[tuple[int, Changes]],
    read_rows: Callable[[], np.ndarray],
) -> list[tuple[Contact, int | None]]:
    """Give each contact its ids at `swap_from`, and the frame from which it is repaired, if any.

    Args:
        listed: with the ids that their objects have at `last`, as in `objects.json`.
        repairs: as for `IdHistory`.
        read_rows: gives the `Measures.rows` of the repaired shot. It is called at most once.
    """
    if not (listed and repairs):
        return [(contact, None) for contact in listed]
    history = IdHistory(repairs, (number for contact in listed for number in contact.ids))
    rows = read_rows()
    objects = [np.isin(history.at(contact.last), contact.ids) for contact in listed]
    same_objects: dict[bytes, list[Contact]] = {}
    for contact, own in zip(listed, objects, strict=True):
        same_objects.setdefault(own.tobytes(), []).append(contact)
    reviewed = []
    for contact, own in zip(listed, objects, strict=True):
        ids = {*history.at(contact.swap_from)[own].tolist()} - {0}
        # A join within the contact leaves more objects than it names.
        contact = contact._replace(ids=sorted(ids) if len(ids) == len(contact.ids) else contact.ids)
        starts = _starts_within(contact, history.starts, same_objects[own.tobytes()], rows)
        reviewed.append((contact, _repaired_from(contact, starts, history, own)))
    return reviewed


def _starts_within(
    contact: Contact, starts: np.ndarray, others: Iterable[Contact], rows: np.ndarray
) -> list[int]:
    """Select the starts of repairs from the last frame apart before a contact to the first after.

    A start between two contacts of the same objects belongs to the nearer one.
    """
    earliest = max(contact.first - MAX_SEARCH, 1)  # a swap from frame 0 only renames
    latest = contact.last + MAX_SEARCH
    for other in others:
        if other.last < contact.first:
            earliest = max(earliest, (other.last + contact.first) // 2 + 1)
        if other.first > contact.last:
            latest = min(latest, (contact.last + other.first) // 2)
    near = starts[(earliest <= starts) & (starts <= latest)]
    if not len(near):
        return []
    begin, end = rows["frame"].searchsorted([earliest, latest + 1])
    apart = _frames_apart(rows[begin:end], contact.ids)
    before = apart[apart <= contact.first].max(initial=earliest)
    after = apart[apart >= contact.last].min(initial=latest)
    return near[(before <= near) & (near <= after)].tolist()


def _frames_apart(rows: np.ndarray, ids: list[int]) -> np.ndarray:
    """List the frames that show an object, or two whose boxes are clearly apart."""
    frames, gaps, sides = box_gaps(rows[rows["id"] == ids[0]], rows[rows["id"] == ids[-1]])
    if len(ids) == 1:
        return frames
    return frames[gaps > MIN_GAP * sides.min(0)]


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
