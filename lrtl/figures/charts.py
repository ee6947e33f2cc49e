"""Charts of the CSV files that the pipeline writes: training curves, scores and tables."""

from typing import Any, cast

import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.ticker import LogLocator

from lrtl.figures.style import COLOURS

MARKERS = "Dosv^"
PAPER = "published"  # the name of a column or an experiment with a paper's figures
PUBLISHED: dict[str, Any] = {"color": COLOURS[-1], "markersize": 12, "markeredgewidth": 2}
SMOOTH = 50  # parts of a run over each of which a training curve is averaged


def curves(table: pd.DataFrame, title: str) -> Figure:
    """Training curves, a panel for each column on `step`: every step, and a running mean."""
    names = [name for name in table if name != "step"]
    figure, panels = _panels(len(names), 3, (4.2, 2.4), title)
    window = max(len(table) // SMOOTH, 1)
    for axes, name in zip(panels, names, strict=True):
        axes.set(title=str(name).replace("_", " "), xlabel="step")
        values, noisy = table[name], name != "rate"
        axes.plot(table["step"], values, alpha=0.3 if noisy else 1, linewidth=0.5 if noisy else 1.5)
        if noisy:
            mean = values.rolling(window, center=True, min_periods=1).mean()
            axes.plot(table["step"], mean, color=COLOURS[0])
        if noisy and (values > 0).all():
            axes.set_yscale("log", subs=[])
            axes.yaxis.set_major_locator(LogLocator(subs=(1, 2, 5)))
            axes.yaxis.set_major_formatter("{x:g}")
    return figure


def scores(table: pd.DataFrame, title: str) -> Figure:
    """J over the annotated frames, a panel for each sequence, with the oracle if it was scored."""
    sequences = list(table.groupby("sequence", sort=False))
    figure, panels = _panels(len(sequences), 5, (2.6, 1.9), title, sharey=True)
    for axes, (sequence, rows) in zip(panels, sequences, strict=True):
        if "J_oracle" in rows:
            oracle = rows.get("J_soft_union", rows.get("J_union", rows["J_oracle"]))
            axes.plot(100 * oracle.to_numpy(), color="0.65", label="J, oracle")
        axes.plot(100 * rows["J"].to_numpy(), label="J")
        axes.set(title=sequence, ylim=(0, 100), xlabel="annotated frame")
        axes.xaxis.get_major_locator().set_params(integer=True)
    figure.legend(*panels[0].get_legend_handles_labels(), loc="outside upper right", ncols=2)
    return figure


def sequences(table: pd.DataFrame, title: str) -> Figure:
    """Bars of J per sequence, one for each experiment, with published figures as marks.

    Sequences that have published figures alone are left out if any was measured.
    """
    measured, published = _parts(table)
    names = list(dict.fromkeys(measured["sequence"] if len(measured) else published["sequence"]))
    experiments = list(dict.fromkeys(measured["experiment"]))
    figure = Figure(
        figsize=(2.5 + 0.16 * len(names) * (1 + len(experiments)), 3.4), layout="constrained"
    )
    axes = _titled(figure, title).subplots()
    width, places = 0.8 / max(len(experiments), 1), np.arange(len(names))
    for index, experiment in enumerate(experiments):
        rows = measured[measured["experiment"] == experiment].set_index("sequence").reindex(names)
        shift = (index + 0.5) * width - 0.4
        axes.bar(places + shift, rows["J"], width, yerr=rows["J_std"], label=experiment)
    for named, rows in published.groupby(["experiment", "source"]):
        values = _reported(rows.set_index("sequence")).reindex(names)
        axes.plot(places, values, "_", **PUBLISHED, label=", ".join(cast(tuple, named)))
    _name_places(axes, names)
    axes.set(ylabel="J", ylim=(0, 100))
    figure.legend(loc="outside right upper")
    return figure


def table(table: pd.DataFrame, title: str) -> Figure:
    """Bars of J with its deviation over seeds, and published figures below."""
    measured = table["source"] == "measured"
    marks = {
        "ground-truth choice": table["J_gt_choice"].where(measured),
        "oracle": table["J_oracle"],
    }
    if "J_as_paper" in table and table["J_as_paper"].notna().any():
        marks["paper's protocol"] = table["J_as_paper"]
    table = table.assign(J=table["J"].where(measured, _reported(table)))
    names = table["experiment"] + ", " + table["network"]
    return bars({"J": _published_below(table, names, "J", marks)}, title, 100)


def stills(table: pd.DataFrame, title: str) -> Figure:
    """Bars of J on still images, a panel for each benchmark, and published figures below."""
    panels = {
        f"J, {benchmark}": _published_below(rows, rows["experiment"], "J")
        for benchmark, rows in table.groupby("benchmark", sort=False)
    }
    return bars(panels, title, 100)


def objects(table: pd.DataFrame, title: str) -> Figure:
    """Bars of J and F of objects, their mean first, and published figures below."""
    figures = {"J and F": "J_and_F", "J": "J", "F": "F"}
    several = "dataset" in table and table["dataset"].nunique() > 1  # in tables of papers
    names = table["experiment"] + (", " + table["dataset"] if several else "")
    panels = {name: _published_below(table, names, at) for name, at in figures.items()}
    return bars(panels, title, 100)


def selection(table: pd.DataFrame, title: str) -> Figure:
    """Bars of the average precision with which good masks are found, and what needs no selector."""
    marks = {"agreement": table["AP_propagation"], "chance": table["AP_random"]}
    return bars({"AP": _published_below(table, table["experiment"], "AP", marks)}, title, 100)


def differences(table: pd.DataFrame, title: str) -> Figure:
    """Marks of how much higher one experiment's J is than another's, with its interval."""
    figure = Figure(figsize=(7, 1.2 + 0.26 * len(table)), layout="constrained")
    axes = _titled(figure, title).subplots()
    middle, places = table["J_difference"], np.arange(len(table))
    ends = [middle - table["low"], table["high"] - middle]
    axes.errorbar(middle, places, xerr=ends, fmt="o", ecolor="0.2", capsize=2.5)
    axes.axvline(0, color="0.4", linewidth=1)
    axes.set_yticks(places, table["experiment"] + " - " + table["compared_with"])
    axes.invert_yaxis()
    axes.grid(visible=False, axis="y")
    axes.set_xlabel("difference of J")
    return figure


def paper_table(table: pd.DataFrame, title: str) -> Figure:
    """Bars of J with its interval, a panel for each dataset, beside the paper's figures."""
    panels = {
        f"J, {dataset}": pd.DataFrame(
            {
                "name": rows["row"],
                "value": rows["J"],
                "error": rows.get("J_std"),
                "as the paper's": rows["J_as_paper"],
                PAPER: rows["J_paper"],
            }
        )
        for dataset, rows in table.groupby("dataset", sort=False)
    }
    return bars(panels, title, 100)


def protocol_table(table: pd.DataFrame, title: str) -> Figure:
    """Bars of J under the paper's protocol, beside the paper's figures."""
    columns = {"row": "name", "J_as_paper": "value", "J_as_paper_std": "error", "J_paper": PAPER}
    panels = {
        f"J under the paper's protocol, {dataset}": rows[[*columns]].rename(columns=columns)
        for dataset, rows in table.groupby("dataset", sort=False)
    }
    return bars(panels, title, 100)


def rand_table(table: pd.DataFrame, title: str) -> Figure:
    """Bars of the adjusted Rand index with its deviation over videos, beside the paper's."""
    measured, published = _parts(table)
    published = published.set_index("method")
    panels = {
        name: pd.DataFrame(
            {
                "name": measured["method"],
                "value": measured[column],
                "error": measured[f"{column}_std"],
                PAPER: measured["method"].map(published[column]),
            }
        )
        for name, column in (("ARI", "ARI"), ("FG-ARI", "FG_ARI"))
    }
    return bars(panels, title, 100)


def speed(table: pd.DataFrame, title: str) -> Figure:
    """Bars of frames per second, beside the paper's."""
    names = table["experiment"] + ", " + table["network"]
    rows = pd.DataFrame({"name": names, "value": table["fps"], PAPER: table["fps_paper"]})
    return bars({"frames per second": rows}, title, None)


def diagnosis(table: pd.DataFrame, title: str) -> Figure:
    """Mark each loss of each mask on each sequence, in a panel for each loss.

    A loss that is positive for a single segment is drawn relative to that.
    """
    losses = [name.removesuffix("_single") for name in table if name.endswith("_single")]
    size = (4 + 0.35 * len(table), 1.4 + 2.2 * len(losses))
    figure = _titled(Figure(figsize=size, layout="constrained"), title)
    panels = figure.subplots(len(losses), sharex=True, squeeze=False)[:, 0]
    for axes, loss in zip(panels, losses, strict=True):
        single = table[f"{loss}_single"]
        is_relative = (single > 0).all()
        for marker, mask in zip(MARKERS, ("true", "shifted", "network", "union"), strict=False):
            if (values := table.get(f"{loss}_{mask}")) is not None:
                axes.plot((values / single if is_relative else values).array, marker, label=mask)
        axes.plot(np.ones(len(table)) if is_relative else single.array, "_k", label="single")
        axes.set_ylabel(f"{loss} loss" + ",\nrelative to a single segment" * int(is_relative))
    _name_places(panels[-1], table["sequence"].tolist())
    figure.legend(*panels[0].get_legend_handles_labels(), loc="outside right upper", title="mask")
    return figure


def landscape(table: pd.DataFrame, title: str) -> Figure:
    """Marks of the losses of partitions, relative to one segment's; a panel for each loss."""
    names = table["frame" if "frame" in table else "sequence"].tolist()
    losses = {"": "Eq. 4"} | ({"robust_": "robust loss"} if "robust_true" in table else {})
    figure = Figure(figsize=(3 + 0.35 * len(names), 1 + 2.4 * len(losses)), layout="constrained")
    panels = _titled(figure, title).subplots(len(losses), sharex=True, squeeze=False)[:, 0]
    for axes, (prefix, loss) in zip(panels, losses.items(), strict=True):
        for marker, name in zip(MARKERS, ("true", "halves", "shifted", "random"), strict=False):
            axes.plot(table[prefix + name].to_numpy(), marker, label=f"{name} partition")
        axes.axhline(1, color="0.4", linewidth=1)
        axes.set_ylabel(f"{loss},\nrelative to one segment's")
    _name_places(panels[-1], names)
    figure.legend(*panels[0].get_legend_handles_labels(), loc="outside right upper")
    return figure


def bars(panels: dict[str, pd.DataFrame], title: str, limit: float | None) -> Figure:
    """Horizontal bars, a panel for each table, whose columns stand for one figure each.

    `name` is the bar's, `value` its length, `error` its deviation; further columns are marks. The
    number beside a row is its value, or the published one where there is none.
    """
    count = max(map(len, panels.values()))
    size = (2.6 + 4.0 * len(panels), 1.4 + 0.26 * count)
    figure = Figure(figsize=size, layout="constrained")
    grid = _titled(figure, title).subplots(1, len(panels), squeeze=False)[0]
    legend = {}
    for axes, (name, rows) in zip(grid, panels.items(), strict=True):
        legend |= _draw_bars(axes, rows)
        axes.set(title=name, xlim=(0, limit))
    figure.legend(legend.values(), legend.keys(), loc="outside lower left", ncols=4)
    return figure


def _draw_bars(axes: Axes, rows: pd.DataFrame) -> dict:
    """Draw one panel; what stands in the legend, by its name."""
    places = np.arange(len(rows))
    error: dict[str, Any] = {"ecolor": "0.2", "capsize": 2.5}
    legend = {"measured": axes.barh(places, rows["value"], 0.7, xerr=rows.get("error"), **error)}
    marks = [name for name in rows if name not in ("name", "value", "error")]
    for name, marker, colour in zip(marks, MARKERS, COLOURS[1:], strict=False):
        own = {"marker": marker, "color": colour, "markeredgecolor": "white", "ms": 5.5}
        look: dict[str, Any] = PUBLISHED | {"marker": "|"} if name == PAPER else own
        if rows[name].notna().any():
            (legend[name],) = axes.plot(rows[name], places, linestyle="", **look)
    for place, value in zip(places, rows["value"].fillna(rows[PAPER]), strict=True):
        if pd.notna(value):
            beside = axes.get_yaxis_transform()
            axes.text(1.02, float(place), f"{value:.1f}", transform=beside, va="center")
    axes.set_yticks(places, rows["name"])
    axes.invert_yaxis()
    axes.grid(visible=False, axis="y")
    return legend


def _name_places(axes: Axes, names: list[str]) -> None:
    """Write slanted names below the places 0, 1, ... of the horizontal axis."""
    places = range(len(names))
    axes.set_xticks(places, names, rotation=35, ha="right", rotation_mode="anchor")
    axes.grid(visible=False, axis="x")


def _published_below(
    table: pd.DataFrame, names: pd.Series, column: str, marks: dict[str, pd.Series] | None = None
) -> pd.DataFrame:
    """Rows for `bars` of a column: measured figures are values, others marks with their source."""
    measured = table["source"] == "measured"
    rows = {
        "name": names + np.where(measured, "", " (" + table["source"] + ")"),
        "value": table[column].where(measured),
    }
    if f"{column}_std" in table:
        rows["error"] = table[f"{column}_std"]
    return pd.DataFrame(rows | (marks or {}) | {PAPER: table[column].where(~measured)})


def _reported(table: pd.DataFrame) -> pd.Series:
    """Select the papers' figures, which tables of earlier releases have under `J_gt_choice`."""
    earlier = table["J_gt_choice"]
    return table["J_paper"].fillna(earlier) if "J_paper" in table else earlier


def _parts(table: pd.DataFrame) -> tuple[pd.DataFrame, pd.DataFrame]:
    """The measured and the published rows."""
    measured = table["source"] == "measured"
    return table[measured], table[~measured]


def _titled(figure: Figure, title: str) -> Figure:
    figure.suptitle(title, x=0.01, ha="left")
    return figure


def _panels(count: int, most: int, size: tuple[float, float], title: str, **shared):
    """A figure of `count` panels, at most so many in a row, of `size` in inches each."""
    rows = -(-count // most)
    columns = -(-count // rows)
    figure = Figure(figsize=(columns * size[0], rows * size[1] + 0.4), layout="constrained")
    grid = _titled(figure, title).subplots(rows, columns, squeeze=False, **shared).ravel()
    for axes in grid[count:]:
        axes.remove()
    return figure, grid[:count]
