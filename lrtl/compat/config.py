"""Config files of earlier releases in today's keys."""

from collections.abc import Iterator
from copy import deepcopy
from typing import Any

Layer = dict[str, Any]

# Format version 1 had these keys of `samples` in other sections.
MOVED_TO_SAMPLES = {
    "losses": (
        *("context", "flow_centre", "flow_clip", "flow_size", "neighbours"),
        *("track_count", "track_filter", "track_visibility"),
    ),
    "training": ("flip", "flows_per_image", "quads", "quad_gaps", "quad_offset"),
    "tracks": ("boundary",),
}
# Settings that format version 1 did not have, at the values that give its behaviour.
IMPLIED_BY_VERSION_1 = {
    "samples": {"batches": "independent", "track_least": 1, "filter_in_window": True},
    "network": {"resize": "area"},
    "losses": {
        "target_weight": 0.0,
        "smoothness": "paper",
        "track_use": "exact",
    },
}
# Format version 1 named `EXPERIMENT.MERGE` an experiment with other merging. Its four merges are
# those of these experiments.
MERGES = {
    "published": "lrtl_published",
    "published_video": "lrtl_published_video",
    "released": "lrtl_released_merge",
    "frame": "lrtl_frame",
}
CORRECTED = (("tracks", "windows"), ("training", "ema_cap"))  # by the preset paper
RELEASED_KEYS = {"flow", "tracks", "network", "losses", "training", "presets", "datasets", "tables"}


def is_complete(config: Layer) -> bool:
    """Tell whether a config states every section, as those of the first two releases did."""
    return all(isinstance(config.get(key), dict) for key in RELEASED_KEYS)


def defaults_under(defaults: Layer, config: Layer) -> Layer:
    """Select the defaults that lie under a config.

    A complete config defines its presets, datasets and tables in full. A key that a later release
    adds to a preset of the same name would otherwise change what that config computes. Only the
    corrections of known faults still lie under it.
    """
    if not is_complete(config):
        return defaults
    kept = {
        group: {name: layer for name, layer in defaults[group].items() if name not in config[group]}
        for group in ("presets", "datasets")
    }
    if "paper" in config["presets"]:
        paper = defaults["presets"]["paper"]
        kept["presets"]["paper"] = {name: {key: paper[name][key]} for name, key in CORRECTED}
    return defaults | kept | {"tables": {}}


def without_effect(config: Layer) -> Iterator[str]:
    """Describe the keys of earlier releases that still load, but change nothing."""
    if config.get("defaults") is not None:
        yield "`defaults` has no effect, because every project has today's defaults; delete it"
    if config.get("evaluation") == {"crf": "gwm"}:
        yield "`evaluation` has no effect; for a CRF, give an experiment `merge: {outlines: crf}`"


def name_teachers(config: Layer) -> None:
    """Rewrite the keys by which 0.9.0 chose self-training, in a config whose layers are joined.

    A list in `targets` named the teachers, and `samples.excerpts` counted their clips.
    """
    for stated in config["experiments"].values():
        counts_excerpts = False
        if isinstance(stated.get("targets"), list):
            counts_excerpts = "teachers" not in stated  # a shipped experiment had a number
            stated["teachers"] = stated.pop("targets")
        elif "targets" in stated:  # a user has replaced the shipped list
            stated.pop("teachers", None)
        for layer in (stated, *stated.get("presets", {}).values()) if "teachers" in stated else ():
            if "excerpts" in layer.get("samples", {}) or (counts_excerpts and layer is stated):
                layer["self_training"] = {"clips": 0} | layer.get("self_training", {})


def migrate(config: Layer, preset: object = None) -> tuple[Layer, list[str]]:
    """Rewrite a config of format version 1 in today's keys, and a complete one without its faults.

    Args:
        config: the content of one file, complete or not.
        preset: the preset that the command line chooses, if any.

    Returns:
        The migrated config, and the old keys that it had.
    """
    config = deepcopy(config)
    is_version_1 = is_complete(config) and "samples" not in config and "quads" in config["training"]
    old_keys = []
    for layer in _layers(config):
        old_keys += move_keys(layer)
        if layer is not config and "evaluation" in layer:
            config["evaluation"] = layer.pop("evaluation")
            old_keys.append("evaluation")
    for experiment in _group(config, "experiments"):
        for kind, key in (("flow", "estimator"), ("tracks", "tracker")):
            if isinstance(experiment.get(kind), dict) and experiment[kind].keys() == {key}:
                experiment[kind] = experiment[kind][key]
                old_keys.append(f"experiments.*.{kind}.{key}")
    if is_version_1:
        _keep_version_1_behaviour(config, str(preset or config.get("preset")))
    if is_complete(config) and "windows" not in config["tracks"]:
        _drop_faults(config)
    return config, list(dict.fromkeys(old_keys))


def _drop_faults(config: Layer) -> None:
    """Drop the wrong values that an early release wrote into its complete config."""
    for section, key in (("network", "decoder"), ("samples", "boundary")):
        if _section([config], section).get(key) == "paper":
            del config[section][key]
    cut = config.get("paper_merge")
    cut = _section([config], "merges").get(cut) if isinstance(cut, str) else cut
    if isinstance(cut, dict) and cut.get("affinity") == "dino_vitb8":
        del config["paper_merge"]


def expand_merges(config: Layer) -> Layer:
    """Define the experiments `EXPERIMENT.MERGE` of format version 1, if a config is of that kind.

    A `paper_merge` that is given by name is resolved too.

    Returns:
        The experiments to add. `config` has its `paper_merge` replaced.
    """
    experiments = config["experiments"]
    merges = {
        name: experiments[source]["merge"]
        for name, source in MERGES.items()
        if source in experiments
    }
    merges |= config.get("merges", {})
    if isinstance(name := config["paper_merge"], str):
        if name not in merges:
            raise ValueError(f"config.paper_merge is {name!r}, expected one of {', '.join(merges)}")
        config["paper_merge"] = merges[name]
    if not _names_merges(config):
        return {}
    later_keys = {"of", "trained_on", "start", "targets", "teachers"}  # version 1 had none
    return {
        f"{name}.{merge}": {"of": name, "merge": settings}
        for name, stated in experiments.items()
        if not later_keys & stated.keys()
        for merge, settings in merges.items()
    }


def _names_merges(config: Layer) -> bool:
    """Tell whether a config defines merges, or has a row such as `lrtl.frame`."""
    rows = [name for names in config["tables"].values() for name in names]
    rows += [name for table in config["paper_tables"].values() for name in table["rows"].values()]
    rows += [stated.get("of") or "" for stated in config["experiments"].values()]
    return bool(config.get("merges")) or any("." in name for name in rows)


def without_merges(config: Layer) -> Layer:
    """Drop the experiments that `expand_merges` has defined."""
    experiments, merges = config.get("experiments"), {*MERGES, *(config.get("merges") or ())}
    if not isinstance(experiments, dict):
        return config
    own = {k: v for k, v in experiments.items() if str(k).partition(".")[2] not in merges}
    return config | {"experiments": own}


def _group(config: Layer, group: str) -> list[Layer]:
    """List the presets, datasets or experiments of a config that has not been checked yet."""
    layers = config.get(group)
    return [v for v in layers.values() if isinstance(v, dict)] if isinstance(layers, dict) else []


def _layers(config: Layer) -> Iterator[Layer]:
    yield config
    for group in ("presets", "datasets", "experiments"):
        yield from _group(config, group)


def move_keys(layer: Layer) -> list[str]:
    """Move the keys of one layer to `samples`, and list them."""
    moved = []
    for section, keys in MOVED_TO_SAMPLES.items():
        stated = layer.get(section)
        if not isinstance(stated, dict) or not stated.keys() & set(keys):
            continue
        # YAML anchors share a section between layers, so it is replaced and not changed.
        layer[section] = {key: value for key, value in stated.items() if key not in keys}
        samples = {key: stated[key] for key in keys if key in stated}
        moved += [f"{section}.{key}" for key in samples]
        samples = {key: value for key, value in samples.items() if value is not None}
        layer["samples"] = samples | (layer.get("samples") or {})
        if not layer[section]:
            del layer[section]
    return moved


def add_implied(layer: Layer) -> None:
    """Add the settings that format version 1 did not have to a layer that states all others."""
    for section, values in IMPLIED_BY_VERSION_1.items():
        layer[section] = values | layer[section]


def _keep_version_1_behaviour(config: Layer, preset: str) -> None:
    """State what version 1 derived: the context, the radius of tracks, and the use of a GPU."""
    add_implied(config)
    if isinstance(config["presets"].get("paper"), dict):
        config["presets"]["paper"] = {"gpu": True} | config["presets"]["paper"]
    chosen = config["presets"].get(preset) or {}
    stacks = [[config], *([config, layer] for layer in _group(config, "presets"))]
    stacks += [[config, chosen, layer] for layer in _group(config, "datasets") if _windowed(layer)]
    windows = [(stack[-1], _window(stack)) for stack in stacks]
    tracker, usual = _section([config, chosen], "tracks")["tracker"], _window([config, chosen])[1]
    for experiment in _group(config, "experiments"):
        radius = _window([config, chosen, experiment])[1]
        if radius > usual:
            experiment["tracks"] = f"{experiment.get('tracks', tracker)}-{radius}"
    for layer, (context, radius) in windows:
        layer["samples"] = (layer.get("samples") or {}) | {"context": context}
        layer["tracks"] = (layer.get("tracks") or {}) | {"radius": radius}
    for layer in _layers(config):
        if "track_visibility" in (layer.get("samples") or {}):
            layer["samples"]["track_floor"] = layer["samples"]["track_visibility"]


def _section(stack: list[Layer], name: str) -> Layer:
    stated = [layer[name] for layer in stack if isinstance(layer.get(name), dict)]
    return {key: value for section in stated for key, value in section.items()}


def _windowed(layer: Layer) -> bool:
    stated = {*_section([layer], "samples"), *_section([layer], "tracks")}
    return bool(stated & {"context", "neighbours", "radius"})


def _window(stack: list[Layer]) -> tuple[int, int]:
    """Derive the context of the loss and the radius of the tracks as version 1 did."""
    samples, radius = _section(stack, "samples"), _section(stack, "tracks")["radius"]
    context = samples.get("context") or radius
    return context, max(radius, context + samples["neighbours"])
