"""Tell the rows of a table that follow the papers from those that are this project's additions."""

from typing import Any

from lrtl.settings.custom import uses_custom
from lrtl.settings.methods import network_entry
from lrtl.settings.resolve import components_of, resolve
from lrtl.settings.stages import LossConfig, MergeConfig

PAPERS, MODIFIED, OURS = "papers' losses", "papers' losses (modified)", "our addition"
BASELINE, CUSTOM = "no motion", "your code"
CORRECTED = "your corrections (not label-free)"


def origin(config: dict[str, Any], dataset: str, experiment: str) -> str:
    """Say where an experiment's masks come from, judging by its settings.

    The network's size, the choice of foreground components and the boundary step do not count.
    """
    settings = resolve(config, dataset, experiment)
    if uses_custom(settings):
        return CUSTOM
    network = network_entry(settings["network"]["network"])
    losses, merge = LossConfig(**settings["losses"]), MergeConfig(**settings["merge"])
    is_proposer = "flow" in network.reads and not network.per_object
    if is_proposer or merge.proposed or {merge.refinement, merge.tracking} != {"none"}:
        return OURS
    if config["experiments"][components_of(config, dataset, experiment)].get("second_look"):
        return OURS
    if network.per_object:
        return MODIFIED if "features" in network.reads else PAPERS
    if not settings["training"]["steps"]:  # a baseline that only clusters features
        return BASELINE
    if losses.target_weight:
        return OURS
    changes_tracks = losses.reads_tracks and (losses.track_scale or losses.polynomial_basis)
    return MODIFIED if changes_tracks or (losses.flow_weight and losses.flow_scale) else PAPERS
