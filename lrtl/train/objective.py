"""What training minimises: the weighted sum of losses that the config asks for."""

from collections.abc import Callable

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

TRACKS = ("points", "tracks")  # of a batch, what every loss of tracks reads
RAMP_START = 0.001  # of the smoothness loss's weight, the released code's


def loss_terms(masks: Tensor, batch: dict[str, Tensor], losses: LossConfig, step: int = 0) -> dict:
    """The weighted sum of losses, `loss`, and the losses in it, unweighted, by name.

    Args:
        masks: (B, K, h, w) soft masks.
        batch: what `Quads.batch` draws, as tensors.
        losses: a loss without a weight is not computed.
        step: of the training, for the smoothness loss's ramp and for targets that fade.
    """
    use = losses.track_use
    matrices = masks.shape[1] if losses.over_components == "sum" else 1
    terms = {}
    batch, ranked = _prepared(batch, losses) if losses.reads_tracks else (batch, batch)
    if losses.flow_weight:
        flows = [batch[name] for name in ("flow", "second_flow") if name in batch]
        if losses.flow_scale:
            flows = [equalise_flow(flow, losses.flow_model, losses.flow_scale) for flow in flows]
        values = [flow_loss(masks, flow, losses.flow_model, losses.flow_loss) for flow in flows]
        terms["flow"] = losses.flow_weight, sum(values) / len(values)
    if losses.robust_flow_weight:
        from lrtl.retired.robust_flow import robust_flow_term

        value = robust_flow_term(masks, batch, losses)
        terms["robust_flow"] = losses.robust_flow_weight, value
    if losses.trajectory_weight:
        value = matrices * _of_tracks(trajectory_loss, masks, ranked, losses.rank, use)
        terms["trajectory"] = losses.trajectory_weight, value
    if losses.smoothness_weight:
        weight = losses.smoothness_weight * smoothness_ramp(step, losses.smoothness_ramp)
        terms["smoothness"] = weight, _smoothness(masks, batch, losses)
    if losses.reconstruction_weight:
        value = matrices * _of_tracks(reconstruction_loss, masks, ranked, losses.rank, use)
        terms["reconstruction"] = losses.reconstruction_weight, value
    if losses.perspective_weight:
        value = matrices * _of_tracks(perspective_loss, masks, batch, use)
        terms["perspective"] = losses.perspective_weight, value
    if losses.track_flow_weight:
        value = _of_tracks(track_flow_loss, masks, batch, losses.flow_model, use)
        terms["track_flow"] = losses.track_flow_weight, value
    if losses.robust_track_weight:
        from lrtl.retired.robust_tracks import robust_track_loss

        value = _of_tracks(robust_track_loss, masks, batch, use, reads=(*TRACKS, "valid"))
        terms["robust_track"] = losses.robust_track_weight, value
    if losses.target_weight:
        left = max(1 - step / losses.target_fade, 0) if losses.target_fade else 1
        value = target_loss(masks, batch["targets"].float() / 255, losses.target_confidence)
        terms["target"] = left * losses.target_weight, value
    loss = sum(weight * value for weight, value in terms.values())
    return {"loss": loss} | {name: value for name, (_, value) in terms.items()}


def _prepared(batch: dict[str, Tensor], losses: LossConfig) -> tuple[dict, dict]:
    """The batch with its tracks scaled, and the same for the losses that have `losses.rank`."""
    tracks, length = batch["tracks"], batch["tracks"].shape[1]
    if losses.polynomial_basis:
        tracks = with_monomials(tracks, batch["points"], losses.rank)
    if losses.track_scale:
        tracks = equalise_tracks(tracks, losses.rank, losses.track_scale)
    return batch | {"tracks": tracks[:, :length]}, batch | {"tracks": tracks}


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
