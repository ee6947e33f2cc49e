"""Guess where the lost pixels of a key frame are, from their surface and from DINOv2's features.

A pixel's surface is what lies near it, has similar features and moves like it. The guess is an
affine motion, fitted to the anchors of that surface. An anchor contributes its chained position,
or, if it is lost too, the place that its features match. These tensors are on the GPU, if any.
"""

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.motion.affine import affine_moments, affine_steps
from lrtl.tracker.fields import LOST

CELLS = 2  # along the side of a patch of features; guesses are made per cell
SHARPNESS = 12.0  # of the affinity, per unit of the features' cosine
RADIUS = 7.5  # cells at which a neighbour has a quarter of the affinity
SAME_STEP = 4.0  # likewise, the squared pixels by which its adjacent steps differ
# A chain is doubted if the cosine at its end is this far below the frame's best, and lost at this.
DOUBTED, WRONG = 0.1, 0.25
HALF_TRUST = 4.0  # variance at which a chained anchor has half the weight
MATCH_TRUST = 0.5  # weight of an anchor that features have found
MIN_COSINE = 0.6  # of a match
OUTLIER = 8.0  # pixels from the fit at which an anchor has a quarter of its weight
ROUNDS = 2  # of the robust fit


class Surfaces:
    """The affinities of a key frame's N cells to its M anchors, which are one cell per patch.

    Args:
        tokens: (C, h, w) DINOv2's features of the frame.
        steps: (S, 2h, 2w) the flow of its cells to the adjacent frames, in pixels.
        size: (H, W) of the frame.
    """

    def __init__(self, tokens: Tensor, steps: Tensor, size: tuple[int, int]) -> None:
        self.grid = steps.shape[1], steps.shape[2]
        self.tokens = F.normalize(tokens.float(), dim=0)
        fine = F.normalize(F.interpolate(self.tokens[None], self.grid, mode="bilinear")[0], dim=0)
        rows, columns = (torch.arange(side, device=tokens.device) for side in self.grid)
        cells = torch.stack(torch.meshgrid(columns, rows, indexing="xy")).float()
        self.half = cells.new_tensor(size[::-1])[:, None] / 2
        counts = cells.new_tensor(self.grid[::-1])[:, None]
        self.points = self.half * ((2 * cells.flatten(1) + 1) / counts - 1)  # px from the centre
        self.anchors = (rows[::CELLS, None] * self.grid[1] + columns[::CELLS]).flatten()
        self.fine = fine.flatten(1)  # (C, N)
        self.affinity = (self.fine[:, self.anchors].T @ self.fine).sub_(1).mul_(SHARPNESS).exp_()
        for values, tolerance in ((cells, RADIUS**2), (steps, SAME_STEP)):
            points = values.flatten(1).T
            distances = torch.cdist(points[self.anchors], points).square_()
            self.affinity /= distances.div_(tolerance).add_(1).square_()  # (M, N)

    def guess(self, field: Tensor, other: Surfaces) -> tuple[Tensor, Tensor]:
        """Check the chains to another key frame by their features, and guess for all cells.

        Args:
            field: (3, N) the cells' chained displacements and variances.
            other: the surfaces of that frame.

        Returns:
            The guessed displacements (2, N), and the variance (N,) that the check adds.
        """
        cosines = self.fine.T @ other.tokens.flatten(1)  # (N, patches)
        targets = (self.points + field[:2]) / self.half
        maps = cosines.view(-1, 1, *other.tokens.shape[1:])
        reached = F.grid_sample(maps, targets.T[:, None, None], "bilinear", "border", False)
        deficit = (cosines.amax(1) - reached.flatten() - DOUBTED).clamp(min=0) / (WRONG - DOUBTED)
        doubt = LOST * deficit.square() * (targets.abs() < 1).all(0)
        moves, variance = field[:2, self.anchors], (field[2] + doubt)[self.anchors]
        is_lost = variance > LOST
        matched, is_match = self._match(maps[self.anchors])
        moves = torch.where(is_lost & is_match, matched, moves)
        prior = torch.where(is_lost, MATCH_TRUST * is_match, 1 / (1 + variance / HALF_TRUST))
        places, among = self.points[:, self.anchors], self.affinity[:, self.anchors]

        def fit(trust: Tensor, points: Tensor, affinity: Tensor) -> Tensor:
            # Where every anchor is lost, the chains are still the best guess.
            moments = affine_moments(places, moves[None], trust[None] + 1e-6)
            return affine_steps(points, moments @ affinity)[0]

        trust = prior
        for _ in range(ROUNDS):
            residuals = (fit(trust, places, among) - moves).square().sum(0)
            trust = prior / (1 + residuals / OUTLIER**2) ** 2
        return fit(trust, self.points, self.affinity), doubt

    def _match(self, maps: Tensor) -> tuple[Tensor, Tensor]:
        """Find each anchor's best cell in its map of cosines (M, 1, h, w).

        Returns:
            The displacements (2, M), and whether each match is close and mutual.
        """
        cosines = F.interpolate(maps, self.grid, mode="bilinear").flatten(1)  # (M, N)
        cosine, cell = cosines.max(1)
        is_mutual = cosines[:, cell].amax(0) == cosine
        return self.points[:, cell] - self.points[:, self.anchors], is_mutual & (
            cosine > MIN_COSINE
        )


def of_cells(field: np.ndarray, grid: tuple[int, int], where: torch.device) -> Tensor:
    """Sample a field (H, W, C) at the centres of a grid's cells: (C, rows, columns)."""
    cells = cv2.resize(field, grid[::-1], interpolation=cv2.INTER_NEAREST_EXACT)
    return torch.from_numpy(cells).permute(2, 0, 1).to(where)


def fill_lost(field: np.ndarray, own: Surfaces, other: Surfaces) -> np.ndarray:
    """Check a field by features, and give its lost pixels guesses. They stay lost."""
    guess, doubt = own.guess(of_cells(field, own.grid, own.points.device).flatten(1), other)
    cells = torch.cat([guess, doubt[None]]).T.unflatten(0, own.grid).contiguous().cpu().numpy()
    dense = cv2.resize(cells, field.shape[1::-1], interpolation=cv2.INTER_NEAREST_EXACT)
    variance = dense[..., 2] + field[..., 2]
    cv2.copyTo(field, (variance <= LOST).view(np.uint8), dense)
    dense[..., 2] = variance
    return dense
