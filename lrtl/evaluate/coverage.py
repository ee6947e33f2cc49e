"""Tell whether a table covers its whole benchmark, and say what it lacks."""

from collections.abc import Collection, Iterable
from pathlib import Path
from typing import NamedTuple

from lrtl.datasets.layout import Sequence
from lrtl.datasets.registry import DATASETS, alteration, is_benchmark

MAX_NAMED = 3  # altered videos in a note


class Coverage(NamedTuple):
    """How the videos of a table relate to those of its benchmark."""

    is_complete: bool  # all of the benchmark's scored videos were scored
    is_altered: bool  # some video has another length or size than the published one
    notes: list[str]  # sentences for the table's reader

    @property
    def is_comparable(self) -> bool:
        """Whether the table's means compare with those that papers report."""
        return self.is_complete and not self.is_altered


def coverage_of(
    dataset: str, scored: Collection[str], prepared: Iterable[Path] = (), trains: bool = True
) -> Coverage:
    """Compare a table's videos with its benchmark. Other datasets get no notes.

    Args:
        dataset: the name of the dataset.
        scored: the names of the scored sequences.
        prepared: the folders of all sequences that were used. Those of other datasets are ignored.
        trains: whether the paper trains on all of the benchmark's videos.
    """
    if not is_benchmark(dataset):
        return Coverage(is_complete=False, is_altered=False, notes=[])
    data, notes = DATASETS[dataset], []
    used = [one for one in map(Sequence.open, prepared) if one.dataset == dataset]
    is_complete = {*scored} == {*data.SCORED}
    if not is_complete:
        notes.append(
            f"Subset: these scores are for {len(scored)} of the {len(data.SCORED)} scored videos "
            f"of {dataset}, and cannot be compared with the papers' means."
        )
    elif trains and 0 < len(used) < len(data.SEQUENCES):
        notes.append(
            f"Subset: only {len(used)} of the {len(data.SEQUENCES)} videos of {dataset} were used, "
            "and the papers train on all."
        )
    if altered := [*filter(None, map(alteration, used))]:
        more = [f"and {len(altered) - MAX_NAMED} more differ"] * (len(altered) > MAX_NAMED)
        notes.append(
            f"Warning: this copy of {dataset} differs from the published one, so its scores cannot "
            f"be compared with the papers': {'; '.join([*altered[:MAX_NAMED], *more])}."
        )
    return Coverage(is_complete, bool(altered), notes)
