"""Where the bundled LRTL network is used. workflow/pretraining.yaml trains it."""

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from lrtl.settings.layers import CONFIG, decode_text, is_template, read_yaml
from lrtl.settings.methods import PRETRAINED

PRETRAINED_WEIGHTS = PRETRAINED / "weights.safetensors"
KEY = "pretrained_lrtl"  # of the config; with false, the network is never used


def is_allowed(config: Mapping[str, Any]) -> bool:
    """Tell whether a config, or a user's part of it, lets lrtl use the bundled network."""
    return str(config.get(KEY, True)).lower() not in ("false", "no", "off", "0")


def read_refusal(folder: Path) -> dict[str, bool]:
    """Read only `KEY` from a folder's config file, for the calls that take no settings from it."""
    path, has_key = folder / CONFIG, False
    with suppress(ValueError, OSError):  # the file may belong to another program
        has_key = KEY in decode_text(path.read_bytes()) and not is_template(path)
    return {KEY: False} if has_key and not is_allowed(read_yaml(path)) else {}


def bundled_run(folder: Path) -> Path:
    """Return the run of the bundled network.

    Raises:
        ValueError: the folder's config file rules it out.
    """
    if read_refusal(folder):
        raise ValueError(
            f"{folder / CONFIG} has {KEY}: false; name a network that you trained, "
            "or remove that line to use the bundled one"
        )
    return PRETRAINED
