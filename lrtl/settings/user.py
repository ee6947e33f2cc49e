"""Read the user's settings for the commands that run outside the workflow."""

import logging
import os
from contextlib import suppress
from functools import cache, cached_property
from pathlib import Path
from typing import Any

from lrtl.files.limits import MAX_YAML_BYTES
from lrtl.machine.cores import FETCH_MIRROR
from lrtl.settings.config import Config as Schema
from lrtl.settings.layers import CONFIG, ROOT, is_template, layered, read_yaml
from lrtl.settings.loading import load_config, user_config
from lrtl.settings.methods import PHOTO_NETWORK
from lrtl.settings.pretrained import KEY, is_allowed

Config = dict[str, Any]

KNOWN_KEYS = {*Schema.model_fields}  # also those of earlier releases
STREAMING_SECTIONS = ("flow", "merge", "objects")  # those that `lrtl segment` reads

logger = logging.getLogger(__name__)


@cache
def shipped_config() -> Config:
    """Load the shipped defaults; the result must not be changed."""
    return layered(ROOT)


class _ConfigFile:
    """A folder's config file. It may be missing or invalid, or belong to another program."""

    def __init__(self, folder: Path) -> None:
        self.path, self.data = folder / CONFIG, b""
        with suppress(OSError), open(self.path, "rb") as file:
            self.data = file.read(MAX_YAML_BYTES)

    @cached_property
    def stated(self) -> Config:
        """The unchecked content, which is empty for a template. Bad syntax raises a ValueError."""
        return read_yaml(self.path) if self.data and not is_template(self.path) else {}

    def has(self, key: str) -> bool:
        """Tell whether the file states a key. It is parsed only if its text has that word."""
        return self._names(key) and key in self.stated

    def _names(self, text: str) -> bool:
        return text.encode() in self.data.replace(b"\0", b"")  # also in UTF-16

    def is_for_lrtl(self) -> bool:
        """Tell whether the file lies in a project of lrtl, or has mostly lrtl's settings.

        A file that cannot be parsed counts if it names a key of lrtl.
        """
        try:
            snakefile = self.path.with_name("Snakefile")
            if snakefile.is_file() and b"lrtl" in snakefile.read_bytes():
                return True
            stated = self.stated
        except ValueError:
            return any(self._names(f"{key}:") for key in KNOWN_KEYS)
        except OSError:
            return False
        shipped = shipped_config()
        known = [
            isinstance(shipped.get(name), dict) and key in shipped[name]
            for name, section in stated.items()
            for key in (section if isinstance(section, dict) else ())
        ]
        return KEY in stated or (stated.keys() <= KNOWN_KEYS and sum(known) > len(known) / 2)


def find_mirror(given: str | None = None) -> str | None:
    """Find the mirror: the given one, that of the current folder's config, or the environment's."""
    stated: Config = {}
    with suppress(ValueError):  # the file may belong to another program
        if not given and (file := _ConfigFile(Path.cwd())).has("mirror"):
            stated = file.stated
    if isinstance(stated.get("mirror"), str) and stated.keys() <= KNOWN_KEYS:
        mirror = os.path.expanduser(stated["mirror"])
        if "://" in mirror or Path(mirror).is_dir():
            return mirror
        logger.warning(f"Ignoring the mirror in {CONFIG}, because there is no folder {mirror}")
    return given or os.environ.get(FETCH_MIRROR) or None


def read_refusal(folder: Path) -> dict[str, bool]:
    """Read only `KEY` from a folder's config file, for the calls that take no settings from it.

    Raises:
        ValueError: the file has the key, but not with a truth value.
    """
    if not (file := _ConfigFile(folder)).has(KEY):
        return {}
    try:
        return {} if is_allowed(file.stated) else {KEY: False}
    except ValueError:
        raise ValueError(
            f"{file.path}: {KEY} is {file.stated[KEY]!r}; write true or false"
        ) from None


def bundled_run(folder: Path) -> Path:
    """Return the run of the bundled network that segments single images.

    Raises:
        ValueError: the folder's config file rules it out.
    """
    if read_refusal(folder):
        raise ValueError(
            f"{folder / CONFIG} has {KEY}: false; name a network that you trained, "
            "or remove that line to use the bundled one"
        )
    return PHOTO_NETWORK


def read_user_config(folder: Path) -> tuple[Config, str | None]:
    """Read the settings in which a folder's `config.yaml` differs from the defaults.

    Many programs call their config file so. An invalid file is therefore ignored with a warning,
    unless it is evidently meant for lrtl.

    Returns:
        The settings, and the reason if a file was ignored.

    Raises:
        ValueError: the file is meant for lrtl and is not valid.
    """
    if not (path := user_config(folder)):
        return {}, None
    if is_template(path):  # the current folder may hold anybody's files
        logger.warning(f"Ignoring {path}, because reading a template would run its code")
        return {}, f"{path} is a template"
    file = _ConfigFile(folder)
    try:
        config = load_config(folder)
    except (ValueError, OSError) as error:
        if file.is_for_lrtl():
            raise
        logger.warning(f"Ignoring {path}, which is not a valid config of lrtl ({error})")
        return {}, str(error)
    logger.info(f"Read settings from {path}")
    return _changes(config, load_config()), None


def _changes(config: Config, defaults: Config) -> Config:
    return {
        key: _changes(value, default)
        if isinstance(value, dict) and isinstance(default, dict)
        else value
        for key, value in config.items()
        if value != (default := defaults.get(key))
    }
