"""Losses: pure functions of tensors, each with its equation number."""

from pkgutil import resolve_name
from typing import Any

from lrtl.losses.flow import flow_loss
from lrtl.losses.layers import layers_loss
from lrtl.losses.smoothness import smoothness_loss
from lrtl.losses.supervised import foreground_loss, target_loss
from lrtl.losses.track_flow import track_flow_loss
from lrtl.losses.trajectory import perspective_loss, reconstruction_loss, trajectory_loss

__all__ = [
    "flow_loss",
    "foreground_loss",
    "layers_loss",
    "perspective_loss",
    "reconstruction_loss",
    "robust_flow_loss",
    "robust_track_loss",
    "smoothness_loss",
    "target_loss",
    "track_flow_loss",
    "trajectory_loss",
]
_RETIRED = {"robust_flow_loss": "robust_flow", "robust_track_loss": "robust_tracks"}


def __getattr__(name: str) -> Any:
    """Import a retired loss on first use, because it builds on this package."""
    if name in _RETIRED:
        return resolve_name(f"lrtl.retired.{_RETIRED[name]}:{name}")
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


def __dir__() -> list[str]:
    return [*globals(), *_RETIRED]
