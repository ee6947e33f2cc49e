"""The post-processing steps by name, in the order in which they run.

A step's code is imported only if the settings enable it; see lrtl/postprocess/steps.py.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any, Literal, NamedTuple

from lrtl.settings.methods import AFFINITIES, OUTLINES, REFINEMENTS, TRACKING, Method
from lrtl.settings.stages import MergeConfig

# `motion` steps correct the probabilities of a window with its context, and `inside` steps do so
# within a masked field of view. `draw` steps turn them into masks, which `masks` steps correct.
Stage = Literal["inside", "motion", "draw", "masks"]


class Entry(NamedTuple):
    """When a step runs, and how it is built."""

    stage: Stage
    code: str | Mapping[str, Method]
    """Its module:class, or a table of methods."""
    when: Callable[[Any], Any]
    """Maps a `MergeConfig` to whether the step runs, or to a key of that table."""
    takes: tuple[str, ...] = ("config",)
    """Its arguments, among `config`, `propose`, `count`, `inside` and the earlier steps. `draw`
    calls the boundary step, which is built only then."""


def looks_again(config: Any) -> bool:
    """Tell whether a probe takes a second look at small objects. SAM 2.1 has its own crops."""
    steps = config.refinement, config.outlines, config.tracking
    return steps == ("probe", "learned", "none") and bool(config.refinement_weights)


STEPS = {
    "probe_proposals": Entry(
        "inside",
        "lrtl.postprocess.probe:ProbeProposals",
        lambda c: c.prior_weights and c.features and c.refinement == "none",
    ),
    "smoothing": Entry(
        "inside", "lrtl.postprocess.temporal:SmoothAndBlend", lambda c: c.steady or c.proposed
    ),
    "parallax": Entry(
        "inside", "lrtl.postprocess.parallax:RemoveParallax", lambda c: c.parallax == "background"
    ),
    "field_of_view": Entry(
        "motion",
        "lrtl.postprocess.field_of_view:InsideField",
        lambda c: c.field_of_view == "detect",
        takes=("inside", "propose"),
    ),
    "refinement": Entry("draw", REFINEMENTS, lambda c: c.refinement),
    "boundaries": Entry("draw", OUTLINES, lambda c: c.outlines),
    "background": Entry(
        "masks",
        "lrtl.fixed_camera.step:FixedCamera",
        lambda c: c.fixed_camera == "detect",
        takes=("config", "propose", "draw", "count"),
    ),
    "second_look": Entry(
        "masks",
        "lrtl.inference.small_objects:SecondLook",
        looks_again,
        takes=("config", "refinement"),
    ),
    "cleaning": Entry(
        "masks", "lrtl.postprocess.cleaning:CleanMasks", lambda c: c.outlines == "learned"
    ),
    "surround": Entry(
        "masks", "lrtl.postprocess.field_of_view:CutSurround", lambda c: c.field_of_view == "detect"
    ),
    "tracking": Entry("masks", TRACKING, lambda c: c.tracking),
}

# The affinities and steps that never read flow. All others get it, such as those that a user adds.
WITHOUT_FLOW = {
    "lrtl.masks.foreground:by_proposals",
    "lrtl.masks.foreground:by_attention",
    "lrtl.masks.foreground:by_labels",
    "lrtl.masks.foreground:by_features",
    "lrtl.masks.foreground:by_stored_features",
    "lrtl.postprocess.boundaries:BilinearBoundaries",
    "lrtl.postprocess.boundaries:ColourBoundaries",
    "lrtl.postprocess.boundaries:LearnedBoundaries",
    "lrtl.postprocess.boundaries:CrfBoundaries",
    "lrtl.postprocess.cleaning:CleanMasks",
    "lrtl.postprocess.sam:SamBoundaries",
}


def enabled_steps(config: Any) -> dict[str, Method]:
    """List the steps that a `MergeConfig` enables."""
    return {
        name: Method(entry.code) if isinstance(entry.code, str) else entry.code[chosen]
        for name, entry in STEPS.items()
        if (chosen := entry.when(config)) and chosen != "none"
    }


def flow_readers(config: MergeConfig) -> list[str]:
    """Name the parts of a merge that may read flow: its affinity, and its steps."""
    parts = {f"the affinity {config.affinity}": AFFINITIES[config.affinity]}
    parts |= {f"the step {name}": method for name, method in enabled_steps(config).items()}
    return [name for name, method in parts.items() if method.code not in WITHOUT_FLOW]


def may_read_flow(settings: Mapping[str, Any], has_prior: bool) -> bool:
    """Tell whether a job with some settings of `merge` may read flow, whichever stores it gets."""
    files = {
        "features": Path(),
        "proposals": Path(),
        "prior_weights": Path() if has_prior else None,
    }
    return bool(flow_readers(replace(MergeConfig(**settings), **files)))
