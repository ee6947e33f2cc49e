"""Training samples and the objective of `BoundaryNet`, from synthetic frames."""

from functools import lru_cache
from typing import NamedTuple

import cv2
import numpy as np
import torch
from torch import Tensor

from lrtl.losses import foreground_loss
from lrtl.models.boundary_net import boundary_input, standard_colours
from lrtl.models.interface import Batch, Forward, Task
from lrtl.postprocess.colours import ColourModel
from lrtl.settings.stages import NetworkConfig
from lrtl.synthetic.coarse import coarse_mask, displaced, signed_distance
from lrtl.synthetic.shapes import log_uniform
from lrtl.synthetic.videos.scene import draw_video

SAMPLES = 16  # of a step
POOL = 1500  # frames that a step chooses from
CROP = 64  # side of a sample's input
# Some input masks are perfect, so that the network learns to keep a good mask.
PERFECT, GREY = 0.12, 0.15  # probabilities that a frame's mask has no errors, and it has no hues
MIN_AREA, EMPTY = 0.006, 0.2  # a frame with less foreground is kept with this probability
COLOUR_SAMPLES = 9000  # pixels that a frame's colour model is fitted to


class Still(NamedTuple):
    """A frame, and the errors that its coarse masks share with those of the frames around it."""

    picture: np.ndarray  # (2h, 2w, 3) uint8
    mask: np.ndarray  # (2h, 2w) uint8
    error: float  # in pixels of (h, w)
    distance: np.ndarray  # (h, w), from the boundary with those errors
    ratios: np.ndarray  # (2, h, w) float16, of a colour model that was fitted to such masks


def draw_boundaries(seed: int, step: int, network: NetworkConfig) -> Batch:
    """Sample a batch of crops around objects. Each step adds one frame to the pool."""
    rng, newest = np.random.default_rng([seed, step]), step + SAMPLES
    indices = newest - 1 - rng.integers(min(newest, POOL), size=SAMPLES)
    samples = [_crop(rng, draw_still(seed, int(i), network.input_size)) for i in indices]
    seen, colours, masks = map(np.stack, zip(*samples, strict=True))
    return {
        "seen": seen.transpose(0, 3, 1, 2),
        "colours": colours.transpose(0, 3, 1, 2),
        "mask": masks,
    }


@lru_cache(maxsize=POOL + POOL // 4)
def draw_still(seed: int, index: int, size: tuple[int, int]) -> Still:
    """Render a frame at twice `size`, and fit a colour model to faulty masks of it."""
    rng = np.random.default_rng([seed, index, 2])
    while True:
        (picture, _), mask, _ = draw_video(rng, (2 * size[0], 2 * size[1]), np.array([0.0, 1.0]))
        if mask.mean() > MIN_AREA or rng.random() < EMPTY:
            break
    if rng.random() < GREY:
        picture = cv2.cvtColor(cv2.cvtColor(picture, cv2.COLOR_RGB2GRAY), cv2.COLOR_GRAY2RGB)
    small = cv2.resize(mask, size[::-1], interpolation=cv2.INTER_AREA)
    error = log_uniform(rng, 0.3, 2.5) * (rng.random() > PERFECT)
    distance = displaced(rng, signed_distance(small), error) if error else small
    model = ColourModel()
    model.per_frame = COLOUR_SAMPLES
    model.fit(
        [picture], np.mean([coarse_mask(rng, small, distance, error) for _ in range(2)], 0)[None]
    )
    ratios = rng.uniform(0.5, 1.1) * model.ratios(picture, size)
    return Still(
        picture, (255 * mask).round().astype(np.uint8), error, distance, ratios.astype(np.float16)
    )


def _crop(rng: np.random.Generator, still: Still) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Return the input (CROP, CROP, C) of a random crop, and its colours and mask at twice that."""
    size, mask = np.array(still.distance.shape), still.mask / np.float32(255)
    small = cv2.resize(mask, size[::-1].tolist(), interpolation=cv2.INTER_AREA)
    points, side = np.argwhere((small > 0.1) & (small < 0.9)), np.minimum(CROP, size)
    centre = points[rng.integers(len(points))] if len(points) else rng.integers(size)
    corner = (centre - side // 2 + rng.integers(-20, 21, 2)).clip(0, size - side)
    box, doubled = (tuple(map(slice, k * corner, k * (corner + side))) for k in (1, 2))
    soft = coarse_mask(rng, small[box], still.distance[box], still.error)
    colours = standard_colours(still.picture)[doubled] * np.float32(log_uniform(rng, 0.8, 1.3))
    colours[..., 1:] *= rng.choice([-1, 1], 2).astype(np.float32)
    seen = boundary_input(colours, soft, still.ratios[:, *box].astype(np.float32))
    way = rng.choice([-1, 1])
    return seen[:, ::way], colours[:, ::way], mask[doubled][:, ::way]


def boundary_objective(forward: Forward, batch: dict[str, Tensor], _step: int) -> dict[str, Tensor]:
    """Compute the foreground loss at twice the size of the input."""
    logits, mask = forward(batch["seen"], batch["colours"]), batch["mask"]
    return {"loss": foreground_loss(logits, mask, torch.ones_like(mask))}


TASK = Task(draw_boundaries, boundary_objective, 2)
