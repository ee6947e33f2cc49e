"""Split a window's motion masks into objects, and choose their prompts without ground truth."""

from collections.abc import Iterable, Sequence

import cv2
import numpy as np

from lrtl.files.packed import Packed
from lrtl.motion.points import track_back
from lrtl.objects.linking import ObjectLinker
from lrtl.postprocess.sam2.tracks import BRIEF, iou
from lrtl.postprocess.window import Window
from lrtl.settings.stages import ObjectsConfig

PROMPT_FRAMES = 24  # an object is prompted once in this many frames
MIN_DISTANCE = 0.01  # of a region from all tracks, as a fraction of the frame's longer side
MIN_AREA, MIN_FIXED_AREA = 0.002, 0.0002  # of such a region, with a moving and a fixed camera
MIN_CONFIDENCE = 0.5  # its mean probability from motion alone, with a moving camera
CANDIDATES = ObjectsConfig(smallest=0.002, gap=10, overlap=0.1, shortest=8, touching="components")


def link_objects(window: Window, masks: Iterable[np.ndarray], fixed_camera: bool) -> Packed:
    """Give the regions of masks ids (H, W) uint16 along the window's flow, or else `BRIEF`."""
    linker, packed = ObjectLinker(CANDIDATES), Packed()
    for t, mask in enumerate(masks):
        past = slice(max(t - CANDIDATES.gap, 0), t)
        flows = window.backward[past][::-1], window.forward[past][::-1]
        points = track_back(*flows, window.foreground.shape[1:], mask.shape)
        linker.add(mask, points, fixed_camera=fixed_camera, frame=window.frames[t])
        packed.append(mask.view(np.uint8))
    pairs = zip(linker.objects(), packed, strict=True)
    return Packed(
        np.where(ids, ids, np.uint16(BRIEF) * mask).astype(np.uint16) for ids, mask in pairs
    )


def regions_apart(moving: np.ndarray, tracked: np.ndarray, motion: np.ndarray | None) -> np.ndarray:
    """Find the clear regions of a motion mask that lie away from all tracked objects.

    Args:
        moving: (H, W) bool, the motion mask.
        tracked: (H, W) bool, the tracked objects.
        motion: (h, w) probabilities from motion alone. None if a background model made the mask.
    """
    if not (moving & ~tracked).any():
        return np.zeros_like(moving)
    count, regions, stats, _ = cv2.connectedComponentsWithStats(moving.view(np.uint8))
    areas, labels = stats[:, cv2.CC_STAT_AREA], regions[moving]
    distances = cv2.distanceTransform((~tracked).view(np.uint8), cv2.DIST_L2, 3)
    near = np.bincount(labels, distances[moving] < MIN_DISTANCE * max(moving.shape), count)
    is_clear = (near == 0) & (areas >= MIN_FIXED_AREA * moving.size)
    if motion is not None:
        confidence = np.bincount(labels, cv2.resize(motion, moving.shape[::-1])[moving], count)
        is_clear &= (confidence > MIN_CONFIDENCE * areas) & (areas >= MIN_AREA * moving.size)
    return is_clear[regions.astype(np.intp)] & moving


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
