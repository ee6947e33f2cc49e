"""What `config.yaml` comes to for a job: its layers put together, its run and its stores.

Settings are the config's sections, overlaid in this order by the preset, the data set and the
experiment, and by what the experiment says of the preset; each states only what differs.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Any
from unicodedata import normalize

from lrtl.datasets.registry import DATASETS, datasets_of
from lrtl.files.yaml_files import load_yaml
from lrtl.settings.custom import KEYS, NO_OPTIONS, OPTIONS, is_custom, store_name
from lrtl.settings.excerpts import split_name
from lrtl.settings.methods import (
    ESTIMATORS,
    FOLLOW_FLOW,
    RIGID,
    SHIPPED,
    SYNTHETIC,
    TRACKERS,
    network_entry,
)
from lrtl.settings.stages import PACE, SECTIONS, choose_decoder, weighs_tracks

METHODS = {"flow": ("estimator", ESTIMATORS), "tracks": ("tracker", TRACKERS)}
# These train networks of their own, which the decoder's losses and optimiser were not tuned for.
WITHOUT_FEATURES = ("demo", "sprites", "testbed", SYNTHETIC)
AS_PAPER = "_as_paper"
SELF_TRAINED = "lrtl_self_trained"  # the recommended experiment
# The keys of an experiment that give it components of its own.
OWN_COMPONENTS = ("trained_on", "refines", "adapt", "flow", "mirrored", "second_look")

# Why `combine` may replace the value of a setting that the layers give.
WHY_REPLACED = {
    "excerpts": "the pseudo-labels of a single experiment, trackers that follow stored flow, and "
    "networks without stored features need all frames",
    "affinity": "this dataset has no stored features",
    "davis_frames": "only raft_large on davis takes 1080p frames",
}

Layer = tuple[tuple[str, ...], dict]  # its keys in the config, and its sections


def resolve(config: dict, dataset: str, experiment: str | None = None) -> dict[str, dict]:
    """Settings of a data set's stages, and of an experiment's from training on.

    Args:
        config: the loaded and checked config.
        dataset: its name; what differs for it is under `datasets`, if anything does.
        experiment: a key of `experiments`.

    Returns:
        Section name to key to value.

    Raises:
        ValueError: an unknown preset, data set, experiment or store; the known ones are listed.
    """
    return combine(config, dataset, named_layers(config, dataset, experiment))


def resolve_store(config: dict, dataset: str, kind: str, name: str) -> dict[str, dict]:
    """Resolve a dataset's settings for the job that computes a named store of flow or tracks."""
    layers = [*named_layers(config, dataset), store_layer(config, kind, name)]
    return combine(config, dataset, layers)


def combine(config: dict, dataset: str, layers: list[Layer]) -> dict[str, dict]:
    """Lay a job's layers over each other, and replace the values that cannot apply together."""
    settings = {
        name: {key: value for _, layer in layers for key, value in (layer.get(name) or {}).items()}
        for name in SECTIONS
    }
    for section, key in OPTIONS.items():
        _drop_stale_options(
            settings[section], KEYS[section], key, [x.get(section) for _, x in layers]
        )
    tracks, samples, network = settings["tracks"], settings["samples"], settings["network"]
    # Where `auto` changes nothing, a run keeps the value that its record has.
    shifts = tracks.get("windows") == "shifted" and weighs_tracks(settings["losses"])
    if samples["boundary"] == "auto" and not shifts:
        samples["boundary"] = "paper"
    on_features = network_entry(network["network"]).reads == ("features",)
    needs_all = settings["losses"]["target_weight"] or tracks["tracker"] in FOLLOW_FLOW
    needs_all = needs_all or not (on_features or is_custom(network["network"]))
    if any(has_teachers(layer) for _, layer in layers):
        own = settings["self_training"]  # a run records its clips as `samples.excerpts`
        own["clips"] = samples["excerpts"] = own["clips"] or samples["excerpts"]
    elif samples.get("excerpts") and needs_all:
        samples["excerpts"] = 0
    if (dataset, settings["flow"]["estimator"]) != ("davis", "raft_large"):
        settings["flow"]["davis_frames"] = "480p"
    network["decoder"] = choose_decoder(network["network"], network["decoder"])
    if settings["training"]["precision"] == "network":
        takes_half = "bfloat16" in network_entry(network["network"]).precisions
        settings["training"]["precision"] = "auto" if takes_half else "float32"
    if _lacks_features(config, dataset) and settings["merge"]["affinity"] == "attention":
        settings["merge"]["affinity"] = "motion"
    return settings


def _drop_stale_options(section: dict, method: str, key: str, stated: list[dict | None]) -> None:
    """Drop the options that a lower layer has stated for other code than the final one."""
    name, meant_for = None, None
    for layer in filter(None, stated):
        name = layer.get(method, name)
        meant_for = name if key in layer else meant_for
    if is_custom(meant_for) and meant_for != name:
        section[key] = NO_OPTIONS


def has_teachers(experiment: Mapping[str, Any]) -> bool:
    """Tell whether an experiment is self-trained."""
    return bool(experiment.get("teachers"))


def _lacks_features(config: dict, dataset: str) -> bool:
    return config["preset"] == "laptop" and dataset in WITHOUT_FEATURES


def named_layers(config: dict, dataset: str, experiment: str | None = None) -> list[Layer]:
    """List the layers that `resolve` puts together, from the lowest to the one that wins."""
    preset = "cpu" if _lacks_features(config, dataset) else config["preset"]
    layers: list[Layer] = [
        ((), config),
        (("presets", preset), _look_up(config, "presets", preset)),
        (("datasets", dataset), _of_dataset(config, dataset)),
    ]
    for name, stated in _stated(config, experiment) if experiment else []:
        layers.append((("experiments", name), {k: stated[k] for k in stated if k not in METHODS}))
        layers += [store_layer(config, kind, stated[kind]) for kind in METHODS if stated.get(kind)]
        for key, own in stated.get("presets", {}).items():
            if own is at_preset(config, stated):
                layers.append((("experiments", name, "presets", key), own))
    return layers


def job_layers(
    config: dict, dataset: str, experiment: str | None, section: str, store: str | None
) -> list[Layer]:
    """List the layers of a section for a job, with that of its store if that is not the usual."""
    layers = named_layers(config, dataset, experiment)
    if store and split_name(store)[0] != resolve(config, dataset)[section][METHODS[section][0]]:
        layers.append(store_layer(config, section, store))
    return layers


def store_layer(config: dict, kind: str, name: str) -> Layer:
    """Return the layer of a named store of flow or tracks, which may hold only excerpts."""
    name, _ = split_name(name)
    return ("stores", kind, name), {kind: store_overlay(config, kind, name)}


def at_preset(config: dict, experiment: dict) -> dict:
    """Find what an experiment states for the chosen preset, or for the one that it is `like`."""
    stated, preset = experiment.get("presets", {}), config["preset"]
    return stated.get(preset, stated.get(config["presets"][preset].get("like"), {}))


def run_of(config: dict, dataset: str, experiment: str) -> tuple[str, str]:
    """The data set and the experiment of the run whose network an experiment uses."""
    stated = _look_up(config, "experiments", experiment)
    dataset = stated.get("trained_on") or dataset
    return run_of(config, dataset, stated["of"]) if stated.get("of") else (dataset, experiment)


def shipped_run(config: dict, experiment: str, seed: str) -> Path | None:
    """The folder of a run that comes with lrtl, if it is by the settings that are stated."""
    run, stated = SHIPPED / experiment / f"seed{seed}", _look_up(config, "experiments", experiment)
    if not run.exists():
        return None
    made = load_yaml(run / "config.yaml")
    parts = ((made[part], stated[part]) for part in ("network", "training"))
    alike = all(was.get(k, own[k]) == own[k] for was, own in parts for k in own if k not in PACE)
    return run if alike else None


def components_of(config: dict, dataset: str, experiment: str) -> str:
    """The experiment whose components an experiment merges: its own, or those it is `of`."""
    stated = _look_up(config, "experiments", experiment)
    own = not stated.get("of") or any(map(stated.get, OWN_COMPONENTS))
    return experiment if own else components_of(config, dataset, stated["of"])


def as_paper(config: dict, experiment: str) -> str:
    """The experiment by `paper_merge` in place of one that names no affinity; else itself."""
    itself = config["paper_merge"] is None or "affinity" in _merge_of(config, experiment)
    return experiment if itself else experiment + AS_PAPER


def _merge_of(config: dict, experiment: str) -> dict:
    """What an experiment says of merging at any preset."""
    layers = (layer.get("merge", {}) for _, layer in _stated(config, experiment))
    return {key: value for layer in layers for key, value in layer.items()}


def segmenter_rows(config: dict, dataset: str) -> list[str]:
    """List the rows of a dataset's table whose networks are trained on videos, not pretrained."""
    rows = config["tables"].get(dataset, [])
    return [name for name in rows if run_of(config, dataset, name)[0] != SYNTHETIC]


def merged_as_papers(config: dict) -> dict[str, dict]:
    """The experiments `as_paper` speaks of, for every row of a paper's table."""
    rows = [name for table in config["paper_tables"].values() for name in table["rows"].values()]
    merge, merged = config["paper_merge"], {}
    rows += [name for dataset in config["tables"] for name in segmenter_rows(config, dataset)]
    for name in rows:
        if as_paper(config, name) != name:
            has_crf = _merge_of(config, name).get("outlines") == "crf"  # which GWM reports too
            own = {"outlines": "crf"} if has_crf else {}
            merged[as_paper(config, name)] = {"of": name, "merge": merge | own}
    return merged


def stores_of(config: dict, dataset: str, experiment: str | None = None) -> dict[str, str]:
    """Names of the stores of flow and of tracks: the data set's methods, unless named."""
    usual, named = resolve(config, dataset), {}
    for _, layer in _stated(config, experiment) if experiment else []:
        named |= {kind: layer[kind] for kind in METHODS if layer.get(kind)}
    return {kind: store_name(usual[kind][key]) for kind, (key, _) in METHODS.items()} | named


def _stated(config: dict, experiment: str) -> list[tuple[str, dict]]:
    """What an experiment states, behind what those state whose networks it merges.

    A training that begins with another one's weights has its network, too.
    """
    stated = _look_up(config, "experiments", experiment)
    before = _stated(config, stated["of"]) if stated.get("of") else []
    if stated.get("start"):
        before = [(name, _network_of(layer)) for name, layer in _stated(config, stated["start"])]
    return [*before, (experiment, stated)]


def _network_of(stated: dict) -> dict:
    """Of what an experiment states its network alone."""
    presets = {name: _network_of(layer) for name, layer in stated.get("presets", {}).items()}
    return {"network": stated.get("network", {}), "presets": presets}


def store_overlay(config: dict, kind: str, name: str) -> dict:
    """In which settings a store of flow or tracks, by its name, differs from a data set's."""
    method, methods = METHODS[kind]
    if name in methods:
        return {method: name}
    tracker, _, radius = name.partition("-")
    if kind == "tracks" and tracker in methods and radius.isdigit():  # as in cotracker2-31
        return {method: tracker, "radius": int(radius)}
    stores = config["stores"][kind]
    if name not in stores:
        known = ", ".join([*methods, *stores])
        raise ValueError(f"unknown store of {kind} {name!r} in the config; one of {known}")
    return {key: value for key, value in stores[name].items() if key != "flow"}


def tracks_follow(config: dict, dataset: str, tracks: str) -> str | None:
    """The store of flow that a store of tracks is made from; None if frames are tracked."""
    settings = resolve(config, dataset)["tracks"] | store_overlay(config, "tracks", tracks)
    if settings["tracker"] not in FOLLOW_FLOW:
        return None
    stated = config["stores"]["tracks"].get(tracks, {})
    return stated.get("flow") or stores_of(config, dataset)["flow"]


def run_seeds(config: dict, dataset: str) -> list[int]:
    """Seeds of a data set's runs: the config's, else the data set's own, else the preset's."""
    seeds = config["seeds"]
    if seeds is None:
        preset = _look_up(config, "presets", config["preset"])
        seeds = _of_dataset(config, dataset).get("seeds") or preset["seeds"]
    if isinstance(seeds, str):
        return list(dict.fromkeys(int(seed) for seed in seeds.split(",")))
    return [seeds] if isinstance(seeds, int) else seeds


def first_seed(config: dict, dataset: str) -> int:
    """The seed of runs that others learn from or merge by, whichever a call asks for."""
    return run_seeds(config | {"seeds": None}, dataset)[0]


def sequence_names(config: dict, available: tuple[str, ...], dataset: str = "") -> list[str]:
    """The sequences of a data set that `config["sequences"]` leaves, in the data set's order.

    Raises:
        ValueError: a name in the restriction is of no data set, or none is of this one.
    """
    left = chosen_sequences(config, available, dataset)
    if not left and config["sequences"] is not None:
        names = ", ".join(map(repr, _wanted_sequences(config)))
        fault = f"sequences {names} leave none"
        raise ValueError(f"{fault} in the config; one of {', '.join(available)}")
    return left


def chosen_sequences(config: dict, available: tuple[str, ...], dataset: str) -> list[str]:
    """List the sequences that `config["sequences"]` names, as NAME or as DATASET/NAME, if any.

    Raises:
        ValueError: no dataset has a sequence that is named.
    """
    if config["sequences"] is None:
        return list(available)
    known = set(available)
    for owner, data in datasets_of(config).items():
        known.update(data.SEQUENCES, (f"{owner}/{name}" for name in data.SEQUENCES))
    # macOS stores an accent as a character of its own, and people type it as part of its letter.
    stored = {normalize("NFC", name): name for name in (*known, *available)}
    wanted = [
        name if name in known else stored.get(normalize("NFC", name), name)
        for name in _wanted_sequences(config)
    ]
    if unknown := [name for name in wanted if name not in known]:
        fault = f"unknown sequence {', '.join(map(repr, unknown))}"
        raise ValueError(f"{fault} in the config; one of {', '.join(available)}")
    return [name for name in available if name in wanted or f"{dataset}/{name}" in wanted]


def _wanted_sequences(config: dict) -> list[str]:
    wanted = config["sequences"]
    return [name.strip() for name in wanted.split(",")] if isinstance(wanted, str) else wanted


def _of_dataset(config: dict, name: str) -> dict:
    """The settings in which a data set differs."""
    known = dict.fromkeys([*DATASETS, *RIGID, SYNTHETIC, *config["datasets"]])
    if name not in known:
        raise ValueError(f"unknown dataset {name!r} in the config; one of {', '.join(known)}")
    return config["datasets"].get(name) or {}


def _look_up(config: dict, group: str, name: str) -> dict:
    known = config[group]
    if name not in known:
        names = ", ".join(one for one in known if "." not in one)  # without aliases
        raise ValueError(f"unknown {group[:-1]} {name!r} in the config; one of {names}")
    return known[name]
