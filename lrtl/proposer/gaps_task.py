"""Training samples of `GapsNet`, from synthetic videos that are rendered on the fly."""

from functools import lru_cache

import cv2
import numpy as np

from lrtl.models.interface import Batch, Task
from lrtl.motion.estimators.dis import DisFlow
from lrtl.motion.neighbours import smaller_flow
from lrtl.proposer.flow_unet_task import foreground_objective
from lrtl.proposer.gaps_input import (
    CHANNELS,
    COLOURS,
    DETAIL,
    GAPS,
    HORIZONTAL,
    SIDES,
    Neighbour,
    distant_neighbour,
    gaps_input,
    time_reversed,
)
from lrtl.settings.stages import FlowConfig, NetworkConfig
from lrtl.synthetic.videos.scene import Video, draw_video

SAMPLES = 12  # batch size
POOL = 4000  # videos that a step chooses from, which take 2 GB
EASY = 4400  # videos before the hard ones
LEVELS = 24  # quantisation steps per unit of a stored channel
NEAR_END, PAIR = 0.3, 0.04  # probabilities that a frame lacks some neighbours, and all but one
GREY = 0.2  # probability that a sample has no hues


def draw_gaps(seed: int, step: int, network: NetworkConfig) -> Batch:
    """Sample a batch of inputs (B, CHANNELS, h, w) and foreground masks.

    Rendering a video takes as long as training on it several times, so each step adds one video to
    a pool and draws from the latest `POOL`.
    """
    rng, newest = np.random.default_rng([seed, step]), step + SAMPLES
    indices = newest - 1 - rng.integers(min(newest, POOL), size=SAMPLES)
    samples = [varied(rng, *stored_sample(seed, int(i), network.input_size)) for i in indices]
    seen, masks = map(np.stack, zip(*samples, strict=True))
    return {"seen": seen.transpose(0, 3, 1, 2), "mask": masks, "certain": np.ones_like(masks)}


@lru_cache(maxsize=POOL + POOL // 4)
def stored_sample(seed: int, index: int, size: tuple[int, int]) -> tuple[np.ndarray, np.ndarray]:
    """Generate an input (h, w, CHANNELS) int8 in `LEVELS`, and its mask (h, w) uint8."""
    video, seen = draw_sample(seed, index, size)
    mask = cv2.resize(255 * video.mask, size[::-1], interpolation=cv2.INTER_AREA)
    return np.rint(LEVELS * seen).clip(-127, 127).astype(np.int8), mask.round().astype(np.uint8)


def draw_sample(seed: int, index: int, size: tuple[int, int]) -> tuple[Video, np.ndarray]:
    """Render a video, and compute the input (h, w, CHANNELS) of its middle frame."""
    rng, pictures = np.random.default_rng([seed, index, 1]), (DETAIL * size[0], DETAIL * size[1])
    reach = [GAPS[-1], max(0, rng.integers(-1, GAPS[-1])) if rng.random() < NEAR_END else GAPS[-1]]
    reach = (1, 0) if rng.random() < PAIR else reach
    ahead, behind = (sorted({min(gap, most) for gap in GAPS} - {0}) for most in reach)
    video = draw_video(
        rng, pictures, np.array([0.0, *ahead, *(-gap for gap in behind)]), index >= EASY
    )
    (picture, *others), dis = (
        video.frames,
        DisFlow(FlowConfig("dis_fast", pictures, (1,), 1, "float32")),
    )

    def neighbours(frames: list[np.ndarray]) -> list[Neighbour]:
        flows = [dis.flow([dis.encode(picture)], [dis.encode(one)])[0] for one in frames[:1]]
        nearest = [Neighbour(frames[0], smaller_flow(flow, size)) for flow in flows]
        return nearest + [distant_neighbour(picture, frame) for frame in frames[1:]]

    return video, gaps_input(
        picture, neighbours(others[: len(ahead)]), neighbours(others[len(ahead) :])
    )


def varied(
    rng: np.random.Generator, stored: np.ndarray, mask: np.ndarray
) -> tuple[np.ndarray, np.ndarray]:
    """Augment a `stored_sample` by a flip, time reversal, other hues and contrast, as float32."""
    mixing = np.eye(CHANNELS, dtype=np.float32) / LEVELS  # from stored channels to the input's
    if rng.random() < 0.5:
        mixing = time_reversed(mixing)
    angle, saturation = rng.uniform(0, 7), rng.uniform(0.4, 1.4) * (rng.random() > GREY)
    turn = np.array([[np.cos(angle), np.sin(angle)], [-np.sin(angle), np.cos(angle)]])
    mixing[COLOURS + 1 : COLOURS + 3, COLOURS + 1 : COLOURS + 3] = saturation * turn / LEVELS
    if rng.random() < 0.5:
        stored, mask = stored[:, ::-1], mask[:, ::-1]
        mixing[:, HORIZONTAL] *= -1
    offsets, contrast = np.zeros(CHANNELS, np.float32), rng.normal(0.15, 0.3)  # logarithms
    offsets[SIDES[..., None] + (2, 3)], offsets[-1] = contrast + rng.normal(0.1, 0.15), contrast
    seen = stored.reshape(-1, CHANNELS).astype(np.float32) @ mixing + offsets
    return seen.reshape(stored.shape), mask / np.float32(255)


TASK = Task(draw_gaps, foreground_objective, 2)
