"""Read the masks of a shot together with the corrections that a user made to them.

A shot has two folders of masks: its foreground, and the same with object ids. A user may edit
either. Their checksums tell which one changed, and that one decides what the frame contains.
"""

import os
from collections.abc import Callable, Iterator
from functools import cached_property
from pathlib import Path

import numpy as np
from scipy import ndimage

from lrtl.clips.clip_masks import OBJECTS, Clip
from lrtl.clips.records import read_json
from lrtl.clips.timeline import lacks_ids
from lrtl.figures.overlays import object_areas
from lrtl.files.images import has_wide_ids, natural, open_image, read_ids, read_mask
from lrtl.files.whole import SUMS, check_record
from lrtl.masks.regions import label_objects, region_means
from lrtl.media.edited_masks import WHITE, read_edited
from lrtl.objects.labels import OBJECTS_FILE

NAMED = 5  # files that a message lists


class MaskFolder:
    """The masks in a folder by frame name, and how they differ from its checksums."""

    def __init__(self, path: Path) -> None:
        self.path = path
        visible = [name for name in os.listdir(path) if not name.startswith(".")]
        self.names = {name.removesuffix(".png") for name in visible if name.endswith(".png")}
        faults = {file.name: fault for file, fault in check_record(path / SUMS)}
        self.has_checksums = SUMS not in faults
        masks = {name[:-4]: fault for name, fault in faults.items() if name.endswith(".png")}
        self.deleted = {name for name, fault in masks.items() if fault == "missing"}
        self.unrecorded = self.names - masks.keys()
        damaged = {name for name, fault in masks.items() if fault == "damaged"}
        self.edited = damaged | self.unrecorded if self.has_checksums else set()
        added = [path / name for name in visible if name not in faults and name != SUMS]
        self.added = added if self.has_checksums else []

    def file(self, name: str) -> Path:
        """Return the path of a frame's mask."""
        return self.path / f"{name}.png"

    def is_recorded(self, name: str) -> bool:
        """Tell whether a frame's mask exists and has a checksum."""
        return name in self.names and name not in self.unrecorded


class ShotMasks:
    """The corrected masks of one shot.

    Args:
        clip: the shot, as `find_clips` returns it.
        is_frame: tells whether the source has a frame of a name. It decides about added files.
        is_quiet: whether nothing is printed about the corrections.
        ids: a folder that stands in for the shot's folder of ids.
    """

    def __init__(
        self,
        clip: Clip,
        is_frame: Callable[[str], bool],
        is_quiet: bool = False,
        ids: Path | None = None,
    ) -> None:
        self.name, found, self.is_quiet = clip.name, clip.masks[0].parent, is_quiet
        pair = [found.absolute().with_name(clip.name + end) for end in ("", OBJECTS)]
        pair[1] = ids or pair[1]
        paired = all(any(folder.glob("[!.]*.png")) for folder in pair)
        self.folders = [MaskFolder(path) for path in (pair if paired else [found])]
        self.foreground, self.objects = self.folders[0], self.folders[-1]
        names = set().union(*(folder.names for folder in self.folders))
        if all(folder.has_checksums for folder in self.folders):
            tests = (self.foreground.is_recorded, self.objects.is_recorded, is_frame)
            names = {name for name in names if any(test(name) for test in tests)}
        self.frames = sorted(names - self.foreground.deleted - self.objects.deleted, key=natural)
        self._new_ids = 0
        self.is_photo = not paired and len(names) == 1 and (found / OBJECTS_FILE).exists()
        self.is_photo &= not found.name.endswith(OBJECTS)
        self.unlabelled = 0  # frames of the last `read` in which much foreground had no id
        for folder in () if is_quiet else self.folders:
            used = folder.edited.intersection(self.frames)
            unused = [f.name for f in folder.added if f.suffix != ".png" or f.stem not in used]
            _say(folder.path, "changed masks are exported as they are now", _files(used))
            _say(folder.path, "frames whose mask was deleted are left out", _files(folder.deleted))
            _say(folder.path, "added files that are not a frame's mask are left out", unused)

    def size(self, name: str) -> tuple[int, int]:
        """Return the height and width of a frame's mask."""
        folder = self.objects if name in self.objects.names else self.foreground
        with open_image(folder.file(name)) as image:
            return image.height, image.width

    def read(self) -> Iterator[tuple[np.ndarray, np.ndarray]]:
        """Yield the object ids (H, W) and the foreground (H, W) bool of each frame.

        The foreground also holds regions too small or brief to be objects.

        Raises:
            ValueError: a mask cannot be read or has lost ids, or a frame's masks differ in size.
        """
        overruled, unchecked, before = set(), set(), None
        self.unlabelled = 0
        for index, name in enumerate(self.frames):
            ids, covered = self._read(self.objects, name)
            foreground = covered
            if self.foreground is not self.objects and name in self.foreground.names:
                _, mask = self._read(self.foreground, name, ids.shape)
                ids_edited = name in self.objects.edited
                if name in self.foreground.edited or name not in self.objects.names:
                    overruled |= {name} if ids_edited and (mask != covered).any() else set()
                    foreground, covered = mask, mask & ~self._unlabelled(index, mask, covered)
                elif ids_edited:
                    foreground = covered | self._unlabelled(index, mask, covered)
                else:
                    foreground = mask
                    if (covered & ~mask).any():  # changed, although no checksum shows it
                        overruled.add(name)
                        covered = mask
                    elif not self.foreground.has_checksums and (mask != covered).any():
                        unchecked.add(name)
            ids = ids * covered
            if self.is_photo:
                ids = _photo_ids(ids, covered)
            if (covered & (ids == 0)).any():
                after = [self._read(self.objects, n)[0] for n in self.frames[index + 1 : index + 2]]
                ids = self._label(ids, covered, after if before is None else [before, *after])
            self.unlabelled += lacks_ids(*(int(np.count_nonzero(m)) for m in (foreground, covered)))
            yield (before := ids), foreground
        if self.is_quiet:
            return
        folder, other = self.foreground.path, self.objects.path.name
        _say(folder, f"these masks disagree with {other} and take precedence", _files(overruled))
        unknown = f"no {SUMS} shows what was changed, so foreground outside {other} is no object in"
        _say(folder, unknown, _files(unchecked))

    def _unlabelled(self, index: int, mask: np.ndarray, covered: np.ndarray) -> np.ndarray:
        """Find the regions of an edited frame's foreground (H, W) that had no id before the edit.

        They touch nothing that its mask of ids covers (H, W), and mostly lie on foreground that
        has no id in an unchanged frame before or after it.
        """
        seen = np.zeros_like(mask)
        for name in self.frames[max(index - 1, 0) : index + 2]:
            if all(one.is_recorded(name) and name not in one.edited for one in self.folders):
                foreground, objects = (self._read(one, name)[1] for one in self.folders)
                seen |= foreground & ~objects if foreground.shape == mask.shape else False
        if not seen.any():
            return seen
        return (region_means(mask, seen) > 0.5) & (region_means(mask, covered) == 0)

    def _read(
        self, folder: MaskFolder, name: str, size: tuple[int, ...] | None = None
    ) -> tuple[np.ndarray, np.ndarray]:
        """Read the ids (H, W) of a mask and what it covers (H, W), with or without an id."""
        path, is_edited = folder.file(name), name in folder.edited
        if name not in folder.names:
            ids = np.zeros(self.size(name), np.uint8)
            return ids, ids > 0
        has_ids = folder is self.objects and not self.is_photo
        if has_ids and not is_edited and self.id_bits > 8 and has_wide_ids(path):
            covered = (ids := read_ids(path)) > 0
        elif is_edited or (len(self.folders) > 1 and not _holds_ids(path)):
            original = (lambda: self._original_ids, self.id_bits) if has_ids else ()
            ids, covered = read_edited(path, *original)
        else:
            covered = (ids := read_mask(path)) > 0
        if size not in (None, ids.shape):
            other = self.objects.file(name)
            raise ValueError(f"{path} and {other} differ in size; save both at the frame's size")
        return ids, covered

    def _label(
        self, ids: np.ndarray, covered: np.ndarray, neighbours: list[np.ndarray]
    ) -> np.ndarray:
        """Give an id to every covered pixel that has none.

        A pixel joins the nearest object in its connected region. A region without any continues
        the object that it overlaps in a neighbouring frame, or else becomes a new object.
        """
        ids = ids.astype(np.int32)
        regions, _ = ndimage.label(covered, np.ones((3, 3)))
        for number, box in enumerate(ndimage.find_objects(regions), 1):
            inside = regions[box] == number
            known = ids[box] * inside
            if known.any():
                nearest = ndimage.distance_transform_edt(known == 0, return_indices=True)[1]
                ids[box][inside] = known[tuple(nearest)][inside]
                continue
            below = (other[box][inside] for other in neighbours if other.shape == ids.shape)
            overlap = next((found[found > 0] for found in below if found.any()), None)
            ids[box][inside] = self._new_id() if overlap is None else np.bincount(overlap).argmax()
        return ids

    def _new_id(self) -> int:
        self._new_ids += 1
        return self._highest_id + self._new_ids

    @cached_property
    def _original_ids(self) -> set[int]:
        """The ids that are listed, or are in the masks that are known to be unchanged."""
        unchanged = self.objects.names - self.objects.edited - self.objects.unrecorded
        masks = (read_ids(self.objects.file(name)) for name in unchanged)
        return self._listed_ids | {number for mask in masks for number in object_areas(mask)}

    @cached_property
    def lowest_id(self) -> int:
        """The first id that is listed. It is above 1 in a shot that follows a cut."""
        return min(self._listed_ids, default=1)

    @cached_property
    def _listed_ids(self) -> set[int]:
        return {*map(int, read_json(self.objects.path / OBJECTS_FILE).get("found", ()))}

    @cached_property
    def id_bits(self) -> int:
        """The bits with which an id was written, rather than saved by an editor."""
        highest = max(self._listed_ids, default=0)
        needed = next(bits for bits in (8, 16, 24) if highest < 2**bits)
        names = self.objects.names - self.objects.edited or (() if highest else self.objects.names)
        if not names or not has_wide_ids(path := self.objects.file(min(names))):
            return needed
        return max(needed, 16 if read_ids(path).dtype == np.uint16 else 24)

    @cached_property
    def _highest_id(self) -> int:
        return max(int(self._read(self.objects, name)[0].max()) for name in self.frames)


def _photo_ids(ids: np.ndarray, covered: np.ndarray) -> np.ndarray:
    """Number the objects in a photo's mask (H, W). Those that a user recoloured keep their ids."""
    is_recoloured = (ids > 1) & (ids != WHITE)
    objects, taken = label_objects(covered & ~is_recoloured), np.unique(ids[is_recoloured])
    free = np.setdiff1d(np.arange(objects.max() + len(taken) + 1), taken)
    return np.where(is_recoloured, ids, free[objects])


def _holds_ids(path: Path) -> bool:
    with open_image(path) as image:
        return image.mode in ("P", "L", "1")


def _files(names: set[str]) -> list[str]:
    return [f"{name}.png" for name in names]


def _say(folder: Path, what: str, files: list[str]) -> None:
    if files:
        more = f" and {len(files) - NAMED} more" if len(files) > NAMED else ""
        print(f"{folder}: {what}: {', '.join(sorted(files, key=natural)[:NAMED])}{more}")
