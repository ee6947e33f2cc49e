"""The file that describes a shot: its frames, their clock, its repairs, and all checksums.

It is the shot's timeline. A checksum within it covers it, so every other file is checked against
something that is known to be intact.
"""

from pathlib import Path
from typing import Any, Literal, Self

from pydantic import BaseModel, ConfigDict, ValidationError

from lrtl.clips.clip_masks import TIMELINE
from lrtl.clips.records import read_json, write_json
from lrtl.clips.shot_data.contacts import changes_of
from lrtl.clips.shot_data.faults import DamageError
from lrtl.clips.shot_data.measures import Changes
from lrtl.files.digests import hash_values

TABLE_ROLE, VIDEO_ROLE, ARCHIVE_ROLE = "table", "video", "repair {}"  # in `Manifest.checksums`


class Repair(BaseModel):
    """A change of ids from a frame on."""

    kind: Literal["swap", "join", "remove"]
    ids: list[int]
    first: str  # the name of that frame

    @property
    def changes(self) -> dict[int, int]:
        """The new number of each id that changes; 0 is none."""
        return changes_of(self.kind, self.ids)

    def __str__(self) -> str:
        return f"--{self.kind} {' '.join(map(str, self.ids))} --from {self.first}"


class _Model(BaseModel):
    def replace(self, **fields: Any) -> Self:
        """Copy it with other values of some fields."""
        return self.model_copy(update=fields)


class Manifest(_Model):
    """The state of a shot's store. The fields from `repairs` on are new in 0.13.0."""

    model_config = ConfigDict(extra="forbid")

    version: str  # the first digits of the checksums of its outlines, and of its clip
    size: tuple[int, int]  # height and width
    ids: list[int]  # the lowest and highest that segmenting gave; empty if it gave none
    sums: str | None  # a hash of the masks' checksums; None if the masks replace the store
    changes: list[tuple[int, list[tuple[int, int]]]] = []  # of ids, each from a frame's index on
    edited: dict[str, str] = {}  # the outlines of edited frames, as the viewer has them
    unknown: list[str] | None = None  # of a converted shot: frames that were edited before that
    repairs: list[Repair] | None = None  # `changes` has those that followed any conversion
    findings: dict[str, Any] | None = None  # of which `objects.json` is a view; since 0.14.0
    checksums: dict[str, str] = {}  # of the shot's other files, by their role
    checksum: str | None = None  # of the rest of the timeline

    @property
    def id_changes(self) -> list[tuple[int, Changes]]:
        """`changes`, with a mapping for each."""
        return [(start, dict(pairs)) for start, pairs in self.changes]


class Timeline(_Model):
    """The frames of a shot and its manifest. The other fields are those of `timeline_of`."""

    model_config = ConfigDict(extra="allow")

    frames: list[str]
    times: list[float] | None = None  # seconds since the clip's first frame
    objects: list[dict[str, Any]] = []
    slots: list[int] | None = None  # see `FrameClock`; empty without gaps, and None before 0.13.0
    repeated: list[tuple[int, int]] | None = None  # spans of frames that only repeat a picture
    no_masks: bool = False
    edits: str = ""  # a hash of the edited masks that the other fields include
    store: Manifest | None = None  # None before 0.12.0

    def with_store(self, **fields: Any) -> Timeline:
        """Copy it with other values of some fields of its manifest."""
        assert self.store is not None
        return self.replace(store=self.store.replace(**fields))


def read_timeline(out: Path, name: str, stage: Path | None = None) -> Timeline | None:
    """Read the timeline of a shot, or the one that a stage has for it; None if there is none.

    Raises:
        DamageError: it is not as it was written.
    """
    if not (path := staged_or_not(out, TIMELINE.format(name), stage)).exists():
        return None
    content = read_json(path)
    try:
        timeline = Timeline.model_validate(content)
    except ValidationError:
        raise DamageError(out, path) from None
    if timeline.store and timeline.store.checksum not in (None, _checksum(content)):
        raise DamageError(out, path)
    return timeline


def write_timeline(root: Path, name: str, timeline: Timeline) -> None:
    """Write the timeline of a shot into an output folder or a stage."""
    content = timeline.model_dump(mode="json", exclude=set() if timeline.store else {"store"})
    if timeline.store:
        content["store"]["checksum"] = _checksum(content)
    write_json(root / TIMELINE.format(name), content)


def staged_or_not(out: Path, file: str, stage: Path | None) -> Path:
    """Find a file of an output folder, or the one that stands in for it in a stage."""
    return stage / file if stage and (stage / file).exists() else out / file


def _checksum(content: dict[str, Any]) -> str:
    return hash_values(content | {"store": content["store"] | {"checksum": None}})
