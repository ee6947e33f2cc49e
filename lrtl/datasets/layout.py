"""The common layout of a sequence: frames, indexed masks of annotated frames, `sequence.json`."""

import hashlib
import io
import json
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self

import numpy as np

import lrtl
from lrtl.files.formats import FORMAT, LaterFormatError, check_format
from lrtl.files.images import read_image, read_mask, read_pixels, write_mask
from lrtl.files.whole import SUMS, check_folder, checked, whole_folder

VOID = 255  # of ground truth: pixels of which nobody says what they are; they do not count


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
        if self.frames[index] not in self.annotated:
            return None
        return read_mask(self.folder / "masks" / f"{self.frames[index]}.png", self.size)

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
    names = {f"{stem}.png" for stem in stems}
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

    Raises:
        ValueError: fewer than two frames, an unreadable frame, a mask without its frame, or sizes
            that differ.
    """
    with whole_folder(out) as folder:
        label = f"{dataset}/{name}"
        stems, size = _write_frames(folder / "frames", label, frames)
        annotated = _write_masks(folder / "masks", label, masks, stems, size)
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
