"""The common layout of a sequence: frames, indexed masks of annotated frames, `sequence.json`."""

import hashlib
import io
import json
import shutil
import sys
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path
from typing import Any, Self

import numpy as np

import lrtl
from lrtl.files.formats import FORMAT, LaterFormatError, check_format
from lrtl.files.images import read_image, read_mask, read_pixels, write_mask
from lrtl.files.whole import SUMS, check_folder, checked, whole_folder

VOID = 255  # of ground truth: pixels of which nobody says what they are; they do not count
# The indices of the frames that repeat the picture before them. The file lies among the frames, so
# it is part of their checksum.
REPEATS = "frames/repeats.json"


@dataclass(frozen=True)
class Sequence:
    """A prepared sequence; frames are read when asked for."""

    folder: Path
    dataset: str
    name: str
    frames: tuple[str, ...]  # stems of frames/*.jpg, in order
    annotated: tuple[str, ...]  # stems of masks/*.png
    height: int
    width: int
    rate: float | None  # frames per second, None if nothing says
    aspect: float = 1.0  # width over height of a pixel when it is shown
    repeats: tuple[int, ...] = ()  # the indices, in the whole video, of frames that are left out
    repeated: tuple[str, ...] = ()  # their stems

    @classmethod
    def distinct(cls, folder: Path) -> Self:
        """Open a sequence without the frames that repeat a picture, as all work on motion does."""
        return cls.open(folder).without_repeats()

    def without_repeats(self) -> Self:
        """Leave out the frames that `prepare` has found to repeat the picture before them."""
        if self.repeats or not (self.folder / REPEATS).exists():
            return self
        repeats = tuple(json.loads((self.folder / REPEATS).read_bytes()))
        kept = tuple(np.delete(self.frames, repeats).tolist())
        repeated = tuple(self.frames[t] for t in repeats)
        return replace(self, frames=kept, repeats=repeats, repeated=repeated)

    @property
    def skipped(self) -> dict[str, list[int]]:
        """The attribute by which a store leaves the rows of repeated frames empty, if any."""
        return {"repeats": [*self.repeats]} if self.repeats else {}

    @property
    def numbers(self) -> np.ndarray:
        """The index (F,) of each frame in the whole video."""
        return np.delete(np.arange(len(self.frames) + len(self.repeats)), [*self.repeats])

    @property
    def originals(self) -> dict[str, str]:
        """Map the stem of each frame that is left out to that of the frame which it repeats."""
        firsts = np.searchsorted(self.numbers, self.repeats) - 1
        return {name: self.frames[t] for name, t in zip(self.repeated, firsts, strict=True)}

    @classmethod
    def open(cls, folder: Path) -> Self:
        """Open a folder written by `prepare`.

        Raises:
            ValueError: it is not a whole sequence of two frames or more, or a file is damaged.
        """
        folder = Path(folder)
        try:
            about = json.loads((folder / "sequence.json").read_text())
            check_format(about, folder)
            about = {"aspect": 1.0} | about  # format version 1 knew only square pixels
            sequence = cls(
                folder,
                about["dataset"],
                about["sequence"],
                tuple(about["frames"]),
                tuple(about["annotated"]),
                about["height"],
                about["width"],
                about["rate"],
                about["aspect"],
            )
            sequence._check()
            check_folder(folder)
        except LaterFormatError:
            raise
        except (OSError, ValueError, KeyError, TypeError) as error:
            remedy = "delete it and run `prepare` again"
            raise ValueError(f"{folder} is not a prepared sequence ({error}); {remedy}") from error
        return sequence

    def frame(self, index: int) -> np.ndarray:
        """Frame `index` as RGB (H, W, 3) uint8."""
        return read_image(self.folder / "frames" / f"{self.frames[index]}.jpg", self.size)

    def draft(self, index: int, size: tuple[int, int]) -> np.ndarray:
        """Decode a frame quickly, at a reduced size of at least (h, w)."""
        path = self.folder / "frames" / f"{self.frames[index]}.jpg"
        return read_pixels(path, "RGB", None, str(path), "prepare it again", least=size)

    def mask(self, index: int) -> np.ndarray | None:
        """Ids (H, W) uint8 of objects of a frame, 0 the background, `VOID`; None without truth."""
        name = self.mask_names.get(self.frames[index])
        return None if name is None else read_mask(self.folder / f"masks/{name}.png", self.size)

    @cached_property
    def mask_names(self) -> dict[str, str]:
        """Map each frame that has ground truth to the stem of its mask, which may be a repeat's."""
        originals = self.originals
        return {originals.get(name, name): name for name in reversed(self.annotated)}

    def _check(self) -> None:
        """Raise ValueError if a frame or a mask is missing."""
        if len(self.frames) < 2:
            raise ValueError(f"it has {len(self.frames)} frame, at least two are needed")
        alone = sorted(set(self.annotated) - set(self.frames))
        if alone:
            raise ValueError(f"mask {alone[0]} has no matching frame")
        files = [f"frames/{stem}.jpg" for stem in self.frames]
        files += [f"masks/{stem}.png" for stem in self.annotated]
        missing = [name for name in files if not (self.folder / name).is_file()]
        if missing:
            raise ValueError(
                f"{len(missing)} of {len(files)} files are missing, first {missing[0]}"
            )

    @property
    def content(self) -> str:
        """The sha256 of what is recorded of all frames; another clip has another one."""
        return frames_sha256(self.folder)

    @property
    def size(self) -> tuple[int, int]:
        """Height and width in px."""
        return self.height, self.width


def frames_sha256(folder: Path) -> str:
    """Hash the recorded checksums of the frames of a prepared sequence."""
    lines = (folder / SUMS).read_text().splitlines()
    frames = [line for line in lines if "  frames/" in line]
    return hashlib.sha256("\n".join(frames).encode()).hexdigest()


def copy_to_repeats(folder: Path, video: Sequence) -> None:
    """Give each frame that a sequence leaves out the PNG of its original."""
    for name, original in video.originals.items():
        shutil.copyfile(folder / f"{original}.png", folder / f"{name}.png")


def any_object(truth: np.ndarray) -> np.ndarray:
    """Where ground truth (H, W), ids of objects, has any of them: bool."""
    return (truth > 0) & (truth != VOID)


def checked_masks(folder: Path, sequence: Sequence) -> Path:
    """A folder of masks that is as it was recorded, and whose PNGs are called as the frames are.

    Raises:
        ValueError: it is damaged, or holds a PNG that is of no frame; the file is named.
    """
    stems = sequence.frames
    paths = [p for p in checked(folder).iterdir() if p.suffix.lower() == ".png"]
    seen = [path for path in paths if not path.name.startswith(".")]
    names = {f"{stem}.png" for stem in (*stems, *sequence.repeated)}
    strays = sorted(path for path in seen if path.name not in names)
    if strays:
        raise ValueError(
            f"{strays[0]} matches no frame of {sequence.name}, {stems[0]}.png to {stems[-1]}.png, "
            f"like {len(strays)} of {len(seen)} PNGs; name each mask after its frame"
        )
    return folder


def write_sequence(
    out: Path,
    dataset: str,
    name: str,
    frames: Iterable[tuple[str, bytes]],
    masks: Iterable[tuple[str, np.ndarray]],
    source: dict,
    rate: float | None = None,
    aspect: float = 1.0,
    skip_repeats: bool = False,
    notes: Mapping[str, object] = {},
) -> None:
    """Write a sequence in the common layout; the folder appears when it is whole.

    Args:
        out: the folder, `results/datasets/{dataset}/{sequence}`.
        dataset, name: names of the dataset and the sequence.
        frames: name and JPEG file of every frame, in order.
        masks: name and object ids (H, W) of the annotated frames.
        source: where it comes from, recorded in `sequence.json`.
        rate: frames per second, if it is known.
        aspect: width over height of a pixel when it is shown.
        skip_repeats: whether to find repeated frames, which `Sequence.distinct` then leaves out.
        notes: the values of further JSON files, by their paths in the folder.

    Raises:
        ValueError: fewer than two frames, an unreadable frame, a mask without its frame, or sizes
            that differ.
    """
    with whole_folder(out) as folder:
        label = f"{dataset}/{name}"
        stems, size = _write_frames(folder / "frames", label, frames)
        annotated = _write_masks(folder / "masks", label, masks, stems, size)
        if skip_repeats:
            _note_repeats(folder, label, stems, rate)
        for path, note in notes.items():
            (folder / path).write_text(json.dumps(note) + "\n")
        about = {
            "dataset": dataset,
            "sequence": name,
            "frames": stems,
            "annotated": annotated,
            "height": size[0],
            "width": size[1],
            "rate": rate,
            "aspect": aspect,
            "source": source,
            "version": lrtl.__version__,
            "format": FORMAT,
        }
        (folder / "sequence.json").write_text(json.dumps(about, indent=1) + "\n")


def _write_frames(folder: Path, label: str, frames) -> tuple[list[str], tuple[int, int]]:
    """Write the frames as they are, checked; their names and their size (H, W)."""
    folder.mkdir()
    stems: list[str] = []
    size: Any = None
    for stem, data in frames:
        what, remedy = f"{label}: frame {stem}", "fetch the dataset again"
        size = read_pixels(io.BytesIO(data), "RGB", size, what, remedy).shape[:2]
        (folder / f"{stem}.jpg").write_bytes(data)
        stems.append(stem)
    if len(stems) < 2:
        raise ValueError(f"{label} has {len(stems)} frame; at least two are needed")
    return stems, size


def _note_repeats(folder: Path, label: str, stems: list[str], rate: float | None) -> None:
    from lrtl.media.repeats import THUMBNAIL, describe_repeats, mark_repeats

    def read(stem: str) -> np.ndarray:
        path = folder / f"frames/{stem}.jpg"
        return read_pixels(path, "RGB", None, str(path), "prepare it again", least=THUMBNAIL)

    marked = enumerate(mark_repeats(stems, read, rate))
    if repeats := [t for t, (_, is_repeat) in marked if is_repeat]:
        (folder / REPEATS).write_text(json.dumps(repeats) + "\n")
        print(f"{label}: {describe_repeats(len(repeats), len(stems))}", file=sys.stderr)


def _write_masks(folder: Path, label: str, masks, stems: list[str], size) -> list[str]:
    """Write the masks, checked against the frames; their names."""
    folder.mkdir()
    annotated = []
    for stem, ids in masks:
        if stem not in stems:
            raise ValueError(f"{label}: mask {stem} has no matching frame")
        if ids.shape != size:
            raise ValueError(f"{label}: mask {stem} is {ids.shape}, its frame {size}")
        write_mask(folder / f"{stem}.png", ids)
        annotated.append(stem)
    return annotated
