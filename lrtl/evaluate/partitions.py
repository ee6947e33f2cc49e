"""The losses of a training run for several partitions of a video's frames."""

import numpy as np
import pandas as pd
import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.datasets.layout import Sequence, any_object
from lrtl.evaluate.metrics import jaccard
from lrtl.figures.sheets import spaced
from lrtl.losses.sampling import MASK_FLOOR
from lrtl.models.components import ComponentStore
from lrtl.settings.stages import NetworkConfig
from lrtl.train.objective import loss_terms
from lrtl.train.samples import Image, Quads

PARTITIONS = ("network", "union", "true", "shifted", "single")
MAX_QUADS = 8  # of a video, on which the losses are compared
SHIFT = (1 / 6, 3 / 16)  # of the height and the width; the shifted mask wraps around


class Partitions:
    """The masks that are compared, with the number and the size of a network's masks."""

    def __init__(
        self, video: Sequence, components: ComponentStore | None, network: NetworkConfig
    ) -> None:
        self.video, self.components, self.size = video, components, network.output_size
        self.count = len(components.read(0)) if components else network.components

    def of(self, frame: int) -> dict[str, Tensor]:
        """Build those masks (K, h, w) of `PARTITIONS` for which a frame has the data."""
        masks = {"single": self._two_segments(torch.zeros(self.size))}
        if self.components:
            stored = self.components.read(self.components.index(self.video.frames[frame]))
            masks["network"] = self._resize(torch.from_numpy(stored))
        if (ids := self.video.mask(frame)) is None:
            return masks
        (truth,) = self._resize(torch.from_numpy(any_object(ids))[None].float())
        shift = [round(part * side) for part, side in zip(SHIFT, self.size, strict=True)]
        masks["true"] = self._two_segments(truth)
        masks["shifted"] = self._two_segments(truth.roll(shift, (0, 1)))
        if self.components:
            union = best_union(masks["network"].numpy(), truth.numpy() > 0.5)
            masks["union"] = self._two_segments(torch.from_numpy(union).float())
        return masks

    def _resize(self, masks: Tensor) -> Tensor:
        return F.interpolate(masks[None], self.size, mode="bilinear", antialias=True)[0]

    def _two_segments(self, foreground: Tensor) -> Tensor:
        """Put the background first and the foreground last. As after a softmax, no value is 0."""
        masks = torch.full((self.count, *self.size), MASK_FLOOR)
        masks[0] += 1 - foreground.clamp(0, 1)
        masks[-1] += foreground.clamp(0, 1)
        return masks / masks.sum(0)


def best_union(components: np.ndarray, truth: np.ndarray) -> np.ndarray:
    """Join the soft components (K, h, w) that lie most inside a mask (h, w), as far as J rises."""
    inside = components[:, truth].sum(1) / components.sum((1, 2)).clip(MASK_FLOOR)
    unions = components[np.argsort(-inside)].cumsum(0) > 0.5
    return max([np.zeros_like(truth), *unions], key=lambda union: jaccard(union, truth))


def choose_quads(quads: Quads, video: Sequence) -> list[list[Image]]:
    """Choose evenly spaced quads of a video's training, with ground truth if it has any.

    Where no quad has it in all frames, an annotated frame is paired with itself.
    """
    annotated = {t for t, name in enumerate(video.frames) if name in video.mask_names}
    every = [quads.quad(*item) for item in sorted(quads.items)]
    whole = [quad for quad in every if all(image.frame in annotated for image in quad)]
    alone = [4 * [Image(t, gaps[-1])] for _, t, gaps in quads.frames if t in annotated]
    chosen = whole or alone or every
    return [chosen[index] for index in spaced(len(chosen), MAX_QUADS)]


def read_batch(quads: Quads, images: list[Image]) -> dict[str, Tensor]:
    """Read the batch of some images of the only video."""
    return {name: torch.from_numpy(array) for name, array in quads.batch_of(0, images).items()}


@torch.no_grad()
def compare_partitions(
    quads: Quads, chosen: list[list[Image]], partitions: Partitions
) -> dict[str, float]:
    """Average each unweighted loss of each partition over some quads, as `LOSS_PARTITION`."""
    rows = []
    for quad in chosen:
        batch, row = read_batch(quads, quad), {}
        masks = [partitions.of(image.frame) for image in quad]
        for name in (name for name in PARTITIONS if all(name in one for one in masks)):
            terms = loss_terms(torch.stack([one[name] for one in masks]), batch, quads.losses)
            del terms["loss"]
            if not quad[0].offset:  # it would compare a frame with itself
                terms.pop("smoothness", None)
            row |= {(loss, name): float(value) for loss, value in terms.items()}
        rows.append(row)
    means = pd.DataFrame(rows).mean().to_dict()
    losses = dict.fromkeys(loss for loss, _ in means)
    pairs = ((loss, name) for loss in losses for name in PARTITIONS)
    return {"_".join(pair): means[pair] for pair in pairs if pair in means}
