"""Track points through a whole video, one key frame after another, in bounded memory.

`LongFlow` holds the links of a window of frames, and answers any query in it. A `Sweep` follows the
same links in one direction of time, and holds only those of the latest key frames.
"""

from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import numpy as np

from lrtl.tracker.appearance import Picture, describe, dissimilarity
from lrtl.tracker.chains import between, most_certain, walk
from lrtl.tracker.course import Courses
from lrtl.tracker.decision import NO_EVIDENCE, Claims, absence, decide, surprise
from lrtl.tracker.fields import LOST, follow_field, is_inside, sample
from lrtl.tracker.links import KEY_STRIDE, Links
from lrtl.tracker.support import OFFSETS, consensus, with_support

DISTANCES = (1, 2, 4, 8)  # between linked key frames, in key frames
DECAY = 0.9  # factor on a point's variance per link; else a long video would lose every point
UNKNOWN = 1e4  # variance of a place that no chain should start from
MATCHED_VARIANCE = 1.0  # of a point that its template has found
MAX_DISSIMILARITY = 0.2  # of a match
MATCH_CERTAINTY, FAR_CERTAINTY = 7.0, 2.0  # of a match beside the chain, and anywhere in the frame
NEAR = 16.0  # px within which a match corrects drift; two templates that close overlap
CHAIN_CERTAINTY = 6.0  # of a flawless chain. The next weights lower it:
VARIANCE_WEIGHT = 1.4  # per logarithm of its variance
DISSENT_WEIGHT = 0.7  # per logarithm of the distance between a point and its support's consensus
DISSIMILARITY_WEIGHT = 7.0
LOST_VARIANCE = 50.0  # counts for any larger one, so features alone can show a point as visible


class Piece(NamedTuple):
    """The tracks of some points in one frame."""

    frame: int
    rows: np.ndarray  # (n,) indices of the points
    places: np.ndarray  # (2, n) in px of the links
    certainties: np.ndarray  # (n,) above zero where a point is visible


class Sweep:
    """The tracks of N points after their own frames, or before them.

    Args:
        links: of the video, with `DISTANCES`.
        frames: (N,) the frame of each point.
        points: (2, N) in px of the links.
        way: 1 for forward, and -1 for backward.
    """

    def __init__(self, links: Links, frames: np.ndarray, points: np.ndarray, way: int) -> None:
        self.links, self.way = links, way
        self.order = np.argsort(way * frames, kind="stable")  # so that begun points come first
        self.frames, self.points = frames[self.order], points[:, self.order].astype(np.float32)
        keys = links.keys[::way]
        self.keys = keys[sum(way * key <= way * self.frames[0] for key in keys) - 1 :]
        self.state: dict[str, Any] = {
            "done": 0,  # the index of the last key frame that was reached
            "history": [],  # the begun points (3, n, K) in the latest key frames, the last first
            "features": [],  # (n, C) of those points in their own frames
            "templates": [],  # (n, S) likewise
            "thresholds": [],  # (n,) of a match with those
            "doubts": [],  # (n, age) the certainty that features and conflicts took from `history`
            "courses": [[], [], []],  # see `Courses`
        }

    def run(self, spread: Callable[..., Iterator] = map) -> Iterator[list[Piece]]:
        """Yield the pieces up to each further key frame. After each, `state` allows resuming.

        Args:
            spread: a lazy `map`, which may work ahead in other threads.
        """
        links, todo = self.links, range(self.state["done"] + 1, len(self.keys))
        for index in spread(self._prepare, todo):
            yield self._advance(index)
            oldest = self.keys[max(index + 1 - max(DISTANCES), 0)]
            if self.way > 0:
                links.memo.forget(oldest, links.keys[-1])
            else:  # a forward sweep may follow
                links.memo.forget(
                    0, oldest, range(self.frames[-1] - KEY_STRIDE, links.keys[-1] + 1)
                )

    def _prepare(self, index: int) -> int:
        """Compute the fields that lead to a key frame, which is most of the work."""
        key, links = self.keys[index], self.links
        for frame in range(self.keys[index - 1], key, self.way):
            links.camera(frame, frame + self.way)
        links.tokens(key)
        for distance in (one for one in DISTANCES if one <= index):
            links.link(self.keys[index - distance], key)
        return index

    def _advance(self, index: int) -> list[Piece]:
        """Follow all begun points to a key frame, and fill in the frames since the previous one."""
        state, (previous, key) = self.state, self.keys[index - 1 : index + 1]
        passed = range(previous, key, self.way)
        new = {t: rows for t in passed if len(rows := np.flatnonzero(self.frames == t))}
        for frame, rows in new.items():
            self._begin(frame, self.points[:, rows], previous, key)
        new.pop(previous, None)  # these are followed like the older points
        reached = self._follow(index, new)
        before, after = state["doubts"][:, 0], self._recognise(reached, index, self._courses(index))
        starts = [(t, rows, with_support(self.points[:, rows])) for t, rows in new.items()]
        if len(older := np.flatnonzero(self.way * self.frames <= self.way * previous)):
            starts.append((previous, older, state["history"][0][:, older]))
        pieces = []
        for frame, rows, start in starts:
            known = {frame: _flat(start), key: _flat(reached[:, rows])}
            first, last = sorted(known)
            filled = between(self.links, first, known[first], last, known[last])
            for t, supported in (filled | {key: known[key]}).items():
                doubts = before[rows] + (after - before)[rows] * (t - frame) / (key - frame)
                pieces.append(self._piece(t, rows, supported, doubts))
        history = [reached, *state["history"]][: max(DISTANCES)]
        doubts = np.column_stack([after, state["doubts"][:, :-1]])
        state |= {"done": index, "history": history, "doubts": doubts}
        return pieces

    def _begin(self, frame: int, points: np.ndarray, previous: int, key: int) -> None:
        """Add points (2, n) of a frame that lies before `key`, and not before `previous`."""
        links, state, supported = self.links, self.state, with_support(points)
        nearest = min(sorted((previous, key)), key=lambda one: abs(one - frame))
        in_nearest = consensus(self._walk(supported, frame, nearest))
        picture = Picture(links.picture(frame))
        for name, values in {
            "features": describe(links.tokens(nearest), in_nearest[:2], links.size),
            "templates": picture.templates(points),
            "thresholds": picture.thresholds(points),
            "doubts": np.zeros((points.shape[1], max(DISTANCES))),
        }.items():
            state[name] = np.concatenate([state[name], values]) if len(state[name]) else values
        entry = self._walk(supported, frame, previous)
        begun = Courses.start(consensus(entry)[:2].T, self._speeds(points, frame, frame + self.way))
        pairs = zip(state["courses"], begun, strict=True)
        state["courses"] = [np.concatenate([old, new]) if len(old) else new for old, new in pairs]
        supported[2] = UNKNOWN
        state["history"] = [
            np.concatenate([one, supported if age else entry], 1)
            for age, one in enumerate(state["history"])
        ] or [entry]

    def _follow(self, index: int, new: dict[int, np.ndarray]) -> np.ndarray:
        """Reach a key frame (3, n, K) by each link, and take the most certain chains.

        The `new` rows, by their frame since the previous key frame, also follow the flow directly.
        """
        history, key = self.state["history"], self.keys[index]
        starts, ends = [], []
        for distance in (one for one in DISTANCES if one <= len(history)):
            starts.append(_flat(history[distance - 1]))
            ends.append(follow_field(starts[-1], self.links.link(self.keys[index - distance], key)))
        own, direct = history[0].copy(), ends[0].reshape(history[0].shape).copy()
        own[2] = direct[2] = UNKNOWN
        for frame, rows in new.items():
            own[:, rows] = with_support(self.points[:, rows])
            direct[:, rows] = self._walk(own[:, rows], frame, key)
        best = most_certain(np.stack([*starts, _flat(own)]), np.stack([*ends, _flat(direct)]))
        best[2, best[2] < LOST] *= DECAY
        return best.reshape(own.shape).astype(np.float32)

    def _courses(self, index: int) -> Courses:
        """Predict the begun points in a key frame, from where each was last visible."""
        courses = Courses(*self.state["courses"])
        for frame in range(self.keys[index - 1], self.keys[index], self.way):
            courses = courses.moved(self.links.camera(frame, frame + self.way))
        return courses

    def _speeds(self, points: np.ndarray, frame: int, adjacent: int) -> np.ndarray:
        """Measure how far (n,) points (2, n) move against the camera between two frames."""
        steps = sample(self.links.step(frame, adjacent), points)[:, :2].T
        camera = self.links.camera(frame, adjacent)
        return np.linalg.norm(points + steps - camera[:, :2] @ points - camera[:, 2:], axis=0)

    def _recognise(self, reached: np.ndarray, index: int, courses: Courses) -> np.ndarray:
        """Decide between the chains (3, n, K) to a key frame and the matches of their templates.

        A point whose match wins is moved in place, and so is one that is out of view.

        Returns:
            The certainty (n,) that features and conflicts take from the resulting chains.
        """
        key, history, (centres, of_flow) = self.keys[index], self.state["history"], _rate(reached)
        of_chains = of_flow - DISSIMILARITY_WEIGHT * self._dissimilarity(centres, key)
        of_chains -= (absent := absence(courses.places, courses.spreads, self.links.size))
        matches, of_matches = self._matches(centres, index)
        places, certainties = np.stack([centres[:2].T, matches.T], 1), np.c_[of_chains, of_matches]
        wanted = places[np.arange(len(places)), certainties.argmax(1)]
        before = consensus(history[0])[:2].T
        claims = Claims(wanted, certainties.max(1), lambda pair: before[pair])
        for row in np.flatnonzero(of_matches > NO_EVIDENCE).tolist():
            if claims.is_taken(row, matches[:, row], of_matches[row]):
                certainties[row, 1] = NO_EVIDENCE
        chosen, certainty = decide(places, certainties)
        moves = chosen[:, 1] & (np.minimum(certainty, certainties[:, 1]) > 0)
        moves &= ~chosen[:, 0] | (centres[2] > LOST)  # a confirmed chain goes on, unless it is lost
        reached[:, moves] = with_support(matches[:, moves])
        reached[2, moves] = MATCHED_VARIANCE
        for earlier in history:
            earlier[2, moves] = UNKNOWN
        is_out = (absent > 0) & (certainty <= 0)
        reached[:, is_out] = with_support(courses.places[is_out].T)
        reached[2, is_out] = UNKNOWN
        (x, y, _), of_flow = _rate(reached)
        seen = Courses.start(np.c_[x, y], self._speeds(np.stack([x, y]), key, key - self.way))
        is_visible = (certainty > 0) & is_inside(x, y, self.links.size)
        self.state["courses"] = [*courses.where(is_visible, seen)]
        return (of_flow - certainty).clip(0)

    def _matches(self, centres: np.ndarray, index: int) -> tuple[np.ndarray, np.ndarray]:
        """Search a key frame for lost and strayed points (3, n): places (2, n) and certainties."""
        templates, thresholds, key = (
            self.state["templates"],
            self.state["thresholds"],
            self.keys[index],
        )
        picture = Picture(self.links.picture(key))
        is_there = (picture.templates(centres[:2]) * templates).sum(1) > thresholds
        can_match = np.square(templates).sum(1) > thresholds
        places, correlations = centres[:2].copy(), np.zeros(len(templates))
        if len(rows := np.flatnonzero(can_match & ((centres[2] > LOST) | ~is_there))):
            places[:, rows], correlations[rows] = picture.search(templates[rows])
        is_like = self._dissimilarity(places, key) < MAX_DISSIMILARITY
        certainties = np.full(len(templates), NO_EVIDENCE)
        if len(rows := np.flatnonzero(is_like & (correlations > thresholds))):
            distances = np.linalg.norm(places - centres[:2], axis=0)[rows]
            near = MATCH_CERTAINTY - surprise(distances)
            near[distances > NEAR] = NO_EVIDENCE
            far = FAR_CERTAINTY - self._lookalike_doubt(rows, places[:, rows], index)
            certainties[rows] = np.maximum(near, far)
        return places, certainties

    def _lookalike_doubt(self, rows: np.ndarray, matches: np.ndarray, index: int) -> np.ndarray:
        """Return the certainty (m,), from zero up, that the matches (2, m) of rows are lookalikes.

        A lookalike can be traced back to a key frame in which the point was visible elsewhere.
        """
        history, supported, found = (
            self.state["history"],
            with_support(matches),
            np.zeros(len(rows)),
        )
        for distance in (one for one in DISTANCES if one <= len(history)):
            link = self.links.link(self.keys[index], self.keys[index - distance])
            traced, of_trace = _rate(follow_field(_flat(supported), link).reshape(supported.shape))
            own, of_own = _rate(history[distance - 1][:, rows])
            of_both = np.minimum(of_trace, of_own - self.state["doubts"][rows, distance - 1])
            is_apart = np.linalg.norm((traced - own)[:2], axis=0) > NEAR
            found = np.maximum(found, is_apart * (np.maximum(traced[2], own[2]) < LOST) * of_both)
        return found

    def _dissimilarity(self, points: np.ndarray, key: int) -> np.ndarray:
        features, links = self.state["features"], self.links
        return dissimilarity(features, links.tokens(key), points[:2], links.size)

    def _piece(self, frame: int, rows: np.ndarray, flat: np.ndarray, doubts: np.ndarray) -> Piece:
        (x, y, _), of_flow = _rate(flat.reshape(3, -1, len(OFFSETS)))
        certainties = np.where(is_inside(x, y, self.links.size), of_flow - doubts, NO_EVIDENCE)
        return Piece(frame, self.order[rows], np.stack([x, y]), certainties.astype(np.float32))

    def _walk(self, supported: np.ndarray, frame: int, goal: int) -> np.ndarray:
        return walk(self.links, _flat(supported), frame, goal)[-1].reshape(supported.shape)


def _rate(supported: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the consensus (3, n) of chains (3, n, K), and its certainty (n,) by flow alone."""
    centres = consensus(supported)
    variance = np.minimum(centres[2], LOST_VARIANCE)
    dissent = np.linalg.norm(supported[:2, :, 0] - centres[:2], axis=0)
    doubt = VARIANCE_WEIGHT * np.log1p(variance) + DISSENT_WEIGHT * np.log1p(dissent)
    return centres, CHAIN_CERTAINTY - doubt


def _flat(supported: np.ndarray) -> np.ndarray:
    return supported.reshape(3, -1)
