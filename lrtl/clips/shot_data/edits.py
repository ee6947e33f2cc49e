"""Read the masks of a shot together with the corrections that a user made to them.

A shot has two folders of masks: its foreground, and the same with object ids. A user may edit
either. Their checksums tell which one changed, and the shot's store tells what it held before.
"""

from collections.abc import Callable, Container, Iterator
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from tempfile import TemporaryDirectory
from zipfile import BadZipFile, ZipFile

import numpy as np

from lrtl.clips.clip_masks import NO_MASKS, OBJECTS, REPAIRS, Clip, has_masks, read_sources
from lrtl.clips.records import read_json
from lrtl.clips.shot_data.mask_folder import MaskFolder, checksum_of_masks
from lrtl.clips.shot_data.measures import Masks, Measures, lacks_ids
from lrtl.clips.shot_data.outlines import fill, ids_in
from lrtl.clips.shot_data.store import Store, id_range
from lrtl.figures.overlays import object_areas
from lrtl.files.images import has_wide_ids, natural, open_image, read_ids, read_mask
from lrtl.files.whole import SUMS
from lrtl.masks.regions import label_objects, region_means
from lrtl.media.edited_masks import WHITE, read_edited
from lrtl.objects.labels import OBJECTS_FILE

NAMED = 5  # files that a message lists


class ShotMasks:
    """The corrected masks of one shot.

    Args:
        clip: the shot, as `find_clips` returns it.
        is_frame: tells whether the source has a frame of a name. It decides about added files.
        is_quiet: whether nothing is printed about the corrections.
        stage: has files that stand in for those of the shot's output folder.
    """

    def __init__(
        self,
        clip: Clip,
        is_frame: Callable[[str], bool],
        is_quiet: bool = False,
        stage: Path | None = None,
    ) -> None:
        self.name, found, self.is_quiet = clip.name, clip.masks[0].parent, is_quiet
        self.out = found.absolute().parent
        pair = [self.out / (clip.name + end) for end in ("", OBJECTS)]
        self.has_files = not (pair[0] / NO_MASKS).exists()
        self.is_paired = all(map(has_masks, pair)) or not self.has_files
        paths = pair if self.is_paired else [found]
        self.folders = [MaskFolder(path, stage and stage / path.name) for path in paths]
        self.foreground, self.objects = self.folders[0], self.folders[-1]
        self.store = self._open_store(stage)
        names = set().union(*(folder.names for folder in self.folders))
        if all(folder.has_checksums for folder in self.folders):
            added = names - self.objects.names | self.objects.unrecorded
            names -= {n for n in added if not (self.foreground.is_recorded(n) or is_frame(n))}
        names -= self.foreground.deleted | self.objects.deleted
        self.changed = set().union(*(one.edited | one.deleted for one in self.folders))
        if self.store:
            self.changed |= {*self.store.about.get("unknown", ())}
            names = names if self.has_files else self.store.index.keys()
        is_whole = self.store and names == self.store.index.keys()
        self.frames = self.store.frames if self.store and is_whole else sorted(names, key=natural)
        self._last_new_id = 0
        self.is_photo = not self.is_paired and len(names) == 1 and (found / OBJECTS_FILE).exists()
        self.is_photo &= not found.name.endswith(OBJECTS)
        self.unlabelled = 0  # frames of the last reading in which much foreground had no id
        for folder in () if is_quiet else self.folders:
            used = folder.edited.intersection(self.frames)
            unused = [f.name for f in folder.added if f.suffix != ".png" or f.stem not in used]
            _say(folder.path, "changed masks are exported as they are now", _files(used))
            _say(folder.path, "frames whose mask was deleted are left out", _files(folder.deleted))
            _say(folder.path, "added files that are not a frame's mask are left out", unused)

    def _open_store(self, stage: Path | None) -> Store | None:
        """Open the shot's store, if that has the masks whose checksums are recorded."""
        if not self.has_files:
            if not (store := Store.open(self.out, self.name, stage)):
                raise ValueError(f"{self.foreground.path} is unfinished; repeat its command")
            return store
        if self.is_paired and all(folder.has_checksums for folder in self.folders):
            with suppress(ValueError):  # the masks can do without a damaged one
                store = Store.open(self.out, self.name, stage)
                sums = checksum_of_masks(folder.sums for folder in self.folders)
                return store if store and store.about["sums"] == sums else None
        return None

    def size(self, name: str) -> tuple[int, int]:
        """Return the height and width of a frame's mask."""
        folder = self.objects if name in self.objects.names else self.foreground
        with open_image(folder.file(name)) as image:
            return image.height, image.width

    def measure(self, frames: list[str]) -> Measures:
        """Measure frames that are named in order. With a store, only edited masks are read."""
        places, wanted = {name: t for t, name in enumerate(frames)}, {*frames} & {*self.frames}
        rest = Measures.of(()).moved(np.zeros(0, int), len(frames))
        if self.store:
            stored = [-1 if n in self.changed else places.get(n, -1) for n in self.store.frames]
            rest = self.store.measures.moved(np.array(stored), len(frames))
            wanted &= self.changed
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
        overruled, unchecked, before = set(), set(), {}
        self.unlabelled = self._last_new_id = 0
        for index, name in enumerate(self.frames):
            if only is not None and name not in only:
                continue
            ids, covered = self.read_file(self.objects, name)
            foreground = covered
            if self.is_paired and name in self.foreground.names:
                _, mask = self.read_file(self.foreground, name, ids.shape)
                ids_edited = name in self.objects.edited
                if name in self.changed and self.store and self.store.knows(name):
                    foreground, covered = self._with_both_edits(self.store, name, mask, covered)
                elif name in self.foreground.edited or name not in self.objects.names:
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
                neighbours = [self._last_seen(name, ids.shape)[0]]
                for near in (
                    *self.frames[max(index - 1, 0) : index],
                    *self.frames[index + 1 : index + 2],
                ):
                    neighbours.append(before[near] if near in before else self._ids(near))
                ids = self._label(ids, covered, neighbours)
            counts = (int(np.count_nonzero(one)) for one in (foreground, covered))
            self.unlabelled += int(lacks_ids(*counts))
            before = {name: ids}
            yield ids, foreground
        if self.is_quiet:
            return
        folder, other = self.foreground.path, self.objects.path.name
        _say(folder, f"these masks disagree with {other} and take precedence", _files(overruled))
        unknown = f"no {SUMS} shows what was changed, so foreground outside {other} is no object in"
        _say(folder, unknown, _files(unchecked))

    def _with_both_edits(
        self, store: Store, name: str, mask: np.ndarray, covered: np.ndarray
    ) -> tuple[np.ndarray, np.ndarray]:
        """Apply to a frame what was painted and erased in either of its two masks (H, W) bool.

        Returns:
            Its foreground, and the part of that which belongs to objects.
        """
        if mask.shape != store.size:
            file = self.objects.file(name)
            raise ValueError(f"{file} has another size than its frame; resize or delete it")
        first_ids, first_mask = store.masks(store.index[name])
        painted, erased = covered & ~first_mask, (first_ids > 0) & ~covered
        mask = (mask | painted) & ~erased
        seen_ids, seen_mask = self._last_seen(name, mask.shape)
        blank = (first_mask & (first_ids == 0)) | (seen_mask & (seen_ids == 0))
        return mask, mask & ~(blank & ~covered) & ~_mostly_on(blank, mask, covered)

    def _unlabelled(self, index: int, mask: np.ndarray, covered: np.ndarray) -> np.ndarray:
        """Estimate what had no id in an edited frame's foreground (H, W), without the store.

        That is what a repair removed, and regions that mostly lie on foreground without an id in
        an unchanged frame before or after it.
        """
        seen_ids, seen_mask = self._last_seen(self.frames[index], mask.shape)
        removed = self._removed(self.frames[index], mask.shape) | (seen_mask & (seen_ids == 0))
        blank = removed.copy()
        for name in self.frames[max(index - 1, 0) : index + 2]:
            if all(one.is_recorded(name) and name not in one.edited for one in self.folders):
                foreground, objects = (self.read_file(one, name)[1] for one in self.folders)
                blank |= foreground & ~objects if foreground.shape == mask.shape else False
        return (removed & mask & ~covered) | _mostly_on(blank, mask, covered)

    def _removed(self, name: str, size: tuple[int, ...]) -> np.ndarray:
        """Find the pixels (H, W) that a repair of 0.11.0 removed, which archived the id files."""
        removed = np.zeros(size, bool)
        for number, repair in enumerate(self.about.get("repairs", ()), 1):
            if repair["kind"] != "remove" or natural(name) < natural(repair["first"]):
                continue
            path = self.out / REPAIRS / self.name / f"{number}.zip"
            with (
                suppress(OSError, KeyError, ValueError, BadZipFile),
                ZipFile(path) as archive,
                TemporaryDirectory() as folder,
            ):
                file = Path(archive.extract(f"{name}.png", folder))
                known = self._listed_ids | {*repair["ids"]}
                ids, _ = read_edited(file, known.copy, self.id_bits)
                removed |= ids == repair["ids"][0]
        return removed

    def _last_seen(self, name: str, size: tuple[int, ...]) -> tuple[np.ndarray, np.ndarray]:
        """Return an edited frame's ids and foreground (H, W) as the viewer has them; else zeros."""
        line = self.store.about["edited"].get(name, "") if self.store else ""
        return fill(line, (size[0], size[1]))

    def _ids(self, name: str) -> np.ndarray:
        """Read the ids (H, W) of a frame's file, or of the store where the file is unchanged."""
        if self.store and self.store.knows(name) and name not in self.objects.edited:
            return self.store.masks(self.store.index[name])[0]
        return self.read_file(self.objects, name)[0]

    def read_file(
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
        sources = read_sources(self.out)
        clip = sources.get(self.name)
        shots = sorted((n for n in sources if sources[n] == clip), key=natural) or [self.name]
        used = {number for name in shots for number in id_range(self.out, name)}
        if store := self.store:
            used |= {number for _, changes in store.repairs for number in changes.values()}
            used |= {number for line in store.about["edited"].values() for number in ids_in(line)}
            used |= {int(store.first.rows["id"].max(initial=0))}
        names = self.changed.intersection(self.frames) if store else self.frames
        used |= {int(self._ids(name).max()) for name in names}
        return max(used), shots.index(self.name), len(shots)

    @cached_property
    def _original_ids(self) -> set[int]:
        """The ids that are listed, or are in the masks that are known to be unchanged."""
        if self.store:
            return self._listed_ids | {*np.unique(self.store.measures.rows["id"]).tolist()}
        unchanged = self.objects.names - self.objects.edited - self.objects.unrecorded
        masks = (read_ids(self.objects.file(name)) for name in unchanged)
        return self._listed_ids | {number for mask in masks for number in object_areas(mask)}

    @cached_property
    def about(self) -> dict:
        """The content of the shot's `objects.json`."""
        return read_json(self.objects.path / OBJECTS_FILE)

    @cached_property
    def _listed_ids(self) -> set[int]:
        return {*map(int, self.about.get("found", ()))}

    @cached_property
    def id_bits(self) -> int:
        """The bits with which an id was written, rather than saved by an editor."""
        highest = max(self.store.about["ids"] if self.store else self._listed_ids, default=0)
        needed = next(bits for bits in (8, 16, 24) if highest < 2**bits)
        if self.store and "unknown" not in self.store.about:  # this release wrote the files
            return needed
        names = self.objects.names - self.objects.edited or (() if highest else self.objects.names)
        if not names or not has_wide_ids(path := self.objects.file(min(names))):
            return needed
        return max(needed, 16 if read_ids(path).dtype == np.uint16 else 24)


def _mostly_on(blank: np.ndarray, mask: np.ndarray, covered: np.ndarray) -> np.ndarray:
    """Find the regions of a mask (H, W) that lie mostly on `blank`, and touch nothing `covered`."""
    if not blank.any():
        return blank
    return (region_means(mask, blank) > 0.5) & (region_means(mask, covered) == 0)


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
