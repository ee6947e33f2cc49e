"""Notice a run whose masks do not separate what moves, without ground truth.

Eq. 4 is indifferent to the level of a mask, and can be lowered by bands of the background. On few
videos it may therefore leave masks that have contrast, but no object at a threshold of 0.5.
"""

from collections.abc import Iterable, Mapping
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.losses.flow import quadratic_basis, squared_residuals

BATCHES = 8  # of a run, on which it is judged
MIN_EXPLAINED = 0.3
MARGIN = 0.25  # around 0.5, within which a pixel belongs partly to both sides
MAX_COMPONENTS = 6  # the largest of an image, whose unions are tried
SIZE = (60, 108)  # at which masks and flow are compared


@torch.no_grad()
def judge_network(model: nn.Module, batches: Iterable[Mapping[str, Any]]) -> dict[str, Any]:
    """Measure a trained segmenter on some batches, for the run's `config.yaml`.

    Returns:
        `explained_flow`, and a `failure` with a remedy if that is low.
    """
    where, masks, flows = next(model.parameters()).device, [], []
    for batch in batches:
        names = [name for name in ("flow", "frames", "keys") if name in batch]
        flow, frames, *keys = (torch.as_tensor(batch[name]).to(where) for name in names)
        soft = model.eval()(frames.float(), *keys).float().softmax(1).cpu()
        masks.append(F.interpolate(soft, SIZE, mode="bilinear"))
        flows.append(F.interpolate(flow, SIZE, mode="nearest-exact").cpu())
    explained = round(explained_flow(torch.cat(masks), torch.cat(flows)), 2)
    if explained >= MIN_EXPLAINED:
        return {"explained_flow": explained}
    failure = (
        f"its masks explain only {explained:.0%} of the motion that is not the camera's; look at "
        "its components and excerpts with lrtl show, and train with the flow loss, more videos, "
        "more steps or a higher samples.excerpts"
    )
    return {"explained_flow": explained, "failure": failure}


def explained_flow(masks: Tensor, flows: Tensor) -> float:
    """Measure how much of the flow's residual the best union of components removes.

    A quadratic motion is fitted to each whole image, and to either side of each union. Images are
    weighted by the root of the first residual, so those without motion do not count. A union that
    barely passes 0.5 explains little, because its threshold is a matter of chance.

    Args:
        masks: (B, K, h, w) soft masks.
        flows: (B, 2, h, w) in pixels.

    Returns:
        A fraction from 0 to 1.
    """
    basis, count = (
        quadratic_basis(*flows.shape[2:], flows.device),
        min(masks.shape[1], MAX_COMPONENTS),
    )
    unions = (torch.arange(2**count)[:, None] >> torch.arange(count)) % 2  # the first is empty
    explained = total = 0.0
    for soft, flow in zip(masks.flatten(2), flows.flatten(2), strict=True):
        sums = unions.to(soft) @ soft[soft.sum(1).topk(count).indices]
        inside = (0.5 + (sums - 0.5) / (2 * MARGIN)).clamp(0, 1)
        sides = torch.cat([inside, 1 - inside])
        residuals = (sides * squared_residuals(sides, flow, basis)).mean(1).view(2, -1).sum(0)
        whole = float(residuals[0]) + 1e-6
        explained += float(residuals[0] - residuals.min()) / whole**0.5
        total += whole**0.5
    return explained / total
