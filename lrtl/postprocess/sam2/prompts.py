"""Split a window's motion masks into objects, and choose their prompts without ground truth."""

from collections.abc import Iterable, Sequence

import cv2
import numpy as np

from lrtl.files.packed import Packed
from lrtl.postprocess.linking import ObjectLinker
from lrtl.postprocess.points import track_back
from lrtl.postprocess.sam2.tracks import BRIEF, iou
from lrtl.postprocess.window import Window
from lrtl.settings.stages import ObjectsConfig

PROMPT_FRAMES = 24  # an object is prompted once in this many frames
CANDIDATES = ObjectsConfig(smallest=0.002, gap=10, overlap=0.1, shortest=8, touching="components")


def link_objects(window: Window, masks: Iterable[np.ndarray], fixed_camera: bool) -> Packed:
    """Give the regions of masks ids (H, W) uint8 along the window's flow, or else `BRIEF`."""
    linker, packed = ObjectLinker(CANDIDATES), Packed()
    for t, mask in enumerate(masks):
        past = slice(max(t - CANDIDATES.gap, 0), t)
        flows = window.backward[past][::-1], window.forward[past][::-1]
        points = track_back(*flows, window.foreground.shape[1:], mask.shape)
        linker.add(mask, points, fixed_camera=fixed_camera)
        packed.append(mask.view(np.uint8))
    pairs = zip(linker.objects(), packed, strict=True)
    return Packed(np.where(ids, ids, BRIEF * mask) for ids, mask in pairs)


def choose_prompts(
    objects: Sequence[np.ndarray], keys: list[int], motion: np.ndarray
) -> dict[int, list[int]]:
    """List the key frames in which to prompt each motion object, the best first.

    A good mask agrees with the probabilities from motion alone, and has its usual area. The objects
    are ordered by their total area, the largest first.
    """
    found: dict[int, list[tuple[int, int, float]]] = {}
    for t in keys:
        ids = objects[t]
        moving = cv2.resize(motion[t], ids.shape[::-1]) > 0.5
        for source in np.unique(ids[(ids > 0) & (ids != BRIEF)]).tolist():
            mask = ids == source
            agreement = iou(mask, moving & (mask | (ids == 0)))
            found.setdefault(source, []).append((t, int(mask.sum()), agreement))
    ranked = {}
    for source in sorted(found, key=lambda source: -sum(area for _, area, _ in found[source])):
        frames, areas, agreements = map(np.array, zip(*found[source], strict=True))
        usual = np.quantile(areas, 0.6)
        scores = (agreements + 0.1) * np.minimum(areas / usual, usual / areas) ** 0.5
        parts = frames // PROMPT_FRAMES
        best = [np.argmax(scores * (parts == part)) for part in np.unique(parts)]
        best = [i for i in best if scores[i] > 0.6 * scores.max()]
        ranked[source] = [int(frames[i]) for i in sorted(best, key=lambda i: -scores[i])]
    return ranked
