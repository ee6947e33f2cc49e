"""Training samples and the objective of the one-gap proposer, from synthetic flow fields."""

from functools import cache

import cv2
import numpy as np
from torch import Tensor

from lrtl.losses import foreground_loss
from lrtl.models.interface import Batch, Forward, Task
from lrtl.motion.neighbours import smaller_flow
from lrtl.proposer.flow_unet import FRAME, appearance_channels, proposer_input
from lrtl.settings.methods import ESTIMATORS
from lrtl.settings.stages import FlowConfig, NetworkConfig
from lrtl.synthetic.images import draw_field

FIELDS = 16  # samples per step
IMITATED = 4  # one of this many samples has simulated flow; DIS estimates the flow of the others
CROP = 0.8  # roughly the smallest crop, as a fraction of a sample's sides
FLOW, LOOKS, MASK, CERTAIN = slice(4), slice(4, 8), 8, 9  # the channels of a sample


def draw_fields(seed: int, step: int, network: NetworkConfig) -> Batch:
    """Sample a batch of single frames with their flow and foreground masks.

    Generating a sample takes as long as training on ten, so samples are reused with augmentation.
    Each step adds one new sample to the pool, and newer samples are more likely to be chosen.
    """
    rng, size = np.random.default_rng([seed, step]), network.input_size
    drawn = (round(size[0] / CROP), round(size[1] / CROP))
    indices = ((FIELDS + step) * rng.power(2, FIELDS)).astype(int)
    fields = np.stack([varied(rng, seen_field(seed, i, drawn), size) for i in indices])
    inputs = [proposer_input(one[FLOW].reshape(2, 2, *size), one[LOOKS]) for one in fields]
    return {"seen": np.stack(inputs), "mask": fields[:, MASK], "certain": fields[:, CERTAIN]}


@cache
def seen_field(seed: int, index: int, size: tuple[int, int]) -> np.ndarray:
    """Generate a sample (10, h, w) float16 with the channels `FLOW`, `LOOKS`, `MASK`, `CERTAIN`."""
    estimator = ESTIMATORS["dis_fast"](FlowConfig("dis_fast", FRAME, (-1, 1), 1, "float32"))

    def see(frames: list[np.ndarray]) -> np.ndarray:
        before, frame, after = map(estimator.encode, frames)
        ahead, back = estimator.flow([frame, frame], [after, before])
        return np.stack([smaller_flow(flow, size) for flow in (ahead, -back)])

    rng = np.random.default_rng([seed, index, 1])
    frame, flow, *truth = draw_field(rng, size, FRAME, see if index % IMITATED else None)
    return np.concatenate([*flow, appearance_channels(frame, size), truth], dtype=np.float16)


def varied(rng: np.random.Generator, field: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Augment a `seen_field` (10, h, w) by random crops, recolouring, flips and time reversal."""
    whole = np.array(field.shape[1:])
    height, width = sides = np.rint(whole * rng.uniform(CROP, 1) * rng.uniform(0.92, 1, 2))
    top, left = rng.integers(whole - sides + 1)
    crop = field[:, top : top + int(height), left : left + int(width)].astype(np.float32)
    field = np.stack([cv2.resize(plane, size[::-1]) for plane in crop])
    flow, colours = field[FLOW].reshape(2, 2, *size), field[LOOKS][:3]  # views
    flow *= np.array([size[1] / width, size[0] / height], np.float32)[:, None, None]
    if rng.random() < 0.5:
        flow[:] = -flow[::-1]
    if rng.random() < 0.05:  # the ends of a video have flow in only one direction
        flow[0] = flow[1]
    grey, saturation = colours.mean(0), rng.uniform(-1.3, 1.3) * (rng.random() < 0.9)
    colours[:] = grey + saturation * (rng.permutation(colours) - grey)
    if rng.random() < 0.5:
        flow[:, 0] *= -1
        return field[..., ::-1]
    return field


def foreground_objective(
    forward: Forward, batch: dict[str, Tensor], _step: int
) -> dict[str, Tensor]:
    """Compute the foreground loss of the predicted components (B, 2, h, w)."""
    logits = forward(batch["seen"]).float()
    return {"loss": foreground_loss(logits, batch["mask"], batch["certain"])}


TASK = Task(draw_fields, foreground_objective, 2)
