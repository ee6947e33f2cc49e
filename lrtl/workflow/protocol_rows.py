"""Choose the rows of a dataset's table that are also scored under the paper's protocol."""

from typing import Any

from lrtl.compat.config import has_label_free_table
from lrtl.settings.methods import AFFINITIES, DINOV2_AFFINITIES, PAPER_AFFINITIES, network_entry
from lrtl.settings.resolve import as_paper, resolve, run_of

LISTED_IN = ("lrtl_table4", "additions")  # the papers' tables whose rows get both protocols


def protocol_rows(config: dict[str, Any], dataset: str) -> list[str]:
    """List those rows, in the order of the table."""
    if has_label_free_table(config, dataset):
        return []
    tables = filter(None, map(config["paper_tables"].get, LISTED_IN))
    listed = {name for table in tables for name in table["rows"].values()}
    rows = [name for name in config["tables"].get(dataset, []) if name in listed]
    return [name for name in rows if _has_features(config, dataset, name)]


def _has_features(config: dict[str, Any], dataset: str, row: str) -> bool:
    """Tell whether the paper's cut needs no other kind of backbone than a row's network has."""
    if (merged := as_paper(config, row)) == row:
        return False
    network = network_entry(resolve(config, *run_of(config, dataset, row))["network"]["network"])
    affinity = resolve(config, dataset, merged)["merge"]["affinity"]
    if affinity in DINOV2_AFFINITIES:
        return "features" in network.reads
    dino = {AFFINITIES[one].weights for one in PAPER_AFFINITIES} - {None}
    return affinity in PAPER_AFFINITIES and network.weights in dino
