"""Files on the Hugging Face Hub, through its client, cache and environment variables."""

import errno
import re
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple
from urllib.parse import unquote

from requests import RequestException

from lrtl.files.download import TIMEOUT, download
from lrtl.files.locks import NO_LOCKS
from lrtl.files.sources import Source

_URL = re.compile(r"https://huggingface\.co/([^/]+/[^/]+)/resolve/([^/]+)/([^?#]+)")
NOT_WRITABLE = (errno.EACCES, errno.EPERM, errno.EROFS, errno.ENOTDIR)
MAX_TIMEOUT = 24 * 3600  # seconds; users of proxies set decades, which overflow the HTTP library


class HubFile(NamedTuple):
    """A file of a model repository."""

    repository: str
    revision: str
    filename: str


def hub_file(source: Source) -> HubFile | None:
    """Parse the address of a file on the Hub; return None for any other address."""
    found = _URL.fullmatch(source.url)
    return HubFile(*map(unquote, found.groups())) if found and not source.login else None


def is_in_hub_cache(file: HubFile) -> bool:
    """Tell whether the Hub's cache has a file, at its revision or on the main branch."""
    from huggingface_hub import try_to_load_from_cache

    revisions = file.revision, "main"
    found = (try_to_load_from_cache(file.repository, file.filename, revision=r) for r in revisions)
    return any(isinstance(path, str) for path in found)


def is_on_hub(file: HubFile) -> bool:
    """Ask the Hub for a file, at its revision or on the main branch, without reading it."""
    from huggingface_hub import get_hf_file_metadata, hf_hub_url

    for revision in (file.revision, "main"):
        url = hf_hub_url(file.repository, file.filename, revision=revision)
        with suppress(Exception):  # the client raises its own errors and those of its HTTP library
            get_hf_file_metadata(url, timeout=TIMEOUT)
            return True
    return False


def download_from_hub(file: HubFile, has_checksum: bool, spare_cache: Path) -> Path:
    """Return the file's path in the Hub's cache, and download it if it is not there.

    Args:
        file: the file and its revision.
        has_checksum: the caller verifies the content. The main branch then replaces a pinned
            revision that an offline cache or a proxy at `HF_ENDPOINT` lacks.
        spare_cache: the cache to use if the Hub's own cache is not writable.

    Raises:
        ConnectionError: the file is neither cached nor available.
        OSError: the file cannot be written, or the file system of the cache has no locks.
    """
    return _or_main(lambda one: _download(one, spare_cache), file, has_checksum)


def download_unlocked(file: HubFile, has_checksum: bool, part: Path) -> None:
    """Download a file to `part` without the Hub's client, which needs locks.

    Raises:
        ConnectionError: the file is not available.
    """
    from huggingface_hub import hf_hub_url

    def plain(one: HubFile) -> Path:
        try:
            download(hf_hub_url(one.repository, one.filename, revision=one.revision), part)
        except RequestException as error:
            raise _unreachable(error) from None
        return part

    _or_main(plain, file, has_checksum)


def _or_main(get: Callable[[HubFile], Path], file: HubFile, has_checksum: bool) -> Path:
    try:
        return get(file)
    except ConnectionError:
        if not has_checksum or file.revision == "main":
            raise
        return get(file._replace(revision="main"))


def _download(file: HubFile, spare_cache: Path, cache: Path | None = None) -> Path:
    from huggingface_hub import constants, hf_hub_download  # slow to import

    constants.HF_HUB_ETAG_TIMEOUT = min(constants.HF_HUB_ETAG_TIMEOUT, MAX_TIMEOUT)
    try:
        return Path(
            hf_hub_download(file.repository, file.filename, revision=file.revision, cache_dir=cache)
        )
    except Exception as error:  # the client raises its own errors and those of its HTTP library
        code = getattr(error, "errno", None)
        if code in NOT_WRITABLE and cache is None:
            return _download(file, spare_cache, spare_cache)
        if code in (*NOT_WRITABLE, *NO_LOCKS, errno.ENOSPC, errno.EDQUOT):
            raise
        raise _unreachable(error) from None


def _unreachable(error: Exception) -> ConnectionError:
    """Restate an error in one line, without the login of any address in it."""
    return ConnectionError(re.sub(r"(?<=://)[^/\s]*@", "", " ".join(str(error).split())))
