"""What training minimises: the weighted sum of losses that the config asks for."""

from collections.abc import Callable
from functools import partial

from torch import Tensor

from lrtl.losses import (
    flow_loss,
    perspective_loss,
    reconstruction_loss,
    smoothness_loss,
    target_loss,
    track_flow_loss,
    trajectory_loss,
)
from lrtl.losses.flow import equalise_flow
from lrtl.losses.trajectory import equalise_tracks, with_monomials
from lrtl.settings.stages import LossConfig
from lrtl.train.own_code import custom_term

TRACKS = ("points", "tracks")  # of a batch, what every loss of tracks reads
RAMP_START = 0.001  # of the smoothness loss's weight, the released code's


def loss_terms(masks: Tensor, batch: dict[str, Tensor], losses: LossConfig, step: int = 0) -> dict:
    """The weighted sum of losses, `loss`, and the losses in it, unweighted, by name.

    Args:
        masks: (B, K, h, w) soft masks.
        batch: what `Quads.batch` draws, as tensors.
        losses: a loss without a weight is not computed.
        step: of the training, for the smoothness loss's ramp.
    """
    batch = prepare_tracks(batch, losses) if losses.reads_tracks else batch
    factors = {"smoothness": smoothness_ramp(step, losses.smoothness_ramp)}
    weights = {name: getattr(losses, f"{name}_weight") for name in TERMS}
    terms = {name: TERMS[name](masks, batch, losses) for name in TERMS if weights[name]}
    loss = sum(weights[name] * factors.get(name, 1) * value for name, value in terms.items())
    return {"loss": loss} | terms


def prepare_tracks(batch: dict[str, Tensor], losses: LossConfig) -> dict[str, Tensor]:
    """The batch with its tracks scaled, and `ranked` tracks for the losses that have a rank."""
    tracks, length = batch["tracks"], batch["tracks"].shape[1]
    if losses.polynomial_basis:
        tracks = with_monomials(tracks, batch["points"], losses.rank)
    if losses.track_scale:
        tracks = equalise_tracks(tracks, losses.rank, losses.track_scale)
    return batch | {"tracks": tracks[:, :length], "ranked": tracks}


def smoothness_ramp(step: int, steps: int) -> float:
    """Share of the smoothness loss's weight: rising linearly from `RAMP_START` to 1 in `steps`."""
    return RAMP_START + (1 - RAMP_START) * min(step / steps, 1) if steps else 1.0


def _of_tracks(
    loss: Callable[..., Tensor],
    masks: Tensor,
    batch: dict,
    *settings,
    reads: tuple[str, ...] = TRACKS,
) -> Tensor:
    """A mean over images of a loss of tracks; that of an image without tracks is zero."""
    motion, share = [masks, *(batch[name] for name in reads)], 1
    if "tracked" in batch:
        images = batch["tracked"]
        motion, share = [part.index_select(0, images) for part in motion], len(images) / len(masks)
    return share * loss(*motion, *settings) if share else 0 * masks.sum()


def _smoothness(masks: Tensor, batch: dict[str, Tensor], losses: LossConfig) -> Tensor:
    """Smoothness loss of the two pairs of a quad, in both directions."""
    # Quads are [F, F+g, F+d, F+d+g]: the partner of each image is two further on, or back.
    later = masks.unflatten(0, (-1, 2, 2)).flip(1).flatten(0, 2)
    points = batch["points"], batch["later_points"]
    variants = losses.smoothness, losses.track_use
    return 4 * smoothness_loss(masks, later, *points, batch["visible"], *variants)


def _flow(masks: Tensor, batch: dict[str, Tensor], losses: LossConfig) -> Tensor:
    flows = [batch[name] for name in ("flow", "second_flow") if name in batch]
    if losses.flow_scale:
        flows = [equalise_flow(flow, losses.flow_model, losses.flow_scale) for flow in flows]
    first, *others = (flow_loss(masks, flow, losses.flow_model, losses.flow_loss) for flow in flows)
    return sum(others, first) / len(flows)


def _low_rank(loss: Callable, masks: Tensor, batch: dict, losses: LossConfig) -> Tensor:
    value = _of_tracks(
        loss, masks, batch, losses.rank, losses.track_use, reads=("points", "ranked")
    )
    return _matrices(masks, losses) * value


def _perspective(masks: Tensor, batch: dict[str, Tensor], losses: LossConfig) -> Tensor:
    return _matrices(masks, losses) * _of_tracks(perspective_loss, masks, batch, losses.track_use)


def _matrices(masks: Tensor, losses: LossConfig) -> int:
    return masks.shape[1] if losses.over_components == "sum" else 1


def _track_flow(masks: Tensor, batch: dict[str, Tensor], losses: LossConfig) -> Tensor:
    return _of_tracks(track_flow_loss, masks, batch, losses.flow_model, losses.track_use)


def _target(masks: Tensor, batch: dict[str, Tensor], losses: LossConfig) -> Tensor:
    return target_loss(masks, batch["targets"].float() / 255, losses.target_confidence)


# Each has the weight NAME_weight. They are summed in this order, which decides the rounding.
TERMS: dict[str, Callable[[Tensor, dict[str, Tensor], LossConfig], Tensor]] = {
    "flow": _flow,
    "trajectory": partial(_low_rank, trajectory_loss),
    "smoothness": _smoothness,
    "reconstruction": partial(_low_rank, reconstruction_loss),
    "perspective": _perspective,
    "track_flow": _track_flow,
    "target": _target,
    "custom": custom_term,
}
