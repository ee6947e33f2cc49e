"""The qualities of `lrtl segment`, and the settings that the arguments of a call come to."""

import logging
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from numbers import Integral
from pathlib import Path
from typing import Any, Protocol

from lrtl.clips.ignored import Ignored
from lrtl.clips.timing import NO_TIMING, Timing
from lrtl.objects.tracklets import MAX_OBJECTS
from lrtl.settings.layers import overlay
from lrtl.settings.overridden import FLAGS, Use, describe_overridden, read_stated
from lrtl.settings.pretrained import KEY, is_allowed
from lrtl.settings.resolve import named_layers, resolve
from lrtl.settings.types import require
from lrtl.settings.user import STREAMING_SECTIONS, Config, shipped_config

logger = logging.getLogger(__name__)


# The presets of the config that `lrtl segment` offers, with their cost and downloads.
QUALITIES = {
    "instant": "DIS optical flow. 5 to 25 frames a second; no download.",
    "sam2": "ids that last with a moving camera: SAM 2.1, which was trained on annotated "
    "masks, tracks the objects. 1 to 2 s a frame and object; needs the extra sam2, and "
    "downloads 244 MB.",
}
REPEATS = "repeated_frames"  # a key of the config
RUN = "run"  # the key of a trained network in the settings of an output
# A network's masks need only their boundaries drawn.
OF_NETWORK = {"merge": {"steady": 0, "field_of_view": "whole", "fixed_camera": "ignore"}}


class Applied(Protocol):
    """A trained network; see `lrtl.clips.prediction.Predictor`."""

    run: Path
    fixed_camera: Path | None  # its weights for fixed cameras, if it has any

    @property
    def identity(self) -> str:
        """The hash of whatever decides its masks."""

    def for_frames(self, read: Callable[[], Iterable[Any]], count: int) -> Any:
        """Prepare it for the frames of a shot."""


class _Unstated(str):
    """A default value that can be told from the same value given as an argument."""


DEFAULT_QUALITY = _Unstated("instant")


@dataclass(frozen=True)
class Options:
    """How to segment the clips of a call."""

    quality: str = DEFAULT_QUALITY  # a key of QUALITIES
    overrides: Config = field(default_factory=dict)  # sections of the config, from arguments
    user_config: Config = field(default_factory=dict)  # see `read_user_config`
    cores: int = 1
    mirror: str | None = None
    keep_work: bool = True  # keep what the masks were made from
    ignored: Ignored | None = None  # the region that is left out
    unread_config: str | None = None  # why a config.yaml was ignored, if it may be meant for lrtl
    timing: Timing = NO_TIMING  # --times and --fps
    network: Applied | None = None  # which gives the foreground, for `lrtl predict`

    def __post_init__(self) -> None:
        expected = f"{' or '.join(QUALITIES)}; to train a network, run `lrtl init`"
        require(self.quality in QUALITIES, "quality", self.quality, expected)

    @property
    def keeps_repeats(self) -> bool:
        """Whether the user's config has frames segmented although they repeat a picture."""
        return self.user_config.get(REPEATS) == "keep"

    @cached_property
    def settings(self) -> dict[str, Config]:
        """The sections of the config that decide the masks."""
        own = overlay(self.user_config, {"datasets": {"clips": self.overrides}})
        return self._resolve(overlay(shipped_config(), own))

    @cached_property
    def chosen(self) -> list[str]:
        """The keys of `flat_settings` that the user set to something other than their default."""
        defaults = flatten(self._resolve(shipped_config()))
        keys = [key for key, value in flatten(self.settings).items() if value != defaults.get(key)]
        keys += [key for key in ("ignore", RUN, KEY, REPEATS) if key in self.flat_settings]
        return keys if self.quality is DEFAULT_QUALITY else ["quality", *keys]

    @property
    def flat_settings(self) -> Config:
        """The quality and the settings, by keys such as `flow.size`."""
        region = {"ignore": self.ignored.digest} if self.ignored else {}
        region |= {RUN: self.network.identity} if self.network else {}
        could_use = self.settings["merge"]["refinement"] == "probe"
        refusal: Config = {KEY: False} if could_use and not is_allowed(self.user_config) else {}
        refusal |= {REPEATS: "keep"} if self.keeps_repeats else {}
        return {"quality": str(self.quality)} | flatten(self.settings) | region | refusal

    def report_overridden(self, path: Path) -> None:
        """Warn of the settings in the user's config file that this call does not follow."""
        config = overlay(shipped_config(), self.user_config) | {"preset": self.quality}
        layers = [*named_layers(config, "clips"), (FLAGS, self.overrides)]
        uses = [Use(name, layers, section) for name, section in self.settings.items()]
        for text in describe_overridden(read_stated([path], {}), uses):
            logger.warning(text)

    def _resolve(self, config: Config) -> dict[str, Config]:
        sections = resolve(config | {"preset": self.quality}, "clips")
        sections = overlay(sections, OF_NETWORK) if self.network else sections
        return {name: sections[name] for name in STREAMING_SECTIONS}


def flatten(sections: Mapping[str, Config]) -> Config:
    """Turn sections into one mapping with dotted keys, with lists for tuples as in JSON."""
    return {
        f"{name}.{key}": [*value] if isinstance(value, tuple) else value
        for name, section in sections.items()
        for key, value in section.items()
    }


def stated_count(count: int | None) -> Config:
    """Turn the argument `count` into a section of the config, or raise ValueError."""
    if count is None:
        return {}
    is_valid = isinstance(count, Integral) and 0 < count <= MAX_OBJECTS
    require(is_valid, "count", count, "the number of individuals, from 1 to 65,535")
    return {"objects": {"count": int(count)}}


def stated_settings(refine: bool, drop_parallax: bool, count: int | None) -> Config:
    """Turn the arguments of `lrtl segment` into sections of the config, or raise ValueError."""
    merge = {}
    if refine:
        merge["refinement"] = "probe"
    if drop_parallax:
        merge["parallax"] = "background"
    return {"merge": merge} | stated_count(count)
