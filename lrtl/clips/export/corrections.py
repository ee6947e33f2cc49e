"""Read the masks of a shot together with the corrections that a user made to them.

A shot has two folders of masks: its foreground, and the same with object ids. A user may edit
either. Their checksums tell which one changed, and that one decides what the frame contains.
"""

from collections.abc import Callable, Iterator
from functools import cached_property
from pathlib import Path

import numpy as np
from PIL import Image
from scipy import ndimage

from lrtl.clips.clip_masks import OBJECTS, Clip
from lrtl.files.images import PALETTE, natural, open_image, read_mask, read_pixels
from lrtl.files.whole import SUMS, check_record

COLOURS = np.reshape(PALETTE, (-1, 3))
ID_OF_COLOUR = {tuple(colour): number for number, colour in enumerate(COLOURS.tolist())}
GREY_OF_ID = np.array(Image.fromarray(COLOURS[None].astype(np.uint8)).convert("L"))[0]
DARK = 64  # a colour whose channels are all below it is background, as at a soft brush's edge
NAMED = 5  # files that a message lists


class MaskFolder:
    """The masks in a folder by frame name, and how they differ from its checksums."""

    def __init__(self, path: Path) -> None:
        self.path = path
        visible = [file for file in path.iterdir() if not file.name.startswith(".")]
        self.files = {file.stem: file for file in visible if file.suffix == ".png"}
        faults = dict(check_record(path / SUMS))
        self.has_checksums = path / SUMS not in faults
        masks = {file.stem: fault for file, fault in faults.items() if file.suffix == ".png"}
        self.recorded = set(masks)
        self.deleted = {name for name, fault in masks.items() if fault == "missing"}
        intact = {name for name, fault in masks.items() if not fault}
        self.edited = self.files.keys() - intact if self.has_checksums else set()
        added = [file for file in visible if file not in faults and file.name != SUMS]
        self.added = added if self.has_checksums else []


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
        names = set().union(*(folder.files for folder in self.folders))
        if all(folder.has_checksums for folder in self.folders):
            recorded = self.foreground.recorded | self.objects.recorded
            names = {name for name in names if name in recorded or is_frame(name)}
        self.frames = sorted(names - self.foreground.deleted - self.objects.deleted, key=natural)
        self._new_ids = 0
        for folder in self.folders:
            used = folder.edited.intersection(self.frames)
            unused = [f.name for f in folder.added if f.suffix != ".png" or f.stem not in used]
            _say(folder.path, "changed masks are exported as they are now", _files(used))
            _say(folder.path, "frames whose mask was deleted are left out", _files(folder.deleted))
            _say(folder.path, "added files that are not a frame's mask are left out", unused)

    def size(self, name: str) -> tuple[int, int]:
        """Return the height and width of a frame's mask."""
        with open_image(self.objects.files.get(name) or self.foreground.files[name]) as image:
            return image.height, image.width

    def read(self) -> Iterator[tuple[np.ndarray, np.ndarray]]:
        """Yield the object ids (H, W) and the foreground (H, W) bool of each frame.

        In unchanged frames the foreground also holds regions too small or brief to be objects.

        Raises:
            ValueError: a mask cannot be read, or the two masks of a frame differ in size.
        """
        overruled, unchecked, before = set(), set(), None
        for index, name in enumerate(self.frames):
            ids, covered = self._read(self.objects, name)
            foreground = covered
            if self.foreground is not self.objects and name in self.foreground.files:
                _, mask = self._read(self.foreground, name, ids.shape)
                ids_edited = name in self.objects.edited
                if name in self.foreground.edited or name not in self.objects.files:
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
            if (covered & (ids == 0)).any():
                after = [self._read(self.objects, n)[0] for n in self.frames[index + 1 : index + 2]]
                ids = self._label(ids, covered, after if before is None else [before, *after])
            yield (before := ids), foreground
        folder, other = self.foreground.path, self.objects.path.name
        _say(folder, f"these masks disagree with {other} and take precedence", _files(overruled))
        unknown = f"no {SUMS} shows what was changed, so foreground outside {other} is no object in"
        _say(folder, unknown, _files(unchecked))

    def _read(
        self, folder: MaskFolder, name: str, size: tuple[int, ...] | None = None
    ) -> tuple[np.ndarray, np.ndarray]:
        """Read the ids (H, W) of a mask and what it covers (H, W), with or without an id."""
        path = folder.files.get(name)
        if path is None:
            ids = np.zeros(self.size(name), np.uint8)
            return ids, ids > 0
        if name in folder.edited or (len(self.folders) > 1 and not _holds_ids(path)):
            ids, covered = read_edited(path, lambda: self._original_ids)
        else:
            covered = (ids := read_mask(path)) > 0
        if size not in (None, ids.shape):
            other = self.objects.files[name]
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
        """The ids in the masks that are known to be unchanged."""
        unchanged = self.objects.recorded - self.objects.edited - self.objects.deleted
        masks = (read_mask(self.objects.files[name]) for name in unchanged)
        return {number for mask in masks for number in np.unique(mask).tolist()}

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
    return next((number for number in sorted(known()) if GREY_OF_ID[number] == grey), grey)


def _files(names: set[str]) -> list[str]:
    return [f"{name}.png" for name in names]


def _say(folder: Path, what: str, files: list[str]) -> None:
    if files:
        more = f" and {len(files) - NAMED} more" if len(files) > NAMED else ""
        print(f"{folder}: {what}: {', '.join(sorted(files, key=natural)[:NAMED])}{more}")
