"""All data sets: where each comes from, its sequences and its traps.

A module states all that is known of its data set: `NAME`; `ARCHIVES`, the published files by name;
`SEQUENCES` and the `SCORED` ones among them; `LENGTH`, frames of a sequence on average;
`OVER_FRAMES`, whether papers average over all frames and not by sequence; `archive_of` a sequence,
or a list of several; `counts`, whether an annotated frame counts in the scores, `benchmark` by the
data set's own protocol, `released` by that of the released code; and `prepare`, which lays a
sequence out.
"""

from pathlib import Path
from types import ModuleType

from lrtl.datasets import clips, davis, davis17m, demo, fbms59, segtrackv2, sprites, ytvos18m
from lrtl.datasets.stills import BENCHMARKS

MODULES = (davis, segtrackv2, fbms59, davis17m, ytvos18m, demo, sprites, clips)
DATASETS: dict[str, ModuleType] = {module.NAME: module for module in MODULES}
ARCHIVES = {name: at for module in MODULES for name, at in module.ARCHIVES.items()}
ARCHIVES |= {name: at for images in BENCHMARKS.values() for name, at in images.archives.items()}


def prepare(dataset: str, sequence: str, out: Path, archive: list[Path] | None = None) -> None:
    """Lay out the frames and masks of a sequence.

    Args:
        dataset: its name.
        sequence: its name.
        out: the folder, `results/datasets/{dataset}/{sequence}`.
        archive: the archives that hold the sequence; a generated dataset needs none.
    """
    if dataset not in DATASETS:
        raise ValueError(f"unknown dataset {dataset!r}; one of {', '.join(DATASETS)}")
    if not archive and (names := getattr(DATASETS[dataset], "ARCHIVES", None)):
        raise ValueError(f"{dataset} is in {', '.join(names)}; give --archive")
    DATASETS[dataset].prepare(sequence, *(archive or [None]), out)
