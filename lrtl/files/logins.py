"""User names and passwords in URLs, which must not reach a message or a file."""

import re
from urllib.parse import unquote_to_bytes

Login = tuple[str, str]  # user name and password
# A password may hold any character. A colon before digits and a slash starts a port instead.
_LOGIN = re.compile(r"(\w+://)?([^/@:\[]*:(?!//|\d+/).*|(?<=//)[^/]*)@", re.DOTALL)


def without_login(url: str) -> str:
    """Remove the user name and password from a URL, so that it can be printed and recorded.

    >>> without_login("https://me:secret@host/data")
    'https://host/data'
    """
    found = _LOGIN.match(url)
    return (found[1] or "") + url[found.end() :] if found else url


def split_login(url: str) -> tuple[str, Login | None]:
    """Split a URL into the address and the login, if it has one.

    Raises:
        ValueError: the end of the login is ambiguous.
    """
    found = _LOGIN.match(url)
    if not found:
        return url, None
    if re.search(r"@.*/", found[2]):
        raise ValueError(
            "the mirror's URL has several @ signs; write those in its password or path as %40"
        )
    parts = found[2].partition(":")[::2]
    user, password = (unquote_to_bytes(part).decode("latin-1") for part in parts)  # as it is sent
    return without_login(url), (user, password)
