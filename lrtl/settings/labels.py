"""Check the rows of the papers' tables against what a preset really runs for them."""

from typing import Any

from lrtl.settings.methods import PAPER_AFFINITIES
from lrtl.settings.resolve import AS_PAPER, as_paper, resolve, run_of
from lrtl.settings.stages import LossConfig, MergeConfig, SamplesConfig

OF_ALL = "ar_"  # tables of a paper that scores all that is found, by sequence
NETWORK, ESTIMATOR = ("network", "network"), ("flow", "estimator")
# The setting that the labels of a table's rows name.
NAMED = {
    "lrtl_table5": ("losses", "rank"),
    "lrtl_table6": ("network", "components"),
    "lrtl_table7": ("samples", "context"),
    "lrtl_table8": ("tracks", "tracker"),
    "lrtl_table9": NETWORK,
    "gwm_table4": ESTIMATOR,
    "gwm_table5": NETWORK,
    "gwm_table6": NETWORK,
    "gwm_table7": ESTIMATOR,
    "gwm_table8": ESTIMATOR,
}


def row_labels(config: dict[str, Any], table: str) -> list[str]:
    """Label the rows of a table. One that is not what its label names says what it is instead.

    The paper's figure then keeps a row of its own.
    """
    stated, labels = config["paper_tables"][table], []
    for label, experiment in stated["rows"].items():
        run = run_of(config, stated["datasets"][0], experiment)[0], experiment
        actual, meant = (
            _describe(resolve(config | {"preset": preset}, *run), NAMED.get(table))
            for preset in (config["preset"], "paper")
        )
        labels.append(label if actual == meant else f"{experiment} with {actual}")
    return labels


def row_note(config: dict[str, Any], dataset: str, experiment: str) -> str:
    """Say so if a row without the flow loss samples fewer tracks than the dataset's other rows."""
    own, usual = resolve(config, dataset, experiment), resolve(config, dataset)
    count, usual_count = (one["samples"]["track_count"] for one in (own, usual))
    losses = own["losses"]
    if count >= usual_count or losses["flow_weight"] or not losses["trajectory_weight"]:
        return ""
    return (
        f"{experiment} samples {count:,} tracks per frame in place of {usual_count:,}. "
        "This does not reproduce the setting of the paper."
    )


def _describe(settings: dict[str, dict], named: tuple[str, str] | None) -> str:
    """Describe a setting, with the modifications that change what it means."""
    if named is None:
        return ""
    section, key = named
    value = settings[section][key]
    if key == "context" and SamplesConfig(**settings["samples"]).fits_window:
        return f"shortened windows of at most {value} frames"
    if key == "rank" and LossConfig(**settings["losses"]).polynomial_basis:
        return f"{value} fixed polynomials"
    return value if isinstance(value, str) else f"{key} {value}"


def with_paper_merging(config: dict[str, Any], dataset: str, experiment: str) -> str:
    """Name the experiment that scores a row with the paper's merging. It is empty if none does."""
    name = as_paper(config, experiment)
    if name.endswith(AS_PAPER):
        return name
    return name if is_paper_merging(resolve(config, dataset, experiment)["merge"]) else ""


def is_paper_merging(settings: dict[str, Any]) -> bool:
    """Tell whether a section `merge` cuts each frame by appearance, without post-processing."""
    merge = MergeConfig(**settings)
    groups_alike = merge.affinity in PAPER_AFFINITIES and merge.grouping == "normalised_cut"
    is_plain = merge.outlines in ("components", "crf") and not merge.steady
    is_plain &= {merge.refinement, merge.tracking} == {"none"} and merge.parallax == "kept"
    is_plain &= "detect" not in (merge.field_of_view, merge.fixed_camera)
    return groups_alike and merge.decision == "frame" and is_plain
