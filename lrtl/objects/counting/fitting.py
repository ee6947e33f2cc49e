"""Learn from some frames what the bodies of a clip's individuals look like."""

from collections.abc import Sequence

import numpy as np

from lrtl.masks.bars import MIN_PIECES, gap_radius
from lrtl.objects.counting.bodies import COAT_TOLERANCE, MIN_PIECE, Blobs, Bodies
from lrtl.objects.counting.patches import LEVELS, Patch

# Deviation of the logarithm of one individual's area. Raising it takes pairs for individuals.
SIZE_SPREAD = 0.25
SIZE_OFFSETS = np.arange(-0.6, 0.3, 0.1)  # from the median of that logarithm, which are tried
SLOPES = np.arange(0, 2.6, 0.25)  # growths of it from the far rows to the near ones, likewise
MAX_STRETCH = 0.9  # from 0 for a disc to 1 for a line; raising it takes a cable for animals
MINOR = 1 / 3  # of a usual blob; anything smaller has no say in its size
# Share of the blobs that a slope must explain in addition. Raising it denies more perspective.
SLOPE_COST = 0.08
# Sides that the rows must span for lying bodies to have a slope. Raising it does the same.
MIN_DEPTH = 5
# Preferences for each higher level, and for e times as many blobs of one size.
# Raising them parts more animals that touch, and breaks more bodies in two.
LEVEL_BONUS, NUMBER_BONUS = 0.03, 0.1
# Bodies are upright if this share of them is so much higher than wide.
# Raising them takes more people for animals seen from above.
MIN_UPRIGHT, MIN_TALLNESS = 0.55, 1.3
MAX_UPRIGHT_LEVEL = 2  # raising it breaks people whose clothes differ in contrast
# Share of the frames that must show a stated count for only those to give the size.
# Raising it takes more lasting pairs for one individual.
MIN_COMPLETE = 1 / 12
# The usual blob is a pair if it parts into blobs below this share of it, whose colours differ by
# these grey levels. Raising the first or lowering the second takes more animals for two.
MAX_PARTNER, MIN_UNLIKE = 0.75, 100

# An individual is faint below this share of the usual contrast. Raising it finds more coats.
MAX_FAINT = 0.75
COAT_SIZES = 0.4, 2  # of a blob that shows a coat
# Sides from every other blob at which it is no shadow. Raising it finds fewer coats.
MIN_APART = 2
# Grey levels above the floor at which it is no shadow either. Raising it does so too.
MIN_BRIGHTER = 12
# Share of the frames that must show a coat. Raising it does so too.
MIN_SIGHTINGS = 0.1


def fit_bodies(patches: Sequence[Patch], count: int) -> Bodies:
    """Choose the level at which most pixels of some frames lie in blobs of one size.

    If there are `count` individuals, the frames that show as many blobs give that size.
    """
    if not patches:
        return Bodies()
    largest = _largest_individual([Bodies().find(patch) for patch in patches])
    whole = [_without_large(Bodies(largest=largest), patch) for patch in patches]
    count = count or (2 if _is_unlike_pair(whole) else 0)
    fits = []
    for level in range(len(LEVELS)):
        uncut = Bodies(level, largest=largest)
        frames = [_without_large(uncut, patch) for patch in patches] if level else whole
        if _count(frames) > MIN_PIECES * _count(whole) and _is_sliced(uncut, patches):
            break
        complete = [blobs for blobs in frames if len(_distinct(blobs)) == count]
        if len(complete) > MIN_COMPLETE * len(frames):
            frames = complete
        fits.append(_fit_level(level, frames))
    fits = [fit for fit in fits if not fit[1].is_upright or fit[1].level <= MAX_UPRIGHT_LEVEL]
    bodies = max(fits, key=lambda fit: fit[0])[1]._replace(largest=largest)
    return bodies if bodies.is_upright else bodies._replace(coats=_fit_coats(bodies, patches))


def _largest_individual(frames: Sequence[Blobs]) -> float:
    """Give the area above which a blob is something else, such as a person beside a maze.

    That is infinite, unless as many far smaller blobs keep apart from it and move. Their total
    area must be steady, unlike that of people who pass in front of a lorry. Their distance from it
    must vary, unlike that of the tip of its tail.
    """
    areas = np.concatenate([blobs.areas for blobs in frames])
    usual = _quantile(areas, areas, 0.5)
    small_areas, totals, places, distances = [], [], [], []
    for blobs in frames:
        is_small = blobs.areas < MINOR * usual
        centres = blobs.points.mean(1)
        is_near = np.abs(centres - centres[:, None]) < np.sqrt(blobs.areas)
        spokes = blobs.points - centres[:, None]
        stretches = np.abs(np.square(spokes).sum(1)) / np.square(np.abs(spokes)).sum(1).clip(1)
        is_lone = is_small & (stretches < MAX_STRETCH) & ~is_near[:, ~is_small].any(1)
        if is_lone.sum() >= max(np.sum(~is_small), 1):
            largest = np.argmax(blobs.areas * is_lone)
            small_areas.append(blobs.areas[largest])
            totals.append(blobs.areas[is_small].sum())
            places.append(centres[largest])
            if not is_small.all():
                distances.append(np.abs(centres[~is_small] - centres[largest]).min())
    if 2 * len(places) <= len(frames):
        return np.inf
    small = np.median(small_areas)
    is_steady = np.median(np.abs(np.log(totals / np.median(totals)))) < SIZE_SPREAD
    moves = np.std(places) > small**0.5
    radius = (small / np.pi) ** 0.5
    is_tied = 2 * len(distances) > len(places) and _quartile_range(distances) < radius
    return (small * usual) ** 0.5 if is_steady and moves and not is_tied else np.inf


def _quartile_range(values: Sequence[float]) -> float:
    lower, upper = np.quantile(values, [0.25, 0.75])
    return float(upper - lower)


def _without_large(bodies: Bodies, patch: Patch) -> Blobs:
    """Find the bodies of a frame up to `Bodies.largest`, or else its smallest."""
    blobs = bodies.find(patch)
    is_kept = blobs.areas <= max(bodies.largest, blobs.areas.min())
    return Blobs(*(field[is_kept] for field in blobs))


def _count(frames: Sequence[Blobs]) -> int:
    return sum(len(blobs.areas) for blobs in frames)


def _is_sliced(bodies: Bodies, patches: Sequence[Patch]) -> bool:
    """Tell whether the bodies of some frames break at the bars of a lid, which stay in place."""
    masks = []
    for patch in patches:
        pixels = patch.pixels()
        masks.append(mask := np.zeros(patch.size, bool))
        mask[pixels.rows, pixels.columns] = bodies.cut(patch, pixels) > 0
    return gap_radius(masks) > 0


def _distinct(blobs: Blobs) -> np.ndarray:
    """List the blobs that are neither specks nor faint beside the others."""
    weights = blobs.areas * blobs.contrasts**2
    return np.flatnonzero(weights > MIN_PIECE * weights.max())


def _is_unlike_pair(frames: Sequence[Blobs]) -> bool:
    """Tell whether the one blob of a closed view is a dark and a pale animal that seldom part."""
    usual = np.median([blobs.areas.max() for blobs in frames])
    counts = []
    parted = 0
    for blobs in frames:
        distinct = _distinct(blobs)
        if blobs.edges[distinct].any():
            return False
        counts.append(len(distinct))
        tints = np.ptp(np.median(blobs.colours[distinct], 1), axis=0)
        parted += tints.max() > MIN_UNLIKE and blobs.areas.max() < MAX_PARTNER * usual
    return bool(np.median(counts) == 1 and parted > MIN_COMPLETE * len(frames))


def _fit_level(level: int, frames: Sequence[Blobs]) -> tuple[float, Bodies]:
    """Fit the size to the blobs of some frames, and score how well it explains them."""
    blobs = Blobs(*map(np.concatenate, zip(*frames, strict=True)))
    contrast = _quantile(blobs.contrasts, blobs.areas * blobs.contrasts, 0.5)
    weights = blobs.areas * (blobs.contrasts / contrast).clip(max=1) ** 2
    is_large = weights > MINOR * _quantile(weights, weights, 0.25)
    is_tall = blobs.points.imag.std(1) > MIN_TALLNESS * blobs.points.real.std(1)
    is_upright = bool(np.average(is_tall, weights=weights) > MIN_UPRIGHT)

    log_areas = np.log(blobs.areas)
    rows = blobs.points.imag.max(1)
    depth = np.ptp(np.percentile(rows[is_large], [5, 95]))
    side = np.exp(np.median(log_areas[is_large]) / 2)
    has_depth = is_upright or depth > MIN_DEPTH * side
    slopes = (SLOPES if has_depth else SLOPES[:1]) / (depth + side)
    at_top = log_areas - slopes[:, None] * rows  # (slopes, B)
    candidates = np.median(at_top[:, is_large], 1)[:, None] + SIZE_OFFSETS
    deviations = (at_top[:, None] - candidates[..., None]) / SIZE_SPREAD
    matches = np.exp(-0.5 * np.square(deviations))  # (slopes, offsets, B)
    shares = matches[..., is_large].mean(2) * (1 - SLOPE_COST * (slopes > 0))[:, None]
    best = np.unravel_index(shares.argmax(), shares.shape)

    score = np.average(matches[best], weights=weights)
    score += NUMBER_BONUS * np.log(matches[best].sum() / len(frames))
    if not is_upright:
        score += LEVEL_BONUS * level
    area = float(np.exp(candidates[best]))
    return score, Bodies(level, area, slopes[best[0]], contrast, is_upright)


def _fit_coats(bodies: Bodies, patches: Sequence[Patch]) -> np.ndarray:
    """Find the colours (K, 3) of faint individuals that several frames show."""
    colours = np.concatenate([_faint_colours(bodies, patch) for patch in patches])
    coats = []
    while len(colours):
        is_alike = np.abs(colours - colours[:, None]).max(2) < COAT_TOLERANCE
        commonest = is_alike[is_alike.sum(1).argmax()]
        if commonest.sum() < MIN_SIGHTINGS * len(patches):
            break
        coats.append(colours[commonest].mean(0))
        colours = colours[~commonest]
    return np.array(coats, np.float32).reshape(-1, 3)


def _faint_colours(bodies: Bodies, patch: Patch) -> np.ndarray:
    """List the colours (n, 3) of the faint things in a frame that cannot be shadows."""
    pixels = patch.pixels()
    cut = bodies.cut(patch, pixels)
    blobs = bodies.blobs(patch, pixels, cut, smallest=0)
    centres = blobs.points.mean(1)
    is_near = np.abs(centres - centres[:, None]) < MIN_APART * np.sqrt(blobs.areas)
    is_lone = (is_near.sum(1) == 1) & (blobs.contrasts < MAX_FAINT * bodies.contrast)

    greys = patch.colours_at(np.arange(len(cut)), len(cut)).mean(1)
    shades = greys - patch.floors.mean(1)[pixels.regions]
    has_dark_body = np.bincount(pixels.regions, shades * (cut > 0)) < 0
    is_bright = (cut == 0) & (shades > MIN_BRIGHTER) & has_dark_body[pixels.regions]
    pieces = pixels.canvas().label(bodies.thick(pixels, is_bright))
    bright = bodies.blobs(patch, pixels, pieces, smallest=0)
    colours = [blobs.colours[is_lone & _is_whole(bodies, blobs)]]
    colours.append(bright.colours[_is_whole(bodies, bright)])
    return np.median(np.concatenate(colours), 1)


def _is_whole(bodies: Bodies, blobs: Blobs) -> np.ndarray:
    sizes = blobs.areas / bodies.expected(blobs.points)
    return (COAT_SIZES[0] < sizes) & (sizes < COAT_SIZES[1])


def _quantile(values: np.ndarray, weights: np.ndarray, level: float) -> float:
    return float(np.quantile(values, level, weights=weights, method="inverted_cdf"))
