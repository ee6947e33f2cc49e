"""Masks -> one row of scores per annotated frame; here ground truth is read."""

from collections.abc import Collection
from pathlib import Path
from typing import Annotated

import numpy as np
import pandas as pd
from cyclopts import Parameter
from PIL import Image

from lrtl.datasets import folder_rules
from lrtl.datasets.layout import VOID, Sequence, any_object, checked_masks
from lrtl.datasets.registry import DATASETS, scored_sequences, warn_if_altered
from lrtl.evaluate.metrics import boundary_measure, jaccard, oracle_jaccard, soft_oracle_jaccard
from lrtl.evaluate.tables import summary
from lrtl.files.images import read_mask
from lrtl.files.tables import write_csv
from lrtl.models.components import ComponentStore, largest_component


def score_masks(
    masks: Path,
    dataset: str,
    data: Path | None = None,
    names: str | None = None,
    components: Path | None = None,
    out: Path | None = None,
    *,
    experiment: str | None = None,
    seed: int = 0,
    network: str | None = None,
    corrected: Annotated[list[str] | None, Parameter(show=False)] = None,
) -> None:
    """Score a folder of masks in DAVIS's layout: J and F, their recall and decay.

    Args:
        masks: a folder of masks, {sequence}/{frame}.png.
        dataset: the name of the dataset, such as davis.
        data: the folder of prepared sequences. The default is results/datasets/DATASET.
        names: the sequences to score, separated by commas. The default is all with ground truth.
        components: a folder with a component store for each sequence. It adds J_union and
            J_soft_union, the scores of the components that together best match the ground truth.
        out: or -o, a CSV file for the scores, with one row per frame. By default none is written.
        experiment: the experiment's name, which is recorded in the CSV file.
        seed: the run's seed, which is recorded in the CSV file.
        network: the network's name, which is recorded in the CSV file.
        corrected: SEQUENCE/FRAME of the frames that the run was trained on. They get no scores.
    """
    data = data or Path("results/datasets") / dataset
    known = scored_sequences(dataset, data)
    chosen = names.split(",") if names else known
    if not data.is_dir():
        remedy = f"make it with `snakemake {data}/SEQUENCE ...`, or pass another with --data"
        raise ValueError(f"there is no folder {data} of prepared sequences; {remedy}")
    suffixes = {data: "", masks: ""}
    if components:  # format version 1 has folders of PNGs
        is_old = not any(components.glob("*.zarr")) and any(components.glob("*/*.png"))
        suffixes[components] = "" if is_old else ".zarr"
    check_sequences(chosen, known, suffixes)
    about = {"dataset": dataset, "experiment": experiment, "seed": seed, "network": network}
    rows = score(
        [data / name for name in chosen],
        [masks / name for name in chosen],
        [components / f"{name}{suffixes[components]}" for name in chosen] if components else None,
    )
    if corrected:
        seen = {name: corrected_frames(Sequence.open(data / name), corrected) for name in chosen}
        rows["corrected"] = [one.frame in seen[one.sequence] for _, one in rows.iterrows()]
        rows.loc[rows["corrected"], rows.select_dtypes(float).columns] = np.nan
        rows.loc[rows["corrected"], ["benchmark", "released"]] = False
    print(summary(rows))
    if out:
        write_csv(rows.assign(**about)[[*about, *rows]], out)


def corrected_frames(video: Sequence, corrected: Collection[str]) -> set[str]:
    """Name the frames of a video that are among some SEQUENCE/FRAME, or show the same picture."""
    originals = video.without_repeats().originals
    pictures = {name: originals.get(name, name) for name in video.frames}
    seen = {pictures[name] for name in pictures if f"{video.name}/{name}" in corrected}
    return {name for name in pictures if pictures[name] in seen}


def score(
    sequences: list[Path], masks: list[Path], components: list[Path] | None = None
) -> pd.DataFrame:
    """Score masks in DAVIS's layout; arguments are folders in the same order of sequences.

    Columns: `sequence, frame, object`; `J` of the mask as predicted, `J_gt_choice` the better of
    the mask and its complement (the papers' matching), with `components` `J_union`, the best union
    of components, `J_oracle`, the best of these three, and `J_soft_union`, the best thresholded sum
    of soft masks, which tables report as their oracle;
    `F`, the boundary measure of the mask; all per frame, 0 to 1; `benchmark` and `released`,
    whether the frame counts under the dataset's own protocol (DAVIS's leaves out first and last)
    and under the released code's: see `counts` of its module.

    Raises:
        ValueError: a prediction is missing, of no frame, of another size, in colour or grey with
            more than two values, the file is named; or a sequence has no ground truth.
    """
    folders = zip(sequences, masks, components or [None] * len(masks), strict=True)
    rows = pd.DataFrame([row for paths in folders for row in score_sequence(*paths)])
    return rows.round(6)


def check_sequences(
    names: Collection[str], known: Collection[str], folders: dict[Path, str]
) -> None:
    """Raise ValueError unless every folder has every sequence; it says what all of them have.

    Args:
        names: the sequences to be scored.
        known: those of the dataset that have ground truth.
        folders: of prepared sequences, of masks, of components, and the suffix of names in each.
    """
    if not names:
        raise ValueError("the dataset has no ground truth to score against; choose another one")

    def lacks(folder: Path, name: str) -> bool:
        return not (folder / f"{name}{folders[folder]}").is_dir()

    every = dict.fromkeys([*names, *known])
    whole = [name for name in every if not any(lacks(folder, name) for folder in folders)]
    remedy = f"score the available ones with --names {','.join(whole)}"
    if not whole:
        remedy = f"no sequence has a subfolder in all of {', '.join(map(str, folders))}"
    for folder in folders:
        lacking = [name for name in names if lacks(folder, name)]
        if lacking:
            count = f"{len(lacking)} of {len(names)} sequences"
            raise ValueError(f"{folder} lacks {count}, {', '.join(lacking)}; {remedy}")


def score_sequence(folder: Path, masks: Path, components: Path | None = None) -> list[dict]:
    """Rows of the annotated frames of one sequence; objects are merged to one foreground.

    Frames that count under no protocol, as the first and the last, may lack their mask. Pixels that
    the ground truth calls `VOID` are empty in masks and truth, as in DAVIS-2017's evaluation. It is
    said if the masks are ids of several objects.
    """
    sequence = Sequence.open(folder)
    if not sequence.annotated:
        raise ValueError(f"{folder} has no ground truth to score against; leave it out")
    for warning in folder_rules.annotation_warnings(folder):
        print(warning)
    warn_if_altered(sequence)
    checked_masks(masks, sequence)
    store = ComponentStore.open(components) if components else None
    size, last = sequence.size, len(sequence.frames) - 1
    counts, rows, found = DATASETS.get(sequence.dataset, folder_rules).counts, [], set()
    for index, stem in enumerate(sequence.frames):
        ids = sequence.mask(index)
        if ids is None:
            continue
        protocols = counts(index, stem, last)
        if not any(protocols.values()) and not (masks / f"{stem}.png").exists():
            continue
        predicted, seen, truth = _ids(masks / f"{stem}.png", size), ids != VOID, any_object(ids)
        found.update(np.flatnonzero(np.bincount(predicted[predicted > 0])).tolist())
        mask = (predicted > 0) & seen
        value, complement = jaccard(mask, truth), jaccard(~mask & seen, truth)
        row = {
            "sequence": sequence.name,
            "frame": stem,
            "object": 1,
            "J": value,
            "J_gt_choice": max(value, complement),
        }
        last_columns = {}
        if store is not None:
            soft, inside = store.enlarged(stem, size), truth
            labels = largest_component(soft)
            if not seen.all():
                soft, labels, inside = soft * seen, labels[seen], truth[seen]
            union = oracle_jaccard(labels, inside)
            last_columns = {"J_soft_union": soft_oracle_jaccard(soft, truth)}
            row |= {"J_oracle": max(value, complement, union), "J_union": union}
        row["F"] = boundary_measure(mask, truth)
        rows.append(row | protocols | last_columns)
    _say_objects(masks, sorted(found - {0}))
    return rows


def _say_objects(masks: Path, objects: list[int]) -> None:
    """Say that ids of several objects count together; void among them is no prediction."""
    if len(objects) > 1:
        if VOID in objects:
            remedy = f"predictions cannot be void; write 0 or an id in place of {VOID}"
            raise ValueError(f"{masks} has the ids {', '.join(map(str, objects))}; {remedy}")
        print(f"{masks}: ids of {len(objects)} objects are scored together as one foreground")


def _ids(path: Path, size: tuple[int, int]) -> np.ndarray:
    """Ids (H, W) of an indexed mask; 1 where a grey one is not 0, which has one other value."""
    ids = _prediction(path, size)
    with Image.open(path) as image:
        if image.mode == "P":
            return ids
    values = np.unique(ids)
    if len(values) > 2 or (len(values) == 2 and values[0] > 0):
        found = ", ".join(map(str, values[:5]))
        remedy = "threshold a soft mask, or save object ids as an indexed PNG"
        raise ValueError(f"{path} has the values {found}, expected 0 and one other; {remedy}")
    return ids > 0


def _prediction(path: Path, size: tuple[int, int]) -> np.ndarray:
    if not path.exists():
        remedy = "write an empty mask if nothing was found"
        raise ValueError(f"{path} is missing, and its frame has ground truth; {remedy}")
    return read_mask(path, size)
