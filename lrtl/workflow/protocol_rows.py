"""Choose the rows of a dataset's table that are also scored under the paper's protocol."""

from typing import Any

from lrtl.compat.config import has_label_free_table
from lrtl.settings.methods import AFFINITIES, DINOV2_AFFINITIES, PAPER_AFFINITIES, network_in
from lrtl.settings.resolve import as_paper, custom_rows, resolve, run_of

LISTED_IN = ("lrtl_table4", "additions")  # the papers' tables whose rows get both protocols


def protocol_rows(config: dict[str, Any], dataset: str) -> list[str]:
    """List those rows, in the order of the table."""
    if has_label_free_table(config, dataset):
        return []
    tables = filter(None, map(config["paper_tables"].get, LISTED_IN))
    listed = {name for table in tables for name in table["rows"].values()}
    rows = config["tables"].get(dataset, [])
    chosen = {name for name in rows if name in listed and _has_features(config, dataset, name)}
    if chosen:  # a user's own code is compared with those rows
        chosen |= {name for name in custom_rows(config) if as_paper(config, name) != name}
    return [name for name in rows if name in chosen]


def _has_features(config: dict[str, Any], dataset: str, row: str) -> bool:
    """Tell whether the paper's cut needs no other kind of backbone than a row's network has."""
    if (merged := as_paper(config, row)) == row:
        return False
    network = network_in(resolve(config, *run_of(config, dataset, row))["network"])
    affinity = resolve(config, dataset, merged)["merge"]["affinity"]
    if affinity in DINOV2_AFFINITIES:
        return "features" in network.reads
    dino = {AFFINITIES[one].weights for one in PAPER_AFFINITIES} - {None}
    return affinity in PAPER_AFFINITIES and network.weights in dino
