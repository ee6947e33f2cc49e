"""How much of each component is foreground: what `lrtl predict` knows where there is no motion."""

import shutil
from collections.abc import Callable
from functools import partial
from pathlib import Path

import cv2
import numpy as np
import pandas as pd
import torch
from torch import Tensor

from lrtl.files.images import read_mask
from lrtl.files.tables import read_csv, write_csv
from lrtl.files.whole import checked, sha256_of, whole_file
from lrtl.masks.fitted import MAX_FRAMES, STRIDE, FittedForeground, fit_foreground, weighted_sum
from lrtl.models.components import ComponentStore

SHARES = "foreground.csv"  # in the folder of a run that others take along
PRESENT = 1e-3  # of a sequence's pixels; a component with fewer has no say there
MAX_SAMPLED = 512  # frames of all sequences to which the map is fitted

Foreground = Callable[[Tensor], Tensor]  # from components (n, K, h, w) to probabilities (n, h, w)


def write_shares(masks: list[Path], components: list[Path], out: Path) -> None:
    """Write how much of each component became foreground in the sequences of a training.

    Columns: `component`; `sequences`, in how many it is present; `share`, the mean over them of the
    share of its pixels that are foreground; `weights`, the sha256 of those that made them.
    The other columns hold a map from components to the foreground, which is fitted to the masks as
    merging fits one to proposals. Sequences in which nothing moved, with no foreground at all, are
    left out. No ground truth is read.

    Args:
        masks: one folder of foreground masks per sequence.
        components: one component store per sequence, in the same order.
        out: the CSV file to write, `results/foreground/{dataset}/{experiment}/seed{seed}.csv`.
            The run of that name gets a copy.
    """
    shares, weights = [], None  # (256,) of each sequence, nan where a component is not present
    samples, sampled = [], min(max(MAX_SAMPLED // len(masks), 1), MAX_FRAMES)
    for folder, store in zip(
        map(checked, masks), map(ComponentStore.open, components), strict=True
    ):
        total, foreground = np.zeros(256), np.zeros(256)
        weights = store.attributes.get("weights_sha256")
        filled = []
        for path in sorted(folder.glob("*.png")):
            mask = read_mask(path) > 0
            ids = store.labels(path.stem, mask.shape)
            total += np.bincount(ids.ravel(), minlength=256)
            foreground += np.bincount(ids[mask], minlength=256)
            filled += [path] if mask.any() else []
        if filled:
            samples += [_sample(store, path) for path in filled[:: -(-len(filled) // sampled)]]
            present = total > PRESENT * total.sum()
            shares.append(np.where(present, foreground / total.clip(1), np.nan))
    table = pd.DataFrame(shares).melt(var_name="component", value_name="share").dropna()
    table = table.groupby("component")["share"].agg(sequences="count", share="mean")
    if samples:
        fitted = _fit(samples)
        table = table.reindex(range(len(fitted.in_union)), fill_value=0)
        table = table.assign(**{k: np.asarray(v, float) for k, v in fitted._asdict().items()})
    table.insert(2, "weights", weights)
    write_csv(table.reset_index().round(6), out)
    # Users copy a run's folder to predict elsewhere. This rule cannot declare the copy in it,
    # because that would outdate the runs of earlier releases, which lack it.
    if len(out.parents) > 3:
        results, run = out.parents[3], out.with_suffix("").relative_to(out.parents[2])
        copy_shares(out, results / "runs" / run)


def _sample(store: ComponentStore, mask: Path) -> np.ndarray:
    """Sample a frame's mask and components (1 + K, n) on a grid."""
    height, width = store.attributes["size"]
    foreground = cv2.resize((read_mask(mask) > 0).astype(np.float32), (width, height))
    layers = np.stack([foreground, *store.enlarged(mask.stem, (height, width))])
    return layers[:, ::STRIDE, ::STRIDE].reshape(len(layers), -1)


def _fit(samples: list[np.ndarray]) -> FittedForeground:
    # Frames may differ in size, and those of format version 1 lack their unused components.
    layers, points = np.max([sample.shape for sample in samples], 0)
    even = np.zeros((len(samples), layers, 1, points), np.float32)
    for out, sample in zip(even, samples, strict=True):
        out[: len(sample), 0] = sample[:, np.arange(points) * sample.shape[1] // points]
    return fit_foreground(torch.from_numpy(even[:, 1:]), torch.from_numpy(even[:, 0]))


def copy_shares(path: Path, run: Path) -> None:
    """Copy shares into the run that they belong to, so that its folder is enough to predict."""
    if path != run / SHARES and _belong_to(path, run):
        with whole_file(run / SHARES) as temporary:
            shutil.copyfile(path, temporary)


def _belong_to(path: Path, run: Path) -> bool:
    try:
        named = read_csv(path).get("weights", pd.Series(dtype=str)).dropna()
        return bool(named.isin([sha256_of(run / "weights.safetensors")]).all())
    except OSError, ValueError:
        return False


def find_shares(run: Path) -> Path:
    """The shares of a run: `foreground.csv` in its folder, or what the workflow made of it.

    Raises:
        ValueError: there are none.
    """
    places, run, name = [run / SHARES], run.resolve(), Path("DATASET/EXPERIMENT/seed0")
    for results in run.parents[3:4]:  # results/runs/{dataset}/{experiment}/seed{seed}
        if run.is_relative_to(results / "runs"):
            name = run.relative_to(results / "runs")
            places.append(results / "foreground" / name.with_suffix(".csv"))
    found = [path for path in places if path.exists()]
    if not found:
        remedy = (
            "where the run was trained, ask snakemake for "
            f"results/runs/{name}/{SHARES}, before you copy the run; or make that file "
            "beside a converted run with `lrtl components`, `lrtl merge` and `lrtl foreground`"
        )
        raise ValueError(
            f"{places[0]} is missing, so the foreground components are unknown; {remedy}"
        )
    return next((path for path in found[::-1] if _belong_to(path, run)), found[0])


def read_shares(path: Path, components: int, weights: Path) -> np.ndarray:
    """How much of each component (K,) was foreground in training; 0 of what was never present.

    Raises:
        ValueError: they are of a network of other weights than these.
    """
    shares, table = np.zeros(components, np.float32), read_csv(path)
    known = table.get("weights", pd.Series(dtype=str)).dropna()  # not all say whose they are
    if not known.isin([sha256_of(weights)]).all():
        remedy = "finish the interrupted command that trained it"
        raise ValueError(f"{path} belongs to an earlier network than {weights}; {remedy}")
    for component, share in table[["component", "share"]].to_numpy():
        shares[int(component)] = share
    return shares


def read_foreground(path: Path, components: int, weights: Path) -> Foreground:
    """Read a run's map from components to the foreground.

    A file without a fitted map, as up to version 0.5.0, weighs each component by its share.

    Raises:
        ValueError: the file belongs to other weights.
    """
    shares, table = read_shares(path, components, weights), read_csv(path)
    if len(table) == components and {*FittedForeground._fields} <= {*table}:
        columns = torch.tensor(table[[*FittedForeground._fields]].to_numpy(np.float32))
        fitted = FittedForeground(columns[:, 0], columns[:, 1], *columns[0, 2:].tolist())
        if fitted.union_high > fitted.union_low:
            return fitted
    if not (shares > 0.5).any():
        print(f"{path}: no component was mostly foreground; masks will be empty")
    return partial(weighted_sum, weights=torch.from_numpy(shares))
