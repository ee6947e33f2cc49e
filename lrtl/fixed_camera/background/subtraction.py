"""Find the objects of one frame from its difference to the background and from its motion mask."""

import cv2
import numpy as np

from lrtl.activity.noise import novelty
from lrtl.fixed_camera.background.estimation import MIN_BLOB, Background, pixels_of
from lrtl.masks.pixels import (
    boxes_around,
    close,
    difference,
    disc,
    fill_holes,
    label,
    local_deviation,
    mean_by,
    outline_ratio,
)
from lrtl.masks.regions import look_up

SEED_FACTOR = 2  # tolerances by which some pixel of an object differs from all colours nearby
BLURRED_RIM = 0.35  # a pixel with less of the largest difference nearby is outside the object
MAX_TINT = 0.08  # change of colour by lighting, as a fraction of the brightness
TEXTURE_SIDE = 7  # pixels of the square in which textures are compared
MIN_TEXTURE = 0.015  # standard deviation of log brightness
MIN_SURFACE_PIXELS = 400  # in a smaller patch, edges agree by chance
MIN_SURFACE = 0.5  # fraction of a patch's outline on the scene's own edges, where light ends
# An object's outline is stronger in the frame than in the background. A ghost's is weaker, and
# that of a patch of soft light is about the same.
MAX_OUTLINE_RATIO = 0.6
BRIDGE = 0.015  # widest gap that a motion mask closes, as a fraction of the longer side
MIN_REDRAWN = 0.004  # fraction of the frame; a smaller object has a more precise difference
SURE_TINT = 0.3  # change of colour that is no shadow, as a fraction of the brighter colour
MIN_SHADOW, MAX_SHADOW = 0.3, 1.15  # factors on the brightness that a shadow may explain


def subtract(frame: np.ndarray, background: Background, moving: np.ndarray) -> np.ndarray:
    """Segment a frame (h, w, 3) uint8 that has the background's viewpoint and exposure.

    The difference decides where the background is known, and the motion mask (h, w) bool
    elsewhere. The motion mask also fills in parts of an object that resemble the background.

    Returns:
        (h, w) bool.
    """
    distance, tolerance = difference(frame, background.image), background.tolerance
    if not cv2.countNonZero(cv2.subtract(distance, tolerance)):
        return moving & background.unknown
    outside = novelty(frame, background.low, background.high)
    rim = cv2.convertScaleAbs(cv2.dilate(distance, disc(2)), alpha=BLURRED_RIM)
    changed = (distance > cv2.max(tolerance, rim)) & ~background.unknown
    # Moving leaves and grass only shift nearby colours, so a change needs a new colour or motion.
    novel = cv2.dilate((outside > tolerance).view(np.uint8), disc(1)).view(bool)
    changed &= novel | moving & ~background.misleading
    seeds = changed & (outside // SEED_FACTOR > tolerance)

    # Each object is cleaned up in a box of its own, because most of a frame is background.
    objects, bridge = moving & background.unknown, max(2, pixels_of(BRIDGE, moving.shape))
    for box in boxes_around(seeds | changed & moving, changed, bridge + TEXTURE_SIDE):
        part = Background(*(one[box] for one in background))
        arrays = (one[box] for one in (frame, moving, changed, seeds))
        objects[box] |= _clean(part, bridge, *arrays)
    return objects


def redraw(
    frame: np.ndarray,
    image: np.ndarray,
    objects: np.ndarray,
    moving: np.ndarray,
    min_overlap: float,
    only_shadows: bool = False,
) -> np.ndarray:
    """Give the large blobs of `subtract` the shape of their motion masks, which lack most shadows.

    A blob stays as it is unless the IoU of the two masks (h, w) bool there exceeds `min_overlap`.
    So do pixels whose hue in the frame is far from that in the background image.

    `only_shadows` is for a mask from appearance, which must not overrule the background model. It
    removes only what a shadow can explain, and adds only pixels beside the blob.
    """
    if not moving.any():
        return objects
    either, bridge = objects | moving, max(2, pixels_of(BRIDGE, moving.shape))
    count, blobs = label(cv2.dilate(either.view(np.uint8), disc(bridge)))
    both, union, area = (
        np.bincount(blobs[mask], minlength=count) for mask in (objects & moving, either, objects)
    )
    agrees = (both > min_overlap * union) & (area > MIN_REDRAWN * objects.size)
    redrawn = objects ^ (objects ^ moving) & look_up(agrees, blobs)
    if agrees.any():  # an object that the motion mask misses wholly is no shadow
        count, parts = label(objects)
        redrawn |= objects & look_up(mean_by(parts, count, moving) == 0, parts)
    if only_shadows:
        redrawn &= cv2.dilate(objects.view(np.uint8), disc(bridge)).view(bool)
    removed = np.divmod(np.flatnonzero(objects & ~redrawn), objects.shape[1])  # quick to index by
    now, before = (one[removed] + np.float32(4) for one in (frame, image))
    kept = redrawn.copy()
    factor, tint = _tint(now, before)
    is_tinted = tint > SURE_TINT * np.maximum(now, before).mean(1)
    kept[removed] = is_tinted | (only_shadows & ((factor < MIN_SHADOW) | (factor > MAX_SHADOW)))
    return redrawn | kept & cv2.medianBlur(kept.view(np.uint8), 5).view(bool)


def drop_slivers(objects: np.ndarray, moving: np.ndarray, width: int) -> np.ndarray:
    """Remove the blobs (h, w) that have no motion and lie mostly within `width` of the edge."""
    count, blobs = label(objects)
    inner = blobs[width:-width, width:-width]
    inside, areas = (np.bincount(one[one > 0], minlength=count) for one in (inner, blobs))
    kept = (2 * inside > areas) | (np.bincount(blobs[moving], minlength=count) > 0)
    return objects if kept[1:].all() else objects & kept[blobs]


def _tint(now: np.ndarray, before: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the factor (N,) by which colours (N, 3) brightened, and the change that remains."""
    factor = now.sum(1) / before.sum(1)
    return factor, np.abs(now - factor[:, None] * before).max(1)


def _clean(
    background: Background,
    bridge: int,
    frame: np.ndarray,
    moving: np.ndarray,
    changed: np.ndarray,
    seeds: np.ndarray,
) -> np.ndarray:
    """Remove lighting, specks and ghosts from the changed pixels, and fill in the rest."""
    proved = find_lighting(frame, background.image, changed)
    changed = changed & ~proved
    count, blobs = label(close(changed, 1))
    supported = mean_by(blobs, count, moving) > 0.5
    kept = mean_by(blobs, count, seeds & changed) > 0
    if (kept & ~supported).any():
        kept &= outline_ratio(blobs, count, background.image, frame) < MAX_OUTLINE_RATIO
    kept = (kept | supported) & (np.bincount(blobs[blobs > 0], minlength=count) >= MIN_BLOB)
    objects = kept[blobs] | moving & background.unknown
    objects |= moving & ~proved & fill_holes(close(objects, bridge))
    return cv2.medianBlur(objects.view(np.uint8), 3).view(bool)


def find_lighting(frame: np.ndarray, image: np.ndarray, changed: np.ndarray) -> np.ndarray:
    """Find the changed pixels (h, w) that show the background image in other light.

    Lighting scales the three channels alike. So does a grey object on a grey floor, and therefore
    more evidence is needed: the floor's texture is preserved, or the patch ends at a scene's edge.
    """
    now, before = (one[changed] + np.float32(4) for one in (frame, image))
    neutral = np.zeros_like(changed)
    neutral[changed] = _tint(now, before)[1] < 3 + MAX_TINT * now.mean(1)
    now, before = (
        cv2.log(cv2.cvtColor(one, cv2.COLOR_RGB2GRAY) + np.float32(4)) for one in (frame, image)
    )
    texture, error = (local_deviation(one, TEXTURE_SIDE) for one in (before, now - before))
    preserved = neutral & (texture > MIN_TEXTURE) & (error < 0.6 * texture)
    preserved = cv2.morphologyEx(preserved.view(np.uint8), cv2.MORPH_OPEN, disc(1))
    proved = neutral & cv2.dilate(preserved, disc(TEXTURE_SIDE // 2 + 3)).view(bool)

    count, patches = label(neutral)
    if (large := np.bincount(patches[neutral], minlength=count) >= MIN_SURFACE_PIXELS).any():
        outlines = patches * ~cv2.erode(changed.view(np.uint8), disc(1)).view(bool)
        is_light = large & (mean_by(outlines, count, _same_edges(now, before)) > MIN_SURFACE)
        proved |= look_up(is_light, patches)
    return proved


def _same_edges(now: np.ndarray, before: np.ndarray) -> np.ndarray:
    """Find where two images (h, w) of log brightness have edges of one direction and like size."""
    (x, y), (u, v) = (
        [cv2.Sobel(one, -1, dx, 1 - dx, ksize=7) for dx in (1, 0)] for one in (now, before)
    )
    first, second = cv2.magnitude(x, y), cv2.magnitude(u, v)
    return (x * u + y * v > 0.9 * first * second) & (3 * second > first)
