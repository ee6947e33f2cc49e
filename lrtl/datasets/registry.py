"""All data sets: where each comes from, its sequences and its traps.

A module states all that is known of its data set: `NAME`; `ARCHIVES`, the published files by name;
`SEQUENCES` and the `SCORED` ones among them; `LENGTH`, frames of a sequence on average;
`OVER_FRAMES`, whether papers average over all frames and not by sequence; `archive_of` a sequence,
or a list of several; `counts`, whether an annotated frame counts in the scores, `benchmark` by the
data set's own protocol, `released` by that of the released code; and `prepare`, which lays a
sequence out.
"""

import json
from functools import cache
from pathlib import Path
from types import ModuleType
from typing import Any

from lrtl.datasets import clips, davis, davis17m, demo, fbms59, segtrackv2, sprites, ytvos18m
from lrtl.datasets.folder import Folder, prepare_folder
from lrtl.datasets.stills import BENCHMARKS

MODULES = (davis, segtrackv2, fbms59, davis17m, ytvos18m, demo, sprites, clips)
DATASETS: dict[str, ModuleType] = {module.NAME: module for module in MODULES}
ARCHIVES = {name: at for module in MODULES for name, at in module.ARCHIVES.items()}
ARCHIVES |= {name: at for images in BENCHMARKS.values() for name, at in images.archives.items()}

_listed = cache(Folder)


def folders_of(config: dict[str, Any]) -> dict[str, Path]:
    """Find the datasets of a config that are a user's folders, without looking into them."""
    stated = config.get("datasets", {}).items()
    return {name: Path(one["folder"]).expanduser() for name, one in stated if one.get("folder")}


def datasets_of(config: dict[str, Any]) -> dict[str, Any]:
    """Collect the built-in datasets and the folders of a config, which a process lists once.

    Raises:
        ValueError: a folder's layout is wrong.
    """
    return DATASETS | {name: _listed(path.resolve()) for name, path in folders_of(config).items()}


def scored_sequences(dataset: str, data: Path) -> tuple[str, ...]:
    """Name a dataset's sequences with ground truth. A folder's are those prepared in `data`.

    Raises:
        ValueError: the dataset is neither built in nor prepared there.
    """
    if dataset in DATASETS:
        return DATASETS[dataset].SCORED
    records = [json.loads(path.read_text()) for path in sorted(data.glob("*/sequence.json"))]
    if not any(record["dataset"] == dataset for record in records):
        raise ValueError(f"unknown dataset {dataset!r}; one of {', '.join(DATASETS)}")
    return tuple(record["sequence"] for record in records if record["annotated"])


def prepare(dataset: str, sequence: str, out: Path, archive: list[Path] | None = None) -> None:
    """Lay out the frames and masks of a sequence.

    Args:
        dataset: its name.
        sequence: its name.
        out: the folder, `results/datasets/{dataset}/{sequence}`.
        archive: the archives that hold the sequence; a generated dataset needs none. For a user's
            dataset, the folder of the frames and then that of any annotations.
    """
    if dataset not in DATASETS and archive and archive[0].is_dir():
        return prepare_folder(dataset, sequence, out, *archive)
    if dataset not in DATASETS:
        raise ValueError(f"unknown dataset {dataset!r}; one of {', '.join(DATASETS)}")
    if not archive and (names := getattr(DATASETS[dataset], "ARCHIVES", None)):
        raise ValueError(f"{dataset} is in {', '.join(names)}; give --archive")
    DATASETS[dataset].prepare(sequence, *(archive or [None]), out)
