"""Find the user's config file, and load the checked config of a folder."""

from pathlib import Path
from typing import Any

from lrtl.settings.config import check
from lrtl.settings.layers import CONFIG, ROOT, layered


def user_config(folder: Path | None) -> Path | None:
    """Find the `config.yaml` of a folder, if it has one."""
    return folder / CONFIG if folder and (folder / CONFIG).is_file() else None


def load_config(folder: Path | None = None) -> dict[str, Any]:
    """Load the shipped defaults with a folder's `config.yaml` on top, migrated and checked.

    Raises:
        ValueError: the file is not valid. The message names the file and the setting or line.
    """
    path = user_config(folder)
    config = layered(ROOT, [path] if path else [])
    try:
        check(config)
    except ValueError as error:
        raise ValueError(f"{path}: {error}") from error
    return config
