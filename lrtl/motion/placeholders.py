"""Find the placeholders that some trackers give for occluded points, such as (0, 0), -1 or NaN.

The losses read every position of a track, so a placeholder would be trained on as motion.
"""

import numpy as np

from lrtl.motion.store import TrackStore
from lrtl.settings.methods import IMPORTED, TRACKERS

REMEDY = "give occluded points a position too: the tracker's estimate, or else the last visible one"
MIN_JUMP = 0.03  # of the frame's longer side, by which a jump exceeds twice the other steps
MIN_TRACKS = 3  # that meet in one position, which then is no accident
MIN_FRACTION = 0.2  # of the occluded points or jumping tracks, above a tracker's stray errors
CHECKED_FRAMES = 3  # query frames of a finished store, at least


def check_positions(
    positions: np.ndarray, visible: np.ndarray, size: tuple[int, int], source: str
) -> None:
    """Refuse tracks with a placeholder. A few positions that are not finite are none.

    Args:
        positions: (T, 2, N) in pixels.
        visible: (T, N) bool.
        size: the height and width of the frames.
        source: the start of the message, such as "tracks.zarr has".

    Raises:
        ValueError: many occluded points have no finite position, or tracks jump to a constant one.
    """
    is_finite = np.isfinite(positions).all(1)
    is_outside = ((positions < 0) | (positions >= np.array(size)[::-1, None])).any(1) & is_finite
    hidden = ~visible & ~is_outside
    if np.count_nonzero(hidden & ~is_finite) > MIN_FRACTION * np.count_nonzero(hidden):
        raise ValueError(f"{source} positions that are not finite for occluded points; {REMEDY}")
    kept = is_finite.all(0)
    points = positions[:, 0, kept].astype(float) + 1j * positions[:, 1, kept]
    if (at := _constant(points, visible[:, kept], MIN_JUMP * max(size))) is not None:
        found = f"the placeholder ({at.real:g}, {at.imag:g}) for occluded points"
        raise ValueError(f"{source} {found}, which would be trained on as motion; {REMEDY}")


def check_store(store: TrackStore) -> None:
    """Refuse a store of a user's tracks with a placeholder. Releases up to 0.14.0 wrote such."""
    about = store.attributes
    if about.get("tracker") in TRACKERS.keys() - {IMPORTED["tracks"]} or "height" not in about:
        return
    frames = [frame for frame in range(about["frames"]) if store.is_done(frame)]
    for frame in frames[:: max(len(frames) // CHECKED_FRAMES, 1)]:
        positions, visible, *_ = store.read(frame)
        check_positions(positions, visible, (about["height"], about["width"]), f"{store.path} has")


def _constant(points: np.ndarray, visible: np.ndarray, least_jump: float) -> complex | None:
    """Find a position to which tracks (T, N) of x + iy jump.

    Tracks also meet in a corner if a tracker keeps them within the frame, but without a jump.
    """
    steps = np.abs(np.diff(points, axis=0))
    seen = steps[visible[1:] & visible[:-1]]
    usual = float(np.median(seen)) if seen.size else 0.0
    jumps = steps > 2 * usual + least_jump
    if not jumps.any():
        return None
    is_end = np.pad(jumps, ((0, 1), (0, 0))) | np.pad(jumps, ((1, 0), (0, 0)))
    votes = np.concatenate([points[is_end], points[is_end & ~visible]])  # occluded ends have two
    ends, counts = np.unique(votes, return_counts=True)
    at = complex(ends[counts.argmax()])
    is_there = points == at
    longest = np.where(is_there[1:] | is_there[:-1], 0, steps).max(0)
    is_sudden = jumps & (is_there[1:] != is_there[:-1]) & (steps > 2 * longest + least_jump)
    count = np.count_nonzero(is_sudden.any(0))
    is_shared = count >= max(MIN_TRACKS, MIN_FRACTION * np.count_nonzero(jumps.any(0)))
    fills_all = not visible.all() and is_there[~visible].all() and at.real == at.imag
    return at if is_shared or (count and fills_all) else None
