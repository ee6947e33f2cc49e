"""A colour model of a clip's foreground, fitted to the clip's own soft masks.

Motion locates an object roughly and only in some frames. Colour shows it in every frame, with its
boundary. The model is a pair of histograms over a pixel's Lab colour and its height in the frame.
Their log ratio is added to the mask's logits, and a guided filter (He, Sun and Tang 2010) aligns
the result with colour edges. Neighbouring pixels are not features: with them the model would learn
to keep the ground beside an object.

Outside the masks, foreground and background get equal priors, so a small object is recovered while
it rests. Inside the masks, colours are compared with the band around the masks only. That removes
ground from a mask that is too wide, but keeps dark clothes that resemble a distant dark wall.
"""

from collections.abc import Sequence

import cv2
import numpy as np

from lrtl.files.images import resize_frame
from lrtl.masks.pixels import resize_by_halving
from lrtl.masks.regions import keep_supported
from lrtl.postprocess.window import SERIAL, Runner

WORKING_AREA = 120 * 212  # pixels at which frames are classified, in their own aspect ratio
SAMPLES = 40_000  # pixels that the model is fitted to, over all frames
MAX_STRIDE = 4  # frames from one that is sampled to the next, at most
MIN_FITTED = 10  # frames that are sampled, if the window has that many
MIN_SAMPLES = 20  # pixels needed both inside and around the masks
BINS = 16  # quantile bins of each feature
PRIOR_PIXELS = 100.0  # pseudo-counts of each class, distributed like all pixels together
MIN_DENSITY = 1e-7  # of a histogram cell
MASK_EPS = 0.05  # masks are clipped this far from 0 and 1, so that colours can overrule them
ELSEWHERE, AROUND, INSIDE = range(3)  # zones of a frame, relative to its mask
AROUND_RADIUS = 10  # pixels
FULL_CONTRAST = 1.2  # logits; a lower median contrast of the foreground scales the model down
INSIDE_MARGIN = 1.5  # logits by which a colour must be more frequent inside masks than around them
MAX_COLOUR_LOGIT = 2.2  # just enough, after weighting, for colour alone to detect an object
COLOUR_WEIGHT = 1.5
BRIGHTNESS = 0.3  # frames are scaled to this mean, because clips fade in and out
MIN_BRIGHTNESS = 0.05  # darker frames are scaled as if they had this mean
FILTER_RADIUS, FILTER_EPS = 6, 1e-4  # of the guided filter, in pixels and squared brightness
REFINED_RADIUS = 3  # masks of the probe are closer to the boundary, and keep their thin parts


class ColourModel:
    """Log likelihood ratios of foreground and background for the colours of one clip.

    Args:
        radius: of the guided filter, in pixels at `WORKING_AREA`.
    """

    def __init__(self, radius: int = FILTER_RADIUS) -> None:
        self.radius = radius
        self.rng = np.random.default_rng(0)
        self.edges = np.empty((BINS - 1, 4))  # between the bins of each feature
        self.logits: np.ndarray | None = None  # (2, BINS ** 4), outside and inside the masks
        self.per_frame = SAMPLES  # maximum number of samples from a frame
        self.samples: list[np.ndarray] = []  # features (n, 4), zones (n,) and weights (n,)
        self.previous = np.zeros((1, 1), np.float32)  # the last frame's regions that have moved

    def fit(self, frames: Sequence[np.ndarray], soft: np.ndarray, runner: Runner = SERIAL) -> None:
        """Update the model with frames (H, W, 3) uint8 and their probabilities (F, h, w).

        Earlier frames keep as many samples as the new ones get. A new frame never gets more samples
        than an earlier frame did, so a short last window cannot erase the model.
        """
        chosen = range(0, len(soft), min(max(len(soft) // MIN_FITTED, 1), MAX_STRIDE))
        per_frame = self.per_frame = min(self.per_frame, -(-SAMPLES // len(chosen)))
        samples = []
        if self.samples:
            rows = self._choose(len(self.samples[0]), SAMPLES)
            samples.append([values[rows] for values in self.samples])
        described = runner.map("outlines", lambda t: _describe(frames[t], soft[t]), chosen)
        for pixels, confidence, by_zone in described:
            for zone, within in enumerate(by_zone):  # stratified, since objects may be small
                rows = within[self._choose(len(within), -(-per_frame // 3))]
                weight = np.float64(len(within) / len(pixels) * per_frame / max(len(rows), 1))
                samples.append([pixels[rows], np.full(len(rows), zone), confidence[rows] * weight])
        self.samples = [np.concatenate(parts) for parts in zip(*samples, strict=True)]
        runner.timed("outlines", self._count)(*self.samples)

    def _count(self, pixels: np.ndarray, zones: np.ndarray, weights: np.ndarray) -> None:
        """Compute `logits` from weighted samples (n, 4), if there are enough of them."""
        if min((zones == zone).sum() for zone in (AROUND, INSIDE)) < MIN_SAMPLES:
            self.logits = None
            return
        self.edges = np.quantile(pixels, np.linspace(0, 1, BINS + 1)[1:-1], axis=0)
        cells = self._cells(pixels)
        elsewhere, around, inside = (
            _blur_histogram(np.bincount(cells, weights * (zones == zone), BINS**4))
            for zone in (ELSEWHERE, AROUND, INSIDE)
        )
        outside = elsewhere + around
        prior = (inside + outside) / weights.sum() + MIN_DENSITY
        inside, outside, around = (
            np.log((counts + PRIOR_PIXELS * prior) / (counts.sum() + PRIOR_PIXELS))
            for counts in (inside, outside, around)
        )
        chosen = zones == INSIDE
        contrasts, votes = (inside - around)[cells[chosen]], weights[chosen] ** 2
        contrast = np.quantile(contrasts, 0.5, weights=votes, method="inverted_cdf")
        scale = float(np.clip(contrast / FULL_CONTRAST, 0, 1))  # near 0 in greyscale film
        ratios = [inside - outside, inside - around - scale * INSIDE_MARGIN]
        self.logits = (scale * np.stack(ratios)).astype(np.float32)

    def _cells(self, pixels: np.ndarray) -> np.ndarray:
        """Find the histogram cell (n,) of features (n, 4)."""
        features, edges = np.ascontiguousarray(pixels.T), self.edges.astype(np.float32)
        bins = (features > edges[..., None]).view(np.uint8).sum(0, np.uint8)  # (4, n)
        return ((bins[0].astype(np.intp) * BINS + bins[1]) * BINS + bins[2]) * BINS + bins[3]

    def _choose(self, length: int, count: int) -> np.ndarray:
        """Choose up to `count` of `length` rows at random."""
        return self.rng.choice(length, min(count, length), replace=False)

    def ratios(self, frame: np.ndarray, size: tuple[int, int]) -> np.ndarray:
        """Look up `logits` (2, h, w) for a frame (H, W, 3) uint8; 0 if there is no model."""
        if self.logits is None:
            return np.zeros((2, *size), np.float32)
        pixels = colour_features(resize_frame(frame, size) / np.float32(255))
        return self.logits.take(self._cells(pixels.reshape(-1, 4)).reshape(size), 1)

    def refine(self, frame: np.ndarray, soft: np.ndarray) -> np.ndarray:
        """Combine the probabilities (h, w) of a frame (H, W, 3) uint8 with its colours.

        Returns:
            A soft mask (H, W) float32, above 0.5 on the foreground.
        """
        if self.logits is None:
            return cv2.resize(soft, frame.shape[1::-1])
        small = downsample(frame)
        pixels = colour_features(small)
        soft = cv2.resize(soft, pixels.shape[1::-1])
        cells = self._cells(pixels.reshape(soft.size, -1)).reshape(soft.shape)
        outside, inside = self.logits.take(cells, 1)
        colour = (1 - soft) * outside + soft * inside
        total = _logit(soft) + COLOUR_WEIGHT * colour.clip(-MAX_COLOUR_LOGIT, MAX_COLOUR_LOGIT)
        return guided_filter(frame, small, 1 / (1 + np.exp(-total)), self.radius)

    def drop_lookalikes(self, mask: np.ndarray, soft: np.ndarray, nearby: np.ndarray) -> np.ndarray:
        """Keep only the regions that are near motion, or that moved earlier and have stopped.

        Call this for the frames of a clip in order.

        Args:
            mask: (H, W), the result of `refine`.
            soft: (h, w), the frame's probabilities.
            nearby: (h, w), the frame's `nearby_motion`.
        """
        if self.logits is None:
            return mask
        previous = cv2.resize(self.previous, nearby.shape[::-1])
        kept = keep_supported(mask, np.maximum(nearby, previous))
        small = resize_by_halving(255 * (kept > 0.5).view(np.uint8), nearby.shape) / np.float32(255)
        self.previous = keep_supported(small, np.maximum(soft, previous))
        return kept


def _describe(
    frame: np.ndarray, soft: np.ndarray
) -> tuple[np.ndarray, np.ndarray, list[np.ndarray]]:
    """Return a frame's features (n, 4), its mask's confidence (n,), and the rows in each zone."""
    pixels = colour_features(downsample(frame))
    soft = cv2.resize(soft, pixels.shape[1::-1])
    inside = (soft > 0.5).view(np.uint8)
    zones = inside + cv2.dilate(inside, np.ones((2 * AROUND_RADIUS + 1,) * 2, np.uint8))
    rows = [np.flatnonzero(zones == zone) for zone in (ELSEWHERE, AROUND, INSIDE)]
    return pixels.reshape(soft.size, -1), np.abs(2 * soft - 1).ravel(), rows


def downsample(frame: np.ndarray) -> np.ndarray:
    """Resize a frame (H, W, 3) uint8 to `WORKING_AREA`, as (h, w, 3) float32 from 0 to 1."""
    scale = (WORKING_AREA / (frame.shape[0] * frame.shape[1])) ** 0.5
    size = round(frame.shape[0] * scale), round(frame.shape[1] * scale)
    return resize_frame(frame, size) / np.float32(255)


def colour_features(small: np.ndarray) -> np.ndarray:
    """Compute the Lab colour and the height (h, w, 4) float32 of a result of `downsample`."""
    small = small * np.float32(BRIGHTNESS / max(small.mean(), MIN_BRIGHTNESS))
    features = cv2.cvtColor(cv2.cvtColor(small, cv2.COLOR_RGB2LAB), cv2.COLOR_RGB2RGBA)
    features[..., 3] = np.linspace(0, 1, len(small), dtype=np.float32)[:, None]
    return features


def guided_filter(
    frame: np.ndarray, small: np.ndarray, soft: np.ndarray, radius: int = FILTER_RADIUS
) -> np.ndarray:
    """Upsample a soft mask (h, w) to (H, W) as a locally linear function of the frame's colours.

    The coefficients are fitted on `small` (h, w, 3), from 0 to 1, and upsampled (He and Sun 2015).
    """

    def mean(values: np.ndarray) -> np.ndarray:
        return cv2.blur(values, (2 * radius + 1,) * 2)

    planes = [*cv2.split(small), soft]
    means = [mean(plane) for plane in planes]
    # The upper triangle of the normal equations, with the right-hand side in column 3.
    system = {
        (i, j): mean(planes[i] * planes[j]) - means[i] * means[j] + FILTER_EPS * (i == j)
        for i in range(3)
        for j in range(i, 4)
    }
    for pivot, row in ((0, 1), (0, 2), (1, 2)):  # Gaussian elimination, for all pixels at once
        factor = system[pivot, row] / system[pivot, pivot]
        for column in range(row, 4):
            system[row, column] -= factor * system[pivot, column]
    slopes: dict[int, np.ndarray] = {}
    for row in (2, 1, 0):
        solved = sum(system[row, column] * slope for column, slope in slopes.items())
        slopes[row] = (system[row, 3] - solved) / system[row, row]
    offset = means[3] - sum(slopes[colour] * means[colour] for colour in range(3))
    total = cv2.resize(mean(offset), frame.shape[1::-1])
    term = np.empty_like(total)  # reused, since frames may be large
    for colour, plane in enumerate(cv2.split(frame)):
        cv2.resize(mean(slopes[colour]) / 255, frame.shape[1::-1], term)
        np.multiply(term, plane, out=term)
        np.add(total, term, out=total)
    return total


def _blur_histogram(counts: np.ndarray) -> np.ndarray:
    """Blur a histogram (BINS ** 4,) with a Gaussian of one bin along each feature."""
    distance = np.subtract.outer(np.arange(BINS), np.arange(BINS))
    blur = np.exp(-(distance**2) / 2)
    blur /= blur.sum(0)  # preserves the total count
    for _ in range(4):  # each round moves the last feature to the front
        counts = (counts.reshape(-1, BINS) @ blur.T).T.ravel()
    return counts


def _logit(probability: np.ndarray) -> np.ndarray:
    probability = probability.clip(MASK_EPS, 1 - MASK_EPS)
    return np.log(probability / (1 - probability))
