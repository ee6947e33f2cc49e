"""`ShotData`, through which exports, repairs, the viewer and collections read a shot's files."""

from collections.abc import Callable, Container, Iterator
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import Any

import numpy as np

from lrtl.clips.clip_masks import (
    MADE_OF,
    NO_MASKS,
    OBJECTS,
    OUTLINES,
    PLAIN,
    RECORD,
    TIMELINE,
    has_masks,
    read_sources,
)
from lrtl.clips.records import read_json, read_record
from lrtl.clips.shot_data.conversion import UnconvertedMasks, listed_id_range, timeline_of_masks
from lrtl.clips.shot_data.edits import Context, EditedMasks, edits_of
from lrtl.clips.shot_data.faults import DamageError, UnfinishedError
from lrtl.clips.shot_data.manifest import (
    Manifest,
    Repair,
    Timeline,
    read_timeline,
    staged_or_not,
    write_timeline,
)
from lrtl.clips.shot_data.mask_folder import MaskFolder, checksum_of_masks
from lrtl.clips.shot_data.measures import Measures
from lrtl.clips.shot_data.store import Store, check_outlines
from lrtl.compat.outputs import PREDICTED
from lrtl.datasets.clips import Shot
from lrtl.files.digests import hash_values
from lrtl.files.images import natural
from lrtl.files.whole import SUMS, has_checksum, listed_sums
from lrtl.objects.labels import OBJECTS_FILE

REVISION_DIGITS = 12
VIEWER_FIELDS = {"version", "size", "changes", "edited"}  # of the manifest


class ShotData:
    """The results of one shot. Each file is verified when it is first needed.

    Any member may therefore raise `DamageError`. The modules `updating`, `repairing` and `mending`
    change a shot, through a stage of `staging`.

    Args:
        out: the folder around its masks, which is usually an output folder.
        name: of the shot.
        stage: has files that stand in for those of `out`.
        found: its folder of masks, if it may have only one.
        is_frame: tells whether its clip has a frame of a name. With it, edits are also printed.
        trusts_dates: see `MaskFolder`.
    """

    def __init__(
        self,
        out: Path,
        name: str,
        stage: Path | None = None,
        *,
        found: Path | None = None,
        is_frame: Callable[[str], bool] | None = None,
        trusts_dates: bool = True,
    ) -> None:
        self.out, self.name, self.stage = out, name, stage
        self.pair = out / name, out / f"{name}{OBJECTS}"
        self.is_frame, self._found, self._trusts_dates = is_frame, found, trusts_dates

    @cached_property
    def timeline(self) -> Timeline | None:
        """Its frames and their times; None for masks from elsewhere, or of an early release."""
        timeline = read_timeline(self.out, self.name, self.stage)
        if timeline and timeline.store:
            return timeline
        record = self.out / RECORD.format(self.name)
        is_finished = "shot" in (stored := read_json(record))
        is_bare = (self.pair[0] / NO_MASKS).exists()
        if is_bare and record.exists() and not is_finished:
            raise UnfinishedError(f"{self.pair[0]} is unfinished; repeat its command")
        had_store = is_finished and (self.out / OUTLINES.format(self.name)).exists()
        is_staged = self.stage and (self.stage / TIMELINE.format(self.name)).exists()
        if is_bare or (had_store and not is_staged) or (stored.get("has_store") and not timeline):
            raise DamageError(self.out, self.out / TIMELINE.format(self.name))
        return timeline

    @property
    def manifest(self) -> Manifest | None:
        """The state of its store; None if its release wrote none."""
        return self.timeline.store if self.timeline else None

    @cached_property
    def record(self) -> dict[str, Any]:
        """The frames and settings of which it was made; empty for an early release."""
        path = staged_or_not(self.out, RECORD.format(self.name), self.stage)
        if (record := read_record(path)) is None or (self._is_recent and not path.exists()):
            raise DamageError(self.out, path)
        return record

    @cached_property
    def findings(self) -> dict[str, Any]:
        """The content of its `objects.json`, which was the only copy before 0.14.0."""
        if self.manifest and self.manifest.findings is not None:
            return self.manifest.findings
        if damage := self.findings_damage:
            raise damage
        return read_json(self._findings_file)

    @property
    def findings_damage(self) -> DamageError | None:
        """The error if its `objects.json` is not as it was written."""
        path, expected = self._findings_file, self._findings_checksum
        return (
            DamageError(self.out, path) if expected and not has_checksum(path, expected) else None
        )

    @cached_property
    def repairs(self) -> list[Repair]:
        """Its repairs, the earliest first."""
        if self.manifest and self.manifest.repairs is not None:
            return self.manifest.repairs
        return [Repair(**repair) for repair in read_json(self._findings_file).get("repairs", ())]

    @cached_property
    def id_range(self) -> list[int]:
        """The lowest and highest id that segmenting gave it; empty if it gave none."""
        return self.manifest.ids if self.manifest else listed_id_range(self.findings)

    @property
    def lists_ids(self) -> bool:
        """Whether lrtl has given it its ids, so that `id_range` is known."""
        return bool(self._findings_checksum) or self._findings_file.exists()

    @property
    def has_masks(self) -> bool:
        """Whether its store has a view as PNG files, which `--no-masks` omits."""
        return not (self.timeline and self.timeline.no_masks)

    @cached_property
    def is_paired(self) -> bool:
        """Whether it has a folder of ids beside its foreground."""
        is_clip = self.timeline is not None and len(self.timeline.frames) > 1
        is_alone = any((self.pair[0] / file).exists() for file in (OBJECTS_FILE, PREDICTED))
        is_clip &= self._is_recent or not is_alone  # as `lrtl predict` wrote clips up to 0.9.0
        has_pair = not self.has_masks or (is_clip and self.manifest is not None)
        return has_pair or all(map(has_masks, self.pair))

    @property
    def is_stored(self) -> bool:
        """Whether its masks are read from its store, and not from its PNG files alone."""
        return bool(self.masks.store.frames)

    @cached_property
    def masks(self) -> EditedMasks:
        """The reader of its corrected masks."""
        paths = self.pair if self.is_paired else [self._found or self._only_folder]
        staged = (self.stage and self.stage / path.name for path in paths)
        folders = [MaskFolder(*own, self._trusts_dates) for own in zip(paths, staged, strict=True)]
        known = {*self.timeline.frames} if self.timeline else ()
        context = Context(
            self.out,
            self.name,
            self.is_frame or known.__contains__,
            self._listed_ids,
            lambda: self.repairs,
            self._siblings,
            is_quiet=self.is_frame is None,
        )
        store = self._open_store(folders) or Store.empty(self.id_range)
        has_originals = store.manifest.unknown is None and not any(f.unrecorded for f in folders)
        return (EditedMasks if has_originals else UnconvertedMasks)(store, folders, context)

    @property
    def frames(self) -> list[str]:
        """The frames that have masks, in order."""
        return self.masks.frames

    def read(self) -> Iterator[tuple[np.ndarray, np.ndarray]]:
        """Yield the ids (H, W) and the foreground (H, W) bool of each of `frames`."""
        return self.masks.read()

    def size(self, frame: str) -> tuple[int, int]:
        """Return the height and width of a frame."""
        return self.masks.size(frame)

    def measure(self, frames: list[str] | None = None) -> Measures:
        """Measure the objects of `frames`, or of others in order; deleted frames are empty."""
        return self.masks.measure(self.frames if frames is None else frames)

    def stored_rows(self) -> np.ndarray:
        """Return `Measures.rows` with its repairs, and read no mask; empty without a store."""
        return (self._store.measures if self.manifest else Measures.of(())).rows

    def unrepaired(self) -> Measures:
        """Return its measurements before any repair or edit; empty without a store."""
        return self._store.first if self.manifest else Measures.of(())

    def video_in(self, root: Path) -> Path:
        """Name the viewer's video of it, in its output folder or in a stage."""
        return root / PLAIN.format(self.name)

    def times(self) -> dict[str, float]:
        """Map its frames to their seconds since the clip's first frame, if it has stored any."""
        if not (self.timeline and self.timeline.times):
            return {}
        return dict(zip(self.timeline.frames, self.timeline.times, strict=False))

    @property
    def counts_gaps_as_steps(self) -> bool:
        """Whether 0.11.0 made it, which stored a folder's frame counts in place of times."""
        is_converted = not self.manifest or self.manifest.unknown is not None
        return is_converted and not self._is_recent

    def repeated(self) -> set[str] | None:
        """Name the frames that only repeat a picture; None if its release did not record them."""
        if not self.timeline or (spans := self.timeline.repeated) is None:
            return None
        return {name for first, last in spans for name in self.timeline.frames[first : last + 1]}

    def positions(self) -> dict[str, int]:
        """Map its frames to the positions that they had in its clip, if that is recorded."""
        names = self.timeline.frames if self.timeline else []
        numbers = Shot.from_json(self.record["shot"]).numbers if "shot" in self.record else ()
        return dict(zip(names, numbers, strict=True)) if len(names) == len(numbers) else {}

    def ids(self) -> set[int]:
        """Find the ids that an export would have."""
        timeline = self.stored_timeline()
        if self.is_edited():
            return {*self.measure(timeline.frames).rows["id"].tolist()}
        return {listed["id"] for listed in timeline.objects}

    def stored_timeline(self) -> Timeline:
        """Return its timeline, which is first written if its release wrote none."""
        if not (timeline := self.timeline):
            timeline = self.timeline = timeline_of_masks(self.masks)
            write_timeline(self.stage or self.out, self.name, timeline)
        return timeline

    def summary(self) -> dict[str, Any]:
        """Describe its frames and objects for the viewer."""
        timeline = self.stored_timeline()
        summary = timeline.model_dump(mode="json", exclude={"slots", "repeated", "edits", "store"})
        if manifest := timeline.store:
            check_outlines(self.out, self.name, manifest, self.stage)
            summary["store"] = manifest.model_dump(mode="json", include=VIEWER_FIELDS)
        # In the addresses of pictures, so that no browser shows earlier ones from its cache.
        revision = hash_values([summary.get("store"), timeline.edits])[:REVISION_DIGITS]
        return summary | {"revision": revision}

    def check_index(self, indexed: Container[str]) -> None:
        """Raise DamageError if its folder's index has lost it, given the shots in that index."""
        index = self.out / MADE_OF
        is_recent = self._is_recent
        if self.name not in indexed and (is_recent or ("shot" in self.record and index.exists())):
            raise DamageError(self.out, index)

    def is_edited(self) -> bool:
        """Tell whether its masks were edited since its timeline was written."""
        return edits_of(self.masks) != (self.timeline.edits if self.timeline else "")

    @cached_property
    def _store(self) -> Store:
        assert self.timeline is not None and self.manifest is not None
        return Store.open(self.out, self.name, self.timeline.frames, self.manifest, self.stage)

    @property
    def _is_recent(self) -> bool:
        """Whether 0.13.0 or a later release segmented it, which writes all its files at once."""
        return self.timeline is not None and self.timeline.slots is not None

    @property
    def _only_folder(self) -> Path:
        return self.pair[1] if has_masks(self.pair[1]) else self.pair[0]

    @property
    def _findings_file(self) -> Path:
        has_ids = self.pair[1].is_dir() or self.is_paired
        folder = self.pair[1] if has_ids else self._found or self.pair[0]
        return staged_or_not(self.out, f"{folder.name}/{OBJECTS_FILE}", self.stage)

    @property
    def _findings_checksum(self) -> str | None:
        if not (manifest := self.manifest):
            return None
        if manifest.checksum:
            return manifest.checksums.get(OBJECTS_FILE)
        return (listed_sums(self._findings_file.with_name(SUMS)) or {}).get(OBJECTS_FILE)

    def _listed_ids(self) -> set[int]:
        with suppress(ValueError):  # a store has them too
            return {*map(int, self.findings.get("found", ()))}
        return set()

    def _siblings(self) -> dict[str, list[int]]:
        sources = read_sources(self.out)
        names = {name for name in sources if sources[name] == sources.get(self.name)} - {self.name}
        ranges = {name: ShotData(self.out, name).id_range for name in names}
        ranges[self.name] = self.id_range
        return {name: ranges[name] for name in sorted(ranges, key=natural)}

    def _open_store(self, folders: list[MaskFolder]) -> Store | None:
        """Open its store, unless its masks are to be read in place of that."""
        if not (self.timeline and (manifest := self.manifest) and manifest.sums):
            return None
        frames = self.timeline.frames
        has_sums = checksum_of_masks(folder.sums for folder in folders) == manifest.sums
        if not self.is_paired:
            if len(frames) == 1 and not has_sums and self._is_recent:  # a photo
                folders[0].compare(frames, lambda name: self._store.masks(name)[1])
            return None
        if has_sums and any(folder.names and not folder.has_checksums for folder in folders):
            return None  # they had none when it was converted
        try:
            store = self._store
        except DamageError:
            is_copy = has_sums and all(f.names and not f.edited for f in folders)
            if is_copy:
                return None
            raise
        for folder, part in zip(folders, (1, 0), strict=True):
            if not folder.names:
                folder.omit()
            elif not has_sums:
                folder.compare(frames, lambda name, part=part: store.masks(name)[part])
        return store
