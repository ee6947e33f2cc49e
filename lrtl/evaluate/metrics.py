"""Region similarity J and boundary measure F of binary masks, their statistics, and Rand indices.

J and F are those of Perazzi et al., "A benchmark dataset and evaluation methodology for video
object segmentation", CVPR 2016, Sec. 5. Pure functions.
"""

import cv2
import numpy as np

BOUND = 0.008  # of the diagonal, the distance in px at which boundaries still match
RECALL_THRESHOLD = 0.5
DECAY_BINS = 4
BOOTSTRAPS = 10_000
MAX_ENUMERATED = 8  # components of which `soft_oracle_jaccard` tries all 2^K sums


def jaccard(prediction: np.ndarray, truth: np.ndarray) -> float:
    """Intersection over union of two boolean masks (H, W); 1 if both are empty.

    The released LRTL code gives 0 where both are empty.
    """
    union = np.count_nonzero(prediction | truth)
    return np.count_nonzero(prediction & truth) / union if union else 1.0


def boundary_measure(prediction: np.ndarray, truth: np.ndarray) -> float:
    """Harmonic mean F of the precision and recall of a mask's boundary; masks (H, W) bool.

    Precision is the share of the prediction's boundary within 0.008 diagonals, rounded up to whole
    px, of the truth's boundary; recall is the converse. F is 1 if neither mask has a boundary.
    """
    return float(similarities(prediction[None], truth[None])[1, 0, 0])


def similarities(predictions: np.ndarray, truths: np.ndarray) -> np.ndarray:
    """J and F (2, P, N) of every pair of masks (P, H, W) bool and (N, H, W) bool."""
    radius = int(np.ceil(BOUND * np.hypot(*truths.shape[1:])))
    # All boundaries lie within a pixel of the box around the masks.
    covered = np.asarray(predictions.any(0) | truths.any(0), np.uint8)
    x, y, width, height = cv2.boundingRect(covered)
    box = np.s_[:, max(y - 1, 0) : y + height + 1, max(x - 1, 0) : x + width + 1]
    predictions, truths = predictions[box], truths[box]
    offsets = np.arange(-radius, radius + 1) ** 2
    disk = (offsets[:, None] + offsets <= radius**2).astype(np.uint8)
    found, wanted = ([boundary(mask) for mask in masks] for masks in (predictions, truths))
    near_found, near_wanted = (
        [cv2.dilate(edge.view(np.uint8), disk) for edge in edges] for edges in (found, wanted)
    )
    both = np.empty((2, len(predictions), len(truths)))
    for i, prediction in enumerate(predictions):
        for k, truth in enumerate(truths):
            precision = _share(found[i], near_wanted[k])
            recall = _share(wanted[k], near_found[i])
            total = precision + recall
            both[:, i, k] = jaccard(prediction, truth), 2 * precision * recall / (total or 1)
    return both


def boundary(mask: np.ndarray) -> np.ndarray:
    """Pixels of a mask (H, W) bool that differ from the one to the right, below or diagonally so.

    Beyond the frame its last row and column go on: a mask has no boundary along the frame's edge.
    """
    wide = np.pad(mask, (0, 1), "edge")
    right, below, across = wide[:-1, 1:], wide[1:, :-1], wide[1:, 1:]
    return (mask != right) | (mask != below) | (mask != across)


def _share(boundary: np.ndarray, near: np.ndarray) -> float:
    """Share of a boundary's pixels that are `near`; 1 of none."""
    count = np.count_nonzero(boundary)
    return np.count_nonzero(near[boundary]) / count if count else 1.0


def oracle_jaccard(components: np.ndarray, truth: np.ndarray) -> float:
    """The best J that any of the 2^K unions of K components reaches on a frame.

    Args:
        components: (H, W) uint8, the component of each pixel.
        truth: (H, W) bool.

    A component has i pixels inside the truth and s outside; a union with sums I and S has
    J = I / (|truth| + S). If J* is the best, I - J* S is at most J* |truth|, with equality for the
    best union, and it is largest for the components with i / s > J*: a prefix of the components
    in falling order of i / s. The best prefix is therefore the best union.
    """
    masks = (components == index for index in range(int(components.max()) + 1))
    inside, areas = np.array([[*map(np.count_nonzero, (m & truth, m))] for m in masks]).T
    surplus = areas - inside
    with np.errstate(divide="ignore", invalid="ignore"):
        order = np.argsort(-np.nan_to_num(inside / surplus, posinf=np.inf), kind="stable")
    total = np.count_nonzero(truth)
    if total == 0:
        return 1.0
    return float((np.cumsum(inside[order]) / (total + np.cumsum(surplus[order]))).max())


def soft_oracle_jaccard(components: np.ndarray, truth: np.ndarray) -> float:
    """Find the best J of a sum of soft masks that is thresholded at 0.5: the papers' oracle.

    Of more than `MAX_ENUMERATED` components, only K sums are tried: those of the components that
    lie most inside the ground truth. The result is then a lower bound.

    Args:
        components: (K, ...) soft masks that sum to one.
        truth: (...) bool.
    """
    count, total = len(components), np.count_nonzero(truth)
    if total == 0:
        return 1.0
    soft, truth = components.reshape(count, -1), truth.ravel()
    if count <= MAX_ENUMERATED:
        sums = (np.arange(1, 2**count)[:, None] >> np.arange(count)) % 2 == 1
    else:
        order = np.argsort(-soft[:, truth].sum(1) / soft.sum(1).clip(1e-30))
        sums = np.argsort(order) <= np.arange(count)[:, None]
    # A component above 0.5 decides its pixel alone, which leaves few pixels to add up.
    decides = soft > 0.5
    areas = sums @ [np.count_nonzero(one) for one in decides]
    inside = sums @ [np.count_nonzero(one & truth) for one in decides]
    undecided = np.flatnonzero(~decides.any(0))
    soft, truth = soft.take(undecided, 1), truth[undecided]
    for index, chosen in enumerate(sums.astype(soft.dtype)):
        mask = chosen @ soft > 0.5
        areas[index] += np.count_nonzero(mask)
        inside[index] += np.count_nonzero(mask & truth)
    return float((inside / (total + areas - inside)).max())


def statistics(values: np.ndarray) -> dict[str, float]:
    """Recall and decay of a sequence's J or F, as the DAVIS-2016 evaluator computes them.

    Recall is the share of frames above 0.5; decay is the mean of the first quarter of the frames
    minus that of the last, the quarters sharing their boundary frames.

    Args:
        values: (n,) J or F of the frames that count, in order, at least one.
    """
    values = np.asarray(values, float)
    bounds = np.round(np.linspace(1, len(values), DECAY_BINS + 1) + 1e-10).astype(int) - 1
    first, last = values[: bounds[1] + 1], values[bounds[-2] :]
    return {
        "recall": float((values > RECALL_THRESHOLD).mean()),
        "decay": float(first.mean() - last.mean()),
    }


def bootstrap_interval(
    values: np.ndarray, weights: np.ndarray | None = None
) -> tuple[float, float]:
    """The 95 % interval of a mean: percentiles of 10,000 means of values drawn with replacement.

    Args:
        values: (n,) one per sequence; of fewer than two the interval is not a number.
        weights: (n,) of the values in the mean; all alike by default.

    The draws are the same every time. What differs between seeds is no part of it.
    """
    if len(values) < 2:
        return float("nan"), float("nan")
    draws = np.random.default_rng(0).integers(len(values), size=(BOOTSTRAPS, len(values)))
    drawn = None if weights is None else weights[draws]
    low, high = np.percentile(np.average(np.asarray(values, float)[draws], 1, drawn), [2.5, 97.5])
    return float(low), float(high)


def difference_interval(
    first: np.ndarray, second: np.ndarray, weights: np.ndarray | None = None
) -> tuple[float, float]:
    """The 95 % interval of how much higher the mean of one table of figures is than another's.

    Args:
        first, second: (S, n) and (T, n), a row per seed and a column per sequence, the same ones in
            both; of fewer than two sequences the interval is not a number.
        weights: (n,) of the sequences in the mean; all alike by default.

    Sequences are drawn with replacement, for both alike, and so are the seeds of each: 10,000
    times, the same ones every time. One seed says nothing of what another would give.
    """
    if first.shape[1] < 2:
        return float("nan"), float("nan")
    generator = np.random.default_rng(0)

    def drawn(count: int) -> np.ndarray:
        """How often each of them is drawn, as a share: (10,000, count)."""
        return generator.multinomial(count, np.full(count, 1 / count), BOOTSTRAPS) / count

    sequences = drawn(first.shape[1])
    if weights is not None:
        sequences = sequences * weights / (sequences @ weights)[:, None]
    means = [(drawn(len(values)) @ values * sequences).sum(1) for values in (first, second)]
    low, high = np.percentile(means[0] - means[1], [2.5, 97.5])
    return float(low), float(high)


def adjusted_rand(labels: np.ndarray, truth: np.ndarray) -> float:
    """Adjusted Rand index (ARI) of two labellings of the same pixels, any shape; 1 if they agree.

    Hubert and Arabie, "Comparing partitions", 1985: 0 is expected of random labels with these
    cluster sizes. Give it a frame (H, W), or a video (T, H, W) where a label must last.
    """
    from sklearn.metrics import adjusted_rand_score  # a second, that others need not wait

    return float(adjusted_rand_score(truth.ravel(), labels.ravel()))


def foreground_rand(labels: np.ndarray, truth: np.ndarray) -> float:
    """ARI over the pixels that the ground truth does not call background, 0; nan without any."""
    foreground = truth > 0
    return adjusted_rand(labels[foreground], truth[foreground]) if foreground.any() else np.nan
