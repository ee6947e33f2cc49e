"""Correct long-range tracks with local evidence at the video's full resolution.

The long-range tracker sees reduced frames. It follows deforming surfaces and camera motion, and it
finds points again after an occlusion. It is only as exact as its pixels, and it leaves a point on a
small object behind. So each point is also sought by its own look, in small windows.
"""

import math
from collections import deque
from collections.abc import Iterable, Iterator

import numpy as np
from scipy.optimize import linear_sum_assignment

from lrtl.tracker.fields import is_inside
from lrtl.tracker.looks import Blob, Look, Match, Patch, colour_at

# Distances are in pixels of the long-range tracker.
AGREEMENT = 2.0  # within which a match confirms that tracker
FAR = 6.0  # beyond which a match shows that it has left the point
STEP_REACH, WIDE_REACH = 20.0, 80.0  # of the searches for a point that is not where it was expected
MAX_BLOB_RADIUS = 12.0  # the long-range tracker follows larger things, and a point's place on them

MAX_REACH_PIXELS = 320  # of the video, which bounds the cost of a search
MAX_FAR_ERROR = 0.5  # of a match that neither the tracker nor the point's speed predicts
MAX_STEP_ERROR = 0.75  # the same within a step, while its speed is unknown or it moves on its own
RIVAL_MARGIN = 0.3  # by which a lookalike's error may differ between two frames
CONFIRMATIONS = 3  # matches after which a track that has left the point is ignored for good
CRISP_ERROR = 0.1  # of matches whose sudden end means an occlusion, and not a change of look
PATIENCE = 24  # frames for which such a look is sought before the long-range track counts again
OFFSET_DECAY = 0.8  # per frame without a match, of the last correction
EQUAL_ERROR = 0.2  # of a match that is as exact as that tracker would be at full resolution
MAX_COLOUR_CHANGE = 55.0  # grey levels, beyond which a place is another surface
COLOUR_ADAPTATION = 0.2  # per frame
LIGHT_SAMPLES = 24  # along a frame's height, for its brightness


class Follower:
    """One point, in one direction of time.

    Args:
        frame: (H, W, 3) uint8, the point's own frame.
        point: (2,) x and y.
        scale: pixels of that frame per pixel of the long-range tracker.
        peers: all followers, so that like markers are not swapped after an occlusion.
    """

    def __init__(
        self, frame: np.ndarray, point: np.ndarray, scale: float, peers: Iterable["Follower"]
    ) -> None:
        blob, self.scale = Blob.at(frame, point), max(scale, 1.0)
        is_small = blob and blob.radius < MAX_BLOB_RADIUS * self.scale
        self.look: Look | None = blob if is_small else Patch.at(frame, point)
        self.colour, self.peers = colour_at(frame, point), peers
        self.place, self.coarse = point, point  # in the previous frame
        self.origin = point
        self.drift = np.zeros(2)  # per frame, of the point against the long-range track
        self.speed = np.zeros(2)
        self.recent = deque[tuple[float, Look, np.ndarray]](maxlen=2)  # errors, looks and speeds
        self.missed = 0  # frames since the last match
        self.trust = 1.0  # the weight of that match against the long-range track
        self.is_apart = False  # whether the two disagreed
        self.is_alone = False  # whether that track had plainly left the point's surface
        self.confirmed = 0  # consecutive matches for which it had
        self.crisp = 0  # rises with each nearly perfect match, and falls with any other

    def step(
        self, frames: tuple[np.ndarray, np.ndarray], gain: float, coarse: np.ndarray, is_seen: bool
    ) -> tuple[np.ndarray, bool]:
        """Go on to the next frame, and return the point's place and visibility there.

        Args:
            frames: the previous frame and the next one.
            gain: the ratio of their brightness.
            coarse: (2,) the long-range tracker's place in the next frame.
            is_seen: that tracker's visibility.
        """
        offset, frame = self.place - self.coarse, frames[1]
        self.colour *= gain
        if match := self._search(frames, coarse, coarse + offset + self.drift):
            place, self.look = match.place, match.look
            self.drift += (place - coarse - offset - self.drift) / (self.missed + 1)
            self.speed += (place - self.place - self.speed) / (self.missed + 1)
            self.recent.append((match.error, match.look, self.speed.copy()))
            self.is_apart = not self._agree(place, coarse)
            is_far = math.dist(place, coarse) > FAR * self.scale
            self.is_alone = self.is_apart and (is_far or not self._has_colour(frame, coarse))
            self.confirmed = self.confirmed + 1 if self.is_alone else 0
            change = 1 if match.error < CRISP_ERROR else -1
            self.crisp = min(max(self.crisp + change, 0), CONFIRMATIONS + 1)
            is_exact = self.is_alone or isinstance(self.look, Blob)
            doubt = 0 if is_exact else (match.error / (EQUAL_ERROR * self.scale)) ** 2
            self.trust, self.missed, is_seen = 1 / (1 + doubt), 0, True
        elif self._is_hidden(frame, coarse):
            self.is_apart = self.is_alone = True
            # The last matches before an occlusion may show part of the occluder.
            _, self.look, self.speed = min(self.recent, key=lambda one: one[0])
            place, is_seen, self.missed = self.place + self.speed, False, self.missed + 1
        else:
            place = coarse if self.is_alone else coarse + OFFSET_DECAY * offset
            self.drift, self.speed = np.zeros(2), coarse - self.coarse
            self.missed, self.is_apart, self.is_alone = self.missed + 1, False, False
            is_seen = is_seen and self._has_colour(frame, place)
        if is_seen:
            self.colour += COLOUR_ADAPTATION * (colour_at(frame, place) - self.colour)
        self.place, self.coarse = place, coarse
        blended = coarse + self.trust * (place - coarse)
        return blended, is_seen and bool(is_inside(blended[0], blended[1], frame.shape))

    def _is_hidden(self, frame: np.ndarray, coarse: np.ndarray) -> bool:
        """Tell whether a point without a match is hidden, wherever the long-range track goes."""
        if self.crisp >= CONFIRMATIONS and self.missed < PATIENCE:  # it may stick to the occluder
            return True
        has_left = self.confirmed >= CONFIRMATIONS or not self._has_colour(frame, coarse)
        return self.is_alone and has_left

    def _search(
        self, frames: tuple[np.ndarray, np.ndarray], coarse: np.ndarray, carried: np.ndarray
    ) -> Match | None:
        """Look where the point is expected, and then further away."""
        if (look := self.look) is None:
            return None
        frame, ballistic, tried = frames[1], self.place + self.speed, []
        centres = [ballistic, carried] if self.is_apart else [carried]
        for centre in centres if self.confirmed >= CONFIRMATIONS else [*centres, coarse]:
            if not any(self._agree(centre, other) for other in tried):
                tried.append(centre)
                matches = look.find(frame, centre, AGREEMENT * self.scale)
                if matches := [one for one in matches if self._agree(one.place, centre)]:
                    return min(matches, key=lambda one: one.error)
        is_lost = self.is_alone or not self._has_colour(frame, coarse)
        if self.missed and not is_lost:  # its look has changed, as on a limb
            return None
        for reach in (STEP_REACH, WIDE_REACH) if is_lost else (STEP_REACH,):
            pixels = min(reach * self.scale, MAX_REACH_PIXELS)
            if match := self._among_lookalikes(look, frames, tried[0], pixels):
                return match
        return None

    def _among_lookalikes(
        self, look: Look, frames: tuple[np.ndarray, np.ndarray], expected: np.ndarray, reach: float
    ) -> Match | None:
        """Choose a match that no lookalike in the previous frame explains better."""
        height, width = frames[1].shape[:2]
        expected, step = expected.clip(0, (width, height)), STEP_REACH * self.scale
        is_likely = self.place is self.origin or self.confirmed >= CONFIRMATIONS
        limit = MAX_STEP_ERROR if is_likely and reach <= step else MAX_FAR_ERROR
        matches = [
            match
            for match in look.find(frames[1], expected, reach)
            if match.error < limit and not self._belongs_to_peer(frames[1], match)
        ]
        if not matches:
            return None
        worst = max(one.error for one in matches) + RIVAL_MARGIN
        rivals = [
            one.place
            for one in look.find(frames[0], expected, reach + step)
            if one.error < worst and not self._agree(one.place, self.place)
        ]
        moves = np.array([expected, *rivals])[:, None] - [one.place for one in matches]
        costs = np.square(moves / step).sum(2)
        # A rival claims a match within one step. The point takes any match that is left.
        gains = np.vstack([1 / (1 + costs[:1]), (1 - costs[1:]).clip(0)])
        rows, columns = linear_sum_assignment(gains, maximize=True)
        return matches[columns[0]] if rows[0] == 0 else None

    def _belongs_to_peer(self, frame: np.ndarray, match: Match) -> bool:
        """Tell whether a point of a like look, on another marker, is nearer to a match."""
        own, reach = math.dist(self.place, match.place), AGREEMENT * self.scale
        for peer in self.peers if self.missed else ():
            if not peer.is_alone or math.dist(peer.origin, self.origin) < 2 * match.look.radius:
                continue
            gap = math.dist(peer.place, match.place)
            can_reach = peer.missed or gap < np.hypot(*peer.speed) + reach
            if gap < own and can_reach and peer.look and peer.look.find(frame, match.place, reach):
                return True
        return False

    def _agree(self, one: np.ndarray, other: np.ndarray) -> bool:
        return math.dist(one, other) < AGREEMENT * self.scale

    def _has_colour(self, frame: np.ndarray, place: np.ndarray) -> bool:
        """Tell whether a place, or one within the tracker's precision, has the point's colour."""
        around = self.scale * np.array([(0, 0), (1, 0), (-1, 0), (0, 1), (0, -1)])
        colour = self.colour.clip(0, 255)
        changes = (np.abs(colour_at(frame, place + one) - colour).max() for one in around)
        return any(change < MAX_COLOUR_CHANGE for change in changes)


def follow_in_detail(
    frames: Iterable[tuple[int, np.ndarray]],
    starts: np.ndarray,
    places: np.ndarray,
    visible: np.ndarray,
    scale: float,
) -> Iterator[int]:
    """Correct tracks in place, each from its own frame on, and yield each finished frame's index.

    Args:
        frames: consecutive indices with their frames (H, W, 3) uint8, forward or backward.
        starts: (N,) the index of each point's own frame.
        places: (T, N, 2) the long-range tracks in pixels of these frames.
        visible: (T, N) bool, their visibility.
        scale: pixels of these frames per pixel of the long-range tracker.
    """
    followers: dict[int, Follower] = {}
    previous, previous_light = np.empty(0), 1.0
    for t, frame in frames:
        frame, stride = np.ascontiguousarray(frame), max(len(frame) // LIGHT_SAMPLES, 1)
        light = float(frame[::stride, ::stride].mean()) + 1
        for n, follower in followers.items():
            places[t, n], visible[t, n] = follower.step(
                (previous, frame), light / previous_light, places[t, n].astype(float), visible[t, n]
            )
        for n in np.flatnonzero(starts == t).tolist():
            followers[n] = Follower(frame, places[t, n].astype(float), scale, followers.values())
        previous, previous_light = frame, light
        yield t
