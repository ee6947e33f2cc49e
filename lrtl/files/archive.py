"""Reading members of zip archives that nobody vouches for."""

import io
import lzma
import re
import stat
import weakref
import zipfile
import zlib
from pathlib import Path, PurePosixPath

import numpy as np

from lrtl.files.images import UNREADABLE, open_image
from lrtl.files.limits import MAX_ARCHIVE_BYTES, MAX_MEMBER_BYTES, MAX_MEMBERS, TooLarge

LARGEST_MEMBER = MAX_MEMBER_BYTES
LARGEST_TOTAL = MAX_ARCHIVE_BYTES
LISTED_BYTES = 256  # per member, on average, that the listing of the most members may take
SMALL_READ = 64  # bytes of bzip2 or LZMA read at a time; zipfile unpacks all that it reads
REMEDY = "use the official archive"
DAMAGED = (  # what zipfile raises; RuntimeError is for encryption and unknown versions
    *(zipfile.BadZipFile, zlib.error, lzma.LZMAError, EOFError, RuntimeError),
    *(UnicodeDecodeError, OverflowError),
)


class _ListingGuard(io.FileIO):
    """A zip file that refuses too long a listing, which zipfile reads in one piece."""

    listed = False

    def read(self, size: int | None = -1, /) -> bytes:
        if self.listed:
            return super().read(size)
        if (size or 0) <= LISTED_BYTES * MAX_MEMBERS:
            data = super().read(size)
            if data.count(b"PK\x01\x02") <= MAX_MEMBERS:  # the start of each entry
                return data
        limit = f"the limit of {MAX_MEMBERS:,} members"
        raise TooLarge(f"{self.name} is refused: its listing is above {limit}; {REMEDY}")


class Archive:
    """A zip archive whose members are read one by one into memory, never unpacked to disk.

    Raises:
        ValueError: the file is no zip archive or is cut short, or a member is a link, has an
            absolute path or `..` in its name, or the archive exceeds a limit.
        OSError: there is no such file.
    """

    def __init__(self, path: Path) -> None:
        self.path = Path(path)
        file = _ListingGuard(path)
        weakref.finalize(self, file.close)
        try:
            self._zip = zipfile.ZipFile(file)
        except (*DAMAGED, OSError) as error:
            raise ValueError(
                f"{path} is not a complete zip archive ({error}); delete it and fetch it again"
            ) from error
        file.listed = True
        listed = self._zip.infolist()
        self.members = {info.filename: info for info in listed if not info.filename.endswith("/")}
        for info in self.members.values():
            self._check(info)
        total = sum(info.file_size for info in self.members.values())
        if total > LARGEST_TOTAL:
            raise TooLarge(
                f"{path} is refused: its members would unpack to {total} bytes, above the limit "
                f"of {LARGEST_TOTAL}; {REMEDY}"
            )

    def names(self, folder: str, suffixes: tuple[str, ...]) -> list[str]:
        """Members directly in `folder` with one of the suffixes, sorted, but for hidden ones."""
        return sorted(
            name
            for name in self.members
            if str(PurePosixPath(name).parent) == folder
            and PurePosixPath(name).suffix.lower() in suffixes
            and not PurePosixPath(name).name.startswith(".")  # as ._NAME, of macOS
        )

    def folders(self, root: str) -> list[str]:
        """Names of the folders directly in `root`, sorted."""
        start = PurePosixPath(root).parts
        parents = (PurePosixPath(name).parts[:-1] for name in self.members)
        inside = (parts[len(start) :] for parts in parents if parts[: len(start)] == start)
        return sorted({parts[0] for parts in inside if parts})

    def frames(self, root: str, sequence: str, suffixes: tuple[str, ...]) -> list[str]:
        """Frames of a sequence, the members directly in `{root}/{sequence}`, sorted."""
        frames = self.names(f"{root}/{sequence}", suffixes)
        if not frames:
            known = ", ".join(self.folders(root)) or f"nothing in {root}"
            raise ValueError(
                f"{self.path} has no sequence {sequence!r}, it has {known}; restrict the run with "
                "--config sequences=NAME,NAME or delete it and use the full official archive"
            )
        return frames

    def check_masks(self, what: str, frames: int, masks: int) -> None:
        """Raise ValueError unless every frame of a sequence, or of an object in it, has a mask."""
        if frames != masks:
            raise ValueError(
                f"{self.path} has {frames} frames and {masks} masks of {what}, expected one for "
                "each; delete it and use the full official archive"
            )

    def image(self, name: str, mode: str | None) -> np.ndarray:
        """Decode one member, an image, to PIL's `mode`: (H, W, 3) uint8 for RGB, (H, W) for L.

        Without a mode (H, W) ids of an indexed image, and 1 where one of another kind is not black.
        """
        return decode_image(self.read(name), mode, f"{self.path}: {name}")

    def read(self, name: str) -> bytes:
        """Read one member."""
        if name not in self.members:
            raise ValueError(f"{self.path} has no {name}; is it the official archive?")
        info = self.members[name]
        size = info.file_size
        try:
            with self._zip.open(info) as member:
                if info.compress_type in (zipfile.ZIP_BZIP2, zipfile.ZIP_LZMA):
                    vars(member)["MIN_READ_SIZE"] = SMALL_READ
                    data = b"".join(iter(lambda: member.read(SMALL_READ), b""))
                else:
                    data = member.read(size)  # no more than stated, whatever it would unpack to
            if len(data) != size:
                raise EOFError(f"{len(data)} of {size} bytes")
            return data
        except (*DAMAGED, OSError) as error:
            remedy = "delete the archive and fetch it again"
            raise ValueError(f"{self.path}: {name} is damaged ({error}); {remedy}") from error

    def _check(self, info: zipfile.ZipInfo) -> None:
        path, mode = PurePosixPath(info.filename.replace("\\", "/")), info.external_attr >> 16
        safe = path.parts and ".." not in path.parts and ":" not in path.parts[0]
        if path.is_absolute() or not safe:
            raise ValueError(
                f"{self.path} is refused: unsafe member name {info.filename!r}; {REMEDY}"
            )
        if stat.S_IFMT(mode) not in (0, stat.S_IFREG):
            raise ValueError(
                f"{self.path} is refused: {info.filename!r} is not a plain file; {REMEDY}"
            )
        if info.file_size > LARGEST_MEMBER:
            raise TooLarge(
                f"{self.path} is refused: {info.filename!r} would unpack {info.compress_size} "
                f"bytes to {info.file_size}, above the limit of {LARGEST_MEMBER}; {REMEDY}"
            )


def decode_image(data: bytes, mode: str | None, what: str) -> np.ndarray:
    """Decode an image as `Archive.image` describes. An error calls it `what`."""
    try:
        with open_image(io.BytesIO(data), what) as image:
            if mode is None and image.mode != "P":
                planes = [image] if image.mode == "L" else image.convert("RGB").split()
                return np.asarray(np.any([*map(np.asarray, planes)], 0), np.uint8)
            return np.array(image.convert(mode or "P"))
    except UNREADABLE as error:
        raise ValueError(f"{what} is not a readable image ({error})") from error


def by_number(names: list[str]) -> dict[int, str]:
    """Files by the last number in their names, in its order: `tennis454.jpg` is 454.

    Raises:
        ValueError: a name without a number, or two with the same.
    """
    numbered: dict[int, str] = {}
    for name in names:
        digits = re.findall(r"\d+", PurePosixPath(name).stem)
        if not digits:
            raise ValueError(f"{name} has no number in its name; is it from the official archive?")
        other = numbered.setdefault(int(digits[-1]), name)
        if other != name:
            raise ValueError(f"{other} and {name} have the same number; keep the official one")
    return dict(sorted(numbered.items()))
