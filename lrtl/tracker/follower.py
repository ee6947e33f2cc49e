"""The sources of one point's place in the second pass, and its state between frames."""

import math
from collections.abc import Iterator
from typing import NamedTuple

import numpy as np
from scipy.optimize import linear_sum_assignment
from scipy.special import expit

from lrtl.tracker.decision import (
    NO_EVIDENCE,
    PRECISION,
    SAME_PLACE,
    absence,
    decide,
    reach,
    surprise,
)
from lrtl.tracker.fields import is_inside
from lrtl.tracker.looks import Blob, Look, Match, Patch
from lrtl.tracker.surroundings import Surroundings

# Distances are in pixels of the first pass.
MAX_STEP = 20.0  # of a lookalike between two frames
MAX_REACH = 80.0  # of a far search
NEAR_REACH = 8.0  # a far search with less reach is skipped if there is a near match
EDGE = 8.0  # of the frame, within which a look is partly out of view
MAX_BLOB_RADIUS = 12.0  # the first pass follows larger things, and a point's place on them
MAX_REACH_PIXELS = 320  # of the video, which bounds the cost of a search

# The certainty of a match:
MATCH_CERTAINTY = 8.0  # if it is perfect, and at a predicted place
ERROR_WEIGHT = 7.0  # that the worst accepted match has lost
MAX_FAR_ERROR = 0.65  # of a match at a place that nothing predicts
LOOKALIKE_WEIGHT = 1.5  # that a far match loses per logarithm of the lookalikes that could be there
RIVAL_MARGIN = 0.3  # by which a lookalike's error may differ between two frames
EQUAL_ERROR = 0.2  # of a match that is as exact as the first pass would be at full resolution

# The certainty of the chain:
UNCHANGED_CERTAINTY = 1.2  # that it gains if its surroundings look the same
MAX_CHAIN_CERTAINTY = 5.3  # because even a flawless chain may have left a small object
DISTRUST_WEIGHT = 3.5  # that it loses per logarithm of its squared distance from earlier matches
# The expected change of its surroundings is small while the point has good matches.
MIN_CHANGE, CHANGE_PER_ERROR, CHANGE_PER_FRAME = 0.03, 0.35, 0.005

FIRST_ERROR = 0.15  # that is expected of a point's first match
ADAPTATION = 0.4  # weight of the latest frame in the usual error and in the distrust
CERTAIN = 4.0  # the certainty from which a place has that whole weight
CONFIRMED = MAX_CHAIN_CERTAINTY + CERTAIN  # needs both a chain and a match; counts as a fit of 1
RIGID = 0.75  # the fit from which a point is fully rigid; it is below 1 to tolerate one miss

Sighting = tuple[float, Look, np.ndarray]  # the error and look of a match, and the point's speed


class Source(NamedTuple):
    """A place that a point may have in one frame."""

    place: np.ndarray  # (2,)
    certainty: float
    match: Match | None = None  # the chain has none

    @classmethod
    def of(cls, match: Match, loss: float) -> Source:
        """Rate a match that loses some certainty for its place."""
        return cls(match.place, MATCH_CERTAINTY - ERROR_WEIGHT * match.error - loss, match)


class Follower:
    """One point, in one direction of time.

    Args:
        frame: (H, W, 3) uint8, the point's own frame.
        point: (2,) x and y.
        scale: pixels of that frame per pixel of the first pass, at least 1.
    """

    def __init__(self, frame: np.ndarray, point: np.ndarray, scale: float) -> None:
        blob, self.scale = Blob.at(frame, point), scale
        is_small = blob and blob.radius < MAX_BLOB_RADIUS * scale
        self.look: Look | None = blob if is_small else Patch.at(frame, point)
        self.surroundings = Surroundings(frame, point, scale, self.look.radius if self.look else 0)
        self.place, self.speed = point, np.zeros(2)  # extrapolated while the point is not visible
        self.missed = 0  # frames since the point was last visible
        self.chain = point  # the place of the first pass in the previous frame
        self.distrust = 0.0  # the certainty that the chain has lost by missing the matches
        self.error = FIRST_ERROR if self.look else 1.0  # of the usual match; none counts as 1
        self.fit = 0.0  # how well its look has matched lately, from 0 to 1
        self.candidates: list[Match] = []  # the far matches in the previous frame
        self.lookalikes = 0  # the most other matches that one far search has found
        self.recent: list[Sighting] = []  # in the last two frames

    def sources(
        self, frames: tuple[np.ndarray, np.ndarray], gain: np.ndarray, chain: Source
    ) -> list[Source]:
        """Go on to the next frame, and list the chain and then the matches there.

        Args:
            frames: the previous frame and the next one.
            gain: (3,) the ratio of their colours.
            chain: the result of the first pass in the next frame.
        """
        self.surroundings.relight(gain)
        if self.look is None:
            return [self._checked(frames[1], chain, [])]
        self.look = look = self.look.relit(gain)
        self.recent = [(error, one.relit(gain), speed) for error, one, speed in self.recent[-2:]]
        found = self._distinct([*self._near_matches(look, frames[1], chain)])
        checked = self._checked(frames[1], chain, found)
        usual = MATCH_CERTAINTY - ERROR_WEIGHT * self.error
        far = min(reach(usual, max(one.certainty for one in (checked, *found))), MAX_REACH)
        is_sought = far > (NEAR_REACH if found else PRECISION)
        self.candidates = self._far_matches(look, frames, gain, far) if is_sought else []
        for match in self.candidates:
            found.append(Source.of(match, self._far_loss(match, chain, frames[1].shape)))
        return [checked, *self._distinct(found)]

    def settle(self, frame: np.ndarray, sources: list[Source]) -> tuple[np.ndarray, float]:
        """Decide between a frame's sources, and return the point's place and certainty."""
        winner, chain = self._choose(sources), sources[0]
        step, self.chain = chain.place - self.chain, chain.place
        place, certainty, match = winner
        if certainty <= 0 or not is_inside(place[0], place[1], frame.shape):
            self._extrapolate()
            has_left = self.distrust > DISTRUST_WEIGHT
            return self.place if has_left else chain.place, NO_EVIDENCE
        self._adapt(frame, winner, step)
        agrees = self._distance(place, chain.place) < SAME_PLACE
        if match and agrees and isinstance(match.look, Patch):  # a blob's centroid is always exact
            weight = expit(chain.certainty) * (match.error / (EQUAL_ERROR * self.scale)) ** 2
            place = (place + weight * chain.place) / (1 + weight)
        return place, certainty

    def _choose(self, sources: list[Source]) -> Source:
        """Apply the rule. Of the sources that win together, the best match has the exact place."""
        if len(sources) == 1:
            return sources[0]
        places = np.array([one.place for one in sources]) / self.scale
        chosen, certainty = decide(places, np.array([one.certainty for one in sources]))
        winners = (one for one, wins in zip(sources, chosen, strict=True) if wins)
        best = max(winners, key=lambda one: (one.match is not None, one.certainty))
        return best._replace(certainty=float(certainty))

    def _adapt(self, frame: np.ndarray, winner: Source, chain_step: np.ndarray) -> None:
        """Move to a visible place, and adapt to it in proportion to its certainty."""
        place, certainty, match = winner
        share = min(certainty / CERTAIN, 1)
        self.surroundings.update(frame, place, share)
        self.error += share * ADAPTATION * ((match.error if match else 1) - self.error)
        fit = 1 if certainty > CONFIRMED else ((1 - match.error) ** 2 if match else 0)
        self.fit += share * ADAPTATION * (fit - self.fit)
        miss = math.log1p((self._distance(place, self.chain) / SAME_PLACE) ** 2)
        self.distrust += share * ADAPTATION * (DISTRUST_WEIGHT * miss - self.distrust)
        if match:
            self.candidates = []  # those elsewhere are lookalikes
            self.speed = self.speed + (place - self.place - self.speed) / (1 + self.missed)
            self.look = match.look
            self.recent.append((match.error, match.look, self.speed))
        else:
            self.speed, self.recent = chain_step, []
        self.place, self.missed = place, 0

    def _extrapolate(self) -> None:
        """Move on without being visible. Distrust fades as far as the chain may still be right."""
        if self.recent:  # the last match before an occlusion may show part of the occluder
            _, self.look, self.speed = min(self.recent, key=lambda one: one[0])
        self.place, self.missed, self.recent = self.place + self.speed, self.missed + 1, []
        self.distrust = max(self.distrust - ADAPTATION * expit(CERTAIN - self.distrust), 0)

    def _checked(self, frame: np.ndarray, chain: Source, matches: list[Source]) -> Source:
        """Rate the chain by its surroundings, unless a certain match lies within a pixel of it."""
        certainty = min(chain.certainty + UNCHANGED_CERTAINTY, MAX_CHAIN_CERTAINTY) - self.distrust
        certain = (one.place for one in matches if one.certainty > CERTAIN)
        if all(self._distance(place, chain.place) > 1 for place in certain):
            change = MIN_CHANGE + CHANGE_PER_ERROR * self.error + CHANGE_PER_FRAME * self.missed
            rigidity = min(self.fit / RIGID, 1)
            certainty -= self.surroundings.doubt(frame, chain.place, change, rigidity)
        return Source(chain.place, certainty)

    def _near_matches(self, look: Look, frame: np.ndarray, chain: Source) -> Iterator[Source]:
        """Search at the chain, and where the point's own speed and the chain's step lead."""
        of_chain = min(max(chain.certainty, 0) - CERTAIN, 0) - self.distrust
        steps = self.speed, chain.place - self.chain
        own = (Source(self.place + step, -self._surprise(0)) for step in steps)
        for centre, prior, _ in self._distinct([Source(chain.place, of_chain), *own]):
            if prior > -MATCH_CERTAINTY:
                for match in look.find(frame, centre, PRECISION * self.scale):
                    distance = self._distance(match.place, centre)
                    if distance < SAME_PLACE and match.error < 1:
                        yield Source.of(match, float(surprise(distance)) - prior)

    def _far_matches(
        self, look: Look, frames: tuple[np.ndarray, np.ndarray], gain: np.ndarray, distance: float
    ) -> list[Match]:
        """List the matches within a distance that no lookalike in the previous frame explains."""
        expected = (self.place + self.speed).clip(0, frames[1].shape[1::-1])
        pixels, step = min(distance * self.scale, MAX_REACH_PIXELS), MAX_STEP * self.scale
        matches = [
            one for one in look.find(frames[1], expected, pixels) if one.error < MAX_FAR_ERROR
        ]
        if not matches:
            return []
        own, rivals = [self.place, *(one.place for one in self.candidates)], []
        for match in matches:
            for place, error, _ in match.look.relit(1 / gain).find(frames[0], match.place, step):
                is_new = all(self._distance(place, one) > PRECISION for one in own + rivals)
                if is_new and error < match.error + RIVAL_MARGIN:
                    rivals.append(place)
        moves = np.array([expected, *rivals])[:, None] - [one.place for one in matches]
        costs = np.square(moves / step).sum(2)
        # A rival claims a match within one step. The point may take any match that is left.
        gains = np.vstack([1 / (1 + costs[:1]), (1 - costs[1:]).clip(0)])
        rows, columns = linear_sum_assignment(gains, maximize=True)
        claimed = columns[(rows > 0) & (gains[rows, columns] > 0)]
        self.lookalikes = max(self.lookalikes, len(claimed), len(matches) - 1)
        return [match for column, match in enumerate(matches) if column not in claimed]

    def _far_loss(self, match: Match, chain: Source, size: tuple[int, ...]) -> float:
        """Return the certainty that a far match loses for its distance, and for other explanations.

        A lookalike explains the match. The frame's edge explains why there is none at the chain,
        or one step ahead of a visible point.
        """
        distance, margin = self._distance(match.place, self.place + self.speed), EDGE * self.scale
        confused = LOOKALIKE_WEIGHT * math.log1p(self.lookalikes * (distance / MAX_STEP) ** 2)
        places = [chain.place] if self.missed else [chain.place, self.place + self.speed]
        absent = float(absence(np.array(places), SAME_PLACE * self.scale, size, margin).max())
        return self._surprise(distance) + confused + absent

    def _surprise(self, distance: float) -> float:
        """Return the certainty that a match loses at a distance from the extrapolated place."""
        return float(surprise(distance, min(PRECISION * (1 + self.missed), MAX_STEP)))

    def _distinct(self, sources: list[Source]) -> list[Source]:
        """Keep the most certain source of each place."""
        kept = []
        for source in sorted(sources, key=lambda one: -one.certainty):
            if all(self._distance(source.place, one.place) > PRECISION for one in kept):
                kept.append(source)
        return kept

    def _distance(self, one: np.ndarray, other: np.ndarray) -> float:
        return math.dist(one.tolist(), other.tolist()) / self.scale
