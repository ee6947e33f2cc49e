"""The parts that later releases removed, and what a stored config gets in their place."""

from collections.abc import Collection, Iterator
from copy import deepcopy
from typing import Any

Layer = dict[str, Any]

# Keys of the section `losses`, with the values at which they had no effect.
LOSS_KEYS = {
    "robust_track_weight": 0.0,
    "robust_flow_weight": 0.0,
    "trust_inconsistent": 1.0,
    "trust_interior": 1.0,
    "dropped_pairs": 0.0,
    "target_fade": 0,
}
LOSS_WEIGHTS = ("robust_track_weight", "robust_flow_weight")
TRACKERS = {"multi_flow": "chained_flow"}  # with their replacements
PRESETS = {"lrtl": "laptop", "dino": "laptop", "raft": "instant", "sam": "instant"}
STORES = ("far",)  # of flow and of tracks
EXPERIMENTS = (
    *("robust_tracks", "flow_and_robust_tracks", "robust_flow", "robust_flow_everywhere"),
    *("robust_flow_band", "robust_flow_best_pairs"),
    *("distilled", "distilled_then_lrtl", "taught_lrtl", "self_trained", "lrtl_distilled"),
    *("lrtl_excerpts", "lrtl_clips", "taught", "unet_dino", "dino_with_proposals"),
)
REFERENCES = ("of", "start", "targets", "teachers", "refines")  # keys that name experiments
STILL = "merge.still"  # the threshold of the static-scene check, which 0 disabled


def without_removed(config: Layer, below: Layer) -> tuple[Layer, list[str]]:
    """Take the removed parts out of one layer of a config, which has not been checked yet.

    Args:
        config: the layer.
        below: the layers under it, which may define a removed name anew.

    Returns:
        The layer, and a description of each change that has an effect.
    """
    config = deepcopy(config)
    config.pop("clips", None)  # only `lrtl segment` wrote these two, for a quality that trained
    _mapping(config, "tables").pop("clips", None)
    for_clips = _mapping(_mapping(config, "datasets"), "clips")
    _mapping(for_clips, "merge").pop("still", None)  # a default that `lrtl segment` never applied
    changes = [*_drop_experiments(config, below), *_drop_stores(config, below)]
    changes += _drop_presets(config, below)
    for layer in _nested(config):
        changes += _drop_keys(layer)
    return config, list(dict.fromkeys(changes))


def current_preset(name: Any, layers: list[Layer]) -> Any:
    """Give the preset that a name stands for. A user's own preset may have a removed name."""
    is_own = any(name in _own_presets(layer) for layer in layers)
    return name if is_own or not isinstance(name, str) else PRESETS.get(name, name)


def _own_presets(config: Layer) -> list[str]:
    """List the presets that a config defines in full, and so with their seeds."""
    presets = _mapping(config, "presets").items()
    return [name for name, preset in presets if isinstance(preset, dict) and "seeds" in preset]


def _drop_experiments(config: Layer, below: Layer) -> Iterator[str]:
    """Drop the experiments that need a removed loss or experiment, and their rows."""
    own = _mapping(config, "experiments")
    gone = {*EXPERIMENTS} - own.keys() - below["experiments"].keys()
    for name in own.keys() & {*EXPERIMENTS} - below["experiments"].keys():
        if not _is_unusable(own[name], gone):
            yield f"{name} is no longer a shipped experiment, so it has only your settings"
    while unusable := [name for name in own if _is_unusable(own[name], gone)]:
        for name in unusable:
            del own[name]
            yield f"the experiment {name} is left out"
        gone |= {*unusable} - below["experiments"].keys()
    tables = _mapping(config, "tables")
    for dataset, rows in [*tables.items()]:
        if isinstance(rows, list) and (lost := _among(rows, gone)):
            yield from (f"the experiment {name} is left out" for name in lost)
            tables[dataset] = [name for name in rows if name not in lost] or ["lrtl"]
    tables = _mapping(config, "paper_tables")
    for table in [*tables]:
        rows = _mapping(tables[table], "rows")
        if lost := _among([*rows.values()], gone):
            yield from (f"the experiment {name} is left out" for name in lost)
            tables[table]["rows"] = {label: n for label, n in rows.items() if n not in lost}
            if not tables[table]["rows"]:
                del tables[table]


def _is_unusable(experiment: Any, gone: Collection[str]) -> bool:
    if not isinstance(experiment, dict):
        return False
    layers = _nested(experiment)
    has_loss = any(_mapping(one, "losses").get(key) for one in layers for key in LOSS_WEIGHTS)
    return has_loss or any(_among(experiment.get(key), gone) for key in REFERENCES)


def _drop_stores(config: Layer, below: Layer) -> Iterator[str]:
    """Give the dataset's own flow and tracks to the experiments that name a removed store."""
    for kind in ("flow", "tracks"):
        defined = {*_mapping(_mapping(config, "stores"), kind), *below["stores"][kind]}
        for experiment in _mapping(config, "experiments").values():
            if isinstance(experiment, dict) and _among(experiment.get(kind), {*STORES} - defined):
                yield f"the dataset's {kind} takes the place of the store {experiment.pop(kind)}"


def _drop_presets(config: Layer, below: Layer) -> Iterator[str]:
    """Drop what a config states for removed presets, unless it defines them in full."""
    own = _mapping(config, "presets")
    gone = PRESETS.keys() - _own_presets(config) - below["presets"].keys()
    for owner in (config, *_mapping(config, "experiments").values()):
        for name in sorted(gone & _mapping(owner, "presets").keys()):
            del owner["presets"][name]
            yield f"your settings for the preset {name} are ignored"
    for owner, key in ((config, "preset"), *((preset, "like") for preset in own.values())):
        if isinstance(owner, dict) and (name := str(owner.get(key))) in gone:
            owner[key] = PRESETS[name]
            yield f"{owner[key]} takes the place of the preset {name}"


def _drop_keys(layer: Layer) -> Iterator[str]:
    for key, without_effect in LOSS_KEYS.items():
        if layer.pop(key, without_effect) != without_effect:
            yield f"losses.{key} is ignored"
    for merge in (_mapping(layer, "merge"), _mapping(layer, "paper_merge"), *_merges(layer)):
        if merge.pop("still", 0):
            yield f"{STILL} is ignored, so a foreground that hardly moves is kept (delete that key)"
    if layer.pop("consensus", None):
        yield "consensus is ignored, so the pseudo-labels are those of the first seed"
    for key in ("tracker", "tracks"):
        if isinstance(name := layer.get(key), str) and name in TRACKERS:
            layer[key] = TRACKERS[name]
            yield f"{layer[key]} takes the place of the tracker {name}"


def _merges(layer: Layer) -> list[Layer]:
    """List the named merges of format version 1."""
    return [merge for merge in _mapping(layer, "merges").values() if isinstance(merge, dict)]


def _nested(layer: Layer) -> list[Layer]:
    """List a mapping, and all mappings in it but the keyword arguments of a user's code."""
    inner = (value for key, value in layer.items() if not str(key).endswith("_options"))
    return [layer, *(one for value in inner if isinstance(value, dict) for one in _nested(value))]


def _mapping(layer: Any, key: str) -> Layer:
    value = layer.get(key) if isinstance(layer, dict) else None
    return value if isinstance(value, dict) else {}


def _among(names: Any, gone: Collection[str]) -> list[str]:
    """Select the removed ones of a name or a list of names, also as `EXPERIMENT.MERGE`."""
    names = names if isinstance(names, list) else [names]
    return [name for name in names if isinstance(name, str) and name.partition(".")[0] in gone]
