"""`lrtl show`: a picture of any product of the pipeline, told by its content."""

from collections.abc import Callable
from filecmp import cmp
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

import pandas as pd
from matplotlib.figure import Figure

from lrtl.clips.set_aside import free_place, move_outputs
from lrtl.datasets.layout import Sequence
from lrtl.figures import charts
from lrtl.figures.excerpts import excerpt_sheet
from lrtl.figures.features import feature_sheet
from lrtl.figures.learning import learning_curve
from lrtl.figures.motion import flow_sheet, track_sheet
from lrtl.figures.recording import (
    component_layers,
    flow_layers,
    mask_layers,
    record,
    track_layers,
    truth_layers,
)
from lrtl.figures.segments import component_sheet, segment_sheet, sequence_sheet
from lrtl.figures.style import write_chart
from lrtl.files.images import natural
from lrtl.files.runs import growing_metrics
from lrtl.files.tables import read_csv
from lrtl.files.whole import checked, listed_sums, sum_of
from lrtl.models.components import ComponentStore
from lrtl.models.feature_store import FeatureStore
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.settings.types import require

# The columns by which a CSV file is known, and its chart; the first that fits.
CHARTS = [
    ({"step", "loss", "gradient_norm"}, charts.curves),
    ({"step", "J_as_paper", "J_oracle"}, learning_curve),
    ({"sequence", "frame", "J"}, charts.scores),
    ({"experiment", "sequence", "J", "J_gt_choice", "source"}, charts.sequences),
    ({"experiment", "network", "J", "J_gt_choice", "J_oracle", "source"}, charts.table),
    ({"benchmark", "experiment", "J", "accuracy", "source"}, charts.stills),
    ({"experiment", "J_and_F", "J", "F", "source"}, charts.objects),
    ({"experiment", "AP", "AP_propagation", "AP_random", "source"}, charts.selection),
    ({"experiment", "compared_with", "J_difference", "low", "high"}, charts.differences),
    ({"row", "dataset", "J", "J_as_paper", "J_paper"}, charts.paper_table),
    ({"row", "dataset", "J_as_paper", "J_as_paper_std", "J_paper"}, charts.protocol_table),
    ({"method", "ARI", "FG_ARI", "source"}, charts.rand_table),
    ({"sequence", "sampled_frames"}, charts.diagnosis),
    ({"sequence", "true", "halves", "shifted", "random"}, charts.landscape),  # of 0.12.0 and before
    ({"experiment", "network", "fps", "fps_paper"}, charts.speed),
]
METRICS = "metrics.csv"  # of a run
SHOWN = (
    "a prepared sequence or its excerpts; a store of flow, tracks, features or components; a "
    "folder of masks or objects; a run or its metrics.csv; a CSV file of scores, of a table, per "
    "sequence, of differences, of a diagnosis or of speeds"
)


def show(
    path: Path, out: Path | None = None, sequence: Path | None = None, rerun: bool = False
) -> Path:
    """Draw an output of the workflow: frames, motion, masks, training curves, scores, tables.

    Args:
        path: an output file or folder. Its kind is detected from its content.
        out: or -o, the PNG file to write. The default is a new file in the current folder, named
            after the input. A file at that path moves to `earlier.results/`.
        sequence: the prepared sequence that the flow, tracks or masks belong to. The default is the
            one in the same results folder. Without one, no frames are drawn.
        rerun: write all frames to an .rrd recording for the Rerun viewer (rerun.io), instead of a
            picture of some frames. Needs `pip install rerun-sdk`.

    Returns:
        Where the picture is.

    Raises:
        ValueError: the product is damaged or of no kind that has a picture, `sequence` is not its,
            or `out` lies in it, or the default name is taken.
    """
    path = Path(path)
    run = path.parent if path.name == METRICS else path
    metrics = next(filter(Path.exists, [run / METRICS, growing_metrics(run)]), None)
    if not (metrics or path.exists()):
        raise ValueError(f"there is no {path}; lrtl can show {SHOWN}")
    out = _target(path, sequence, out, ".rrd" if rerun else ".png")
    if not out.exists() and (listed_sums(sum_of(out)) or not sum_of(out).exists()):
        _draw(path, metrics, sequence, rerun, out)
    else:
        with TemporaryDirectory(dir=out.parent, prefix=".") as folder:
            _draw(path, metrics, sequence, rerun, Path(folder, out.name))
            pairs = ((file, out.with_name(file.name)) for file in Path(folder).iterdir())
            if any(old.exists() and not cmp(file, old, shallow=False) for file, old in pairs):
                place = free_place(out.parent, [out.name, sum_of(out).name])
                move_outputs(out, [sum_of(out)], place, "a new picture takes its name")
            for file in Path(folder).iterdir():
                file.replace(out.with_name(file.name))
    print(out)
    return out


def _draw(path: Path, metrics: Path | None, sequence: Path | None, rerun: bool, out: Path) -> None:
    if metrics or path.suffix == ".csv":
        if sequence or rerun:
            raise ValueError(f"{path} is shown without frames; omit --sequence and --rerun")
        write_chart(
            _chart(metrics or path, _name(path.parent if path.name == METRICS else path)), out
        )
    elif rerun:
        _record(path, Sequence.open(sequence) if sequence else _sequence_of(path), out)
    elif (path / "sequence.json").exists():
        sequence_sheet(Sequence.open(path), out)
    else:
        _show_folder(path, Sequence.open(sequence) if sequence else _sequence_of(path), out)


def _target(path: Path, sequence: Path | None, out: Path | None, suffix: str) -> Path:
    """Where the picture goes: never into a product, and by default on nothing that is there."""
    target = out or Path(f"{path.resolve().stem}{suffix}")
    if target.suffix != suffix:
        raise ValueError(f"{target} has the wrong suffix; use {suffix}")
    for given in filter(None, (path, sequence)):
        if given.resolve() in (target.resolve(), *target.resolve().parents):
            raise ValueError(f"{target} is in {given}, the input; choose another path with -o")
    if out is None and target.exists():
        raise ValueError(f"{target} already exists; choose another path with -o")
    return target


def _show_folder(path: Path, sequence: Sequence | None, out: Path) -> None:
    """Draw flow, tracks or masks."""
    name, sequence = sequence.name if sequence else path.resolve().parent.name, _of(path, sequence)
    if (path / "flow/zarr.json").exists():
        flow_sheet(FlowStore.open(path), sequence, name, out)
    elif (path / "steps/zarr.json").exists():
        track_sheet(TrackStore.open(path), sequence, name, out)
    elif (path / "tokens/zarr.json").exists():
        feature_sheet(FeatureStore.open(path), name, out)
    elif (path / "components/zarr.json").exists():
        component_sheet(ComponentStore.open(path), sequence, path.resolve().stem, out)
    elif path.suffix == ".json" and sequence:
        excerpt_sheet(path, sequence, out)
    elif path.is_dir() and any(path.glob("*.png")):
        segment_sheet(checked(path), sequence, out)
    else:
        inside = sorted(p for p in path.iterdir() if p.is_dir()) if path.is_dir() else []
        one = f"; name something inside it, such as {inside[0]}" if inside else ""
        raise ValueError(f"{path} cannot be shown{one}; lrtl can show {SHOWN}")


def _record(path: Path, sequence: Sequence | None, out: Path) -> None:
    """Write a recording of frames, flow, tracks, components or masks."""
    if (path / "sequence.json").exists():
        sequence = Sequence.open(path)
        return record(truth_layers(sequence), len(sequence.frames), sequence, out)
    size, sequence = sequence.size if sequence else None, _of(path, sequence)
    if (path / "flow/zarr.json").exists():
        store = FlowStore.open(path)
        layers, length = flow_layers(store, size or _size_of(store)), store.attributes["frames"]
    elif (path / "steps/zarr.json").exists():
        store = TrackStore.open(path)
        layers, length = track_layers(store, size or _size_of(store)), store.attributes["frames"]
    elif (path / "components/zarr.json").exists():
        store = ComponentStore.open(path)
        size = size or tuple(store.attributes["size"])
        layers, length = component_layers(store, size), len(store.attributes["names"])
    else:
        masks = sorted((mask.stem for mask in checked(path).glob("*.png")), key=natural)
        require(len(masks) > 0, f"number of masks in {path}", 0, "one or more")
        names = list(sequence.frames) if sequence else masks
        if left := [mask for mask in masks if mask not in names]:
            remedy = "pass the sequence that it was made from"
            raise ValueError(f"{path / left[0]}.png is not a frame of this sequence; {remedy}")
        layers, length = mask_layers(path, names), len(names)
    record(layers, length, sequence, out)


def _of(path: Path, sequence: Sequence | None) -> Sequence | None:
    """Leave out repeated frames for a store or for excerpts. Masks have all frames."""
    has_all = not sequence or (path.is_dir() and any(path.glob("*.png")))
    return sequence if has_all else sequence.without_repeats()


def _size_of(store: FlowStore | TrackStore) -> tuple[int, int]:
    return store.attributes["height"], store.attributes["width"]


def _sequence_of(path: Path) -> Sequence | None:
    """The prepared sequence of a product in the same folder of results, if it is there."""
    path = path.resolve()
    for results in path.parents[2:]:
        dataset = results / "datasets" / path.relative_to(results).parts[1]
        for name in (path.stem, path.parent.name):  # stores of motion are in a folder of its name
            if (dataset / name / "sequence.json").exists():
                return Sequence.open(dataset / name)
    return None


def _name(product: Path) -> str:
    """What to call a product: its name, and for a seed its dataset and experiment too."""
    *parts, stem = product.resolve().with_suffix("").parts
    return ", ".join([*parts[-2:], stem]) if stem.startswith("seed") else stem


def _chart(path: Path, title: str) -> Callable[[], Figure]:
    """The chart of a CSV file, to be drawn."""
    table = _read_table(path)
    for columns, chart in CHARTS:
        if columns <= set(table):
            return partial(chart, table, title)
    found = ", ".join(table.columns)
    raise ValueError(f"{path} has the columns {found}; lrtl can show {SHOWN}")


def _read_table(path: Path) -> pd.DataFrame:
    """Read a CSV file, checked against its checksum if it has one."""
    path, remedy = checked(path), "run its rule again"
    try:
        table = read_csv(path, dtype={"sequence": str, "frame": str, "video": str})
    except ValueError as error:
        raise ValueError(f"{path} cannot be read as a table ({error}); {remedy}") from error
    if table.empty:
        alone = "J_difference" in table and "one experiment has nothing to be compared with"
        raise ValueError(f"{path} has no rows; {alone or remedy}")
    return table
