"""What the foreground of a clip looks like, learnt from its own soft masks in seconds.

Motion shows an object in some frames and its outline roughly; colours show it in all of them, and
where it ends. A pixel is told by its own colour and its height in the frame: how often such pixels
were foreground and how often not, by histograms of both. That is added to what the masks say, and a
guided filter (He, Sun and Tang 2010) lets it end where colours change. A pixel's neighbours say
nothing: by them the ground beside an object would be known, and what masks have of it kept.

Out of the masks both sides weigh the same, as if half of a clip were foreground, so that a small
object is found again where it rests; what only looks like it, as a car parked beside, is left out,
since nothing moves near by in any frame about. Within them, where outlines by motion are too wide,
colours count against those around the masks: what looks like the ground beside an object is left
out, but not what looks like something else in the scene, as dark clothes do like a dark wall.
"""

from collections.abc import Iterable

import cv2
import numpy as np

AREA = 120 * 212  # px at which pixels are told apart, whatever the frames' aspect
PIXELS = 40_000  # learnt from, of all frames together
FEWEST = 20  # pixels of a foreground that anything is learnt from
BINS = 16  # of each feature, with as many pixels in each
PRIOR = 100.0  # pixels of each side that are thought to look as both do
UNSEEN = 1e-7  # share that any look has, at least
SURE = 0.05  # what the masks leave to colours: they are never surer than this
ELSEWHERE, AROUND, WITHIN = range(3)  # where a pixel is, seen from a mask
NEAR = 10  # px from a mask, up to which a pixel is around it
TELLING = 1.2  # in logits: a median foreground pixel that differs less lowers the colours' weight
DENSER = 1.5  # in logits, how much more often than around it a colour has to be within a mask
PLAUSIBLE = 2.2  # in logits, the most that colours say: alone they only just find something
WEIGHT = 1.5  # of what colours say
RESTS = 20  # frames before or after which something moves where an object is found by its looks
WIDE = 1 / 8  # of the frame's width, how far from there: a camera may turn meanwhile
BRIGHTNESS = 0.3  # of full, the mean of every frame when colours are told: clips fade
DARKEST = 0.05  # mean brightness; darker frames are brightened as if they had this
SPECK = 0.02  # of the largest region's area: what is smaller is left out
RADIUS, SMOOTH = 6, 1e-4  # px and squared share of full brightness, of the guided filter


class Appearance:
    """Which colours of a clip are foreground."""

    def __init__(self) -> None:
        self.rng = np.random.default_rng(0)
        self.edges = np.empty((BINS - 1, 4))  # between bins
        self.looks: np.ndarray | None = None  # (2, BINS ** 4) logits, out of masks and in
        self.each = PIXELS  # learnt from in a frame, at most
        self.seen: list[np.ndarray] = []  # pixels (n, 4), their places, and weights
        self.before = np.zeros((1, 1), np.float32)  # the foreground of the latest frame, see `keep`

    def learn(self, frames: Iterable[np.ndarray], soft: np.ndarray) -> None:
        """Learn from frames (H, W, 3) uint8 and their soft foreground (F, h, w).

        Where it has learnt before, as many pixels of earlier frames count as of these, unless these
        are fewer: none counts for more than one of before.
        """
        each = self.each = min(self.each, -(-PIXELS // len(soft)))
        samples = [self._drawn(self.seen, PIXELS)]
        for frame, mask in zip(frames, soft, strict=True):
            pixels = features(frame)
            mask = cv2.resize(mask, pixels.shape[1::-1])
            places = places_of(mask > 0.5).ravel()
            told = [pixels.reshape(mask.size, -1), places, np.abs(2 * mask - 1).ravel()]
            for place in (ELSEWHERE, AROUND, WITHIN):  # as many pixels of each, however small it is
                there = places == place
                drawn = self._drawn([values[there] for values in told], -(-each // 3))
                drawn[2] = drawn[2] * there.mean() * each / max(len(drawn[2]), 1)
                samples.append(drawn)
        self.seen = [np.concatenate(parts) for parts in zip(*filter(None, samples), strict=True)]
        self._count(*self.seen)

    def _count(self, pixels: np.ndarray, places: np.ndarray, weights: np.ndarray) -> None:
        """Count pixels (n, 4) in and around masks; without some of both nothing is known."""
        if min((places == place).sum() for place in (AROUND, WITHIN)) < FEWEST:
            self.looks = None
            return
        self.edges = np.quantile(pixels, np.linspace(0, 1, BINS + 1)[1:-1], axis=0)
        cells = self._cells(pixels)
        elsewhere, around, own = (
            _smooth(np.bincount(cells, weights * (places == place), BINS**4))
            for place in (ELSEWHERE, AROUND, WITHIN)
        )
        others = elsewhere + around
        usual = (own + others) / weights.sum() + UNSEEN
        own, others, around = (
            np.log((some + PRIOR * usual) / (some.sum() + PRIOR)) for some in (own, others, around)
        )
        inside = places == WITHIN
        apart, votes = (own - around)[cells[inside]], weights[inside] ** 2
        known = np.quantile(apart, 0.5, weights=votes, method="inverted_cdf")  # 0 in grey film
        share = float(np.clip(known / TELLING, 0, 1))
        self.looks = share * np.stack([own - others, own - around - share * DENSER])

    def _cells(self, pixels: np.ndarray) -> np.ndarray:
        """The cell (n,) of a histogram that pixels (n, 4) fall into."""
        bins = [np.searchsorted(*pair) for pair in zip(self.edges.T, pixels.T, strict=True)]
        return np.ravel_multi_index(bins, (BINS,) * 4)

    def _drawn(self, samples: list[np.ndarray], count: int) -> list[np.ndarray]:
        """At most so many of some samples."""
        if not samples:
            return []
        chosen = self.rng.choice(len(samples[0]), min(count, len(samples[0])), replace=False)
        return [values[chosen] for values in samples]

    def refine(self, frame: np.ndarray, soft: np.ndarray) -> np.ndarray:
        """What of a frame (H, W, 3) uint8 looks like foreground, or is by its soft mask (h, w).

        Returns:
            (H, W) float32, more than 0.5 there.
        """
        if self.looks is None:
            return cv2.resize(soft, frame.shape[1::-1])
        seen = features(frame)
        moves = cv2.resize(soft, seen.shape[1::-1])
        cells = self._cells(seen.reshape(moves.size, -1)).reshape(moves.shape)
        out, within = self.looks[:, cells]
        told = (1 - moves) * out + moves * within
        total = _logit(moves) + WEIGHT * told.clip(-PLAUSIBLE, PLAUSIBLE)
        return guided(frame, (1 / (1 + np.exp(-total))).astype(np.float32))

    def keep(self, found: np.ndarray, soft: np.ndarray, near: np.ndarray) -> np.ndarray:
        """Of what `refine` finds in a frame, the regions near which something moves or has stopped.

        What only looks like it may stay near by, but is not taken along to the next frame.

        Args:
            found: (H, W) of the next frame: they come in their order.
            soft: (h, w) its soft mask.
            near: (h, w) the most of the masks of frames around it, see `most_near`.
        """
        if self.looks is None:
            return found
        before = cv2.resize(self.before, near.shape[::-1])
        kept = regions_of(found, np.maximum(near, before))
        shown = (kept > 0.5).astype(np.float32)
        small = cv2.resize(shown, near.shape[::-1], interpolation=cv2.INTER_AREA)
        self.before = regions_of(small, np.maximum(soft, before))
        return kept


def places_of(mask: np.ndarray) -> np.ndarray:
    """Whether pixels (h, w) are `ELSEWHERE`, `AROUND` a mask (h, w) bool, or `WITHIN` it."""
    inside = mask.astype(np.uint8)
    return inside + cv2.dilate(inside, np.ones((2 * NEAR + 1,) * 2, np.uint8))


def _smooth(shares: np.ndarray) -> np.ndarray:
    """A histogram (BINS ** 4,) blurred by a Gaussian of one bin along each feature."""
    away = np.subtract.outer(np.arange(BINS), np.arange(BINS))
    blur = np.exp(-(away**2) / 2)
    blur /= blur.sum(0)  # what is there goes somewhere
    for _ in range(4):  # the last feature becomes the first
        shares = (shares.reshape(-1, BINS) @ blur.T).T.ravel()
    return shares


def features(frame: np.ndarray) -> np.ndarray:
    """What pixels are told apart by, (h, w, 4) float32, of a frame (H, W, 3) uint8."""
    small = _alike(frame)
    height = np.linspace(0, 1, len(small), dtype=np.float32)[:, None]
    return np.dstack(
        [cv2.cvtColor(small, cv2.COLOR_RGB2LAB), np.broadcast_to(height, small.shape[:2])]
    )


def guided(frame: np.ndarray, soft: np.ndarray) -> np.ndarray:
    """A soft mask (h, w) as a local linear function of colours, (H, W) as its frame.

    Its coefficients are found at the size of the mask and enlarged (He and Sun 2015).
    """

    def mean(values: np.ndarray) -> np.ndarray:
        return cv2.blur(values, (2 * RADIUS + 1,) * 2)

    height, width = soft.shape
    small = cv2.resize(frame, (width, height), interpolation=cv2.INTER_AREA) / np.float32(255)
    pairs = np.einsum("hwi,hwj->hwij", small, small).reshape(height, width, 9)
    means, mask = mean(small), mean(soft)
    spread = mean(pairs).reshape(height, width, 3, 3) - means[..., None] * means[..., None, :]
    shared = mean(small * soft[..., None]) - means * mask[..., None]
    slope = np.linalg.solve(spread + SMOOTH * np.eye(3, dtype=np.float32), shared[..., None])[
        ..., 0
    ]
    offset = mask - (slope * means).sum(-1)

    def large(part: np.ndarray) -> np.ndarray:
        return cv2.resize(mean(np.ascontiguousarray(part)), frame.shape[1::-1])

    total = large(offset)
    for colour in range(3):  # one at a time: frames may be large
        total += large(slope[..., colour]) * frame[..., colour] / np.float32(255)
    return total


def most_near(soft: np.ndarray) -> np.ndarray:
    """The most (F, h, w) of soft masks (F, h, w) over `RESTS` frames either way, and about it."""
    most = cv2.dilate(soft.reshape(len(soft), -1), np.ones((2 * RESTS + 1, 1)))
    about = np.ones((2 * round(WIDE * soft.shape[2]) + 1,) * 2)
    return np.stack([cv2.dilate(one, about) for one in most.reshape(soft.shape)])


def regions_of(soft: np.ndarray, near: np.ndarray) -> np.ndarray:
    """A soft mask (H, W) less its regions that are next to nothing beside the largest.

    Those in which `near` (h, w) is nowhere above a half are left out, too.
    """
    _, regions, stats, _ = cv2.connectedComponentsWithStats((soft > 0.5).astype(np.uint8))
    regions, areas = np.asarray(regions, np.int32), stats[:, cv2.CC_STAT_AREA]
    moving = regions[cv2.resize(near, soft.shape[::-1]) > 0.5]
    left = areas < SPECK * areas[1:].max(initial=0)
    left |= np.bincount(moving, minlength=len(areas)) == 0
    left[0] = False
    return np.where(left[regions], 0, soft) if left.any() else soft


def _alike(frame: np.ndarray) -> np.ndarray:
    """A frame (h, w, 3) float32 of `AREA` px and of `BRIGHTNESS`."""
    scale = (AREA / (frame.shape[0] * frame.shape[1])) ** 0.5
    size = round(frame.shape[1] * scale), round(frame.shape[0] * scale)
    how = cv2.INTER_AREA if scale < 1 else cv2.INTER_CUBIC
    small = cv2.resize(frame, size, interpolation=how) / np.float32(255)
    return small * np.float32(BRIGHTNESS / max(small.mean(), DARKEST))


def _logit(share: np.ndarray) -> np.ndarray:
    share = share.clip(SURE, 1 - SURE)
    return np.log(share / (1 - share))
