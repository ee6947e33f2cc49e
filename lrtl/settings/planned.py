"""Checks that a planned run has consistent settings, and stores that hold the data it needs."""

from typing import Any

from pydantic import ValidationError

from lrtl.settings.methods import (
    BY_LABELS,
    PROPOSERS,
    SYNTHETIC,
    network_entry,
)
from lrtl.settings.resolve import (
    components_of,
    has_teachers,
    resolve,
    run_of,
    stores_of,
    tracks_follow,
)
from lrtl.settings.stages import CLUSTERED, SECTIONS, reach_from_end
from lrtl.settings.types import explain, require


def check_run(config: dict, dataset: str, experiment: str) -> None:
    """Raise ValueError if a run's settings conflict, or its stores would lack data it reads."""
    settings, where = resolve(config, dataset, experiment), f"{experiment} on {dataset}"
    try:
        stages: dict[str, Any] = {n: stage(**settings[n]) for n, stage in SECTIONS.items()}
    except ValidationError as error:
        raise ValueError(f"config of {where}: {explain(error)}") from error
    network, samples, losses = stages["network"], stages["samples"], stages["losses"]
    reads_tracks = losses.reads_tracks and not network_entry(network.network).is_pretrained
    _check_experiment(config, dataset, experiment, network.network, bool(losses.target_weight))
    stated = config["experiments"][experiment]
    only_links = bool(stated.get("of") and stated.get("tracks"))  # its network had other tracks
    _check_stores(config, dataset, experiment, stages, reads_tracks and not only_links)
    require(
        not (reads_tracks and samples.batches == "frames"),
        f"config.samples.batches of {where}",
        samples.batches,
        "independent or shuffled, which track losses need",
    )
    require(
        samples.track_count > losses.rank,
        f"config.samples.track_count of {where}",
        samples.track_count,
        "more than losses.rank",
    )
    require(
        not (samples.augment and "features" in network.reads) or bool(losses.target_weight),
        f"config.samples.augment of {where}",
        samples.augment,
        f"false, because {network.network} is trained on stored features without pseudo-labels",
    )
    if has_teachers(config["experiments"][run_of(config, dataset, experiment)[1]]):
        others = [k for k, v in vars(losses).items() if k.endswith("_weight") and v]
        expected = "only target_weight above 0, because it has teachers"
        require(others == ["target_weight"], f"config.losses of {where}", others, expected)
        expected = "1 or more clips of each video, because it has teachers"
        require(samples.excerpts > 0, f"config.self_training.clips of {where}", 0, expected)
    merge = stages["merge"]
    require(
        merge.affinity != BY_LABELS or bool(losses.target_weight),
        f"config.merge.affinity of {where}",
        merge.affinity,
        "another affinity, because its network is not trained on pseudo-labels",
    )
    require(
        merge.affinity != "attention" or "features" in network.reads,
        f"config.merge.affinity of {where}",
        merge.affinity,
        f"another affinity, because {network.network} has no stored features",
    )
    is_grouped = merge.affinity not in (*PROPOSERS, "attention", BY_LABELS)
    compared = is_grouped and merge.grouping == "correlation_clustering"
    require(
        not compared or network.components <= CLUSTERED,
        f"config.network.components of {dataset}",
        network.components,
        f"at most {CLUSTERED} for {merge.grouping}",
    )


def _check_experiment(
    config: dict, dataset: str, experiment: str, network: str, taught: bool
) -> None:
    """Check that an experiment names exactly the training inputs that its network needs."""
    trained_on, trained = run_of(config, dataset, experiment)
    source = components_of(config, dataset, experiment)
    experiments, run = config["experiments"], config["experiments"][trained]
    entry = network_entry(network)
    start, synthetic, is_refiner = run.get("start"), entry.is_pretrained, "masks" in entry.reads
    goes_on = synthetic and bool(start)
    require(
        not start or {*run.get("network", {})} <= ({"composes"} if is_refiner else set()),
        f"config.experiments.{trained}.network",
        run.get("network"),
        "none with `start`, which sets the network; a refiner may state `composes`",
    )
    require(
        not goes_on or entry.per_object,
        f"config.experiments.{trained}.start",
        start,
        "an experiment whose network separates objects",
    )
    require(
        not goes_on or "features" not in entry.reads,
        f"config.experiments.{trained}.start",
        start,
        f"none, because {network} adapts to each video; use `of` with `adapt`",
    )
    require(
        (synthetic and not goes_on) == (trained_on == SYNTHETIC),
        f"config.experiments.{experiment}.trained_on",
        trained_on,
        f"{SYNTHETIC} exactly when the network takes flow or masks as input",
    )
    refines = experiments[source].get("refines")
    require(
        is_refiner == bool(refines),
        f"config.experiments.{source}.refines",
        refines,
        "an experiment if the network is a refiner, and none otherwise",
    )
    needed = goes_on and "flow" in entry.reads if synthetic else taught
    key = "teachers" if has_teachers(run) else "targets"
    require(
        needed == bool(run.get(key)),
        f"config.experiments.{experiment}.{key}",
        run.get(key),
        "an experiment for pseudo-labels" if needed else "none, as it uses no pseudo-labels",
    )


def _check_stores(
    config: dict, dataset: str, experiment: str, stages: dict[str, Any], reads_tracks: bool
) -> None:
    """Check that the flow has every gap, and the tracks reach every frame, that a run reads."""
    flow, tracks, samples = stages["flow"], stages["tracks"], stages["samples"]
    stores = stores_of(config, dataset, experiment)
    followed = tracks_follow(config, dataset, stores["tracks"])
    sampled = {sign * gap for gap in samples.quad_gaps for sign in (-1, 1)}
    for gaps, needed_by in (
        ({-1, 1} if followed else set(), "tracks that follow it"),
        (sampled, "samples.quad_gaps"),
        ({-1, 1} if stages["merge"].steady else set(), "merge.steady"),
    ):
        expected = f"{sorted(gaps)} too, for {needed_by}"
        require(gaps <= {*flow.gaps}, f"config.flow.gaps of {dataset}", flow.gaps, expected)
    reach = samples.reach(stages["losses"].track_use) if reads_tracks else 0
    reach = max(reach, stages["objects"].gap)
    require(
        tracks.radius >= reach,
        f"config.tracks.radius of {dataset}",
        tracks.radius,
        f"at least {reach} frames, which samples and objects.gap of {experiment} need",
    )
    if reads_tracks and samples.boundary == "released":
        require(
            reach_from_end(tracks.radius, tracks.windows) >= samples.shifted_reach,
            f"config.tracks.radius of {dataset}",
            tracks.radius,
            f"at least {samples.shifted_reach} frames for the shifted windows of {experiment}, or "
            "about half as many with tracks.windows: shifted",
        )
    if followed and reads_tracks:
        require(
            followed == stores["flow"],
            f"config.experiments.{experiment}.flow",
            stores["flow"],
            f"{followed}, whose flow its tracks follow; name a store of tracks with flow: "
            f"{stores['flow']}",
        )
