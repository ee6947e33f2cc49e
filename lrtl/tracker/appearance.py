"""Recognise points by the way they looked in their own frame, however long ago that was.

DINOv2's features tell whether a place is still the same part of an object. A template of pixels
finds the exact place again, if it was unique in its own frame and has kept its size and angle.
"""

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.tracker.fields import sample

SIDE, SPACING = 9, 2  # samples along a template's side, and px between them
BLUR = 1.2  # px, so that a search at that spacing misses no match
NOISE = 1.5  # grey levels; a template with less contrast correlates with nothing
MIN_CORRELATION = 0.9  # of a match
MAX_RATIO = 0.3  # of a match's error (1 - correlation) to that of a lookalike in its own frame
MIN_LEAD = 0.02  # of a match's correlation over that of the lookalike
OWN_RADIUS = 3  # samples around a template's own place that are no lookalike
MIN_COSINE = 0.75  # that a point's features should reach, even if no place in the frame does
BATCH = 128  # templates whose correlations with a frame are in memory together


def describe(tokens: np.ndarray, points: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Sample features (C, h, w) at points (2, N) of a frame of `size`: unit vectors (N, C)."""
    places = torch.from_numpy((points.T + 0.5) / size[::-1] * 2 - 1).float()
    found = F.grid_sample(_unit(tokens)[None], places[None, None], "bilinear", "border", False)
    return F.normalize(found[0, :, 0].T, dim=1).numpy()


def dissimilarity(
    features: np.ndarray, tokens: np.ndarray, points: np.ndarray, size: tuple[int, int]
) -> np.ndarray:
    """Measure (N,) how little the places of points resemble their features (N, C), in cosines."""
    here = (features * describe(tokens, points, size)).sum(1)
    best = (features @ _unit(tokens).flatten(1).numpy()).max(1)
    return np.maximum(best, MIN_COSINE) - here


class Picture:
    """A frame (H, W, 3) uint8, prepared for matching templates."""

    def __init__(self, frame: np.ndarray) -> None:
        grey = cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY).astype(np.float32)
        self.grey = cv2.GaussianBlur(grey, (0, 0), BLUR)
        coarse = torch.from_numpy(self.grey[::SPACING, ::SPACING])
        windows = F.unfold(F.pad(coarse[None], [SIDE // 2] * 4, "replicate"), SIDE)
        self.grid, self.windows = coarse.shape, _standardise(windows.T).T  # (SIDE^2, places)

    def templates(self, points: np.ndarray) -> np.ndarray:
        """Cut templates (N, SIDE^2) around points (2, N). Their products are correlations."""
        offsets = SPACING * (np.mgrid[:SIDE, :SIDE][::-1].reshape(2, 1, -1) - SIDE // 2)
        values = sample(self.grey, (points[..., None] + offsets).reshape(2, -1))
        return _standardise(torch.from_numpy(values.reshape(-1, SIDE**2))).numpy()

    def thresholds(self, points: np.ndarray) -> np.ndarray:
        """Find the correlations (N,) that a later match of the templates at points must exceed."""
        templates = self.templates(points)
        own = np.square(templates).sum(1)  # below 1 without contrast
        lookalikes = self.search(templates, points)[1]
        closer = np.maximum(own - MAX_RATIO * (own - lookalikes), lookalikes + MIN_LEAD)
        return np.maximum(closer, MIN_CORRELATION)

    def search(
        self, templates: np.ndarray, avoided: np.ndarray | None = None
    ) -> tuple[np.ndarray, np.ndarray]:
        """Find the best place (2, N) of each template, and its correlation (N,).

        With `avoided` (2, N), each template is sought only away from its point.
        """
        cells = []
        for start in range(0, len(templates), BATCH):
            maps = (torch.from_numpy(templates[start : start + BATCH]) @ self.windows).numpy()
            centres = () if avoided is None else np.rint(avoided[::-1, start:].T / SPACING)
            for one, centre in zip(maps.reshape(-1, *self.grid), centres, strict=False):
                one[
                    *(slice(max(c - OWN_RADIUS, 0), c + OWN_RADIUS + 1) for c in map(int, centre))
                ] = 0
            cells += maps.argmax(1).tolist()
        points = SPACING * np.array(np.unravel_index(cells, self.grid)[::-1], np.float32)
        for step in (1, 0.5, 0.25):
            nearby = points + step * np.mgrid[-1:2, -1:2].reshape(2, 9).T[..., None]
            scores = np.stack([(self.templates(one) * templates).sum(1) for one in nearby])
            points = np.take_along_axis(nearby, scores.argmax(0)[None, None], 0)[0]
        return points, scores.max(0)


def _standardise(values: Tensor) -> Tensor:
    centred = values - values.mean(1, keepdim=True)
    return centred / (centred.square().sum(1, keepdim=True) + (SIDE * NOISE) ** 2).sqrt()


def _unit(tokens: np.ndarray) -> Tensor:
    return F.normalize(torch.tensor(tokens).float(), dim=0)
