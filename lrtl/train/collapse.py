"""Notice that a segmenter gives every pixel of an image the same components."""

from collections.abc import Mapping, Sequence
from statistics import median

from torch import Tensor

from lrtl.settings.stages import TrainConfig

MIN_CONTRAST = 0.02  # a hard mask of 0.02 % of each image has this much
# Before its end, a healthy run of the trajectory loss alone can fall to 0.009 and recover.
MIN_INTERIM_CONTRAST = 0.007
DOMINANT = 0.9  # fraction of all pixels, above which a collapse is one into a single component
WINDOW_STEPS = 20  # steps that are judged together
GRACE_FRACTION = 0.1  # of a run without a longer warm-up; an untrained network may be uniform


def mask_statistics(masks: Tensor) -> dict[str, Tensor]:
    """Measure soft masks (B, K, h, w), without waiting for a GPU.

    Returns:
        Means over the images. `contrast` is the root mean square distance of the pixels' components
        from their mean. `largest` is the largest component's fraction of the image.
    """
    pixels = masks.detach()[..., ::2, ::2].flatten(2).contiguous()
    return {
        "contrast": pixels.var(2, correction=0).sum(1).sqrt().mean(),
        "largest": pixels.mean(2).amax(1).mean(),
    }


def find_collapse(metrics: Sequence[Mapping[str, float]], training: TrainConfig) -> str | None:
    """Describe a collapse in the latest steps' `mask_statistics` with a remedy, if there is one."""
    first = max(training.warmup_steps, GRACE_FRACTION * training.steps)
    rows = [row for row in metrics[-WINDOW_STEPS:] if row["step"] >= first and "contrast" in row]
    if len(rows) < WINDOW_STEPS:
        return None
    step = rows[-1]["step"] + 1
    limit = MIN_CONTRAST if step >= training.steps else MIN_INTERIM_CONTRAST
    if median(row["contrast"] for row in rows) >= limit:
        return None
    if median(row["largest"] for row in rows) > DOMINANT:
        remedy = "lower training.learning_rate or losses.smoothness_weight, or try another seed"
        return f"one component takes every pixel at step {step}; {remedy}"
    remedy = "raise losses.flow_weight against the other weights, and check the flow and tracks"
    return f"its masks are uniform at step {step}; {remedy} with lrtl show"
