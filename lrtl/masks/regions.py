"""Connected regions of masks, and the removal of those that are far from any motion."""

import cv2
import numpy as np

from lrtl.masks.pixels import label, resize_part

NEARBY_FRAMES = 20  # motion within this many frames supports a region
NEARBY_WIDTH = 1 / 8  # and within this fraction of the frame's width, since the camera may turn
SPECK_FRACTION = 0.02  # of the largest region's area; `keep_supported` drops smaller regions
SIGNIFICANT_FRACTION = 0.1  # of the largest region's area; `find_regions` keeps larger regions
PHOTO_SMALLEST = 0.001  # fraction of a photo from which a region is always an object


def nearby_motion(soft: np.ndarray) -> np.ndarray:
    """Take the maximum of probabilities (F, h, w) over nearby frames and pixels."""
    highest = cv2.dilate(soft.reshape(len(soft), -1), np.ones((2 * NEARBY_FRAMES + 1, 1)))
    square = np.ones((2 * round(NEARBY_WIDTH * soft.shape[2]) + 1,) * 2)
    return np.stack([cv2.dilate(frame, square) for frame in highest.reshape(soft.shape)])


def keep_supported(soft: np.ndarray, support: np.ndarray) -> np.ndarray:
    """Zero the regions of a soft mask (H, W) that are tiny, or lack `support` (h, w) above 0.5."""
    box, regions, areas = _label(soft > 0.5)
    if len(areas) == 1:
        return soft
    supported = runs_of(regions * (resize_part(support, soft.shape, box) > 0.5))[0]
    dropped = areas < SPECK_FRACTION * areas[1:].max()
    dropped |= np.bincount(supported, minlength=len(areas)) == 0
    dropped[0] = False
    if dropped.any():
        soft = soft.copy()
        soft[box][look_up(dropped, regions)] = 0
    return soft


def region_means(mask: np.ndarray, values: np.ndarray) -> np.ndarray:
    """Fill each region of a mask (h, w) with its mean of `values` (h, w), and the rest with 0."""
    labels = cv2.connectedComponents(mask.astype(np.uint8), connectivity=4)[1]
    regions = np.asarray(labels, np.int32).ravel()
    means = np.bincount(regions, values.ravel()) / np.bincount(regions).clip(1)
    return means[regions].reshape(mask.shape).astype(np.float32) * mask


def at_border(mask: np.ndarray) -> np.ndarray:
    """Keep the regions of a mask (h, w) bool that touch its border."""
    border = np.ones(mask.shape)
    border[1:-1, 1:-1] = 0
    return region_means(mask, border) > 0


def find_regions(foreground: np.ndarray, smallest: float) -> tuple[np.ndarray, np.ndarray]:
    """Label the connected regions of a mask (H, W) that have at least `min_area` pixels.

    Returns:
        Labels (H, W) from 1 to R, with 0 elsewhere, and the areas (R,) in pixels.
    """
    box, labels, areas = _label(foreground)
    kept = areas >= min_area(smallest, areas[1:], foreground.size)
    kept[0] = False
    regions = np.zeros(foreground.shape, np.int32)
    regions[box] = look_up(np.cumsum(kept, dtype=np.int32) * kept, labels)
    return regions, areas[kept]


def label_objects(foreground: np.ndarray) -> np.ndarray:
    """Number the objects of one mask (H, W) bool from 1. A speck joins the nearest object."""
    from scipy.spatial import KDTree  # a slow import, needed only for photos

    objects, _ = find_regions(foreground, PHOTO_SMALLEST)
    if (is_speck := foreground & (objects == 0)).any():
        inner = cv2.erode((objects > 0).view(np.uint8), np.ones((3, 3), np.uint8))
        outlines = np.argwhere((objects > 0) & (inner == 0))
        distances, nearest = KDTree(outlines).query(np.argwhere(is_speck))
        specks, order = label(is_speck)[1][is_speck] - 1, np.argsort(distances, kind="stable")
        closest = order[np.unique(specks[order], return_index=True)[1]]  # a pixel of each speck
        objects[is_speck] = objects[tuple(outlines[nearest[closest]].T)][specks]
    return objects


def min_area(smallest: float, areas: np.ndarray, frame_area: int) -> float:
    """Return the fraction `smallest` of a frame in pixels, or less if all regions are small."""
    return min(smallest * frame_area, SIGNIFICANT_FRACTION * areas.max(initial=0))


def bounding_box(mask: np.ndarray) -> tuple[slice, slice]:
    """Find the rows and columns of a box around a mask (H, W) bool, of at least one pixel.

    The box starts at even coordinates, so that OpenCV numbers its regions as in the whole frame.
    """
    x, y, width, height = cv2.boundingRect(np.asarray(mask, bool).view(np.uint8))
    return slice(y - y % 2, y + max(height, 1)), slice(x - x % 2, x + max(width, 1))


def scaled_box(mask: np.ndarray, size: tuple[int, ...]) -> tuple[slice, ...]:
    """Scale the bounding box of a mask (h, w) to frames (H, W). It keeps at least one pixel."""
    spans = np.array([(side.start, side.stop) for side in bounding_box(mask)])
    spans = np.rint(spans * np.divide(size, mask.shape)[:, None]).astype(int).tolist()
    return tuple(slice(min(start, max(end - 1, 0)), max(end, 1)) for start, end in spans)


def runs_of(image: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the values (n,) and the lengths (n,) of the runs of equal pixels, row after row."""
    pixels = image.ravel()
    starts = np.append(0, np.flatnonzero(pixels[1:] != pixels[:-1]) + 1)
    return pixels[starts], np.diff(starts, append=len(pixels))


def areas_of(labels: np.ndarray) -> np.ndarray:
    """Count the pixels of each label in an image, several times faster than `np.bincount`."""
    return np.bincount(*runs_of(labels)).astype(int)


def look_up(table: np.ndarray, labels: np.ndarray) -> np.ndarray:
    """Compute `table[labels]` for an image, several times faster."""
    values, lengths = runs_of(labels)
    return table[values].repeat(lengths).reshape(labels.shape)


def _label(mask: np.ndarray) -> tuple[tuple[slice, slice], np.ndarray, np.ndarray]:
    """Return a mask's bounding box, the region labels inside it, and the area of each label."""
    box = bounding_box(mask)
    labels = label(mask[box].astype(bool))[1]
    return box, labels, areas_of(labels)
