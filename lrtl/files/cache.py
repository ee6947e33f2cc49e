"""The per-user cache of pretrained weights.

An entry is `weights/{key}/{name}` beside its record `{name}.json`. The key is the file's checksum
where one is known. Otherwise it derives from the file's address, so that an unchecked file from one
mirror never stands in for the official file or for that of another mirror.
"""

import errno
import os
import sys
from collections.abc import Callable
from functools import cache, partial
from hashlib import sha256
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile
from typing import NamedTuple

from platformdirs import user_cache_path

from lrtl.files import fetch
from lrtl.files.download import discard
from lrtl.files.hub import download_from_hub, download_unlocked, hub_file
from lrtl.files.kinds import kind_error
from lrtl.files.locks import NO_LOCKS, locked
from lrtl.files.logins import without_login
from lrtl.files.sources import ReplaceableSource, Source, recorded
from lrtl.files.whole import sha256_of

CACHE_VARIABLE = "LRTL_CACHE"


class _Found(NamedTuple):
    """A checked file, and the address or path that it came from."""

    path: Path
    origin: str


def cached_weights(name: str, source: Source, mirror: str | None = None) -> Path:
    """Return the path of a checked weights file, and download the file only if it is not cached.

    The path is in lrtl's cache, in the Hugging Face cache or in a mirror folder. Do not write to
    it or beside it. Its last part may differ from `name`, but has the same suffix.

    Args:
        name: the file's published name.
        source: its official address and checksum.
        mirror: a folder or http(s) URL that is searched first.

    Raises:
        ValueError: the file is not what its name says, or has the wrong checksum.
        OSError: the file is not available; the message has the remedy.
    """
    found = _find(name, source, mirror)
    may_differ = isinstance(source, ReplaceableSource) and found.origin != source.url
    if source.sha256 is None or (may_differ and sha256_of(found.path) != source.sha256):
        fetch.report_unchecked(name, source, found.origin)
    return found.path


def fetch_weights(name: str, source: Source, out: Path, mirror: str | None = None) -> None:
    """Copy a weights file from the cache to `out` and record it, as `fetch.fetch_file` does."""
    try:
        found = _find(name, source, mirror)
    except OSError as error:
        if error.errno not in (errno.ENOSPC, errno.EDQUOT):
            raise
        _warn(f"the cache is full, so {name} is not cached")
        return fetch.fetch_file(name, source, out, mirror)
    part = Path(f"{out}.part")
    part.parent.mkdir(parents=True, exist_ok=True)
    fetch.copy_to_part(found.path, part)
    if not fetch.accept(name, source, part, found.origin, Path(out)):
        fetch.report_unchecked(name, source, found.origin)


def cache_folder() -> Path:
    """Return `$LRTL_CACHE`, or `lrtl` in the user's cache folder (`~/.cache` by default)."""
    return Path(os.environ.get(CACHE_VARIABLE) or user_cache_path("lrtl")).expanduser().absolute()


def _find(name: str, source: Source, mirror: str | None) -> _Found:
    """Try the mirror, then the official address; each may hold the archive around the file."""
    mirrored = source._replace(sha256=None) if isinstance(source, ReplaceableSource) else source
    found = _from_mirror(name, mirrored, mirror) if mirror else None
    if found:
        return found
    if source.member is None:
        return _from_official(name, source, mirror)
    around = fetch.archive_name(source), Source(source.url, login=source.login)
    archive = _from_mirror(*around, mirror) if mirror else None
    if archive:
        return _extracted(name, mirrored, archive)
    if source.sha256 and (found := _entry(name, source, "", lambda _: None)):
        return found
    return _extracted(name, source, _from_official(*around, mirror, wanted=name))


def _from_mirror(name: str, source: Source, mirror: str) -> _Found | None:
    if fetch.is_url(mirror):
        download = partial(fetch.copy_from_mirror, name, mirror)
        return _entry(name, source, without_login(mirror).rstrip("/"), download)
    path = fetch.mirror_folder(mirror) / name
    if not path.is_file():
        return None
    fetch.check(name, source, path, str(path))
    if source.sha256:  # later calls need no mirror
        _entry(name, source, "", partial(fetch.copy_from_mirror, name, mirror))
    return _Found(path.absolute(), str(path))


def _from_official(
    name: str, source: Source, mirror: str | None, wanted: str | None = None
) -> _Found:
    """Find a file of the official address; `wanted` is the member that an error should name."""
    file = hub_file(source)
    if file is None:
        download = partial(fetch.download_official, wanted or name, source, mirror)
        found = _entry(name, source, source.url, download)
        assert found is not None
        return found
    if source.sha256 and (found := _entry(name, source, "", lambda _: None)):
        return found
    has_checksum = source.sha256 is not None

    def without_client(part: Path) -> str:
        try:
            download_unlocked(file, has_checksum, part)
        except ConnectionError as error:
            raise fetch.unavailable(name, source, mirror, error) from None
        return source.url

    try:
        path = download_from_hub(file, has_checksum, _writable_cache() / "hub")
    except ConnectionError as error:
        raise fetch.unavailable(name, source, mirror, error) from None
    except OSError as error:
        if error.errno in NO_LOCKS and (found := _entry(name, source, source.url, without_client)):
            return found
        raise
    try:
        fetch.check(name, source, path, f"{source.url} (cached as {path})")
    except ValueError:
        if kind_error(path, name):  # no program can use it, and it would block the next download
            path.resolve().unlink()
            path.unlink(missing_ok=True)
        raise
    return _Found(path, source.url)


def _extracted(name: str, source: Source, archive: _Found) -> _Found:
    def extract(part: Path) -> str:
        fetch.extract(source, archive.path, archive.origin, part)
        return archive.origin

    try:
        found = _entry(name, source, f"{sha256_of(archive.path)}/{source.member}", extract)
    except ValueError:
        if archive.path.is_relative_to(_writable_cache() / "weights"):
            archive.path.unlink(missing_ok=True)
        raise
    assert found is not None
    return found


def _entry(
    name: str, source: Source, address: str, fill: Callable[[Path], str | None]
) -> _Found | None:
    """Return a cache entry, and make it first if it is absent or damaged.

    Args:
        name: the file's published name.
        source: its official address and checksum.
        address: distinguishes files of this name that have no known checksum.
        fill: writes the file to the given path and returns its origin, or None if there is none.
    """
    key = Path((source.sha256 or sha256(os.fsencode(address)).hexdigest())[:16]) / name
    if found := _intact(cache_folder() / "weights" / key, source):  # even in a read-only cache
        return found
    path = _writable_cache() / "weights" / key
    path.parent.mkdir(parents=True, exist_ok=True)
    with locked(Path(f"{path}.lock"), wait=True):
        if found := _intact(path, source):  # another process was faster
            return found
        part = Path(f"{path}.part")
        try:
            origin = fill(part)
        except OSError as error:
            if error.errno in (errno.ENOSPC, errno.EDQUOT):
                discard(part)  # a full home folder breaks other programs
                error.strerror = f"{error.strerror} in {path.parent} (see {CACHE_VARIABLE})"
            raise
        if origin is None:
            return None
        fetch.accept(name, source, part, origin, path)
    return _Found(path, origin)


def _intact(path: Path, source: Source) -> _Found | None:
    try:
        record = recorded(path)
        if record and sha256_of(path) == (source.sha256 or record["sha256"]):
            return _Found(path, record["source"])
    except ValueError, KeyError, OSError:
        pass  # the entry is made again
    return None


def _writable_cache() -> Path:
    folder = cache_folder()
    try:
        folder.mkdir(parents=True, exist_ok=True)
        TemporaryFile(dir=folder).close()
    except OSError:
        return Path(_temporary_cache(folder).name)
    return folder


@cache
def _temporary_cache(unwritable: Path) -> TemporaryDirectory:
    """Make a folder that lasts until the process ends."""
    _warn(f"cannot write to {unwritable}, so downloads are not kept")
    return TemporaryDirectory(prefix="lrtl-")


def _warn(problem: str) -> None:
    print(f"{problem}; set {CACHE_VARIABLE} to another folder", file=sys.stderr)
