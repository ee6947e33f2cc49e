"""Choose the rows of a dataset's table that are also scored under the paper's protocol."""

from typing import Any

from lrtl.settings.methods import AFFINITIES, DINOV2_AFFINITIES, PAPER_AFFINITIES, network_in
from lrtl.settings.resolve import as_paper, resolve, run_of, segmenter_rows


def protocol_rows(config: dict[str, Any], dataset: str) -> list[str]:
    """List the segmenters that state no affinity of their own, in the order of the table.

    One of them must have the backbone that the normalised cut needs. The others then share it.
    """
    rows = [name for name in segmenter_rows(config, dataset) if as_paper(config, name) != name]
    return rows if any(_has_features(config, dataset, name) for name in rows) else []


def _has_features(config: dict[str, Any], dataset: str, row: str) -> bool:
    """Tell whether the paper's cut needs no other kind of backbone than a row's network has."""
    network = network_in(resolve(config, *run_of(config, dataset, row))["network"])
    affinity = resolve(config, dataset, as_paper(config, row))["merge"]["affinity"]
    if affinity in DINOV2_AFFINITIES:
        return "features" in network.reads
    dino = {AFFINITIES[one].weights for one in PAPER_AFFINITIES} - {None}
    return affinity in PAPER_AFFINITIES and network.weights in dino
