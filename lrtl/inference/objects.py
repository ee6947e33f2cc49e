"""The workflow's driver of linking: split a prepared sequence's masks into objects."""

import json
import logging
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import numpy as np
from tqdm import tqdm

from lrtl.datasets import layout
from lrtl.files.images import read_mask, write_mask
from lrtl.files.packed import Packed
from lrtl.files.whole import whole_folder
from lrtl.models.components import ComponentStore
from lrtl.motion.points import Points, as_pixels
from lrtl.motion.store import TrackStore
from lrtl.motion.windows import rows_of
from lrtl.objects.description import describe_object, write_description
from lrtl.objects.linking import ObjectLinker
from lrtl.postprocess.crf import dense_crf
from lrtl.postprocess.doubts import doubts_of_ids
from lrtl.postprocess.scene import SCENE_FILE, TRACKED_FILE, frames_of
from lrtl.settings.methods import network_in
from lrtl.settings.stages import ObjectsConfig

logger = logging.getLogger(__name__)


def write_objects(
    sequence: Path,
    masks: Path,
    tracks: Path,
    out: Path,
    config: ObjectsConfig,
    components: Path | None = None,
) -> None:
    """Split a sequence's foreground into objects with stable ids, and write a PNG per frame.

    The background is 0 and ids start at 1. `objects.json` beside the PNGs has the number of
    `objects` and the temporal `stability` of the foreground.

    Args:
        sequence: the prepared sequence. Only its frames are used, not ground truth.
        masks: the folder of the sequence's foreground masks.
        tracks: the sequence's track store.
        out: the folder to write, `results/objects/{dataset}/{experiment}/seed{seed}/{sequence}`.
        config: what counts as an object.
        components: the component store, if the network predicts the background and then one
            component per object. The components of `dino_decoder` only help to separate objects.

    Raises:
        ValueError: a mask is missing, superfluous or of another size, or the tracks belong to
            another sequence or do not reach `gap` frames back.
    """
    video, store = layout.Sequence.distinct(sequence), TrackStore.open(tracks)
    count, size = len(video.frames), video.size
    if store.attributes["frames"] != count:
        raise ValueError(
            f"{store.path} has {store.attributes['frames']} frames, {video.name} has {count}; "
            "delete the store and run its rule again"
        )
    folder, linker = layout.checked_masks(masks, video), ObjectLinker(config, rate=video.rate)
    predicted = ComponentStore.open(components) if components else None
    is_cue = bool(predicted and network_in(predicted.attributes).hints_objects)
    scene, tracked = _read_scene(folder)
    fixed = frames_of(scene, "fixed_camera") | frames_of(scene, "only_specks")
    for t, name in enumerate(tqdm(video.frames, f"objects {video.name}")):
        foreground, identities = read_mask(folder / f"{name}.png", size) > 0, None
        if predicted and not is_cue:
            soft = predicted.enlarged(name, size)[1:]
            labels = dense_crf(video.frame(t), soft) if config.touching == "crf" else soft.argmax(0)
            identities = labels.astype(np.uint8) + 1
        points, own = read_points(store, t, config.gap, size), tracked[t] if tracked else None
        frame = video.frame(t) if identities is None else None
        cue = predicted.read(t) if predicted and is_cue else None
        linker.add(
            foreground,
            points,
            identities,
            tracked=own,
            fixed_camera=t in fixed,
            frame=frame,
            components=cue,
        )
    with whole_folder(out) as written:
        summary = save_objects(linker, written, video.frames, scene)
        layout.copy_to_repeats(written, video)
    objects, stability = summary["objects"], summary["stability"]
    logger.info("%s: number of objects %d, stability %s", video.name, objects, stability)
    for doubt in doubts_of_ids(summary.get("scene", {}), objects):
        logger.warning(f"The ids of {video.name} are doubtful: {doubt}")


def save_objects(
    linker: ObjectLinker, folder: Path, names: Sequence[str], scene: dict[str, Any]
) -> dict[str, Any]:
    """End a clip, write a PNG for each frame and `objects.json`, and return the latter."""
    scene = scene | linker.findings()
    seen, pixels = defaultdict[int, list[tuple[int, int]]](list), 0
    for index, (name, ids) in enumerate(zip(names, linker.objects(), strict=True)):
        write_mask(folder / f"{name}.png", ids)
        areas, pixels = np.bincount(ids[ids > 0]), ids.size
        for number in np.flatnonzero(areas).tolist():
            seen[number].append((index, int(areas[number])))
    found = {
        number: describe_object(*np.transpose(rows), names=names, pixels=pixels)
        for number, rows in sorted(seen.items())
    }
    uncertain = linker.uncertain(names)
    return write_description(
        folder, found, linker.stability.value, scene=scene, uncertain=uncertain
    )


def _read_scene(masks: Path) -> tuple[dict[str, Any], Packed]:
    """Read the summary of the scene and the tracked objects; either may be empty."""
    tracked = Packed()
    if (masks / TRACKED_FILE).exists():
        with np.load(masks / TRACKED_FILE) as files:
            tracked.files = [*files.values()]
    path = masks / SCENE_FILE
    return json.loads(path.read_text("utf-8")) if path.exists() else {}, tracked


def read_points(tracks: TrackStore, frame: int, gap: int, size: tuple[int, int]) -> Points:
    """Read where the points of a frame of `size` were in up to `gap` earlier frames."""
    positions, visible, window, _ = tracks.read(frame)
    try:
        rows = rows_of(window, np.arange(frame, max(frame - gap, 0) - 1, -1))
    except ValueError as error:
        remedy = "lower objects.gap or raise tracks.radius"
        raise ValueError(f"{tracks.path}, frame {frame}: {error}; {remedy}") from error
    stored = tracks.attributes["height"], tracks.attributes["width"]
    return as_pixels(positions[rows], visible[rows], stored, size)
