"""Resumable downloads over HTTP."""

import gzip
import os
import re
import socket
import sys
import time
import zlib
from contextlib import suppress
from ipaddress import ip_address
from pathlib import Path
from urllib.parse import urljoin, urlsplit

import requests
from tqdm import tqdm
from urllib3 import Retry
from urllib3.exceptions import InvalidHeader

from lrtl.files.archive import LARGEST_TOTAL
from lrtl.files.logins import Login, split_login, without_login

BLOCK = 2**20
TIMEOUT = 60  # s without a byte
PROBE_TIMEOUT = 15  # s, when only asking whether a file is there
ATTEMPTS = 4
REDIRECTS = 30
MAX_WAIT = 600  # s; the longest Retry-After that is waited for
BUSY = (408, 429, 500, 502, 503, 504)  # HTTP answers worth another attempt
DROPPED = (
    requests.ConnectionError,
    requests.Timeout,
    requests.exceptions.ChunkedEncodingError,
)
GZIP_MAGIC = b"\x1f\x8b"


def download(url: str, part: Path, missing_is_none: bool = False) -> bool:
    """Download to `part`, resuming an earlier attempt; return False if there is no such file.

    A download resumes only if the server confirms, by ETag or date, that the file is unchanged.
    `{part}.etag` records the address and version until `discard` removes it.

    Args:
        url: an http(s) address. A login in it is sent to this host only, and is neither printed
            nor stored. Redirects must lead to http(s), and from a public host to a public one.
        part: the file, complete on return.
        missing_is_none: return False on 404 and 410 instead of raising.

    Raises:
        ValueError: a redirect that is not followed.
        requests.RequestException: no answer, an error, or a file whose end cannot be known.
    """
    url, login = split_login(url)
    attempt, furthest = -1, 0
    with requests.Session() as session:  # keeps cookies between redirects
        while True:
            try:
                return _download_once(session, url, login, part, missing_is_none)
            except DROPPED as error:
                arrived, _ = _arrived(url, part)
                attempt = 0 if arrived > furthest else attempt + 1  # counts those without progress
                furthest = max(furthest, arrived)
                wait = max(2**attempt, _retry_after(error.response))
                if wait > MAX_WAIT:
                    message = f"{error} and asks to try again in {wait:.0f} s"
                    raise requests.ConnectionError(message) from None
                if attempt == ATTEMPTS - 1:
                    raise
                print(f"{url}: {error}; trying again in {wait:.0f} s", file=sys.stderr)
                time.sleep(wait)


def is_offered(url: str) -> bool:
    """Ask a server for a file, without reading it. A busy server is taken to have it."""
    url, login = split_login(url)
    try:
        with requests.Session() as session, _get(session, url, login, {}, PROBE_TIMEOUT) as answer:
            return answer.ok or answer.status_code in BUSY
    except requests.RequestException, ValueError:
        return False


def _retry_after(response: requests.Response | None) -> float:
    """Read the seconds that a server asks to wait, as a number or a date; 0 if it does not ask."""
    if response is not None:
        with suppress(InvalidHeader):
            return Retry().parse_retry_after(response.headers.get("Retry-After", ""))
    return 0


def _download_once(
    session: requests.Session, url: str, login: Login | None, part: Path, missing_is_none: bool
) -> bool:
    start, version = _arrived(url, part)
    weak = version.startswith("W/")
    headers = {"Accept-Encoding": "identity"}
    if start:
        headers["Range"] = f"bytes={start}-"
    if start and not weak:  # If-Range takes neither a weak ETag nor a date in its place
        headers["If-Range"] = version
    with _get(session, url, login, headers) as response:
        status = response.status_code
        first, total = _span(response)
        if missing_is_none and status in (404, 410):
            return False
        same = _version(response) == version or (_version(response) is None and not weak)
        if status == 416 and start and total == start and same:
            return True  # all of it had arrived
        if status in (206, 416) and not (same and first == start):
            tag_of(part).unlink(missing_ok=True)
            raise requests.ConnectionError(f"{url} does not resume at byte {start}")
        if status in BUSY:
            message = f"{url} answers {status} {response.reason}"
            raise requests.ConnectionError(message, response=response)
        response.raise_for_status()
        _write(url, response, part, start if status == 206 else 0, total)
    size = part.stat().st_size
    if total is not None and size != total:
        raise requests.ConnectionError(f"{url} ended after {size} of {total} bytes")
    if "gzip" in response.headers.get("Content-Encoding", "").lower():
        _undo_gzip(url, part)
    return True


def _write(
    url: str, response: requests.Response, part: Path, start: int, total: int | None
) -> None:
    """Write a response to `part` from byte `start` on, and record its address and version."""
    if total is None and "chunked" not in response.headers.get("Transfer-Encoding", "").lower():
        raise requests.exceptions.InvalidHeader(f"{url} sends no content length")
    with (
        open(part, "ab" if start else "wb") as file,
        tqdm(total=total, initial=start, unit="B", unit_scale=True, desc=part.stem) as bar,
    ):
        version = _version(response)
        if version is None:
            tag_of(part).unlink(missing_ok=True)
        else:
            tag_of(part).write_text(f"{url}\n{version}")
        # Ranges and lengths count encoded bytes, so decoding waits until the file is complete.
        response.raw.headers.pop("Content-Encoding", None)
        for block in response.iter_content(BLOCK):
            file.write(block)
            bar.update(len(block))


def _undo_gzip(url: str, part: Path) -> None:
    """Decompress a body that the server compressed for the transfer.

    Some servers declare this encoding for any `.tar.gz` file, or wrongly. Such bodies stay as is.
    """
    with open(part, "rb") as file:
        if file.read(2) != GZIP_MAGIC:
            return
    plain = part.with_name(part.name + ".plain")
    try:
        with gzip.open(part) as body:
            if urlsplit(url).path.endswith((".gz", ".tgz")) and body.peek(2)[:2] != GZIP_MAGIC:
                return
            with open(plain, "wb") as file:
                while block := body.read(BLOCK):
                    if file.write(block) and file.tell() > LARGEST_TOTAL:
                        raise EOFError(f"it unpacks to more than {LARGEST_TOTAL} bytes")
        tag_of(part).unlink(missing_ok=True)
        os.replace(plain, part)
    except (gzip.BadGzipFile, zlib.error, EOFError) as error:
        discard(part)
        raise requests.RequestException(f"{url} sent a bad gzip stream: {error}") from error
    finally:
        plain.unlink(missing_ok=True)


def _arrived(url: str, part: Path) -> tuple[int, str]:
    """How many bytes of `url` are in `part`, and of which version of the file."""
    if not (part.exists() and tag_of(part).exists()):
        return 0, ""
    source, _, version = tag_of(part).read_text().partition("\n")
    return (part.stat().st_size, version) if without_login(source) == url else (0, "")


def _span(response: requests.Response) -> tuple[int | None, int | None]:
    """The first byte a response holds, and the size of the whole file; None if not said."""
    stated = re.fullmatch(
        r"bytes (\*|\d+)(?:-\d+)?/(\d+)", response.headers.get("Content-Range", "")
    )
    if stated:
        return None if stated[1] == "*" else int(stated[1]), int(stated[2])
    length = response.headers.get("Content-Length")
    return None, int(length) if length else None


def _version(response: requests.Response) -> str | None:
    """Identify a file's version: a strong ETag, a weak one with the date, or the date alone."""
    tag, date = response.headers.get("ETag"), response.headers.get("Last-Modified")
    if tag and tag.startswith("W/"):
        return f"{tag} {date}" if date else None
    return tag or date or None


def tag_of(part: Path) -> Path:
    """The note beside `part` of the address and version it is a part of."""
    return part.with_name(part.name + ".etag")


def discard(part: Path) -> None:
    """Remove a part and its note, where they are."""
    part.unlink(missing_ok=True)
    tag_of(part).unlink(missing_ok=True)


def _get(
    session: requests.Session,
    url: str,
    login: Login | None,
    headers: dict[str, str],
    timeout: float | None = None,
) -> requests.Response:
    """Request an http(s) URL, following redirects to http(s) alone, and not into a private net."""
    for _ in range(REDIRECTS + 1):
        response = session.get(
            url,
            headers=headers,
            auth=login,
            stream=True,
            timeout=timeout or TIMEOUT,
            allow_redirects=False,
        )
        if not response.is_redirect:
            return response
        source = url
        url, given = split_login(urljoin(url, response.headers["Location"]))
        response.close()
        refused = f"refused to follow a redirect to {url} from {source}"
        remedy = "download the file yourself and pass its folder with --config mirror=FOLDER"
        if urlsplit(url).scheme not in ("http", "https"):
            raise ValueError(f"{refused}; only http and https are read: {remedy}")
        if _is_private(url) and not _is_private(source):
            raise ValueError(f"{refused}, which is public, into a private network; {remedy}")
        if given or session.should_strip_auth(source, url):
            login = given
    raise requests.TooManyRedirects(f"more than {REDIRECTS} redirects, the last to {url}")


def _is_private(url: str) -> bool:
    """Whether the host of a URL has an address that is not of the public internet.

    A name that cannot be looked up here, but by a proxy, counts as public.
    """
    try:
        found = socket.getaddrinfo(urlsplit(url).hostname, None)
    except OSError:
        return False
    return any(not ip_address(str(address[0]).partition("%")[0]).is_global for *_, address in found)
