"""Where the bundled LRTL network is used. workflow/pretraining.yaml trains it."""

from collections.abc import Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any

from lrtl.settings.layers import CONFIG, decode_text, is_template, read_yaml
from lrtl.settings.methods import PRETRAINED

PRETRAINED_WEIGHTS = PRETRAINED / "weights.safetensors"
KEY = "pretrained_lrtl"  # of the config; with false, the network is never used
FINE_TUNED = "lrtl_excerpts"  # the only experiment that starts from it
# At a higher learning rate, the network forgets objects that look different outside the excerpts.
BRIEF_SCHEDULE = {"steps": 60, "learning_rate": 3.0e-3, "warmup_steps": 5}
# Lies between the shipped defaults and the user's config, if training starts from the network.
FINE_TUNING = {
    "presets": {"lrtl": {"training": BRIEF_SCHEDULE}},
    "experiments": {"lrtl_clips": {"merge": {"proposed": 0.5}}},
}


@cache
def pretrained_network() -> dict[str, Any]:
    """Read the section `network` of the bundled run, with the sha256 of its backbone."""
    return read_yaml(PRETRAINED / "config.yaml")["network"]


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


def fine_tunes(
    config: Mapping[str, Any], experiment: str | None, network: Mapping[str, Any]
) -> bool:
    """Tell whether an experiment starts from the bundled weights, which must fit its network."""
    shape = "network", "width", "components"
    is_wanted = experiment == FINE_TUNED and is_allowed(config)
    return is_wanted and all(network[key] == pretrained_network()[key] for key in shape)
