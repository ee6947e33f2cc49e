"""Two descriptions of a point's surroundings at full resolution, by which it is found again.

A `Blob` is a small region of one colour, such as a ball or a painted dot. It is found on any
background. A `Patch` is the smallest piece of texture that differs from those around it.
"""

import math
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import NamedTuple, Protocol, Self

import cv2
import numpy as np

BLOB_REACH = 64  # px from its point, within which a blob must end
TOLERANCES = (16, 24, 36, 54, 80, 120)  # grey levels by which a blob's pixels may differ from it
MIN_AREA = 9  # px
MAX_SOFTNESS = 0.7  # px by which a blob's outline may move from one tolerance to the next
MIN_FILL = 0.5  # fraction of its enclosing circle that a blob covers
MAX_OFF_CENTRE = 0.8  # of a point, as a fraction of its blob's radius
AREA_RATIOS = (0.75, 1.5)  # of a match's area to the blob's
OCCLUDED_RATIOS = (0.5, 0.95)  # the same, of a match that has kept the blob's enclosing circle
SOFT_ERROR = 0.3  # of a match that fits at only one tolerance, because its outline is soft
ADAPTATION = 0.3  # weight of a match in a blob's size and colour, and in a patch's light
DARK = 20.0  # grey levels that are added to both sides of a ratio of brightness

RADII = (4, 6, 9, 14, 21)  # px of a patch
NOISE = 3.0  # grey levels; a patch with little more contrast matches nothing
LOOKALIKE_REACH = 16  # px around a patch in which it must be unique
MIN_UNIQUENESS = 0.1  # 1 - correlation of a patch with the best of those places
MAX_ERROR = 0.15  # of a match; about 1 - correlation
BRIGHTNESS_WEIGHT = 0.05  # of the difference in mean colour, in that error
MAX_COST = 1.5  # squared difference of a place that is worth aligning, relative to the variance
MAX_PEAKS = 4  # places of a search that are aligned exactly
ROUNDS = 5  # of that alignment
MIN_CORRECTION = 0.2  # px; a smaller one is its last
SCALE_PRIOR = 4.0  # px^2; else a small patch grows, which makes up for the blur of interpolation
DAMPING = 0.02  # of its rotation and scale, which a round or small patch does not determine


class Match(NamedTuple):
    """A place at which a point may be."""

    place: np.ndarray  # (2,) x and y
    error: float  # from 0 to 1, relative to the largest that is accepted
    look: Look  # the description, adapted to this match


class Look(Protocol):
    """A description of a point."""

    @property
    def radius(self) -> float:
        """The size of what is described, in pixels."""

    def find(self, frame: np.ndarray, centre: np.ndarray, reach: float) -> list[Match]:
        """List the matches in a frame (H, W, 3) uint8 within about `reach` pixels of a place."""

    def relit(self, gain: np.ndarray) -> Look:
        """Return the description after the light has changed by a factor (3,) per colour."""


class _Region(NamedTuple):
    outline: np.ndarray
    area: float
    centroid: np.ndarray
    centre: np.ndarray  # of the enclosing circle
    radius: float


@dataclass(frozen=True)
class Blob:
    """A compact region of one colour with a sharp outline."""

    colour: np.ndarray
    tolerance: float
    area: float
    radius: float
    offset: np.ndarray  # from its centroid to the point, in radii

    @classmethod
    def at(cls, frame: np.ndarray, point: np.ndarray) -> Self | None:
        """Describe the blob that a point lies in, if there is one."""
        colour, grown = colour_at(frame, point), dict[int, _Region]()
        for tolerance in TOLERANCES:
            for region in _regions(frame, point, BLOB_REACH, colour, tolerance, MIN_AREA):
                if cv2.pointPolygonTest(region.outline, point.tolist(), False) >= 0:
                    grown[tolerance] = region
        sharp = [
            low
            for low, high in pairwise(TOLERANCES)
            if {low, high} <= grown.keys()
            and grown[high].area ** 0.5 - grown[low].area ** 0.5 < MAX_SOFTNESS * np.pi**0.5
        ]
        if not sharp:
            return None
        region = grown[tolerance := sharp[len(sharp) * 2 // 3]]
        offset = (point - region.centroid) / region.radius
        if np.hypot(*offset) > MAX_OFF_CENTRE or _fill(region) < MIN_FILL:
            return None
        return cls(colour, tolerance, region.area, region.radius, offset)

    def find(self, frame: np.ndarray, centre: np.ndarray, reach: float) -> list[Match]:
        """List the regions of this colour and size."""
        reach, smallest = reach + 2 * self.radius, OCCLUDED_RATIOS[0] * self.area
        groups: list[list[Match]] = []  # of one place each
        # A background of a like colour needs less tolerance, and blur or shade needs more.
        for tolerance in self.tolerance * np.array([1, 0.7, 1.4]):
            regions = _regions(frame, centre, reach, self.colour, tolerance, smallest)
            for match in filter(None, (self._match(frame, region) for region in regions)):
                for group in groups:
                    if math.dist(group[0].place, match.place) < self.radius:
                        group.append(match)
                        break
                else:
                    groups.append([match])
        return [
            first._replace(error=min(one.error for one in (first, *more)) + SOFT_ERROR * (not more))
            for first, *more in groups
        ]

    def relit(self, gain: np.ndarray) -> Self:
        """Scale the colour and its tolerance."""
        return replace(self, colour=self.colour * gain, tolerance=self.tolerance * gain.mean())

    def _match(self, frame: np.ndarray, region: _Region) -> Match | None:
        ratio, offset = region.area / self.area, self.offset * self.radius
        keeps_circle = abs(region.radius - self.radius) < 0.5 + 0.02 * self.radius
        if keeps_circle and ratio < OCCLUDED_RATIOS[1]:
            return Match(region.centre + offset, 2 * (1 - ratio), self)
        if not AREA_RATIOS[0] < ratio < AREA_RATIOS[1] or _fill(region) < 0.6 * _fill(self):
            return None
        place = region.centroid + offset
        change = (colour_at(frame, place) - self.colour).clip(-self.tolerance, self.tolerance)
        adapted = replace(
            self,
            colour=self.colour + ADAPTATION * change,
            area=self.area + ADAPTATION * (region.area - self.area),
            radius=self.radius + ADAPTATION * (region.radius - self.radius),
        )
        error = abs(1 - ratio) + abs(1 - _fill(region) / _fill(self))
        return Match(place, error + np.abs(change).mean() / self.tolerance / 2, adapted)


def _fill(region: _Region | Blob) -> float:
    return region.area / (np.pi * region.radius**2)


def _regions(
    frame: np.ndarray,
    centre: np.ndarray,
    reach: float,
    colour: np.ndarray,
    tolerance: float,
    smallest: float,
) -> list[_Region]:
    """Find the regions of a colour that lie wholly in a window."""
    window, corner = _window(frame, centre, reach)
    if not window.size:
        return []
    mask = cv2.inRange(window, np.minimum(colour, 255) - tolerance, colour + tolerance)
    regions = []
    for outline in cv2.findContours(mask, cv2.RETR_LIST, cv2.CHAIN_APPROX_SIMPLE)[0]:
        if -cv2.contourArea(outline, oriented=True) < smallest:  # holes run the other way
            continue
        x, y, width, height = cv2.boundingRect(outline)
        if x and y and x + width < mask.shape[1] and y + height < mask.shape[0]:
            moments, (middle, radius) = cv2.moments(outline), cv2.minEnclosingCircle(outline)
            centroid = corner + np.array([moments["m10"], moments["m01"]]) / moments["m00"]
            regions.append(
                _Region(outline + corner, moments["m00"], centroid, corner + middle, radius)
            )
    return regions


class Patch(NamedTuple):
    """A disc of pixels from a point's own frame, which is aligned under rotation and scaling."""

    pixels: np.ndarray  # (2 r + 1, 2 r + 1, 3) float32
    weights: np.ndarray  # (n, 1) of those pixels
    solver: np.ndarray  # (4, 3 n) maps a difference to a shift and a change of `turn`
    axis: np.ndarray  # (1, 3) the mixture of colours in which they vary most
    latest: np.ndarray  # that mixture in a square within the last match, to search with
    turn: complex = 1  # the rotation and scale of that match
    gain: np.ndarray | float = 1.0  # per colour, of the present light to that of `pixels`

    @property
    def radius(self) -> int:
        """The radius of the disc in pixels."""
        return len(self.pixels) // 2

    @classmethod
    def at(cls, frame: np.ndarray, point: np.ndarray) -> Self | None:
        """Describe a point by the smallest patch that is unique nearby, if there is one."""
        for radius in RADII:
            grey = _grey(cut_square(frame, point, radius + LOOKALIKE_REACH))
            inner = slice(LOOKALIKE_REACH, -LOOKALIKE_REACH)
            if (own := grey[inner, inner]).std() < 2 * NOISE:
                continue
            scores = cv2.matchTemplate(grey, own, cv2.TM_CCOEFF_NORMED)
            cv2.circle(scores, (LOOKALIKE_REACH,) * 2, 1 + radius // 3, 0, cv2.FILLED)
            if scores.max() < 1 - MIN_UNIQUENESS:
                return cls._cut(frame, point, radius)
        return None

    @classmethod
    def _cut(cls, frame: np.ndarray, point: np.ndarray, radius: int) -> Self:
        """Prepare the inverse compositional alignment (Baker and Matthews 2004)."""
        pixels = _smooth(cut_square(frame, point, radius))
        y, x = np.mgrid[-radius : radius + 1, -radius : radius + 1].reshape(2, -1, 1) / radius
        weights = ((1.1 - x**2 - y**2).clip(0) ** 2).astype(np.float32)
        weights /= weights.sum()
        dy, dx = (part.reshape(-1, 3) for part in np.gradient(pixels, axis=(0, 1)))
        slopes = np.stack([dx, dy, x * dx + y * dy, x * dy - y * dx])
        slopes -= weights.T @ slopes  # so that brightness does not count
        weighted = (weights * slopes).reshape(4, -1)
        normal = weighted @ slopes.reshape(4, -1).T
        normal += np.diag([0, 0, DAMPING, DAMPING]) * normal.trace() + 1e-3 * np.eye(4)
        solver = np.linalg.solve(normal, weighted).astype(np.float32)
        axis = colour_axis(pixels, weights[:, 0])
        return cls(pixels, weights, solver, axis, _core(frame, point, radius, axis))

    def find(self, frame: np.ndarray, centre: np.ndarray, reach: float) -> list[Match]:
        """Align the patch at the peaks of its correlation."""
        window, corner = _window(frame, centre, reach + self.radius)
        if min(window.shape[:2]) < len(self.latest):
            return []
        # The squared difference prefers a like contrast, which a correlation would ignore.
        mixture = cv2.transform(window.astype(np.float32), self.axis)
        costs = cv2.matchTemplate(mixture, self.latest, cv2.TM_SQDIFF)
        energy, matches = cv2.meanStdDev(self.latest)[1].item() ** 2 * self.latest.size, []
        limit = min(cv2.minMaxLoc(costs)[0] + 0.3 * energy, MAX_COST * energy)
        for _ in range(MAX_PEAKS):
            cost, _, peak, _ = cv2.minMaxLoc(costs)
            if cost > limit:
                break
            cv2.circle(costs, peak, self.radius, np.inf, cv2.FILLED)
            match = self.align(frame, corner + np.add(peak, len(self.latest) // 2, dtype=float))
            if match and all(np.hypot(*(match.place - one.place)) > 1 for one in matches):
                matches.append(match)
        return matches

    def relit(self, gain: np.ndarray) -> Self:
        """Expect brighter or darker pixels."""
        return self._replace(gain=self.gain * gain, latest=self.latest * (sum(gain.tolist()) / 3))

    def align(self, frame: np.ndarray, place: np.ndarray) -> Match | None:
        """Refine a place to a fraction of a pixel, and accept it if the patch then fits."""
        turn, radius, weights = self.turn, self.radius, self.weights[:, 0]
        gains = np.full_like(self.pixels, self.gain)
        for _ in range(ROUNDS):
            found = _smooth(cut_square(frame, place, radius, turn)) / gains
            x, y, scale, angle = (self.solver @ (found - self.pixels).ravel()).tolist()
            turn /= (1 + complex(scale, angle) / radius) * abs(turn) ** (SCALE_PRIOR / radius**2)
            shift = turn * complex(x, y)
            place = place - (shift.real, shift.imag)
            if abs(shift) > radius or not 0.4 < abs(turn) < 2.5:
                return None
            if max(abs(shift), abs(scale), abs(angle)) < MIN_CORRECTION:
                break
        pair = np.array([found, self.pixels]).reshape(2, -1, 3)
        means = weights @ pair
        pair -= means[:, None]
        error = (weights @ np.square(pair[0] - pair[1])).sum() + NOISE**2
        error += BRIGHTNESS_WEIGHT * np.square(means[0] - means[1]).sum()
        error /= MAX_ERROR * (weights @ np.square(pair)).sum() + 1e-6
        if error > 1:
            return None
        gain = self.gain * ((means[0] + DARK) / (means[1] + DARK)) ** ADAPTATION
        adapted = self._replace(turn=turn, gain=gain, latest=_core(frame, place, radius, self.axis))
        return Match(place, float(error), adapted)


def colour_at(frame: np.ndarray, point: np.ndarray) -> np.ndarray:
    """Average the colour (3,) of the 3 x 3 pixels at a point."""
    return np.array(cv2.mean(cut_square(frame, point, 1))[:3])


def colour_axis(pixels: np.ndarray, weights: np.ndarray | None = None) -> np.ndarray:
    """Find the mixture of colours (1, 3) in which pixels (..., 3) vary most."""
    spread = np.cov(pixels.reshape(-1, 3).T, aweights=weights)
    return np.linalg.eigh(spread)[1].T[-1:].astype(np.float32)


def _window(frame: np.ndarray, centre: np.ndarray, reach: float) -> tuple[np.ndarray, np.ndarray]:
    """Cut the part of a square that is inside a frame, and return it with its corner (x, y)."""
    x, y = centre.tolist()
    left, right = max(round(x - reach), 0), max(round(x + reach) + 1, 0)
    top, bottom = max(round(y - reach), 0), max(round(y + reach) + 1, 0)
    return frame[top:bottom, left:right], np.array([left, top], np.int32)


def cut_square(frame: np.ndarray, centre: np.ndarray, radius: int, turn: complex = 1) -> np.ndarray:
    """Interpolate a square (2 r + 1, 2 r + 1, 3) float32 that is rotated and scaled by `turn`."""
    if turn == 1:
        return cv2.getRectSubPix(frame, (2 * radius + 1,) * 2, centre.tolist(), None, cv2.CV_32F)
    corner = complex(*centre.tolist()) - turn * complex(radius, radius)
    matrix = np.array([[turn.real, -turn.imag, corner.real], [turn.imag, turn.real, corner.imag]])
    flags, size = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP, (2 * radius + 1,) * 2
    return cv2.warpAffine(frame, matrix, size, None, flags, cv2.BORDER_REPLICATE).astype(np.float32)


def _core(frame: np.ndarray, centre: np.ndarray, radius: int, axis: np.ndarray) -> np.ndarray:
    """Cut the square within a disc, which shows little of a round marker's background."""
    return cv2.transform(cut_square(frame, centre, round(0.8 * radius)), axis)


def _smooth(pixels: np.ndarray) -> np.ndarray:
    """Remove the detail that interpolation and compression change from frame to frame."""
    return cv2.GaussianBlur(pixels, (3, 3), 0)


def _grey(pixels: np.ndarray) -> np.ndarray:
    return cv2.cvtColor(pixels, cv2.COLOR_RGB2GRAY).astype(np.float32)
