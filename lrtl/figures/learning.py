"""The learning curve of a run: its scores by step, above the components of a few frames."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
import pandas as pd
from matplotlib.colors import to_rgba_array
from matplotlib.figure import Figure, SubFigure

from lrtl.figures.style import COLOURS

MAX_COLUMNS = 6  # snapshots that are drawn, besides the best one
CURVE_INCHES, ROW_INCHES = 3.2, 1.0


class Example(NamedTuple):
    """A frame with the components of every snapshot."""

    name: str
    frame: np.ndarray  # (H, W, 3) uint8
    components: np.ndarray  # (S, K, h, w)


def learning_curve(table: pd.DataFrame, title: str, examples: Sequence[Example] = ()) -> Figure:
    """Plot the means over sequences of a table from `lrtl score-snapshots`."""
    heights = [CURVE_INCHES, ROW_INCHES * len(examples) + 0.2]
    figure = Figure(figsize=(11, sum(heights)), layout="constrained")
    grid = figure.add_gridspec(2, height_ratios=heights)
    axes = figure.add_subfigure(grid[0]).subplots()
    axes.set(xlabel="step", ylabel="J, mean over sequences", ylim=(0, 100))
    axes.set_title(f"{title} has no snapshots" if table.empty else title, parse_math=False)
    if table.empty:
        return figure
    means = table.groupby("step")[["J_as_paper", "J_oracle"]].mean()
    steps, scores = means.index.tolist(), means["J_as_paper"].to_numpy()
    best = int(scores.argmax())
    axes.plot(steps, means["J_oracle"], ".-", color="0.6", label="best union")
    axes.plot(steps, scores, ".-", label=f"paper's protocol, last {scores[-1]:.1f}")
    label = f"chosen by ground truth, {scores[best]:.1f}"
    axes.plot(steps[best], scores[best], "o", label=label)
    axes.legend(loc="best", frameon=True)  # without a frame, its dot looks like a score
    if examples:
        _draw_examples(figure.add_subfigure(grid[1]), examples, steps, best)
    return figure


def _draw_examples(
    figure: SubFigure, examples: Sequence[Example], steps: list[int], best: int
) -> None:
    """Give each component a colour, so that soft masks appear as mixtures."""
    shown = sorted({best, *np.linspace(0, len(steps) - 1, MAX_COLUMNS).round().astype(int)})
    panels = figure.subplots(len(examples), 1 + len(shown), squeeze=False)
    for (first, *others), (name, frame, components) in zip(panels, examples, strict=True):
        colours = np.resize(to_rgba_array(COLOURS)[:, :3], (components.shape[1], 3))
        extent = first.imshow(frame).get_extent()
        first.set_title(name, fontsize=8, parse_math=False)
        for axes, index in zip(others, shown, strict=True):
            axes.imshow((components[index].transpose(1, 2, 0) @ colours).clip(0, 1), extent=extent)
            axes.set_title(f"step {steps[index]}", fontsize=8)
    for axes in panels.flat:
        axes.set_axis_off()
