"""Everything about shots whose masks are their only copy, and their conversion into a store.

These are the shots of releases before 0.12.0, masks from elsewhere, and photos. They are read with
a store that knows no frame, so that an export changes no file. `stage_store` converts one.
"""

from collections.abc import Container, Iterator
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from zipfile import BadZipFile, ZipFile

import numpy as np

from lrtl.clips.clip_masks import ARCHIVE, OBJECTS
from lrtl.clips.shot_data.edits import EditedMasks, files_of, mostly_on
from lrtl.clips.shot_data.manifest import Manifest, Timeline
from lrtl.clips.shot_data.mask_folder import MaskFolder
from lrtl.clips.shot_data.measures import Measures
from lrtl.clips.shot_data.store import write_store
from lrtl.clips.shot_data.timeline import timeline_of
from lrtl.datasets.clips import Shot
from lrtl.files.images import has_wide_ids, natural, read_ids
from lrtl.files.whole import SUMS, listed_sums
from lrtl.masks.regions import label_objects
from lrtl.media.edited_masks import WHITE, read_edited
from lrtl.objects.labels import OBJECTS_FILE


class UnconvertedMasks(EditedMasks):
    """The corrected masks of a shot whose store lacks the originals of some frames, or of all."""

    @cached_property
    def is_photo(self) -> bool:
        """Whether it is one image, whose objects are the regions of its mask."""
        folder = self.objects.path
        is_single = len(self.folders) == 1 and len(self.frames) == 1
        return is_single and (folder / OBJECTS_FILE).exists() and not folder.name.endswith(OBJECTS)

    def read(self, only: Container[str] | None = None) -> Iterator[tuple[np.ndarray, np.ndarray]]:
        """Read as `EditedMasks` does, and name the frames whose two masks disagree."""
        self._overruled, self._unchecked = set[str](), set[str]()
        yield from super().read(only)
        other = self.objects.path.name
        overruled = f"these masks disagree with {other} and take precedence"
        self._say(self.foreground, overruled, files_of(self._overruled))
        unknown = f"no {SUMS} shows what was changed, so foreground outside {other} is no object in"
        self._say(self.foreground, unknown, files_of(self._unchecked))

    @cached_property
    def id_bits(self) -> int:
        """The bits with which an id was written. Earlier releases may have used more."""
        needed, names = super().id_bits, self.objects.names - self.objects.edited
        names = names or (() if self.store.manifest.ids else self.objects.names)
        if not names or not has_wide_ids(path := self.objects.file(min(names))):
            return needed
        return max(needed, 16 if read_ids(path).dtype == np.uint16 else 24)

    def _has_ids(self, folder: MaskFolder) -> bool:
        return folder is self.objects and not self.is_photo

    def _read_files(self, index: int, name: str) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
        """Without a frame's original, the mask that was edited decides, and else the foreground."""
        if self.store.knows(name):
            return super()._read_files(index, name)
        ids, covered = self.read_file(self.objects, name)
        foreground, are_ids_edited = covered, name in self.objects.edited
        if len(self.folders) > 1 and name in self.foreground.names:
            _, foreground = self.read_file(self.foreground, name, ids.shape)
            differ = (foreground != covered).any()
            if name in self.foreground.edited or name not in self.objects.names:
                self._overruled |= {name} if are_ids_edited and differ else set()
                covered = foreground & ~self._unlabelled(index, foreground, covered)
            elif are_ids_edited:
                foreground = covered | self._unlabelled(index, foreground, covered)
            elif (covered & ~foreground).any():  # changed, although no checksum shows it
                self._overruled.add(name)
                covered = foreground
            elif differ and not self.foreground.has_checksums:
                self._unchecked.add(name)
        ids = ids * covered
        return _photo_ids(ids, covered) if self.is_photo else ids, foreground, covered

    def _unlabelled(self, index: int, mask: np.ndarray, covered: np.ndarray) -> np.ndarray:
        """Estimate what had no id in an edited frame's foreground (H, W).

        That is what a repair removed, and regions that mostly lie on foreground without an id in
        an unchanged frame before or after it.
        """
        seen_ids, seen_mask = self._last_seen(self.frames[index], mask.shape)
        removed = self._removed(self.frames[index], mask.shape) | (seen_mask & (seen_ids == 0))
        blank = removed.copy()
        for name in self.frames[max(index - 1, 0) : index + 2]:
            if all(f.is_recorded(name) and name not in f.edited for f in self.folders):
                foreground, objects = (self.read_file(folder, name)[1] for folder in self.folders)
                blank |= foreground & ~objects if foreground.shape == mask.shape else False
        return (removed & mask & ~covered) | mostly_on(blank, mask, covered)

    def _removed(self, name: str, size: tuple[int, ...]) -> np.ndarray:
        """Find the pixels (H, W) that a repair of 0.11.0 removed, which archived the id files."""
        removed, context = np.zeros(size, bool), self.context
        for number, repair in enumerate(context.repairs(), 1):
            if repair.kind != "remove" or natural(name) < natural(repair.first):
                continue
            with (
                suppress(OSError, KeyError, ValueError, BadZipFile),
                ZipFile(context.out / ARCHIVE.format(context.name, number)) as archive,
                TemporaryDirectory() as folder,
            ):
                file = Path(archive.extract(f"{name}.png", folder))
                known = context.listed_ids() | {*repair.ids}
                ids, _ = read_edited(file, known.copy, self.id_bits)
                removed |= ids == repair.ids[0]
        return removed


def timeline_of_masks(masks: EditedMasks) -> Timeline:
    """Summarise a shot whose release stored no timeline.

    Raises:
        ValueError: there are no masks, or one is damaged.
    """
    if not masks.frames:
        raise ValueError(f"{masks.objects.path} has no masks; remove it to have it made again")
    height, width = masks.size(masks.frames[0])
    measures = masks.measure(masks.frames)
    return Timeline(**timeline_of(measures, masks.frames, None, height * width))


def stage_store(
    stage: Path, masks: EditedMasks, frames: list[str], shot: Shot
) -> tuple[Manifest, Measures]:
    """Stage a store that has a shot's masks as they are now, and so with all repairs so far."""
    read = masks.read_all(frames, (shot.height, shot.width))
    manifest, measures = write_store(stage, shot, read)
    unknown = [frame for frame in frames if frame in masks.changed]
    return manifest.replace(ids=masks.store.manifest.ids, unknown=unknown), measures


def listed_id_range(findings: dict[str, Any]) -> list[int]:
    """Find the lowest and highest id that an `objects.json` lists or has repaired, if any."""
    repaired = (repair["ids"] for repair in findings.get("repairs", ()))
    numbers = {*map(int, findings.get("found", ()))}.union(*repaired)
    return [min(numbers), max(numbers)] if numbers else []


def sums_before_repair(folder: MaskFolder, extracted: Path, files: set[str]) -> dict[str, str]:
    """Find the checksums of a folder of ids once a repair of 0.11.0 is undone.

    Args:
        folder: the folder as it is now. Later repairs may have encoded any file anew.
        extracted: has the archive of that repair, with the checksums of its time.
        files: the masks in the archive.
    """
    archived = listed_sums(extracted / SUMS) or {}
    (extracted / SUMS).unlink()
    return folder.sums | {file: archived[file] for file in files if file in archived}


def _photo_ids(ids: np.ndarray, covered: np.ndarray) -> np.ndarray:
    """Number the objects in a photo's mask (H, W). Those that a user recoloured keep their ids."""
    is_recoloured = (ids > 1) & (ids != WHITE)
    objects, taken = label_objects(covered & ~is_recoloured), np.unique(ids[is_recoloured])
    free = np.setdiff1d(np.arange(objects.max() + len(taken) + 1), taken)
    return np.where(is_recoloured, ids, free[objects])
