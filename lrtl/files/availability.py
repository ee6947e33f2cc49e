"""Tell whether a published file can be fetched, without fetching it."""

from functools import cache
from pathlib import Path
from urllib.parse import quote, urlsplit

from lrtl.files.cache import cache_folder
from lrtl.files.download import is_offered
from lrtl.files.fetch import archive_name, is_url
from lrtl.files.hub import hub_file, is_in_hub_cache, is_on_hub
from lrtl.files.sources import Source


def is_at_hand(name: str, source: Source, mirror: str | None) -> bool:
    """Tell whether a mirror folder or a cache holds a file. No server is asked."""
    names = _names(name, source)
    if mirror and not is_url(mirror) and any(Path(mirror, one).is_file() for one in names):
        return True
    if any(path for one in names for path in cache_folder().glob(f"weights/*/{one}")):
        return True
    return bool(file := hub_file(source)) and is_in_hub_cache(file)


@cache
def why_unavailable(name: str, source: Source, mirror: str | None, asks_servers: bool) -> str:
    """Say why a file cannot be fetched. The text is empty if nothing speaks against it.

    Args:
        name: the file's published name.
        source: its official address.
        mirror: a folder or URL that is searched first.
        asks_servers: contact the servers that a download would. Otherwise they count as working.
    """
    if is_at_hand(name, source, mirror):
        return ""
    if mirror and not is_url(mirror) and not Path(mirror).is_dir():
        return ""  # the first download refuses this mirror, and asks no server
    if mirror and is_url(mirror):
        urls = (f"{mirror.rstrip('/')}/{quote(one)}" for one in _names(name, source))
        if not asks_servers or any(map(is_offered, urls)):
            return ""
    host = urlsplit(source.url).hostname
    if source.login:
        return f"{name} is in no mirror, and {host} requires a login."
    if not asks_servers:
        return ""
    file = hub_file(source)
    is_available = is_on_hub(file) if file else is_offered(source.url)
    return "" if is_available else f"{name} is in no mirror, and {host} does not deliver it."


def _names(name: str, source: Source) -> list[str]:
    """List a file's name, and that of the archive in which it is published."""
    return [name, archive_name(source)] if source.member else [name]
