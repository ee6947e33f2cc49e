"""The picture of a video's diagnosis: J over time, and what the losses see in some frames."""

from typing import Any, NamedTuple

import cv2
import numpy as np
import pandas as pd
from matplotlib import colormaps
from matplotlib.axes import Axes
from matplotlib.colors import Normalize, to_rgb
from matplotlib.figure import Figure, SubFigure
from matplotlib.lines import Line2D

from lrtl.figures.style import COLOURS
from lrtl.figures.wheel import flow_colours

WIDTH = 10.0  # inches
MAX_ROW_HEIGHT = 3.0  # inches
CHART_HEIGHT = 1.9  # inches
FRAME_PIXELS = 480  # of the longer side of a frame as it is drawn
QUANTILE = 0.99  # of the residuals and the flow, which gets the strongest colour
MIN_SCALE = 0.5  # pixels; smaller residuals are not stretched to the strongest colour
MAX_SINGULAR_VALUES = 20
MIN_SINGULAR_VALUE = 1e-8  # of the largest; smaller ones are rounding noise
EMPTY = 1e-5  # of the largest singular value; a component below it is not drawn
RESIDUALS = "inferno"
OUTLINES = {"ground truth": "#00FF66", "mask": "#FF2D95"}
KINDS = {"network": "soft components", "true": "true mask", "single": "single segment"}


class TracksView(NamedTuple):
    """The sampled tracks of a frame."""

    points: np.ndarray  # (2, N) from -1 to 1
    residuals: np.ndarray  # (N,) root mean square, in pixels
    singular_values: np.ndarray  # (K, D)
    rank: int


class FrameView(NamedTuple):
    """One column of the picture."""

    caption: str
    number: int  # in the video
    frame: np.ndarray  # (H, W, 3) uint8
    truth: np.ndarray | None  # (H, W) bool
    mask: np.ndarray | None  # (H, W) bool
    kind: str  # of the components, one of `KINDS`
    components: np.ndarray  # (K, h, w)
    flow: np.ndarray  # (2, h, w) in pixels
    flow_residuals: np.ndarray  # (h, w) in pixels
    tracks: TracksView | None


def draw_diagnosis(
    title: str, scores: pd.DataFrame, trained: list[int], views: list[FrameView]
) -> Figure:
    """Draw a video's diagnosis.

    Args:
        title: the video's name and verdict.
        scores: `J` and `J_union` from 0 to 100 at each frame `number`; it may be empty.
        trained: the numbers of the frames that training reads.
        views: the frames to show.
    """
    height, width = views[0].frame.shape[:2]
    row_height = min(0.9 * WIDTH / 3 * height / width, MAX_ROW_HEIGHT)
    has_tracks = any(view.tracks for view in views)
    heights = [row_height] * (4 + has_tracks) + [CHART_HEIGHT - 0.4] * has_tracks
    parts = [CHART_HEIGHT] * (not scores.empty) + [sum(heights) + 1]
    figure = Figure(figsize=(WIDTH, sum(parts) + 0.3), layout="constrained")
    figure.suptitle(title, x=0.01, ha="left", parse_math=False)
    *above, below = figure.subfigures(len(parts), squeeze=False, height_ratios=parts)[:, 0]
    for part in above:
        _draw_scores(part.subplots(), scores, trained, views)
    rows = below.subplots(len(heights), len(views), squeeze=False, height_ratios=heights)
    _draw_frames(rows[0], views)
    _draw_components(rows[1], views)
    _draw_flow(below, rows[2], rows[3], views)
    if has_tracks:
        _draw_tracks(below, rows[4], views)
        _draw_singular_values(rows[5], views)
    return figure


def component_colours(count: int) -> np.ndarray:
    """Give each of some components a colour (K, 3) from 0 to 1."""
    if count < len(COLOURS):
        return np.array([to_rgb(colour) for colour in COLOURS[:count]])
    return colormaps["turbo"](np.linspace(0, 1, count))[:, :3]


def _draw_scores(
    axes: Axes, scores: pd.DataFrame, trained: list[int], views: list[FrameView]
) -> None:
    axes.plot(scores["number"], scores["J_union"], ".-", color="0.6", ms=3, label="best union")
    axes.plot(scores["number"], scores["J"], ".-", ms=3, label="J")
    axes.plot(trained, np.full(len(trained), 3), "|k", label="training frames")
    for view in views:
        axes.axvline(view.number, color=COLOURS[1], linewidth=1, label="shown below")
    handles, labels = axes.get_legend_handles_labels()
    axes.legend(handles[:4], labels[:4], loc="center left", bbox_to_anchor=(1, 0.5))
    axes.set(ylim=(0, 100), xlabel="frame", ylabel="J")


def _show(axes: Axes, view: FrameView, image: np.ndarray, **style: Any) -> Any:
    """Stretch an image over a frame, whose coordinates run from -1 to 1."""
    height, width = view.frame.shape[:2]
    axes.set(xticks=[], yticks=[])
    axes.spines[:].set_visible(False)
    return axes.imshow(image, extent=(-1, 1, 1, -1), aspect=height / width, **style)


def _small(image: np.ndarray) -> np.ndarray:
    scale = min(FRAME_PIXELS / max(image.shape[:2]), 1)
    size = [max(round(scale * side), 2) for side in image.shape[1::-1]]
    return cv2.resize(image, size, interpolation=cv2.INTER_AREA)


def _outline(axes: Axes, mask: np.ndarray | None, colour: str, width: float) -> None:
    if mask is not None and (small := _small(np.float32(mask))).min() < 0.5 < small.max():
        place: dict[str, Any] = {"origin": "upper", "extent": (-1, 1, 1, -1)}
        axes.contour(small, [0.5], colors=colour, linewidths=width, **place)


def _draw_frames(row: np.ndarray, views: list[FrameView]) -> None:
    drawn = {}
    for axes, view in zip(row, views, strict=True):
        _show(axes, view, _small(view.frame))
        axes.set_title(view.caption, parse_math=False)
        for (name, colour), mask in zip(OUTLINES.items(), (view.truth, view.mask), strict=True):
            _outline(axes, mask, colour, 0.9)
            if mask is not None:
                drawn[name] = Line2D([], [], color=colour)
    if drawn:
        row[-1].legend(drawn.values(), drawn.keys(), **_beside())
    row[0].set_ylabel("frame")


def _beside() -> dict[str, Any]:
    return {"loc": "center left", "bbox_to_anchor": (1, 0.5), "handlelength": 1, "fontsize": 8}


def _draw_components(row: np.ndarray, views: list[FrameView]) -> None:
    """Mix the components' colours by their probabilities, so that faint masks are grey."""
    colours = component_colours(len(views[0].components))
    for axes, view in zip(row, views, strict=True):
        _show(axes, view, np.einsum("khw,kc->hwc", view.components, colours).clip(0, 1))
    patches = [Line2D([], [], color=colour, linewidth=6) for colour in colours]
    row[-1].legend(patches, map(str, range(len(colours))), ncols=1 + len(colours) // 8, **_beside())
    row[0].set_ylabel(KINDS[views[0].kind])


def _scale(arrays: list[np.ndarray]) -> float:
    values = np.concatenate([array.ravel() for array in arrays])
    return max(float(np.quantile(values, QUANTILE)), MIN_SCALE)


def _draw_flow(
    figure: SubFigure, flows: np.ndarray, residuals: np.ndarray, views: list[FrameView]
) -> None:
    radius = _scale([np.hypot(*view.flow) for view in views])
    norm = Normalize(0, _scale([view.flow_residuals for view in views]))
    for above, below, view in zip(flows, residuals, views, strict=True):
        _show(above, view, flow_colours(view.flow, radius))
        _outline(above, view.truth, "black", 0.4)
        image = _show(below, view, view.flow_residuals, cmap=RESIDUALS, norm=norm)
    figure.colorbar(image, cax=residuals[-1].inset_axes((1.04, 0, 0.04, 1)), label="pixels")
    flows[0].set_ylabel(f"flow, up to {radius:.1f} pixels")
    residuals[0].set_ylabel("flow's residual")


def _draw_tracks(figure: SubFigure, row: np.ndarray, views: list[FrameView]) -> None:
    norm = Normalize(0, _scale([view.tracks.residuals for view in views if view.tracks]))
    for axes, view in zip(row, views, strict=True):
        grey = cv2.cvtColor(_small(view.frame), cv2.COLOR_RGB2GRAY)
        _show(axes, view, grey, cmap="gray", vmin=-255, vmax=255)
        if not view.tracks:
            axes.text(0, 0, "too few tracks", ha="center")
            continue
        points, residuals = view.tracks.points, view.tracks.residuals
        size = min(5000 / len(residuals), 12)
        dots = axes.scatter(*points, size, residuals, cmap=RESIDUALS, norm=norm, linewidths=0)
        axes.set(xlim=(-1, 1), ylim=(1, -1))
    figure.colorbar(dots, cax=row[-1].inset_axes((1.04, 0, 0.04, 1)), label="pixels")
    row[0].set_ylabel("tracks' residual")


def _draw_singular_values(row: np.ndarray, views: list[FrameView]) -> None:
    for axes, view in zip(row, views, strict=True):
        if axes is not row[0]:
            axes.sharey(row[0])
            axes.tick_params(labelleft=False)
        if not view.tracks:
            continue
        rank = view.tracks.rank
        spectra = view.tracks.singular_values[:, : max(MAX_SINGULAR_VALUES, 2 * rank)]
        relative = spectra / spectra.max()
        is_drawn = (relative > MIN_SINGULAR_VALUE) & (relative[:, :1] > EMPTY)
        spectra = np.where(is_drawn, spectra, np.nan)
        places = 1 + np.arange(spectra.shape[1])
        for values, colour in zip(spectra, component_colours(len(spectra)), strict=True):
            axes.semilogy(places, values, ".-", color=colour, linewidth=1, ms=4)
        axes.axvline(rank + 0.5, color="black", linestyle="--", linewidth=1)
        axes.text(rank + 0.8, 0.88, f"rank {rank}", transform=axes.get_xaxis_transform())
        axes.set_xlabel("singular values")
        axes.xaxis.get_major_locator().set_params(integer=True)
