"""How much of each component is foreground: what `lrtl predict` knows where there is no motion."""

import shutil
from pathlib import Path

import numpy as np
import pandas as pd

from lrtl.files.images import read_mask
from lrtl.files.tables import read_csv, write_csv
from lrtl.files.whole import checked, sha256_of, whole_file
from lrtl.models.components import ComponentStore

SHARES = "foreground.csv"  # in the folder of a run that others take along
PRESENT = 1e-3  # of a sequence's pixels; a component with fewer has no say there


def write_shares(masks: list[Path], components: list[Path], out: Path) -> None:
    """Write how much of each component became foreground in the sequences of a training.

    Columns: `component`; `sequences`, in how many it is present; `share`, the mean over them of the
    share of its pixels that are foreground; `weights`, the sha256 of those that made them.
    Sequences in which nothing moved, with no foreground at all, are left out, as are components
    that are nowhere present. No ground truth is read.

    Args:
        masks: one folder of foreground masks per sequence.
        components: one component store per sequence, in the same order.
        out: the CSV file to write, `results/foreground/{dataset}/{experiment}/seed{seed}.csv`.
            The run of that name gets a copy.
    """
    shares, weights = [], None  # (256,) of each sequence, nan where a component is not present
    for folder, store in zip(
        map(checked, masks), map(ComponentStore.open, components), strict=True
    ):
        total, foreground = np.zeros(256), np.zeros(256)
        weights = store.attributes.get("weights_sha256")
        for path in sorted(folder.glob("*.png")):
            mask = read_mask(path) > 0
            ids = store.labels(path.stem, mask.shape)
            total += np.bincount(ids.ravel(), minlength=256)
            foreground += np.bincount(ids[mask], minlength=256)
        if foreground.any():
            present = total > PRESENT * total.sum()
            shares.append(np.where(present, foreground / total.clip(1), np.nan))
    table = pd.DataFrame(shares).melt(var_name="component", value_name="share").dropna()
    table = table.groupby("component")["share"].agg(sequences="count", share="mean")
    write_csv(table.reset_index().round(6).assign(weights=weights), out)
    for results in out.parents[3:4]:
        copy_shares(out, results.joinpath("runs", *out.with_suffix("").parts[-3:]))


def copy_shares(path: Path, run: Path) -> None:
    """Copy shares into the run that they belong to, so that its folder is enough to predict."""
    if path != run / SHARES and _belong_to(path, run):
        with whole_file(run / SHARES) as temporary:
            shutil.copyfile(path, temporary)


def _belong_to(path: Path, run: Path) -> bool:
    try:
        named = read_csv(path).get("weights", pd.Series(dtype=str)).dropna()
        return bool(named.isin([sha256_of(run / "weights.safetensors")]).all())
    except (OSError, ValueError):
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
            "where the run was trained, repeat `lrtl segment` or ask snakemake for "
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
    if not (shares > 0.5).any():
        print(f"{path}: no component was mostly foreground; masks will be empty")
    return shares
