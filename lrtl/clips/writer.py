"""Write the outputs of a shot: masks, objects, overlay video and sheets."""

import shutil
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext

import numpy as np

from lrtl.clips.folder import TIMELINES, UNREFINED, OutputFolder, remove
from lrtl.clips.records import write_json
from lrtl.clips.segmentation import Segmentation
from lrtl.clips.timeline import Timeline
from lrtl.datasets.clips import Shot
from lrtl.figures.overlays import draw_segmentation, object_areas
from lrtl.figures.sheets import SHEET_FRAMES, SHEET_WIDTH, spaced, write_sheet
from lrtl.figures.videos import PREVIEW, write_video
from lrtl.files.images import resize_frame, write_mask
from lrtl.files.whole import whole_file, whole_folder
from lrtl.inference.threads import in_order
from lrtl.postprocess.linking import OBJECTS_FILE

Drawn = tuple[np.ndarray, np.ndarray, np.ndarray, dict[int, int]]  # frame, overlay, mask, areas

FRAMES_AHEAD = 2  # that are drawn while the video is encoded


def write_shot(
    shot: Shot, result: Segmentation, frames: Iterable[np.ndarray], out: OutputFolder, cores: int
) -> None:
    """Write the outputs of a shot, given its frames (H, W, 3) uint8.

    The overlay is drawn after segmentation, because only then are the ids of objects known. Earlier
    masks stay until all new ones are written.
    """
    mask_folder, object_folder, video, sheet, motion_sheet = out.files(shot.name)
    unrefined_folder = out.path / UNREFINED / shot.name
    names, timeline = shot.names(), Timeline()
    chosen, rows = spaced(shot.length, SHEET_FRAMES), {"frame": [], "objects": []}

    def write_frame(numbered: tuple[int, np.ndarray]) -> Drawn:
        t, frame = numbered
        mask, ids, file = result.masks[t], result.objects[t], f"{names[t]}.png"
        write_mask(masks / file, mask)
        if np.array_equal(mask, ids):  # one object, as is common
            shutil.copyfile(masks / file, objects / file)
        else:
            write_mask(objects / file, ids)
        if unrefined:
            write_mask(unrefined / file, result.unrefined[t])
        areas = object_areas(ids)
        return frame, draw_segmentation(frame, mask, ids, [*areas]), mask, areas

    def overlays(pool: ThreadPoolExecutor) -> Iterator[np.ndarray]:
        items = enumerate(frames)
        done = (
            in_order(pool, FRAMES_AHEAD, write_frame, items)
            if cores > 1
            else map(write_frame, items)
        )
        for t, (frame, overlay, mask, areas) in enumerate(done):
            timeline.add(mask, areas)
            if t in chosen:
                rows["frame"].append(_small(frame))
                rows["objects"].append(_small(overlay))
            yield overlay

    remove(unrefined_folder)
    with (
        whole_file(video, record=False) as file,
        whole_folder(mask_folder) as masks,
        whole_folder(object_folder) as objects,
        whole_folder(unrefined_folder) if result.unrefined else nullcontext() as unrefined,
        ThreadPoolExecutor(cores) as pool,
    ):
        write_video(overlays(pool), file, shot.rate, shot.aspect, PREVIEW)
        found = timeline.found(names)
        about = {"objects": max(found, default=0), "stability": result.stability, "found": found}
        write_json(
            objects / OBJECTS_FILE, about | ({"scene": result.scene} if result.scene else {})
        )
        for name, content in result.notes.items():
            (masks / name).write_bytes(content)
        out.check_unedited(shot.name)  # the user may have worked on them in the meantime
        out.record(shot, None)
    write_json(out.path / TIMELINES / f"{shot.name}.json", timeline.summary(names))
    write_sheet(shot.name, [names[t] for t in chosen], rows, [], sheet, shot.aspect, record=False)
    result.write_motion_sheet(motion_sheet)


def _small(frame: np.ndarray) -> np.ndarray:
    height, width = frame.shape[:2]
    return resize_frame(frame, (max(1, round(SHEET_WIDTH * height / width)), SHEET_WIDTH))
