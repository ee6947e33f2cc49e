"""Source files: from a mirror or their official address, complete, checked and recorded."""

import json
import os
import shutil
import sys
from datetime import UTC, datetime
from pathlib import Path
from urllib.parse import quote, urlsplit

import requests

from lrtl.files.archive import Archive
from lrtl.files.download import discard, download, tag_of
from lrtl.files.kinds import kind_error
from lrtl.files.logins import without_login
from lrtl.files.sources import DatasetSource, ReplaceableSource, Source, sum_of_record
from lrtl.files.whole import sha256_of, whole_file


def fetch_file(name: str, published: Source, out: Path, mirror: str | None = None) -> None:
    """Put a published file at `out` and record its size, sha256 and source in `{out}.json`.

    No cache is used. For weights see `lrtl.files.cache`.

    Args:
        name: the file's published name.
        published: its official address and checksum.
        out: its final name; an interrupted download is kept beside it as `{out}.part`.
        mirror: folder or http(s) URL that holds published files, or the archives they come in,
            under their names; searched first.

    Raises:
        ValueError: the file is not what its name says, or has the wrong checksum.
        OSError: the file is not available, or the disk is full; what arrived is kept.
    """
    part = Path(f"{out}.part")
    part.parent.mkdir(parents=True, exist_ok=True)
    origin = copy_from_mirror(name, mirror, part) if mirror else None
    if origin is None and published.member is not None:
        origin = _fetch_member(name, published, mirror, part)
    origin = origin or download_official(name, published, mirror, part)
    if not accept(name, published, part, origin, out):
        report_unchecked(name, published, origin)


def _fetch_member(name: str, published: Source, mirror: str | None, part: Path) -> str:
    """Fetch the archive around a file and extract the file. A full disk keeps the archive."""
    archive = part.with_name(f"{part.stem}.{archive_name(published)}.part")
    origin = copy_from_mirror(archive_name(published), mirror, archive) if mirror else None
    origin = origin or download_official(name, published, mirror, archive)
    try:
        extract(published, archive, origin, part)
    except ValueError:
        discard(archive)
        raise
    discard(archive)
    return origin


def archive_name(published: Source) -> str:
    """Return the name of the archive that holds `published.member`."""
    return Path(urlsplit(published.url).path).name


def extract(published: Source, archive: Path, origin: str, part: Path) -> None:
    """Write `published.member` of a zip archive from `origin` to `part`."""
    tag_of(part).unlink(missing_ok=True)
    try:
        part.write_bytes(Archive(archive).read(str(published.member)))
    except ValueError as error:
        raise ValueError(f"from {origin}: {error}") from error


def is_url(mirror: str) -> bool:
    """Tell an http(s) mirror from a folder."""
    return mirror.lower().startswith(("http://", "https://"))


def mirror_folder(mirror: str) -> Path:
    """Return a mirror as a path, or raise ValueError if it is no folder."""
    if not os.path.isdir(mirror):
        raise ValueError(f"mirror {without_login(mirror)!r} is neither a folder nor an http(s) URL")
    return Path(mirror)


def copy_from_mirror(name: str, mirror: str, part: Path) -> str | None:
    """Copy or download `name` to `part`; return its origin, or None if the mirror lacks it."""
    if is_url(mirror):
        url = f"{mirror.rstrip('/')}/{quote(name)}"
        try:
            return without_login(url) if download(url, part, missing_is_none=True) else None
        except requests.RequestException as error:
            raise OSError(
                f"cannot read {name} from the mirror {without_login(mirror)} ({error}); correct "
                "--config mirror=, --mirror for lrtl segment, or leave it out to load from the "
                "official address"
            ) from error
    path = mirror_folder(mirror) / name
    if not path.is_file():
        return None
    copy_to_part(path, part)
    return str(path)


def copy_to_part(path: Path, part: Path) -> None:
    """Replace a partial download by a copy of a local file."""
    tag_of(part).unlink(missing_ok=True)
    shutil.copyfile(path, part)


def download_official(name: str, published: Source, mirror: str | None, part: Path) -> str:
    """Download `published.url` to `part` and return the URL; `name` and `mirror` are for errors."""
    if published.login:
        raise unavailable(name, published, mirror, "the site requires a login")
    try:
        download(published.url, part)
    except requests.RequestException as error:
        raise unavailable(name, published, mirror, error) from error
    return without_login(published.url)


def unavailable(name: str, published: Source, mirror: str | None, reason: object) -> OSError:
    """Make the error for a file that neither the mirror nor the official address delivers."""
    hint = f"{without_login(mirror)} has no {name}" if mirror else "no mirror is set"
    return OSError(
        f"cannot download {name} from {without_login(published.url)} ({reason}); {hint}: put "
        f"{name} into a folder and name that: `mirror: FOLDER` in config.yaml, or "
        "LRTL_FETCH_MIRROR=FOLDER. lrtl segment also takes --mirror, and Snakemake "
        "--config mirror=FOLDER"
    )


def check(name: str, published: Source, path: Path, origin: str) -> str:
    """Check a file against its name and its published checksum, and return its sha256.

    Raises:
        ValueError: the file is of another kind, is truncated, or has the wrong checksum.
    """
    digest = sha256_of(path)
    if digest == published.sha256:
        return digest
    problem = kind_error(path, name)
    may_differ = isinstance(published, ReplaceableSource) and origin != published.url
    if published.sha256 and not may_differ:
        wrong_sum = f"it has sha256 {digest}, published is {published.sha256}"
        problem = f"{problem}, and {wrong_sum}" if problem else wrong_sum
    if problem:
        raise ValueError(
            f"{name} from {origin} is refused: {problem}; fetch it from another source, and name "
            "its folder with --config mirror=FOLDER, or --mirror FOLDER for lrtl segment"
        )
    return digest


def accept(name: str, published: Source, part: Path, origin: str, out: Path) -> bool:
    """Check a complete download, record it and rename it to `out`; remove it if it is refused.

    Returns:
        Whether the file matched a published checksum.
    """
    try:
        digest = check(name, published, part, origin)
    except ValueError:
        discard(part)
        raise
    record = {
        "name": name,
        "source": origin,
        "size": part.stat().st_size,
        "sha256": digest,
        "checked": digest == published.sha256,
        "fetched": datetime.now(UTC).date().isoformat(),
    }
    record["record_sha256"] = sum_of_record(record)
    with whole_file(Path(f"{out}.json"), record=False) as path:
        path.write_text(json.dumps(record, indent=1) + "\n")
    os.replace(part, out)
    discard(part)
    return digest == published.sha256


def report_unchecked(name: str, published: Source, origin: str) -> None:
    """Tell the user that no checksum vouches for a file."""
    reason = "no checksum of it is known"
    if isinstance(published, DatasetSource) and published.sha256:
        reason = "its checksum is not the official archive's, so it is used as a partial copy"
    elif published.sha256:
        reason = "its checksum is not the official file's"
    print(f"{name} from {origin} is unchecked: {reason}", file=sys.stderr)
