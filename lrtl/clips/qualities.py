"""The qualities of `lrtl segment`, and the settings that the arguments of a call come to."""

import logging
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from numbers import Integral
from pathlib import Path
from typing import Any, NamedTuple, Protocol

from lrtl.clips.ignored import Ignored
from lrtl.clips.timing import NO_TIMING, Timing
from lrtl.objects.tracklets import MAX_OBJECTS
from lrtl.settings.layers import overlay
from lrtl.settings.methods import PROPOSERS, network_entry
from lrtl.settings.overridden import FLAGS, Use, describe_overridden, read_stated
from lrtl.settings.pretrained import FINE_TUNING, KEY, fine_tunes, is_allowed
from lrtl.settings.resolve import named_layers, resolve
from lrtl.settings.stages import CLUSTERED, PACE
from lrtl.settings.types import require
from lrtl.settings.user import STREAMING_SECTIONS, Config, shipped_config

logger = logging.getLogger(__name__)


class Quality(NamedTuple):
    """A preset of the config that `lrtl segment` offers."""

    experiment: str | None  # trained on the clips; None for a training-free quality
    description: str  # for the help text, with cost and downloads
    applied_by: str | None = None  # the experiment for whole shots, if only excerpts are trained on


QUALITIES = {
    "instant": Quality(None, "DIS optical flow. 5 to 25 frames a second; no download."),
    "lrtl": Quality(
        "lrtl_excerpts",
        "the paper's method: trains a network on the point tracks of your clips, for lrtl predict "
        "too. 3 minutes, and 1 s for each frame; downloads 92 MB.",
        applied_by="lrtl_clips",
    ),
    "sam2": Quality(
        None,
        "the best masks and ids: SAM 2.1, which was trained on annotated masks, tracks the "
        "objects. 1 to 2 s a frame and object; needs the extra sam2, and downloads 244 MB.",
    ),
    "raft": Quality(
        None, "RAFT flow, for when instant misses parts. 5 to 10 times slower; downloads RAFT."
    ),
    "sam": Quality(
        None, "boundaries by Segment Anything. 30 s a frame without a GPU; downloads 375 MB."
    ),
    "fast": Quality(
        "taught",
        "trains a network for lrtl predict, so it is much SLOWER than instant: "
        "10 minutes or more; no download.",
    ),
    "dino": Quality("flow_only", "trains on DINOv2 features. 20 minutes or more; downloads 88 MB."),
    "cpu": Quality("lrtl", "trains on flow and tracks. 30 minutes or more; downloads RAFT."),
    "paper": Quality(
        "lrtl", "trains as in the paper. Hours on a GPU; downloads RAFT, CoTracker2, DINO."
    ),
}
REPEATS = "repeated_frames"  # a key of the config
RECOMMENDED = ("instant", "sam2")  # the help lists these, and the reference all
RUN = "run"  # the key of a trained network in the settings of an output
# A network's masks need only their boundaries drawn.
OF_NETWORK = {"merge": {"steady": 0, "field_of_view": "whole", "fixed_camera": "ignore"}}
APPLIED_SECTIONS = ("merge", "objects")  # those of `Quality.applied_by`
TRAINED_SECTIONS = (*STREAMING_SECTIONS, "tracks", "samples", "network", "losses", "training")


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

    quality: str = DEFAULT_QUALITY  # a key of QUALITIES, or another preset of the config
    overrides: Config = field(default_factory=dict)  # sections of the config, from arguments
    user_config: Config = field(default_factory=dict)  # see `read_user_config`
    cores: int = 1
    mirror: str | None = None
    each: bool = False  # train one network per clip
    keep_work: bool = True  # keep flow, tracks and networks
    ignored: Ignored | None = None  # the region that is left out
    unread_config: str | None = None  # why a config.yaml was ignored, if it may be meant for lrtl
    timing: Timing = NO_TIMING  # --times and --fps
    from_scratch: bool = False  # whether the clips are too unfamiliar for fine-tuning
    network: Applied | None = None  # which gives the foreground, for `lrtl predict`

    @property
    def experiment(self) -> str | None:
        """The experiment that is trained on the clips, if any."""
        return QUALITIES[self.quality].experiment if self.quality in QUALITIES else "lrtl"

    @property
    def applied_by(self) -> str | None:
        """The experiment that segments whole shots, if the network is trained on excerpts."""
        return QUALITIES[self.quality].applied_by if self.quality in QUALITIES else None

    @property
    def keeps_repeats(self) -> bool:
        """Whether the user's config has frames segmented although they repeat a picture."""
        return self.user_config.get(REPEATS) == "keep"

    @cached_property
    def settings(self) -> dict[str, Config]:
        """The sections of the config that decide the masks."""
        return self._with_own(overlay(shipped_config(), self.fine_tuning))

    @cached_property
    def fine_tuning(self) -> Config:
        """The defaults that differ because training starts from the bundled network, if it does."""
        network = self._with_own(shipped_config()).get("network", {})
        can_fine_tune = fine_tunes(self.user_config, self.experiment, network)
        return FINE_TUNING if can_fine_tune and not self.from_scratch else {}

    @cached_property
    def chosen(self) -> list[str]:
        """The keys of `flat_settings` that the user set to something other than their default."""
        defaults = flatten(self._resolve(overlay(shipped_config(), self.fine_tuning)))
        keys = [key for key, value in flatten(self.settings).items() if value != defaults.get(key)]
        keys += [key for key in ("ignore", RUN, KEY, REPEATS) if key in self.flat_settings]
        return keys if self.quality is DEFAULT_QUALITY else ["quality", *keys]

    @property
    def flat_settings(self) -> Config:
        """The quality and the settings, by keys such as `flow.size`."""
        region = {"ignore": self.ignored.digest} if self.ignored else {}
        region |= {RUN: self.network.identity} if self.network else {}
        could_use = self.applied_by or self.settings["merge"]["refinement"] == "probe"
        refusal: Config = {KEY: False} if could_use and not is_allowed(self.user_config) else {}
        refusal |= {REPEATS: "keep"} if self.keeps_repeats else {}
        return {"quality": str(self.quality)} | flatten(self.settings) | region | refusal

    def report_overridden(self, path: Path) -> None:
        """Warn of the settings in the user's config file that this call does not follow."""
        config = overlay(shipped_config(), self.user_config) | {"preset": self.quality}
        uses = []
        for section in self.settings:
            is_applied = self.applied_by and section in APPLIED_SECTIONS
            layers = named_layers(
                config, "clips", self.applied_by if is_applied else self.experiment
            )
            uses.append(Use(section, [*layers, (FLAGS, self.overrides)], self.settings[section]))
        for text in describe_overridden(read_stated([path], {}), uses):
            logger.warning(text)

    def _with_own(self, defaults: Config) -> dict[str, Config]:
        own = overlay(self.user_config, {"datasets": {"clips": self.overrides}})
        return self._resolve(overlay(defaults, own))

    def _resolve(self, config: Config) -> dict[str, Config]:
        config = config | {"preset": self.quality}
        sections = resolve(config, "clips", self.experiment)
        if self.applied_by:
            applied = resolve(config, "clips", self.applied_by)
            sections |= {name: applied[name] for name in APPLIED_SECTIONS}
        sections["training"] = {k: v for k, v in sections["training"].items() if k not in PACE}
        sections = overlay(sections, OF_NETWORK) if self.network else sections
        used = TRAINED_SECTIONS if self.experiment else STREAMING_SECTIONS
        return {name: sections[name] for name in used}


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


def choose_quality(
    quality: str,
    components: int | None,
    size: tuple[int, int] | None,
    refine: bool,
    drop_parallax: bool,
    each: bool = False,
    count: int | None = None,
) -> tuple[str, Config]:
    """Turn the arguments of `lrtl segment` or `lrtl.segment` into a quality and its overrides.

    An argument that concerns training selects `fast` unless a quality is given.

    Raises:
        ValueError: an argument is out of range, or does not apply to the quality.
    """
    training = {"components": components is not None, "size": size is not None, "each": each}
    given = next((name for name in training if training[name]), None)
    if given and quality is DEFAULT_QUALITY:
        logger.info(f"--{given} applies to a trained network, so the quality is fast")
        quality = "fast"
    if given and Options(quality).experiment is None:
        trained = ", ".join(name for name, one in QUALITIES.items() if one.experiment)
        raise ValueError(
            f"--{given} applies only when a network is trained; use --quality {trained}"
        )
    overrides: Config = {"network": {}, "samples": {}, "merge": {}}
    if components is not None:
        require(2 <= components <= 255, "components", components, "2 to 255")
        overrides["network"]["components"] = components
        affinity = Options(quality).settings["merge"]["affinity"]
        # At `paper`, a user's config may select `motion` in place of `fitted_proposals`.
        if components > CLUSTERED and affinity not in PROPOSERS.keys() - {"fitted_proposals"}:
            overrides["merge"]["grouping"] = "normalised_cut"  # the other compares 2^K groupings
    if size is not None:
        multiple = network_entry("unet_dino").multiple if quality == "dino" else 32
        fits = all(side > 0 and side % multiple == 0 for side in size)
        require(fits, "size", size, f"multiples of {multiple} px")
        overrides["network"]["input_size"] = list(size)
        if quality != "dino":  # its masks have a quarter of the input size
            scale = 2 if quality == "lrtl" else 1
            overrides["samples"]["flow_size"] = [side // scale for side in size]
    overrides["merge"] |= {"refinement": "probe"} if refine else {}
    overrides["merge"] |= {"parallax": "background"} if drop_parallax else {}
    return quality, overrides | stated_count(count)
