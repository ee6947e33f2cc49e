"""Small operations on images, masks and labelled blobs."""

import cv2
import numpy as np


def shrink(frame: np.ndarray, area: int) -> np.ndarray:
    """Reduce an image (H, W, ...) to at most about `area` pixels."""
    scale = (area / (frame.shape[0] * frame.shape[1])) ** 0.5
    size = max(round(frame.shape[1] * scale), 1), max(round(frame.shape[0] * scale), 1)
    return cv2.resize(frame, size, interpolation=cv2.INTER_AREA) if scale < 1 else frame


def reduced_size(size: tuple[int, ...], area: int) -> tuple[int, int]:
    """Scale a size (H, W) down to at most `area` pixels. The result is not reduced again."""
    scale = min(1, (area / (size[0] * size[1])) ** 0.5)
    return max(int(size[0] * scale + 1e-6), 1), max(int(size[1] * scale + 1e-6), 1)


def reduce(frame: np.ndarray, area: int) -> np.ndarray:
    """Reduce an image (H, W, ...) to `reduced_size`, several times faster than `shrink`."""
    return resize_by_halving(frame, reduced_size(frame.shape, area))


def resize_by_halving(frame: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Resize an image (H, W, ...) to (h, w).

    OpenCV averages quickly only when it halves, so the last step interpolates.
    """
    height, width = size
    while frame.shape[0] >= 2 * height and frame.shape[1] >= 2 * width:
        frame = cv2.resize(frame, (frame.shape[1] // 2, frame.shape[0] // 2))
    return frame if frame.shape[:2] == (height, width) else cv2.resize(frame, (width, height))


def resize_part(image: np.ndarray, size: tuple[int, ...], box: tuple[slice, ...]) -> np.ndarray:
    """Compute only a box of an image (h, w) that is resized bilinearly to (H, W)."""
    strip = cv2.resize(image, (size[1], len(image)))[:, box[1]]
    return cv2.resize(strip, (strip.shape[1], size[0]))[box[0]]


def extend(image: np.ndarray, weights: np.ndarray) -> np.ndarray:
    """Continue an image (h, w, C) smoothly beyond the pixels whose weight (h, w) is 1."""
    size = image.shape[1::-1]
    if min(size) < 4:
        return np.broadcast_to(np.average(image, (0, 1), weights + 1e-9), image.shape).astype("f4")
    total, share = cv2.pyrDown(image * weights[..., None]), cv2.pyrDown(weights)
    coarse = extend(total / share[..., None].clip(1e-6), (4 * share).clip(0, 1))
    return image * weights[..., None] + cv2.resize(coarse, size) * (1 - weights[..., None])


def local_deviation(image: np.ndarray, side: int) -> np.ndarray:
    """Compute the standard deviation of an image (h, w) float32 in a square around each pixel."""
    mean, squares = (cv2.blur(values, (side, side)) for values in (image, image * image))
    return np.sqrt(np.maximum(squares - mean * mean, 0))


def outline_ratio(blobs: np.ndarray, count: int, one: np.ndarray, other: np.ndarray) -> np.ndarray:
    """Compare the edges of two images along the outline of each labelled blob (count,)."""
    outlines = blobs * ~cv2.erode((blobs > 0).view(np.uint8), disc(2)).view(bool)
    first, second = (mean_by(outlines, count, edge_strength(image)) for image in (one, other))
    return (first + 1) / (second + 1)


def label(mask: np.ndarray) -> tuple[int, np.ndarray]:
    """Return the number of labels, 0 included, and the labels (h, w) of a mask's blobs."""
    count, labels = cv2.connectedComponents(mask.view(np.uint8))
    return count, np.asarray(labels, np.int32)


def mean_by(labels: np.ndarray, count: int, values: np.ndarray) -> np.ndarray:
    """Average values (h, w) over each of `count` labels; label 0 gets 0."""
    inside = labels > 0
    chosen = labels[inside]
    return np.bincount(chosen, values[inside], count) / np.bincount(chosen, None, count).clip(1)


def quantile(values: np.ndarray, ignored: np.ndarray, level: float) -> np.ndarray:
    """Take a quantile of the values (n, ...) uint8 that are not ignored, one bit at a time."""
    values = values | np.uint8(255) * ignored
    ranks = ((len(values) - 1 - np.arange(len(values) + 1)) * level).astype(np.uint8)
    rank = ranks[ignored.view(np.uint8).sum(0, np.uint8)]
    result = np.zeros_like(values[0])
    for bit in (128, 64, 32, 16, 8, 4, 2, 1):
        below = (values < result + np.uint8(bit)).view(np.uint8).sum(0, np.uint8)
        result += np.uint8(bit) * (below <= rank)
    return result


def difference(one: np.ndarray, other: np.ndarray) -> np.ndarray:
    """Compute the largest difference (h, w) uint8 among the channels of two images."""
    return largest_channel(cv2.absdiff(one, other))


def largest_channel(image: np.ndarray) -> np.ndarray:
    """Take the maximum (h, w) over the channels of an image (h, w, 3)."""
    red, green, blue = cv2.split(image)
    return cv2.max(cv2.max(red, green), blue)


def edge_strength(image: np.ndarray) -> np.ndarray:
    """Estimate the gradient (h, w) of an image (h, w, 3) uint8, in grey levels per pixel."""
    return largest_channel(cv2.morphologyEx(image, cv2.MORPH_GRADIENT, disc(1))) // 2


def disc(radius: int) -> np.ndarray:
    """Return a round structuring element."""
    return cv2.getStructuringElement(cv2.MORPH_ELLIPSE, (2 * radius + 1,) * 2)


def close_square(image: np.ndarray, radius: int) -> np.ndarray:
    """Fill the valleys of an image (h, w) uint8 that a square of a radius does not fit into."""
    if not radius:
        return image
    square = np.ones((2 * radius + 1,) * 2, np.uint8)
    closed = cv2.erode(cv2.dilate(image, square), square, borderValue=0)  # the edge is no ridge
    return cv2.max(image, closed)


def close(mask: np.ndarray, radius: int) -> np.ndarray:
    """Close the narrow gaps of a mask (h, w) bool."""
    return cv2.morphologyEx(mask.view(np.uint8), cv2.MORPH_CLOSE, disc(radius)).view(bool)


def fill_holes(mask: np.ndarray) -> np.ndarray:
    """Fill the holes of a mask (h, w) bool."""
    outlines, _ = cv2.findContours(mask.view(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    return cv2.drawContours(np.zeros(mask.shape, np.uint8), outlines, -1, 1, cv2.FILLED).view(bool)


def boxes_around(seeds: np.ndarray, mask: np.ndarray, margin: int) -> list[tuple[slice, slice]]:
    """Find boxes that hold the regions of a mask (h, w) with a seed, and a margin around them.

    No box cuts such a region.
    """
    outlines, _ = cv2.findContours(mask.view(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    around = map(cv2.boundingRect, outlines)  # faster than labelling the regions
    boxes = [(x, y, w, h) for x, y, w, h in around if seeds[y : y + h, x : x + w].any()]
    canvas, boxes = np.zeros(mask.shape, np.uint8), np.array(boxes, int).reshape(-1, 4)
    boxes = (boxes + np.array([-1, -1, 2, 2]) * margin).tolist()
    while True:  # boxes that overlap are joined, and may then overlap others
        for box in boxes:
            cv2.rectangle(canvas, box, 1, cv2.FILLED)
        outlines, _ = cv2.findContours(canvas, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
        previous, boxes = len(boxes), [*map(cv2.boundingRect, outlines)]
        if len(boxes) == previous:
            return [(slice(y, y + height), slice(x, x + width)) for x, y, width, height in boxes]


def resize_flow(flow: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """Bring a flow (2, H, W) float32 to a size (h, w), in whose pixels it then is."""
    scales = np.divide(size, flow.shape[1:])[::-1].tolist()
    return np.stack([s * cv2.resize(one, size[::-1]) for s, one in zip(scales, flow, strict=True)])
