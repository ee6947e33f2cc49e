"""Where the bundled LRTL network is used. workflow/pretraining.yaml trains it."""

from collections.abc import Mapping
from functools import cache
from typing import Any

from pydantic import TypeAdapter

from lrtl.settings.layers import read_yaml
from lrtl.settings.methods import PRETRAINED
from lrtl.settings.resolve import has_teachers

PRETRAINED_WEIGHTS = PRETRAINED / "weights.safetensors"
KEY = "pretrained_lrtl"  # of the config; with false, the network is never used


@cache
def pretrained_network() -> dict[str, Any]:
    """Read the section `network` of the bundled run, with the sha256 of its backbone."""
    return read_yaml(PRETRAINED / "config.yaml")["network"]


def is_allowed(config: Mapping[str, Any]) -> bool:
    """Tell whether a config, or a user's part of it, lets lrtl use the bundled network."""
    return TypeAdapter(bool).validate_python(config.get(KEY, True))


def fine_tunes(
    config: Mapping[str, Any], experiment: str | None, network: Mapping[str, Any]
) -> bool:
    """Tell whether an experiment starts from the bundled weights, which must fit its network."""
    shape = "network", "width", "components"
    stated = config.get("experiments", {}).get(experiment, {})
    is_wanted = has_teachers(stated) and is_allowed(config)
    return is_wanted and all(network[key] == pretrained_network()[key] for key in shape)
