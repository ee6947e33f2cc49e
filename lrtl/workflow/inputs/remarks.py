"""The sentences below a table that say where pretrained networks have changed its scores."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from lrtl.settings.methods import AFFINITIES, DINOV2_AFFINITIES, PROPOSERS, network_entry
from lrtl.settings.resolve import resolve, run_of
from lrtl.settings.stages import MergeConfig

PREDICT, TEACH, CHOOSE, REDRAW = ROLES = ("predict", "teach", "choose", "redraw")
WITH_ATTENTION = ("dinov2_salience", "dinov2_contrast")  # the affinities with a prior
ATTENTION = (
    "Under the paper's protocol, the normalised cut also compares DINOv2's attention. The paper "
    "has no such prior for salient objects."
)


class Row(NamedTuple):
    """A row of a table, on one dataset."""

    name: str  # as the table shows it
    dataset: str
    experiment: str


def describe_pretrained(config: dict[str, Any], rows: Iterable[Row]) -> Iterator[str]:
    """Say what pretrained networks do to the label-free masks of some rows."""
    roles: dict[str, set[str]] = defaultdict(set)
    supervised: dict[str, None] = {}
    for name, dataset, experiment in rows:
        merge = MergeConfig(**resolve(config, dataset, experiment)["merge"])
        roles[name] |= _roles_in_merging(merge) | _roles_in_run(config, dataset, experiment)
        if _uses_sam(merge):
            supervised[name] = None
    groups: dict[tuple[str, ...], list[str]] = defaultdict(list)
    for name, own in roles.items():
        groups[(PREDICT,) if PREDICT in own else tuple(sorted(own, key=ROLES.index))].append(name)
    for verbs, names in groups.items():
        listed = "every row" if len(names) == len(roles) > 1 else _join(names)
        if verbs:
            yield f"For the label-free J, pretrained networks {_join(verbs)} the masks of {listed}."
    if any(REDRAW in own for own in roles.values()):
        yield "Redrawn masks can score above the best union of a network's components."
    if supervised:
        yield f"SAM was trained on annotated masks, and redraws those of {_join(supervised)}."


def describe_protocol(config: dict[str, Any], rows: Iterable[Row]) -> list[str]:
    """Say so if the merging of some rows under the paper's protocol has a prior of its own."""
    merges = (resolve(config, row.dataset, row.experiment)["merge"] for row in rows)
    return [ATTENTION] if any(merge["affinity"] in WITH_ATTENTION for merge in merges) else []


def _roles_in_merging(merge: MergeConfig) -> set[str]:
    on_networks = merge.affinity in (*PROPOSERS, *DINOV2_AFFINITIES, "attention")
    blends = merge.proposed and merge.affinity in PROPOSERS
    refines = merge.outlines == "learned" or merge.refinement != "none"
    roles = {
        CHOOSE: on_networks or AFFINITIES[merge.affinity].weights,
        REDRAW: blends or refines or _uses_sam(merge),
    }
    return {role for role, applies in roles.items() if applies}


def _uses_sam(merge: MergeConfig) -> bool:
    return merge.outlines.startswith("sam") or merge.tracking.startswith("sam")


def _roles_in_run(config: dict[str, Any], dataset: str, experiment: str) -> set[str]:
    """Tell whether a row's network is pretrained, or is trained on masks that such a one shaped."""
    dataset, run = run_of(config, dataset, experiment)
    if network_entry(resolve(config, dataset, run)["network"]["network"]).is_pretrained:
        return {PREDICT}
    stated = config["experiments"][run]
    for teacher in filter(None, [stated.get("targets"), *(stated.get("teachers") or ())]):
        merge = MergeConfig(**resolve(config, dataset, teacher)["merge"])
        if _roles_in_merging(merge) or _roles_in_run(config, dataset, teacher):
            return {TEACH}
    return set()


def _join(words: Iterable[str]) -> str:
    *others, last = words
    return f"{', '.join(others)} and {last}" if others else last
