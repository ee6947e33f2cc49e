"""Train a self-trained run's network for fixed cameras (our addition).

It is trained on the teachers' masks of the stretches in which the camera stands. It is too small to
copy their errors, which differ from frame to frame. Corrected frames then fill half of each
batch, and a teacher's label of their video counts only where the network still agrees with it.
"""

from collections.abc import Sequence
from threading import Event

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor, nn
from tqdm import tqdm

from lrtl.machine.device import device
from lrtl.models.fixed_camera_net import FixedCameraNet
from lrtl.train.fixed_camera_crops import Example, draw_crop
from lrtl.train.fixed_camera_examples import Decoder, collect_examples
from lrtl.train.footage import Footage

BATCH, LEARNING_RATE, WARMUP = 8, 6e-3, 0.05  # the last is a fraction of the steps
CORRECTED_FROM = 0.5  # likewise


def train_fixed_camera(
    footage: Sequence[Footage], decoder: Decoder, steps: int, seed: int, stop: Event
) -> nn.Module:
    """Train the network. It is an empty module if no fixed camera shows an object."""
    area, layouts, taught, corrected, count = collect_examples(footage, decoder)
    if not area:
        print("No fixed camera shows an object, so the decoder will segment all footage")
        return nn.Module()
    print(f"Fixed cameras: {len(taught)} frames and {count} corrections of {area} pixels")
    torch.manual_seed(seed)
    network = FixedCameraNet(area, torch.from_numpy(layouts))
    optimise(network, taught, corrected, steps, seed, stop)
    return network


def optimise(
    network: FixedCameraNet,
    taught: Sequence[Example],
    corrected: Sequence[Example],
    steps: int,
    seed: int,
    stop: Event,
) -> None:
    """Train a network in place.

    Raises:
        InterruptedError: it was told to stop. It takes under a minute, so it has no checkpoint.
    """
    rng, where = np.random.default_rng(seed), device()
    optimizer = torch.optim.AdamW(network.to(where).parameters(), weight_decay=0.02)
    shown = [one for one in corrected if len(one.points)] or [x for x in taught if len(x.points)]
    for step in tqdm(range(steps), "fixed camera", unit="step"):
        if stop.is_set():
            raise InterruptedError("stopped; the network for fixed cameras will start again")
        corrects = bool(corrected) and step >= CORRECTED_FROM * steps
        sources = [corrected if corrects and n % 2 else taught for n in range(BATCH)]
        examples = [source[int(rng.integers(len(source)))] for source in sources]
        crops = np.stack([draw_crop(rng, one, shown) for one in examples])
        batch = torch.from_numpy(crops).permute(0, 3, 1, 2).to(where)
        is_outranked = torch.tensor([corrects and one.is_outranked for one in examples])
        loss = _loss(network(batch[:, :-1]), batch[:, -1] / 255, is_outranked.to(where))
        for group in optimizer.param_groups:
            group["lr"] = LEARNING_RATE * min((step + 1) / (WARMUP * steps), 1 - step / steps)
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()


def _loss(logits: Tensor, labels: Tensor, is_outranked: Tensor) -> Tensor:
    """Add the cross-entropy and the Dice loss of crops (B, h, w), without overruled pixels."""
    counts = ~(is_outranked[:, None, None] & ((logits > 0) != (labels > 0.5)))
    soft, labels = logits.sigmoid() * counts, labels * counts
    dice = (2 * (soft * labels).sum() + 1) / (soft.sum() + labels.sum() + 1)
    return F.binary_cross_entropy_with_logits(logits, labels, counts.float()) + 1 - dice
