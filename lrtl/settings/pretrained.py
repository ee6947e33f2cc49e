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
FINE_TUNED = "lrtl_excerpts"  # this experiment starts from it, and so does self-training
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
    return TypeAdapter(bool).validate_python(config.get(KEY, True))


def fine_tunes(
    config: Mapping[str, Any], experiment: str | None, network: Mapping[str, Any]
) -> bool:
    """Tell whether an experiment starts from the bundled weights, which must fit its network."""
    shape = "network", "width", "components"
    stated = config.get("experiments", {}).get(experiment, {})
    is_wanted = (experiment == FINE_TUNED or has_teachers(stated)) and is_allowed(config)
    return is_wanted and all(network[key] == pretrained_network()[key] for key in shape)
