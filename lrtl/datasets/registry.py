"""The registry of datasets, with their archives, sequences and scoring protocols.

Each dataset is a module that defines these names:

- `NAME`: the dataset's name.
- `ARCHIVES`: the source of each official archive, by file name.
- `SEQUENCES` and `SCORED`: all sequences, and the ones that are scored.
- `LENGTH`: the average number of frames in a sequence.
- `EXTENTS`, which is optional: the published `Extent` of each sequence.
- `OVER_FRAMES`: whether papers average over all frames instead of over sequences.
- `SPARSE`, which is optional: true if most frames have no annotation.
- `archive_of`: returns the archive that holds a sequence, or a list of several.
- `counts`: returns whether an annotated frame is scored under the dataset's own protocol
  (`benchmark`) and under that of the authors' code (`released`).
- `prepare`: writes a sequence in the common layout.

Every job imports the registry, so a dataset imports decoders and renderers only where it uses them.
"""

import json
from functools import cache
from os.path import expanduser
from pathlib import Path
from types import ModuleType
from typing import Any, Literal

from lrtl.datasets import (
    clips,
    davis,
    davis17m,
    davis_1080p,
    demo,
    fbms59,
    segtrackv2,
    sprites,
    testbed,
    ytvos18m,
)
from lrtl.datasets.extents import Extent
from lrtl.datasets.layout import Sequence
from lrtl.datasets.stills import BENCHMARKS

MODULES = (davis, segtrackv2, fbms59, davis17m, ytvos18m, demo, sprites, testbed, clips)
DATASETS: dict[str, ModuleType] = {module.NAME: module for module in MODULES}
ARCHIVES = {name: at for module in MODULES for name, at in module.ARCHIVES.items()}
ARCHIVES |= {name: at for images in BENCHMARKS.values() for name, at in images.archives.items()}


@cache
def _listed(folder: Path) -> Any:
    from lrtl.datasets.video_folder import open_folder

    return open_folder(folder)


def folders_of(config: dict[str, Any]) -> dict[str, Path]:
    """Find the user's dataset folders in a config, without reading them."""
    return {name: path for name, path in _stated_folders(config).items() if name != davis.NAME}


def copy_of(config: dict[str, Any], dataset: str) -> Path | None:
    """Find the unpacked copy that takes the place of an archive. Only DAVIS can have one."""
    return _stated_folders(config).get(dataset) if dataset == davis.NAME else None


def _stated_folders(config: dict[str, Any]) -> dict[str, Path]:
    stated = config.get("datasets", {}).items()
    # Unlike that of `Path`, this `expanduser` leaves the `~` of an unknown user as it is.
    return {name: Path(expanduser(one["folder"])) for name, one in stated if one.get("folder")}


def datasets_of(config: dict[str, Any]) -> dict[str, Any]:
    """Collect the built-in datasets and a config's folders, each listed once per process."""
    return DATASETS | {name: _listed(path.resolve()) for name, path in folders_of(config).items()}


def scored_sequences(dataset: str, data: Path) -> tuple[str, ...]:
    """List a dataset's sequences that have ground truth.

    For a user's dataset, only the sequences that are prepared in `data` count.

    Raises:
        ValueError: the dataset is neither built in nor prepared there.
    """
    if dataset in DATASETS:
        return DATASETS[dataset].SCORED
    records = [json.loads(path.read_text()) for path in sorted(data.glob("*/sequence.json"))]
    if not any(record["dataset"] == dataset for record in records):
        raise ValueError(f"unknown dataset {dataset!r}; one of {', '.join(DATASETS)}")
    return tuple(record["sequence"] for record in records if record["annotated"])


def is_benchmark(dataset: str) -> bool:
    """Tell whether a dataset is a published one, as opposed to a user's or a synthetic one."""
    return dataset in DATASETS and bool(DATASETS[dataset].ARCHIVES)


def extent_of(dataset: str, sequence: str) -> Extent | None:
    """Look up the published length and size of a benchmark's sequence."""
    return getattr(DATASETS.get(dataset), "EXTENTS", {}).get(sequence)


def alteration(sequence: Sequence) -> str:
    """Say how a prepared sequence differs from its benchmark's. The text is empty if they agree."""
    extent = extent_of(sequence.dataset, sequence.name)
    differences = extent.differences(sequence) if extent else []
    return f"{sequence.name} has {' and '.join(differences)}" if differences else ""


def warn_if_altered(sequence: Sequence) -> None:
    """Print a warning if a prepared sequence is a shortened or resized copy of a benchmark's."""
    if altered := alteration(sequence):
        print(
            f"Warning: in {sequence.folder}, {altered}. For scores that compare with the papers', "
            f"use the official {' and '.join(DATASETS[sequence.dataset].ARCHIVES)}."
        )


def prepare(
    dataset: str,
    sequence: str,
    out: Path,
    archive: list[Path] | None = None,
    *,
    skip_repeats: bool = False,
    davis_frames: Literal["480p", "1080p"] = "480p",
) -> None:
    """Write the frames and ground truth of a sequence in the common layout.

    A benchmark's sequence gets a warning if its length or size differs from the published one.

    Args:
        dataset: the name of the dataset, such as davis.
        sequence: the name of the sequence, such as blackswan.
        out: the folder to write, `results/datasets/{dataset}/{sequence}`.
        archive: the archives that hold the sequence; a synthetic dataset needs none. For a user's
            dataset, a video or a folder of frames, followed by any folder of annotations. For
            davis, the folder of an unpacked copy may take the archive's place.
        skip_repeats: note the frames of a user's video that only repeat a picture. Later steps
            then measure motion between the others.
        davis_frames: with 1080p, write those frames of davis and no masks, for `lrtl flow`.
    """
    if davis_frames == davis_1080p.LEVEL:
        return _lay_out_1080p(dataset, sequence, out, archive)
    _lay_out(dataset, sequence, out, archive, skip_repeats)
    if extent_of(dataset, sequence):
        warn_if_altered(Sequence.open(out))


def _lay_out_1080p(dataset: str, sequence: str, out: Path, archive: list[Path] | None) -> None:
    if dataset != davis.NAME or not archive:
        raise ValueError(f"1080p frames need --dataset davis and --archive {davis.ARCHIVE}")
    if archive[0].is_dir():
        from lrtl.datasets.davis_copy import prepare_large_copy

        return prepare_large_copy(sequence, archive[0], out)
    davis_1080p.prepare(sequence, archive[0], out)


def _lay_out(
    dataset: str, sequence: str, out: Path, archive: list[Path] | None, skip_repeats: bool
) -> None:
    if dataset == clips.NAME and archive:
        return clips.prepare(sequence, archive[0], out, skip_repeats)
    if dataset == davis.NAME and archive and archive[0].is_dir():
        from lrtl.datasets.davis_copy import prepare_copy

        return prepare_copy(sequence, out, archive)
    if dataset not in DATASETS and archive:
        from lrtl.datasets import folder, listing, recording

        if archive[0].is_dir() or listing.is_video(archive[0]):
            lay_out = folder.prepare_folder if archive[0].is_dir() else recording.prepare_video
            return lay_out(dataset, sequence, out, *archive, skip_repeats=skip_repeats)
    if dataset not in DATASETS:
        raise ValueError(f"unknown dataset {dataset!r}; one of {', '.join(DATASETS)}")
    if not archive and (names := getattr(DATASETS[dataset], "ARCHIVES", None)):
        raise ValueError(f"{dataset} is in {', '.join(names)}; give --archive")
    DATASETS[dataset].prepare(sequence, *(archive or [None]), out)
