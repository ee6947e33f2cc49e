"""Networks that take flow or masks, and were registered as in version 0.3.0."""

from collections.abc import Iterator, Sequence
from pkgutil import resolve_name
from typing import Any

from lrtl.settings.methods import network_entry

# That version chose the way to predict by a network's class. These networks have those classes.
BY_CLASS = {
    "lrtl.refinement.layered:Layered": "layered",
    "lrtl.proposer.gaps_net:GapsNet": "gaps_net",
    "lrtl.refinement.refiner:Refiner": "refiner_descriptors",
    "lrtl.refinement.cue_refiner:CueRefiner": "refiner_cues",
}
TASK_PARTS = {  # functions that `lrtl.train.synthetic` had, by their modules
    "lrtl.proposer.flow_unet_task": ("draw_fields", "foreground_objective"),
    "lrtl.proposer.gaps_task": ("draw_gaps",),
    "lrtl.refinement.cue_task": ("draw_cues", "cue_objective"),
    "lrtl.refinement.tasks": (
        *("draw_clips", "layers_objective"),
        *("draw_refinement", "refinement_objective"),
    ),
}


def predict(model: Any, network: Any, inputs: Any, frames: Sequence[int]) -> Iterator[Any]:
    """Yield components as the built-in network of the same class, or of the same inputs, does."""
    alike = (name for kind, name in BY_CLASS.items() if isinstance(model, resolve_name(kind)))
    name = next(alike, "flow_unet" if "flow" in network.reads else "unet")
    return resolve_name(str(network_entry(name).predict))(model, network, inputs, frames)


def task_part(name: str) -> Any:
    """Import a function of `TASK_PARTS`, or raise AttributeError."""
    for module, names in TASK_PARTS.items():
        if name in names:
            return resolve_name(f"{module}:{name}")
    raise AttributeError(f"module 'lrtl.train.synthetic' has no attribute {name!r}")
