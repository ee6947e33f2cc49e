"""Pictures of masks and components: overlay videos, contact sheets and comparisons."""

from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import cast

import numpy as np

from lrtl.datasets.layout import Sequence, any_object, checked_masks
from lrtl.figures.overlays import (
    FOREGROUND,
    TRUTH,
    draw_foreground,
    draw_objects,
    draw_outline,
    object_colour,
    overlay_line,
)
from lrtl.figures.pages import write_page
from lrtl.figures.sheets import SHEET_FRAMES, Legend, outline_width, spaced, swatch, write_sheet
from lrtl.figures.videos import write_video
from lrtl.files.images import natural, read_ids, read_mask
from lrtl.files.whole import whole_file
from lrtl.models.components import ComponentStore

COMPONENTS = np.array(
    [
        *[(80, 120, 220), (240, 160, 50), (90, 180, 110), (200, 80, 160)],
        *[(150, 110, 220), (80, 190, 210), (220, 210, 80), (250, 140, 130)],
    ],
    np.float32,
)
MAX_LEGEND_IDS = 24
LEGEND = [("foreground", swatch(FOREGROUND, 6)), ("ground truth", swatch(TRUTH, 2))]


def write_pictures(
    sequence: Path, masks: Path, components: Path, objects: Path, overlay: Path, sheet: Path
) -> None:
    """Draw the overlay video and the contact sheet of a sequence.

    Args:
        sequence: the prepared sequence.
        masks: the folder of its foreground masks.
        components: the sequence's component store.
        objects: the folder of its object masks.
        overlay: the overlay video to write. An HTML page that shows it is written beside it.
        sheet: the contact sheet to write.
    """
    opened = Sequence.open(sequence)
    draw_overlay(opened, masks, overlay)
    write_page(overlay)
    contact_sheet(opened, masks, ComponentStore.open(components), objects, sheet)


def draw_overlay(sequence: Sequence, masks: Path, out: Path) -> None:
    """Write a video (H.264, mp4) of the frames with the foreground tinted and outlined.

    Ground truth, where there is any, is a thin cyan outline. A frame of odd size loses its last
    row or column, which the video format cannot hold.

    Raises:
        ValueError: a mask is missing, damaged or of another size; the file is named.
    """
    masks, size = checked_masks(masks, sequence), sequence.size
    line = overlay_line(sequence.width)

    def pictures() -> Iterator[np.ndarray]:
        for index, stem in enumerate(sequence.frames):
            mask = read_mask(masks / f"{stem}.png", size) > 0
            yield draw_foreground(sequence.frame(index), mask, sequence.mask(index), line)

    with whole_file(out) as temporary:
        write_video(pictures(), temporary, sequence.rate, sequence.aspect)


def contact_sheet(
    sequence: Sequence, masks: Path, components: ComponentStore, objects: Path, out: Path
) -> None:
    """Write a sheet (PNG) of evenly spaced frames: as they are, components, foreground, objects.

    Eight components have colours of their own; further ones repeat them.

    Raises:
        ValueError: a mask is missing, damaged or of another size; the file is named.
    """
    masks, objects = (checked_masks(folder, sequence) for folder in (masks, objects))
    size = sequence.size
    rows: dict[str, list] = {"frame": [], "components": [], "foreground": [], "objects": []}
    chosen = spaced(len(sequence.frames), SHEET_FRAMES)
    for index in chosen:
        frame, stem = sequence.frame(index), sequence.frames[index]
        labels = components.labels(stem, size)
        mask = read_mask(masks / f"{stem}.png", size) > 0
        tinted = draw_foreground(frame, mask, sequence.mask(index), outline_width(frame))
        ids = read_ids(objects / f"{stem}.png", size)
        pictures = (frame, draw_components(frame, labels), tinted, draw_objects(frame, ids))
        for row, picture in zip(rows, pictures, strict=True):
            rows[row].append(picture)
    legend = LEGEND[:1] + _truth_legend(sequence)
    captions = [sequence.frames[i] for i in chosen]
    write_sheet(sequence.name, captions, rows, legend, out, sequence.aspect)


def compare(
    sequences: list[Path], runs: list[Path], title: str, out: Path, objects: bool = False
) -> None:
    """Draw the foreground of several runs side by side: the middle annotated frame of sequences.

    Rows are the frame, the ground truth and the foreground of every run.

    Args:
        sequences: prepared sequences with ground truth. If there are more than six, six evenly
            spaced ones are shown.
        runs: folders of masks, `results/masks/{dataset}/{experiment}/seed{seed}`.
        title: the title of the contact sheet.
        out: the picture to write.
        objects: draw each object id in its own colour.

    Raises:
        ValueError: a mask is missing, damaged or of another size; the file is named.
    """

    def draw(frame: np.ndarray, ids: np.ndarray) -> np.ndarray:
        if objects:
            return draw_objects(frame, ids)
        return draw_foreground(frame, ids > 0, None, outline_width(frame))

    names = [run.parent.name for run in runs]
    rows: dict[str, list] = {row: [] for row in ("frame", "ground truth", *names)}
    chosen = [Sequence.open(sequences[i]) for i in spaced(len(sequences), SHEET_FRAMES)]
    for sequence in chosen:
        stem = sequence.annotated[len(sequence.annotated) // 2]
        index, size = sequence.frames.index(stem), sequence.size
        frame, truth = sequence.frame(index), cast(np.ndarray, sequence.mask(index))
        rows["frame"].append(frame)
        rows["ground truth"].append(draw(frame, truth * any_object(truth)))
        for name, run in zip(names, runs, strict=True):
            masks = checked_masks(run / sequence.name, sequence)
            rows[name].append(draw(frame, read_mask(masks / f"{stem}.png", size)))
    legend = [] if objects else LEGEND[:1]
    write_sheet(title, [sequence.name for sequence in chosen], rows, legend, out)


def sequence_sheet(sequence: Sequence, out: Path) -> None:
    """Write a sheet (PNG) of evenly spaced frames with their ground truth outlined."""
    chosen = spaced(len(sequence.frames), SHEET_FRAMES)
    pictures = []
    for index in chosen:
        picture = sequence.frame(index)
        _outline_truth(picture, sequence.mask(index))
        pictures.append(picture)
    title, legend = f"{sequence.name}: {len(sequence.frames)} frames", _truth_legend(sequence)
    captions = [sequence.frames[i] for i in chosen]
    write_sheet(title, captions, {"frame": pictures}, legend, out, sequence.aspect)


def component_sheet(store: ComponentStore, sequence: Sequence | None, name: str, out: Path) -> None:
    """Write a sheet (PNG) of components, on the frames of their sequence if there is one."""
    names = store.attributes["names"]
    names = [names[i] for i in spaced(len(names), SHEET_FRAMES)]
    size = sequence.size if sequence else tuple(store.attributes["size"])
    labels = [store.labels(frame, size) for frame in names]
    pictures = [
        draw_components(_frame_of(frame, sequence, size)[0], ids)
        for frame, ids in zip(names, labels, strict=True)
    ]
    aspect, colours = sequence.aspect if sequence else 1.0, _colours(range(np.max(labels) + 1))
    write_sheet(f"{name}: components", names, {"components": pictures}, colours, out, aspect)


def segment_sheet(folder: Path, sequence: Sequence | None, out: Path) -> None:
    """Write a sheet (PNG) of a folder of indexed PNGs, masks or objects.

    Of one id it is the foreground; of several each has its colour. Without a sequence they stand on
    white.

    Raises:
        ValueError: a PNG is no mask, or of no frame of the sequence; it is named.
    """
    paths = sorted(folder.glob("*.png"), key=lambda path: natural(path.stem))
    paths = [paths[i] for i in spaced(len(paths), SHEET_FRAMES)]
    size = sequence.size if sequence else None
    masks = [read_ids(path, size) for path in paths]
    ids = [int(i) for i in sorted(set().union(*map(np.unique, masks))) if i > 0]
    several = len(ids) > 1
    pictures = []
    for path, mask in zip(paths, masks, strict=True):
        frame, truth = _frame_of(path.stem, sequence, mask.shape)
        if several:
            picture = draw_objects(frame, mask)
            _outline_truth(picture, truth)
        else:
            picture = draw_foreground(frame, mask > 0, truth, outline_width(frame))
        pictures.append(picture)
    colours = [(f"id {i}", swatch(object_colour(i), 6)) for i in ids[:MAX_LEGEND_IDS]]
    legend = (colours if several else LEGEND[:1]) + _truth_legend(sequence)
    rows = {"segments" if several else "foreground": pictures}
    aspect, captions = sequence.aspect if sequence else 1.0, [path.stem for path in paths]
    write_sheet(folder.resolve().name, captions, rows, legend, out, aspect)


def _colours(ids: Iterable[int]) -> Legend:
    return [(f"id {i}", swatch(COMPONENTS[i % len(COMPONENTS)], 6)) for i in ids]


def _frame_of(name: str, sequence: Sequence | None, size: tuple[int, int]):
    """The frame (H, W, 3) that a mask is of, white without a sequence, and its ground truth."""
    if sequence is None:
        return np.full((*size, 3), 255, np.uint8), None
    if name not in sequence.frames:
        remedy = "pass the sequence that it was made from"
        raise ValueError(f"{name} is not a frame of {sequence.folder}; {remedy}")
    index = sequence.frames.index(name)
    return sequence.frame(index), sequence.mask(index)


def _truth_legend(sequence: Sequence | None) -> list:
    return LEGEND[1:] if sequence and sequence.annotated else []


def _outline_truth(picture: np.ndarray, truth: np.ndarray | None) -> None:
    """Outline every object of the ground truth (H, W), if there is any, in place."""
    if truth is not None:
        for identity in np.unique(truth[any_object(truth)]):
            draw_outline(picture, np.asarray(truth == identity), TRUTH, outline_width(picture))


def draw_components(frame: np.ndarray, labels: np.ndarray) -> np.ndarray:
    """Colour the components (H, W) of a frame (H, W, 3)."""
    colours = COMPONENTS[labels % len(COMPONENTS)]  # (H, W, 3)
    return (0.35 * frame + 0.65 * colours).round().astype(np.uint8)
