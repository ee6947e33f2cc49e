"""Read the masks of a shot together with the corrections that a user made to them.

A shot has two folders of masks: its foreground, and the same with object ids. Both are views of its
store. A user may edit either, and only the files that differ from their checksums are read.
"""

from collections.abc import Callable, Container, Iterable, Iterator
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

import numpy as np

from lrtl.clips.shot_data.faults import DamageError
from lrtl.clips.shot_data.manifest import Repair
from lrtl.clips.shot_data.mask_folder import MaskFolder, is_readable
from lrtl.clips.shot_data.measures import Masks, Measures, lacks_ids
from lrtl.clips.shot_data.outlines import fill, ids_in
from lrtl.clips.shot_data.store import Store
from lrtl.figures.overlays import object_areas
from lrtl.files.digests import hash_values
from lrtl.files.images import has_wide_ids, natural, open_image, read_ids, read_mask
from lrtl.files.whole import sha256_of
from lrtl.masks.regions import region_means
from lrtl.media.edited_masks import read_edited

MAX_NAMED = 5  # files that a message lists


class Context(NamedTuple):
    """The facts about a shot's output folder that are needed to read its edits."""

    out: Path
    name: str
    is_frame: Callable[[str], bool]  # whether its clip has a frame; this decides about added files
    listed_ids: Callable[[], set[int]]
    repairs: Callable[[], list[Repair]]
    siblings: Callable[[], dict[str, list[int]]]  # the range of ids of each shot of its clip
    is_quiet: bool  # whether nothing is printed about the corrections


class EditedMasks:
    """The corrected masks of a shot whose store has the originals of all frames."""

    def __init__(self, store: Store, folders: list[MaskFolder], context: Context) -> None:
        self.store, self.folders, self.context = store, folders, context
        self.foreground, self.objects = folders[0], folders[-1]
        names = set().union(*(folder.names for folder in folders))
        if all(folder.has_checksums for folder in folders):
            added = names - self.objects.names | self.objects.unrecorded
            names -= {
                n for n in added if not (self.foreground.is_recorded(n) or context.is_frame(n))
            }
        names = names.union(store.frames) - self.foreground.deleted - self.objects.deleted
        self.frames = store.frames if names == store.index.keys() else sorted(names, key=natural)
        self.changed = set().union(*(folder.edited | folder.deleted for folder in folders))
        # The store remembers the edits that were in a folder which is lost.
        is_lost = bool(store.frames) and not all(folder.names for folder in folders)
        self.remembered = store.manifest.edited.keys() - self.changed if is_lost else set()
        self.changed.update(self.remembered, store.manifest.unknown or ())
        self.unlabelled = 0  # frames of the last reading in which much foreground had no id
        self._in_files = {n for n in names if n in self.changed or n not in store.index}
        self._last_new_id = 0
        for folder in folders:
            used = folder.edited & names
            unused = [f.name for f in folder.added if f.suffix != ".png" or f.stem not in used]
            self._say(folder, "changed masks are exported as they are now", files_of(used))
            self._say(
                folder, "frames whose mask was deleted are left out", files_of(folder.deleted)
            )
            self._say(folder, "added files that are not a frame's mask are left out", unused)

    def size(self, name: str) -> tuple[int, int]:
        """Return the height and width of a frame's mask."""
        if self.store.knows(name) or name in self.remembered:
            return self.store.manifest.size
        folder = self.objects if name in self.objects.names else self.foreground
        with open_image(folder.file(name)) as image:
            return image.height, image.width

    def measure(self, frames: list[str]) -> Measures:
        """Measure frames that are named in order. Only edited masks are read."""
        places = {name: t for t, name in enumerate(frames)}
        stored = [-1 if n in self.changed else places.get(n, -1) for n in self.store.frames]
        rest = self.store.measures.moved(np.array(stored, int), len(frames))
        wanted = self._in_files & places.keys()
        read = Measures.of(Masks.of(*masks) for masks in self.read(wanted))
        measures = rest.replaced((places[name] for name in self.frames if name in wanted), read)
        self.unlabelled = measures.count_unlabelled()
        return measures

    def read(self, only: Container[str] | None = None) -> Iterator[tuple[np.ndarray, np.ndarray]]:
        """Yield the object ids (H, W) and the foreground (H, W) bool of all frames, or `only` some.

        The foreground also holds regions too small or brief to be objects.

        Raises:
            ValueError: a mask cannot be read or has lost ids, or a frame's masks differ in size.
        """
        before = dict[str, np.ndarray]()
        self.unlabelled = self._last_new_id = 0
        for index, name in enumerate(self.frames):
            if only is not None and name not in only:
                continue
            if name in self.remembered:
                ids, foreground = self._last_seen(name, self.store.manifest.size)
            elif name in self._in_files:
                ids, foreground, covered = self._read_files(index, name)
                if (covered & (ids == 0)).any():
                    near = self.frames[max(index - 1, 0) : index + 2]
                    others = (before[n] if n in before else self._ids(n) for n in near if n != name)
                    ids = self._label(ids, covered, [self._last_seen(name, ids.shape)[0], *others])
            else:
                ids, foreground = self.store.masks(name)
            counts = (int(np.count_nonzero(image)) for image in (foreground, ids))
            self.unlabelled += int(lacks_ids(*counts))
            before = {name: ids}
            yield ids, foreground

    def read_all(self, frames: Iterable[str], size: tuple[int, int]) -> Iterator[Masks]:
        """Read some frames of a size. Those whose mask was deleted are empty."""
        frames, nothing = [*frames], np.zeros(size, np.uint8)
        present, read = {*self.frames}, self.read({*frames})
        for frame in frames:
            ids, mask = next(read) if frame in present else (nothing, nothing > 0)
            self._check_size(frame, ids, size)
            yield Masks.of(ids, mask)

    def read_file(
        self, folder: MaskFolder, name: str, size: tuple[int, ...] | None = None
    ) -> tuple[np.ndarray, np.ndarray]:
        """Read the ids (H, W) of a mask and what it covers (H, W), with or without an id."""
        path, is_edited = folder.file(name), name in folder.edited
        if name not in folder.names:
            ids = np.zeros(self.size(name), np.uint8)
            return ids, ids > 0
        if is_edited and not is_readable(path):
            if self.store.knows(name):
                raise DamageError(self.context.out, path)
            raise ValueError(f"{path} is damaged; restore it, or delete it to leave the frame out")
        has_ids = self._has_ids(folder)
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

    @cached_property
    def id_bits(self) -> int:
        """The bits with which an id was written, rather than saved by an editor."""
        highest = max(self.store.manifest.ids, default=0)
        return next(bits for bits in (8, 16, 24) if highest < 2**bits)

    def _has_ids(self, folder: MaskFolder) -> bool:
        return folder is self.objects

    def _read_files(self, index: int, name: str) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
        """Apply to a frame what was painted and erased in either of its two masks.

        Returns:
            Its ids (H, W), its foreground (H, W) bool, and the part of that which is objects.
        """
        first_ids, first_mask = self.store.masks(name)
        ids, covered, mask = first_ids, first_ids > 0, first_mask
        if name in self.objects.edited:
            ids, covered = self.read_file(self.objects, name)
            self._check_size(name, ids, first_ids.shape)
        if name in self.foreground.edited:
            _, mask = self.read_file(self.foreground, name, ids.shape)
        painted, erased = covered & ~first_mask, (first_ids > 0) & ~covered
        mask = (mask | painted) & ~erased
        seen_ids, seen_mask = self._last_seen(name, mask.shape)
        blank = (first_mask & (first_ids == 0)) | (seen_mask & (seen_ids == 0))
        covered = mask & ~(blank & ~covered) & ~mostly_on(blank, mask, covered)
        return ids * covered, mask, covered

    def _check_size(self, name: str, ids: np.ndarray, size: tuple[int, ...]) -> None:
        if ids.shape != size:
            file = self.objects.file(name)
            raise ValueError(f"{file} has another size than its frame; resize or delete it")

    def _last_seen(self, name: str, size: tuple[int, ...]) -> tuple[np.ndarray, np.ndarray]:
        """Return an edited frame's ids and foreground (H, W) as the viewer has them; else zeros."""
        return fill(self.store.manifest.edited.get(name, ""), (size[0], size[1]))

    def _ids(self, name: str) -> np.ndarray:
        """Read the ids (H, W) of a frame's file, or of the store where the file is unchanged."""
        if self.store.knows(name) and name not in self.objects.edited:
            return self.store.masks(name)[0]
        return self.read_file(self.objects, name)[0]

    def _label(
        self, ids: np.ndarray, covered: np.ndarray, neighbours: list[np.ndarray]
    ) -> np.ndarray:
        """Give an id to every covered pixel that has none.

        A pixel joins the nearest object in its connected region. A region without any continues
        the object that it overlaps in one of the `neighbours`, or else becomes a new object.
        """
        from scipy import ndimage  # slow to import, and few calls paint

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
        """Give an id that no shot of the clip has. Each of its n shots takes every nth."""
        highest, place, count = self._free_ids
        number = max(highest, self._last_new_id) + 1
        self._last_new_id = number + (place - number) % count
        return self._last_new_id

    @cached_property
    def _free_ids(self) -> tuple[int, int, int]:
        """The highest id in use, this shot's place among those of its clip, and their count."""
        shots, manifest = self.context.siblings(), self.store.manifest
        used = {int(self.store.first.rows["id"].max(initial=0))}.union(*shots.values())
        used |= {number for _, changes in manifest.id_changes for number in changes.values()}
        used |= {number for line in manifest.edited.values() for number in ids_in(line)}
        used |= {int(self._ids(name).max()) for name in self._in_files}
        return max(used), [*shots].index(self.context.name), len(shots)

    @cached_property
    def _original_ids(self) -> set[int]:
        """The ids that are listed, are in the store, or are in masks that are unchanged."""
        unchanged = self.objects.names - self.objects.edited - self.objects.unrecorded
        masks = (read_ids(self.objects.file(name)) for name in unchanged - self.store.index.keys())
        stored = np.unique(self.store.measures.rows["id"]).tolist()
        return self.context.listed_ids().union(stored, *map(object_areas, masks))

    def _say(self, folder: MaskFolder, what: str, files: list[str]) -> None:
        if files and not self.context.is_quiet:
            named = ", ".join(sorted(files, key=natural)[:MAX_NAMED])
            more = f" and {len(files) - MAX_NAMED} more" if len(files) > MAX_NAMED else ""
            print(f"{folder.path}: {what}: {named}{more}")


def edits_of(masks: EditedMasks) -> str:
    """Hash the masks of a shot that were edited, added or deleted; empty if there are none."""
    edits = [
        (n, name, name in folder.names and sha256_of(folder.file(name)))
        for n, folder in enumerate(masks.folders)
        for name in sorted(folder.edited | folder.deleted)
    ]
    return hash_values(edits) if edits else ""


def mostly_on(blank: np.ndarray, mask: np.ndarray, covered: np.ndarray) -> np.ndarray:
    """Find the regions of a mask (H, W) that lie mostly on `blank`, and touch nothing `covered`."""
    if not blank.any():
        return blank
    return (region_means(mask, blank) > 0.5) & (region_means(mask, covered) == 0)


def files_of(frames: Iterable[str]) -> list[str]:
    """Name the masks of some frames."""
    return [f"{name}.png" for name in frames]


def _holds_ids(path: Path) -> bool:
    with open_image(path) as image:
        return image.mode in ("P", "L", "1")
