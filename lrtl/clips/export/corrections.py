"""Read the masks of a shot together with the corrections that a user made to them.

A shot has two folders of masks: its foreground, and the same with object ids. A user may edit
either. Their checksums tell which one changed, and that one decides what the frame contains.
"""

import os
from collections.abc import Callable, Iterator
from functools import cached_property
from pathlib import Path

import numpy as np
from PIL import Image
from scipy import ndimage

from lrtl.clips.clip_masks import OBJECTS, Clip
from lrtl.clips.timeline import lacks_ids
from lrtl.figures.overlays import object_areas
from lrtl.files.images import (
    PALETTE,
    has_wide_ids,
    natural,
    open_image,
    read_ids,
    read_mask,
    read_pixels,
)
from lrtl.files.whole import SUMS, check_record
from lrtl.masks.pixels import label
from lrtl.media.pictures import deep_colours
from lrtl.objects.labels import OBJECTS_FILE

COLOURS = np.reshape(PALETTE, (-1, 3))
ID_OF_COLOUR = {tuple(colour): number for number, colour in enumerate(COLOURS.tolist())}
GREY_OF_ID = dict(enumerate(Image.fromarray(COLOURS[None].astype(np.uint8)).convert("L").tobytes()))
DARK = 64  # a colour whose channels are all below it is background, as at a soft brush's edge
WHITE_16 = 2**16 - 1  # paint in a 16-bit mask, which is no id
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
    """

    def __init__(self, clip: Clip, is_frame: Callable[[str], bool]) -> None:
        self.name, found = clip.name, clip.masks[0].parent
        pair = [found.absolute().with_name(clip.name + end) for end in ("", OBJECTS)]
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
        for folder in self.folders:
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

        In unchanged frames the foreground also holds regions too small or brief to be objects.

        Raises:
            ValueError: a mask cannot be read, or the two masks of a frame differ in size.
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
                    covered = foreground = mask
                elif not ids_edited:
                    foreground = mask
                    if (covered & ~mask).any():  # changed, although no checksum shows it
                        overruled.add(name)
                        covered = mask
                    elif not self.foreground.has_checksums and (mask != covered).any():
                        unchecked.add(name)
            ids = ids * covered
            if self.is_photo and ids.max() <= 1:
                ids = label(covered)[1]
            if (covered & (ids == 0)).any():
                after = [self._read(self.objects, n)[0] for n in self.frames[index + 1 : index + 2]]
                ids = self._label(ids, covered, after if before is None else [before, *after])
            self.unlabelled += lacks_ids(*(int(np.count_nonzero(m)) for m in (foreground, covered)))
            yield (before := ids), foreground
        folder, other = self.foreground.path, self.objects.path.name
        _say(folder, f"these masks disagree with {other} and take precedence", _files(overruled))
        unknown = f"no {SUMS} shows what was changed, so foreground outside {other} is no object in"
        _say(folder, unknown, _files(unchecked))

    def _read(
        self, folder: MaskFolder, name: str, size: tuple[int, ...] | None = None
    ) -> tuple[np.ndarray, np.ndarray]:
        """Read the ids (H, W) of a mask and what it covers (H, W), with or without an id."""
        path, is_edited = folder.file(name), name in folder.edited
        if name not in folder.names:
            ids = np.zeros(self.size(name), np.uint8)
            return ids, ids > 0
        if folder is self.objects and (ids := self._wide_ids(path, is_edited)) is not None:
            covered = ids > 0
            if is_edited and ids.dtype == np.uint16:
                ids[ids == WHITE_16] = 0
        elif is_edited or (len(self.folders) > 1 and not _holds_ids(path)):
            ids, covered = read_edited(path, lambda: self._original_ids)
        else:
            covered = (ids := read_mask(path)) > 0
        if size not in (None, ids.shape):
            other = self.objects.file(name)
            raise ValueError(f"{path} and {other} differ in size; save both at the frame's size")
        return ids, covered

    def _wide_ids(self, path: Path, is_edited: bool) -> np.ndarray | None:
        """Read ids of more than 8 bits, also if an editor has saved them as RGB or with alpha."""
        if not self._has_wide_ids:
            return None
        if is_edited and (deep := deep_colours(path)) is not None:
            alpha = read_pixels(path, "RGBA", None, str(path), "save it again")[..., 3]
            return np.where(np.ptp(deep, axis=2), np.uint16(WHITE_16), deep[..., 0]) * (alpha > 127)
        return read_ids(path) if has_wide_ids(path) else None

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
        """The ids in the masks that are known to be unchanged."""
        unchanged = self.objects.names - self.objects.edited - self.objects.unrecorded
        masks = (read_ids(self.objects.file(name)) for name in unchanged)
        return {number for mask in masks for number in object_areas(mask)}

    @cached_property
    def _has_wide_ids(self) -> bool:
        """Whether the ids were written with more than 8 bits, rather than saved so by an editor."""
        names = self.objects.names - self.objects.edited or self.objects.names
        return has_wide_ids(self.objects.file(min(names)))

    @cached_property
    def _highest_id(self) -> int:
        return max(int(self._read(self.objects, name)[0].max()) for name in self.frames)


def read_edited(path: Path, known: Callable[[], set[int]]) -> tuple[np.ndarray, np.ndarray]:
    """Read a mask that an image editor may have saved in another mode or with another palette.

    Args:
        path: a PNG file. Black and transparent pixels are background.
        known: returns the shot's ids, by which a mask that was converted to grey is recognised.

    Returns:
        The ids (H, W), which are 0 for a colour that no id has, and the covered pixels (H, W) bool.
    """
    pixels = read_pixels(path, "RGBA", None, str(path), "save it again as a PNG file")
    packed, where = np.unique(pixels.view(np.uint32)[..., 0], return_inverse=True)
    rgba = packed.view(np.uint8).reshape(-1, 4)
    colours = (rgba[:, :3] * (rgba[:, 3:] > 127)).tolist()
    with open_image(path) as image:
        if image.mode == "P" and len(colours) == 1 and np.ptp(indices := np.array(image)):
            return indices, indices > 0  # the palette is all black
    if all(red == green == blue for red, green, blue in colours):
        covered = [grey > 0 for grey, _, _ in colours]
        ids = [_id_of_grey(grey, known) for grey, _, _ in colours]
    else:
        ids = [ID_OF_COLOUR.get(tuple(colour), 0) for colour in colours]
        covered = [max(colour) >= DARK for colour in colours]
    return np.take(ids, where), np.take(covered, where)


def _holds_ids(path: Path) -> bool:
    with open_image(path) as image:
        return image.mode in ("P", "L", "1")


def _id_of_grey(grey: int, known: Callable[[], set[int]]) -> int:
    """Interpret a grey level: an id itself, the brightness of an id's colour, or white."""
    if grey in (0, 255) or grey in known():
        return grey % 255
    return next((number for number in sorted(known()) if GREY_OF_ID.get(number) == grey), grey)


def _files(names: set[str]) -> list[str]:
    return [f"{name}.png" for name in names]


def _say(folder: Path, what: str, files: list[str]) -> None:
    if files:
        more = f" and {len(files) - NAMED} more" if len(files) > NAMED else ""
        print(f"{folder}: {what}: {', '.join(sorted(files, key=natural)[:NAMED])}{more}")
