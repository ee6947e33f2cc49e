"""Label the regions with a fixed camera, by predicted shapes and by the groups of their tracks.

Each region continues the tracklet whose predicted shape is nearest, which needs no flow. Where
there are groups, they replace the regions and keep their tracklets. A small tracklet that stays
close to a large one is a part of it, as a tail is. One that disappears without ever having moved,
as a caption or a lamp does, is no object.
"""

from dataclasses import replace

import numpy as np

from lrtl.masks.regions import areas_of, look_up
from lrtl.motion.points import values_at
from lrtl.objects.prediction import Predictor
from lrtl.objects.tracklets import Tracklet, continue_tracklets, inherit, note_parts
from lrtl.settings.stages import ObjectsConfig

FIXED_CAMERA_SMALLEST = 0.1  # factor on `objects.smallest`; a background model has fewer specks
MIN_TRACKED = 0.005  # of the frame; in a smaller region, flow is less reliable than prediction


def worth_tracking(regions: np.ndarray, areas: np.ndarray) -> np.ndarray:
    """Keep those of R regions (H, W) whose areas (R,) are large enough for flow."""
    return regions * look_up(np.insert(areas >= MIN_TRACKED * regions.size, 0, False), regions)


def link_with_fixed_camera(
    regions: np.ndarray,
    groups: np.ndarray,
    numbers: dict[int, int],
    tracklets: dict[int, Tracklet],
    predictor: Predictor,
    frame: np.ndarray | None,
    config: ObjectsConfig,
) -> np.ndarray:
    """Do what `continue_groups` does, and update a predictor with a frame (H, W, 3) uint8."""
    regions = _with_groups(regions, groups)
    areas, labels = areas_of(regions)[1:], np.zeros_like(regions)
    if len(areas):
        points, owners = predictor.owners(regions, frame)
        at = values_at(groups, points)
        for group in numbers.keys() & np.unique(at).tolist():
            owners[at == group] = numbers[group]
        config = replace(config, smallest=config.smallest * FIXED_CAMERA_SMALLEST)
        labels = continue_tracklets(regions, areas, points, owners, tracklets, config)
        if at.any():
            numbers |= inherit([at], [values_at(labels, points)])
    predictor.update(labels, regions, frame)
    for number, body in predictor.bodies.items():
        tracklets[number].stayed = body.home is not None and body.seen >= tracklets[number].alone
    leaving = {number for number, body in predictor.bodies.items() if body.leaving}
    for group in [group for group, number in numbers.items() if number in leaving]:
        del numbers[group]  # its tracks may pass to a newcomer
    if len(areas) > 1:
        note_parts(labels, regions, tracklets)
    return labels


def _with_groups(regions: np.ndarray, groups: np.ndarray) -> np.ndarray:
    """Number the groups (H, W) of a frame from 1, and its regions (H, W) without any."""
    if not groups.any():
        return regions
    codes = np.where(groups > 0, groups + regions.max(), regions)
    return look_up((np.bincount(codes[regions > 0]) > 0).cumsum(dtype=np.int32), codes)
