"""Find objects that are so small that the proposer shows only a faint speck for them.

Noise gives such specks too. The proposer tells them apart when it runs again in a crop.
"""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from lrtl.masks.pixels import label
from lrtl.masks.regions import at_border, region_means
from lrtl.media.spans import spread_over
from lrtl.postprocess.temporal import downweight_inconsistent, smooth_along_flow
from lrtl.postprocess.window import Runner, Window
from lrtl.proposer.proposals import FlowProposer

MIN_SPECK = 0.04  # probability
MAX_AREA = 0.005  # of a speck, as a fraction of the frame
SCREENED = 3  # frames of a crop, of which most must show an object
CONFIDENT = 0.75  # mean probability of that object
MIN_AREA = 0.004  # of that object, as a fraction of the crop
SMOOTHING = 3  # frames in each direction


def find_specks(soft: np.ndarray) -> np.ndarray:
    """Mark (h, w) bool the small, separate regions of probabilities (h, w), however faint."""
    regions = label(soft > MIN_SPECK)[1]
    return (regions > 0) & (np.bincount(regions.ravel()) < MAX_AREA * soft.size)[regions]


def shows_object(pictures: Sequence[np.ndarray], proposer: FlowProposer, runner: Runner) -> bool:
    """Tell cheaply whether something clearly moves within the crops (H, W, 3) around a speck."""

    def shows(t: int) -> bool:
        soft = _enclosed(proposer.at(runner, pictures, t))
        return bool(np.mean(region_means(soft > 0.5, soft) > CONFIDENT) > MIN_AREA)

    inner = spread_over(len(pictures), SCREENED + 2)[1:-1]
    votes = [*runner.map("proposals", shows, inner[::2])]
    if any(votes) != all(votes):
        votes += runner.map("proposals", shows, inner[1::2])
    return 2 * sum(votes) > len(votes)


def propose_closely(
    pictures: Sequence[np.ndarray], proposer: FlowProposer, runner: Runner
) -> Window:
    """Segment the crops around a speck by their own motion."""
    clip = proposer(pictures, runner, None)
    soft = downweight_inconsistent(clip.foreground, clip.forward, clip.backward, runner)
    soft = smooth_along_flow(soft, clip.forward, clip.backward, SMOOTHING, runner)
    return replace(clip, foreground=np.stack([*map(_enclosed, soft)]))


def _enclosed(soft: np.ndarray) -> np.ndarray:
    """Remove the regions at a crop's border, which are parts of larger things."""
    return soft * ~at_border(soft > 0.5)
